import { statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

/** Where the engine's socket is while Docker's path leads to the daemon. */
export const movedEngineSocket = (dockerSocket: string) => join(dirname(dockerSocket), 'docker-engine.sock');

/** Whether both paths lead to one file, which exists. */
export function isSameFile(first: string, second: string): boolean {
  try {
    const [a, b] = [statSync(first, { bigint: true }), statSync(second, { bigint: true })];
    return a.dev === b.dev && a.ino === b.ino;
  } catch {
    return false;
  }
}

/**
 * The path of the engine's socket at this moment: never one of the daemon's own sockets, which would pass every request on to itself. Docker's socket
 * changes hands while the daemon runs, so this is asked for each connection.
 */
export function engineSocketPath(configured: string, ownSockets: readonly string[]): string {
  const isOwn = ownSockets.some((own) => resolve(own) === resolve(configured) || isSameFile(own, configured));
  return isOwn ? movedEngineSocket(configured) : configured;
}
