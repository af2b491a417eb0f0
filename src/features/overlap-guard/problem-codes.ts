export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Concurrent access: guide/volumes.md
    /**
     * A task does not start, because its predecessor from Docker Compose, Docker Swarm or `docker run` still has its data open.
     * @fix Take the project or the Swarm over, or stop the container. If both may use the data at once, set the label `shoal.volume.overlap=allow`.
     */
    'predecessor-running': 'problem';
    /**
     * A task's predecessor from Docker Compose, Docker Swarm or `docker run` has started again, and both use the same data.
     * @fix Kill the container with the command shown, disable whatever started it, and check the data.
     */
    'second-writer': 'problem';
  }
}
