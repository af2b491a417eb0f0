export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Access tokens: reference/stack-isolation.md
    /**
     * An access token changed a service when its rights were wider, and the service has something that now needs the role `admin`. It keeps running.
     * @fix Remove what the note lists. To keep it, run `shoal service update --detach SERVICE` as an administrator.
     */
    'token-privileges': 'notice';
  }
}
