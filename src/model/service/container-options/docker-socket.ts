import { posix } from 'node:path';

/** Chooses what answers at Docker's socket in a service's containers: `cluster`, the default, or `engine`. */
export const dockerSocketLabel = 'shoal.docker-socket';

/** Whether the source of a bind mount is Docker's socket, however the path is spelled. */
export function isDockerSocketPath(source: string): boolean {
  return /^(?:\/var)?\/run\/docker\.sock\/?$/.test(posix.normalize(source));
}
