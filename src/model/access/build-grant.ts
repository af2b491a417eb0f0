/** What an admin is told who grants builds. Docker Engine has one builder, and no request can limit what a Dockerfile reads. */
export const buildGrantWarning =
  "Docker Engine does not isolate builds. This token's Dockerfiles run on a manager, without CPU or memory limits. They can read every image there, " +
  'including the code of other stacks, read and change the shared build cache, and download from any address that the manager can reach, including localhost. Grant builds only to people whom all stacks trust';

/** The same for deployments from git, whose Dockerfiles Shoal reads before the engine does. */
export const gitBuildGrantWarning =
  'Docker Engine does not isolate builds. Whoever can push runs Dockerfiles on the leader, without CPU or memory limits. They share its build cache, and can download from any address that it can reach, including localhost';
