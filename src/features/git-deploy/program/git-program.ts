// git-runner DIRECTORY: does one job for the daemon, as the first process of its container. It keeps all its files below DIRECTORY.
// It ends when its standard input does, and so with the daemon; the kernel then ends git.

import { messageOf } from '../../../model/errors.js';
import type { ProgramResult } from '../protocol.js';
import { DaemonConnection } from './daemon-connection.js';
import { AccessError, GitCommand } from './git-command.js';
import { findHeads } from './refs.js';

async function doJob(daemon: DaemonConnection, directory: string): Promise<ProgramResult> {
  const job = await daemon.call('job');
  const git = new GitCommand(directory, job.access);
  if (job.kind === 'deploy') return (await import('./deploy-job.js')).runDeployJob(job, git, daemon);
  for (let refs = await daemon.call('awaitPoll'); ;) {
    const heads = (await findHeads(git, job.access.url, refs)).map(({ commit }) => commit);
    refs = await daemon.call('awaitPoll', { state: 'unchanged', error: '', heads });
  }
}

async function main(directory: string): Promise<void> {
  const daemon = new DaemonConnection();
  const result = await doJob(daemon, directory).catch(
    (error): ProgramResult => ({
      state: 'retrying',
      error: messageOf(error),
      cause: error instanceof AccessError ? error.kind : 'access',
    }),
  );
  await daemon.call('finish', result);
}

process.on('SIGTERM', () => process.exit(1));
process.stdin.on('end', () => process.exit(1));
void main(process.argv[2]!).finally(() => process.exit());
