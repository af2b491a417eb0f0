export {};

declare module '../../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Releases: guide/zero-downtime.md
    /**
     * A release crashes or fails its requests. Shoal is trying the previous version, is rolling the release back, or has kept it because the previous version does no better.
     * @fix Check the service's log, and the servers that it uses. `shoal stack accept STACK` keeps a release that Shoal is comparing.
     */
    'release-failing': 'problem';
    /**
     * The tasks of a service receive traffic, but fail the request with which their nodes test its route. This is a problem if a first version has responded with a server error for a minute, and otherwise a notice.
     * @fix Check the service's log. If the response is intended, set the label `shoal.listen=off`.
     */
    'probe-failing': 'problem';
  }
}
