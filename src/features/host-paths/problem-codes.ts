export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Bind mounts: guide/volumes.md
    /**
     * With defaults before 0.5, a service's next task can start on a node that lacks the data of its bind mounts.
     * @fix Adopt the newest defaults. If the data does not matter, list the mount in the label `shoal.volume.unpinned`.
     */
    'bind-mount-at-risk': 'notice';
  }
}
