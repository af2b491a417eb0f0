export {};

declare module '../../model/status/problem-codes.js' {
  interface ProblemCodes {
    // Concurrent access: guide/volumes.md
    /**
     * A task does not start, because its predecessor from Docker Compose, Docker Swarm or `docker run` still has its data open.
     * @fix Take the project or the Swarm over, or stop the container. If both may use the data at once, set the label `shoal.volume.overlap=allow`.
     */
    'predecessor-running': 'problem';
  }
}
