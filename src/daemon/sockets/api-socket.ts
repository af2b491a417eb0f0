import { rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'winston';
import { isListenedOn, setSocketAccess, type UnixAddress } from '../../api/http/listen.js';
import type { ApiServer } from '../../api/server.js';
import { makeDirectory } from '../state/make-directory.js';
import { isSameFile } from './engine-path.js';
import { keeperPath, linkToKeeper, relayedPath } from './socket-keeper.js';

/** For the connections that a keeper has made and this process has not accepted yet. */
const backlog_ms = 20;

/** The daemon's `--host` options, and first those of the sockets that systemd has passed which they do not name: their clients would wait for ever. */
export function withPassedSockets(apiHosts: readonly string[], passed: ReadonlyMap<string, number>): string[] {
  const isNamed = (path: string) => apiHosts.some((host) => isSameFile(host.replace(/^unix:\/\//, ''), path));
  return [...[...passed.keys()].filter((path) => !isNamed(path)).map((path) => `unix://${path}`), ...apiHosts];
}

/**
 * Serves the API at a unix socket: the one that systemd has passed, that of a keeper, or else a new one. The result must be called before the server
 * stops listening, which would reset the connections that it has not accepted.
 */
export async function serveApiSocket(
  api: ApiServer,
  address: UnixAddress,
  passed: ReadonlyMap<string, number>,
  log: Logger,
): Promise<() => Promise<void>> {
  const { path } = address;
  const [, descriptor] = [...passed].find(([bound]) => isSameFile(bound, path)) ?? [];
  if (descriptor !== undefined || !(await isListenedOn(keeperPath(path)))) {
    makeDirectory(dirname(path));
    await api.listen({ ...address, ...(descriptor !== undefined && { descriptor }) });
    return async () => {};
  }
  await linkToKeeper(path);
  await api.listen({ path: relayedPath(path), mode: 0o600 });
  setSocketAccess(address, log);
  return async () => {
    rmSync(relayedPath(path), { force: true });
    await sleep(backlog_ms);
    await nextTurn();
  };
}
