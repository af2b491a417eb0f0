export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Changes that lose data: guide/volumes.md
    /**
     * A change by a Docker client or the dashboard has left data of a service behind, or has ended its backups or copies.
     * @fix Restore the mount or label. If the change was intended, run `shoal service update --accept-data-loss SERVICE`. The warning expires after 7 days.
     */
    'data-loss': 'problem';
  }
}
