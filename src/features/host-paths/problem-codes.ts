export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Bind mounts: guide/volumes.md
    /**
     * Several nodes that may run a service have different data for one of its bind mounts or volumes, for example after a task has restarted on another node. Nothing is deleted.
     * @fix Compare the copies, and choose one with a placement constraint for its node. If each node is meant to have its own directory, list the mount in the label `shoal.volume.unpinned`.
     */
    'volume-split': 'problem';
  }
}
