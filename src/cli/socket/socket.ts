import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { hasSystemd } from '../../daemon/process/machine-state.js';
import { type DockerSocketPaths, releaseDockerSocket, takeDockerSocket } from '../../daemon/sockets/docker-socket.js';
import { movedEngineSocket } from '../../daemon/sockets/engine-path.js';
import { remountSocket } from '../../daemon/sockets/stale-mounts.js';
import { run, tryRun } from '../../lab/run.js';
import { installedBuild } from '../../model/build.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { CommandSpec } from '../base/command-line/command.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { daemonStatus } from '../upgrade/await-ready.js';
import { findDaemon, localSocket } from '../upgrade/daemon-process.js';

const dockerSocket = '/run/docker.sock';
const dropIn = '/etc/systemd/system/docker.socket.d/shoal.conf';

/** A command about the API socket of this machine, which `-H` names. */
function socketCommand(act: (context: CommandContext, socket: string) => Promise<void>): CommandSpec {
  return {
    usage: '',
    flags: [],
    async run(context) {
      try {
        await act(context, localSocket(context));
      } catch (error) {
        const { code = '', syscall } = error as NodeJS.ErrnoException;
        if (syscall === undefined && !(error instanceof ShoalError)) throw error;
        throw new CliError(`${messageOf(error)}${['EACCES', 'EPERM'].includes(code) ? '; run this as root' : ''}`);
      }
    },
  };
}

async function change(paths: DockerSocketPaths, how: (paths: DockerSocketPaths) => void): Promise<void> {
  how(paths);
  if (paths.dropIn !== undefined && hasSystemd()) await run('systemctl', ['daemon-reload']);
}

export const socketTake = socketCommand(async (context, socket) => {
  const { out, err } = context;
  // An earlier daemon would take its own socket for the engine's.
  if ((await daemonStatus(context))?.Version !== installedBuild().Version) {
    throw new CliError('the running daemon is not of the installed version: run "shoal upgrade" first');
  }
  const { apiSocket: api } = await findDaemon(
    socket,
    "its socket cannot take the place of Docker's; point clients to it with DOCKER_HOST",
  );
  if (api === dockerSocket) throw new CliError(`${dockerSocket} is the daemon's own socket, set by its --host flag`);
  const hasUnit = hasSystemd() && (await tryRun('systemctl', ['is-active', '--quiet', 'docker.socket'])).code === 0;
  await change({ docker: dockerSocket, api, dropIn: hasUnit ? dropIn : undefined }, takeDockerSocket);
  out.write(`${dockerSocket} points to Shoal. The engine is at ${movedEngineSocket(dockerSocket)}.\n`);
  if (!hasUnit)
    err.write('The engine has no unit docker.socket: run this command again after each start of the engine.\n');
});

export const socketRelease = socketCommand(async ({ out }, api) => {
  await change({ docker: dockerSocket, api, dropIn: existsSync(dropIn) ? dropIn : undefined }, releaseDockerSocket);
  out.write(`${dockerSocket} points to the engine.\n`);
});

export const socketRemount = socketCommand(async ({ out }, socket) => {
  if (process.geteuid?.() !== 0) throw new CliError('mounting in containers needs root');
  const remounts = await remountSocket(socket);
  const lines = remounts.map(
    ({ pid, target, problem }) => `${target} of process ${pid}${problem ? `: ${problem}` : ''}`,
  );
  for (const line of lines.filter((_, at) => remounts[at]!.problem === undefined)) out.write(`${line}\n`);
  const failed = lines.filter((_, at) => remounts[at]!.problem !== undefined);
  if (failed.length > 0) throw new CliError(`not mounted at ${failed.join('; ')}`);
});

export const socketKeep = socketCommand(async (_context, socket) => {
  const { keepSocket } = await import('../../daemon/sockets/socket-keeper.js');
  const { createLog } = await import('../../daemon/process/log.js');
  const stopping = Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
  // A relay keeps nothing, yet V8 would take 56 MiB for a larger young generation, optimized code and closed sockets in the old generation.
  setFlagsFromString('--semi-space-growth-factor=1 --no-turbofan --gc-global');
  const stop = await keepSocket(socket, createLog('info'));
  await stopping;
  stop();
});
