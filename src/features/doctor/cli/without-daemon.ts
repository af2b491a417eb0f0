import { parseArguments } from '../../../cli/base/command-line/parser.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { type CliError, DaemonError } from '../../../cli/base/errors.js';
import { daemonFlags, daemonOptionsFrom } from '../../../cli/daemon.js';
import { messageOf } from '../../../model/errors.js';
import { splitWords } from '../../../model/shell-words.js';
import type { Diagnosis, MachineFacts } from '../../../model/types.js';
import { judgeMachine } from '../judge-machine.js';
import { clusterChecks, DoctorResults, machineChecks, type NewFinding } from '../results.js';
import { readDaemonJournal } from './journal.js';

const flagsFile = '/etc/default/shoal';

/** Explains `failure`, the error of the request to the daemon. If that belongs on this machine, this process checks the machine in its place. */
export async function diagnoseWithoutDaemon(
  context: CommandContext,
  failure: CliError,
  isLocal: boolean,
  flags: string | undefined,
): Promise<Diagnosis> {
  const results = new DoctorResults();
  const outcome = explainUnusableDaemon(context.client.host, failure, isLocal) ?? (await inspect(context, flags));
  if ('Code' in outcome) {
    results.addVerdict('daemon', '', [outcome]);
    results.addUnchecked(machineChecks.slice(1), 'unknown', '', 'needs the daemon');
  } else {
    results.addVerdict('daemon', outcome.Hostname, [await explainStoppedDaemon(context, failure, outcome)]);
    judgeMachine(results, outcome);
  }
  results.addUnchecked(clusterChecks, 'unknown', '', 'needs the daemon');
  return results.diagnosis;
}

function explainUnusableDaemon(host: string, failure: CliError, isLocal: boolean): NewFinding | undefined {
  if (failure instanceof DaemonError) {
    return {
      Code: 'daemon-not-shoal',
      Message: `The daemon at ${host} cannot run these checks`,
      Cause: 'it is a Docker Engine, or another program without these checks',
      Fix: 'Select the Shoal daemon with -H.',
    };
  }
  const { code } = (failure.cause ?? {}) as NodeJS.ErrnoException;
  if (isLocal && code !== 'EACCES' && code !== 'EPERM') return undefined;
  return {
    Code: 'daemon-unreachable',
    Message: `Cannot connect to the daemon at ${host}`,
    Cause: messageOf(failure.cause ?? failure),
    Fix: isLocal
      ? 'Run this command as root, or as a member of the group docker.'
      : 'Check the address and the credentials, or run "shoal doctor" on that machine.',
  };
}

async function inspect(context: CommandContext, flags: string | undefined): Promise<MachineFacts | NewFinding> {
  const { inspectWithoutDaemon } = await import('../../../daemon/host/inspect-machine.js');
  try {
    const { values, operands } = parseArguments(splitWords(flags ?? (await readFlags(context))), daemonFlags, true);
    if (operands.length > 0) throw new Error('found a value without a flag');
    return await inspectWithoutDaemon(daemonOptionsFrom(values));
  } catch (error) {
    return {
      Code: 'daemon-misconfigured',
      Message: 'The Shoal daemon does not respond, and its configuration cannot be used',
      Cause: messageOf(error),
      Fix:
        (error as NodeJS.ErrnoException).code === 'EACCES'
          ? 'Run this command as root.'
          : `Correct ${flags === undefined ? `SHOAL_FLAGS in ${flagsFile}` : 'the flags'}, and start the daemon.`,
    };
  }
}

/** As systemd reads an environment file: the last assignment counts, and quotes or a backslash continue it on the next line. */
async function readFlags(context: CommandContext): Promise<string> {
  const content = await context.readFile(flagsFile).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    return '';
  });
  const assignments = String(content)
    .replaceAll('\\\n', '')
    .matchAll(/^\s*SHOAL_FLAGS[ \t]*=[ \t]*(?:("(?:\\.|[^"\\])*"|'[^']*')|(.*))/gm);
  const [, quoted, plain = ''] = [...assignments].at(-1) ?? [];
  return quoted === undefined ? plain : splitWords(quoted).join('');
}

async function explainStoppedDaemon(
  { env }: CommandContext,
  failure: CliError,
  facts: MachineFacts,
): Promise<NewFinding> {
  // The log is JSON. Only the error that ends the process is plain text.
  const lines = await readDaemonJournal(env, 20).catch((): string[] => []);
  const fatal = [...new Set(lines.slice(lines.findLastIndex((line) => line.startsWith('{')) + 1).slice(-3))].join(' ');
  const obstacle = facts.NodeError || fatal;
  return {
    Code: obstacle ? 'daemon-cannot-start' : 'daemon-not-running',
    Message: `The Shoal daemon on ${facts.Hostname} ${obstacle ? 'cannot start' : 'is not running, or hangs'}`,
    Cause: obstacle || messageOf(failure.cause ?? failure),
    Fix: obstacle
      ? 'Fix the cause, and restart the daemon.'
      : 'Restart the daemon. If it uses another socket, select that socket with -H.',
    // systemd refuses to start a unit that has just failed several times.
    Command: facts.HasSystemd ? 'systemctl reset-failed shoal.socket shoal; systemctl restart shoal' : '',
  };
}
