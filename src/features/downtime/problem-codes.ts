export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Planned downtime: guide/compose.md
    /**
     * A stack was stopped with `shoal stack stop`.
     * @fix Run `shoal stack start STACK`.
     */
    'stack-stopped': 'notice';
    /**
     * The HTTP routes of a stack respond with its maintenance page.
     * @fix Run `shoal stack maintenance off STACK`.
     */
    'stack-in-maintenance': 'notice';
  }
}
