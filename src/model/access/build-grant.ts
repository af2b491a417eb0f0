/** What an admin is told who grants builds. Docker Engine has one builder, and no request can limit what a Dockerfile reads. */
export const buildGrantWarning =
  "Docker Engine does not isolate builds. This token's Dockerfiles run on a manager, without CPU or memory limits. They can read every image there, " +
  'including the code of other stacks, read and change the shared build cache, and download from any address that the manager can reach, including localhost. Grant builds only to people whom all stacks trust';
