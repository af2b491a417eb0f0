import { type FSWatcher, rmSync, statSync, watch } from 'node:fs';
import { basename, dirname } from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'winston';
import { isListenedOn, setSocketAccess, type UnixAddress } from '../../api/http/listen.js';
import type { ApiServer } from '../../api/server.js';
import { messageOf } from '../../model/errors.js';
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
 * stops listening, which would reset the connections that it has not accepted. `onReplaced`: a new keeper has made a new socket.
 */
export async function serveApiSocket(
  api: ApiServer,
  address: UnixAddress,
  passed: ReadonlyMap<string, number>,
  log: Logger,
  onReplaced: () => void,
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
  const watcher = followKeepers(address, log, onReplaced);
  return async () => {
    watcher?.close();
    rmSync(relayedPath(path), { force: true });
    await sleep(backlog_ms);
    await nextTurn();
  };
}

/** A keeper that is started again makes a new socket, and knows neither its group nor who has mounted the former one. */
function followKeepers(address: UnixAddress, log: Logger, onReplaced: () => void): FSWatcher | undefined {
  const { path } = address;
  const warn = (error: unknown) =>
    log.warn('could not follow the keeper of the API socket; restart the daemon after it', {
      reason: messageOf(error),
    });
  let known = fileID(path);
  try {
    return watch(dirname(path), { persistent: false }, (_event, name) => {
      if (name !== basename(path) || !isSameFile(path, keeperPath(path)) || fileID(path) === known) return;
      known = fileID(path);
      try {
        setSocketAccess(address, log);
      } catch (error) {
        warn(error);
      }
      onReplaced();
    }).on('error', warn);
  } catch (error) {
    warn(error);
    return undefined;
  }
}

/** With the time, as file systems use the numbers of inodes again. */
function fileID(path: string): string {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  return `${found?.ino} ${found?.mtimeNs}`;
}
