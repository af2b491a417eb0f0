export {};

declare module '../../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Probes: guide/zero-downtime.md
    /**
     * The tasks of a service receive traffic, but fail the request with which their nodes test its route. This is a problem if a first version has responded with a server error for a minute, and otherwise a notice.
     * @fix Check the service's log. If the response is intended, set the label `shoal.listen=off`.
     */
    'probe-failing': 'problem';
  }
}
