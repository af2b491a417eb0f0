import { quoteShellCommand, quoteShellWord } from '../../model/shell-words.js';
import type { HostLayout } from '../layout.js';
import { shoalCommand } from './daemon-command.js';
import { installationVersion } from './installation.js';

const pidFile = '/run/shoal-keeper.pid'; // in the host's own /run

/** Whether the daemon of an installation can serve behind a keeper; undefined is this one. */
export function usesKeeper(installation: string | undefined): boolean {
  return installation === undefined || !/^0\.[12]\./.test(installationVersion(installation));
}

/**
 * Shell commands that leave a host with a keeper of its API socket, which stands for the socket unit of a real machine. Or without one, if the daemon of
 * `installation` is from before there were keepers.
 */
export function keeperScript(host: HostLayout, installation: string | undefined): string {
  const isRunning = `{ [ -e ${pidFile} ] && grep -qsa keep "/proc/$(cat ${pidFile})/cmdline"; }`;
  if (!usesKeeper(installation)) {
    return `while ${isRunning}; do kill "$(cat ${pidFile})" || :; sleep 0.05; done`;
  }
  const [socket, own, log] = [host.apiSocket, `${host.apiSocket}.keeper`, host.daemonLog].map(quoteShellWord);
  const keeper = quoteShellCommand(shoalCommand('--host', `unix://${host.apiSocket}`, 'socket', 'keep'));
  return `if ! ${isRunning}; then
  rm -f ${own}
  setsid ${keeper} </dev/null >>${log} 2>&1 &
  echo $! >${pidFile}
  until [ -S ${own} ] && [ -S ${socket} ]; do kill -0 $! || exit 1; sleep 0.02; done
fi`;
}
