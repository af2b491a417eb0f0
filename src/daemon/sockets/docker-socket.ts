import { linkSync, lstatSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { ShoalError } from '../../model/errors.js';
import { packageRoot } from '../../model/package-root.js';
import { isSameFile, movedEngineSocket } from './engine-path.js';

// Docker's socket changes hands by its name alone: the engine keeps listening on the same inode, so that nothing is restarted, and the path is never
// missing.

export interface DockerSocketPaths {
  /** /run/docker.sock */
  docker: string;
  /** The daemon's API socket. */
  api: string;
  /** The drop-in of docker.socket that does the same at each boot; undefined: the engine has no socket unit. */
  dropIn: string | undefined;
}

const exists = (path: string) => lstatSync(path, { throwIfNoEntry: false }) !== undefined;

/** Puts what `make` creates in the place of `path` in one step. */
function replace(path: string, make: (temporary: string) => void): void {
  const temporary = `${path}.new`;
  rmSync(temporary, { force: true });
  make(temporary);
  renameSync(temporary, path);
  rmSync(temporary, { force: true }); // rename(2) leaves two links to one file as they are
}

const pointTo = (target: string, link: string) =>
  replace(link, (temporary) => symlinkSync(relative(dirname(link), target), temporary));

/** A drop-in with `ListenStream` makes the engine listen at the other path. That cannot change while the engine runs, so only its link does. */
function editEarlierDropIn({ docker, dropIn }: DockerSocketPaths, target: string): boolean {
  const text = dropIn !== undefined && exists(dropIn) ? readFileSync(dropIn, 'utf8') : '';
  if (dropIn === undefined || !/^ListenStream=/m.test(text)) return false;
  writeFileSync(dropIn, withLinkTarget(text, relative(dirname(docker), target)), { flush: true });
  return true;
}

const withLinkTarget = (dropIn: string, target: string) => dropIn.replace(/(?<=\/ln -sfn )\S+/, () => target);

/** Leads Docker's socket to the daemon, and moves the engine's beside it. Throws `failed-precondition` when the engine has none there. */
export function takeDockerSocket(paths: DockerSocketPaths): void {
  const { docker, api, dropIn } = paths;
  if (!isSameFile(docker, api)) {
    const moved = movedEngineSocket(docker);
    const found = lstatSync(docker, { throwIfNoEntry: false });
    if (!found?.isSocket() && !found?.isSymbolicLink()) {
      throw new ShoalError('failed-precondition', `${docker}: there is no socket; start Docker Engine first`);
    }
    // A link that leads nowhere is that to a former socket of the daemon.
    if (isSameFile(docker, docker) && !isSameFile(docker, moved))
      replace(moved, (temporary) => linkSync(docker, temporary));
    pointTo(api, docker);
  }
  if (dropIn === undefined || editEarlierDropIn(paths, api)) return;
  const text = readFileSync(join(packageRoot(), 'deploy', 'docker-socket.conf'), 'utf8');
  mkdirSync(dirname(dropIn), { recursive: true });
  writeFileSync(dropIn, withLinkTarget(text, relative(dirname(docker), api)), { flush: true });
}

/** Gives Docker's socket back to the engine. Does nothing if the engine has it. */
export function releaseDockerSocket(paths: DockerSocketPaths): void {
  const { docker, dropIn } = paths;
  const moved = movedEngineSocket(docker);
  const isLink = lstatSync(docker, { throwIfNoEntry: false })?.isSymbolicLink() ?? false;
  if (editEarlierDropIn(paths, moved)) {
    if (isLink) pointTo(moved, docker);
    return;
  }
  if (dropIn !== undefined) rmSync(dropIn, { force: true });
  // The other name stays until the next boot: the daemon's --engine-socket, or a container, may have it.
  if (isLink && exists(moved)) replace(docker, (temporary) => linkSync(moved, temporary));
}
