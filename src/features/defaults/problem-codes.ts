export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Defaults: reference/defaults.md
    /**
     * `swarm update --defaults` has left a service's task ports open, because a restart could have lost data or requests, or changed its image.
     * @fix Fix the cause that the note names, and repeat the command.
     */
    'restart-skipped': 'notice';
  }
}
