import { tryRun } from '../../lab/run.js';
import {
  checkUpgrade,
  confirmUpgrade,
  describeCheck,
  describeMigration,
  upgradeRefusal,
} from '../../migrations/check/check-upgrade.js';
import { checkOwnRules } from '../../migrations/check/own-rules.js';
import { type Build, installedBuild } from '../../model/build.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, type FlagValues, valueFlag } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import { inspectFormatFlag } from '../base/output/inspect.js';
import { parseTemplate } from '../base/output/list-format.js';
import { parseDuration } from '../base/output/units.js';
import type { Info } from '../system/info.js';
import { awaitReady, daemonStatus } from './await-ready.js';
import { examineNode, stateProblem } from './checks.js';
import { findDaemon, localSocket } from './daemon-process.js';
import { restartDaemon } from './restart.js';
import { restoreSELinuxLabels } from './selinux-labels.js';

const checkFlag = booleanFlag('check', 'Only show versions and problems, and change nothing');
const forceFlag = booleanFlag('force', 'Restart the daemon despite problems, and even if it is up to date', {
  short: 'f',
});
const quietFlag = booleanFlag('quiet', 'Only display errors', { short: 'q' });
const timeoutFlag = valueFlag(
  'timeout',
  'duration',
  'How long to wait for a node to be ready after its restart',
  parseTimeout,
  {
    defaultText: '2m0s',
  },
);
function parseTimeout(word: string): number {
  const timeout_ns = parseDuration(word);
  if (timeout_ns < 1e9) throw new Error('at least 1s');
  return timeout_ns;
}

const formatFlag = { ...inspectFormatFlag, short: undefined };
const timeout_ms_default = 120_000;
export const upgradeFlags = {
  check: checkFlag,
  force: forceFlag,
  format: formatFlag,
  quiet: quietFlag,
  timeout: timeoutFlag,
};
export const upgradeTimeout_ms = (values: FlagValues): number =>
  values.has(timeoutFlag) ? values.get(timeoutFlag)! / 1e6 : timeout_ms_default;

/** What --format prints. */
interface Report {
  Node: string;
  Running: Build;
  Installed: Build;
  UpToDate: boolean;
  Problems: string[];
  /** Whether the daemon was restarted, and for how long it was away and the node not ready, in seconds. */
  Restarted: boolean;
  Seconds: number;
  Tasks: number;
}

/** Restarts this node's daemon from the installed files, while its containers and connections go on. */
export const upgrade: CommandSpec = {
  usage: '[OPTIONS]',
  flags: Object.values(upgradeFlags),
  async run(context, values) {
    const format = values.get(inspectFormatFlag) ?? '';
    const isCheck = values.get(checkFlag) ?? false;
    const isForced = values.get(forceFlag) ?? false;
    const isSilent = (values.get(quietFlag) ?? false) || format !== '';
    const print = (line: string) => isSilent || context.out.write(`${line}\n`);
    const render = format === '' || format === 'json' ? JSON.stringify : await parseTemplate(format);

    const socket = localSocket(context);
    // First: the next boot starts the new files even if this upgrade is refused.
    const labelProblem = isCheck ? undefined : await restoreSELinuxLabels();
    if (labelProblem !== undefined) context.err.write(`WARNING: ${labelProblem}\n`);
    const installed = installedBuild();
    const daemon = await findDaemon(socket);
    const safety = await checkUpgrade({ ...context, runOnNode: tryRun });
    const unsafe = safety.obstacles.length > 0 && upgradeRefusal(safety, true, 'To upgrade anyway, add --force.');
    const running = await daemonStatus(context).catch((thrown) => Promise.reject(unsafe || thrown));
    const { Name = '', Swarm = {} } = await context.client.get<Info>('/info');
    const isUpToDate = running.Version === installed.Version && running.Build === installed.Build;
    print(`Running:    ${describe(running)}\nInstalled:  ${describe(installed)}`);

    const before = await examineNode(context, Swarm);
    const problems = [labelProblem, before.problem, await stateProblem(daemon.stateDirectory, before.unlockKey)].filter(
      (problem) => problem !== undefined,
    );
    const report: Report = {
      Node: Name,
      Running: { Version: running.Version, Build: running.Build },
      Installed: installed,
      UpToDate: isUpToDate,
      Problems: [...safety.obstacles, ...problems],
      Restarted: false,
      Seconds: 0,
      Tasks: running.Tasks.Assigned,
    };
    const finish = () => format !== '' && context.out.write(`${render(report)}\n`);
    const isNeeded = !isUpToDate || isForced;
    if (unsafe && isNeeded && (isCheck || !isForced)) {
      finish();
      throw unsafe;
    }
    if (isNeeded) await checkOwnRules(daemon.stateDirectory);
    if (isNeeded && (unsafe || !isSilent)) context.err.write(describeCheck(safety));
    if (isCheck || !isNeeded || (problems.length > 0 && !isForced)) {
      finish();
      if (problems.length > 0 && isNeeded) throw new CliError(refusal(problems, isCheck));
      print(isUpToDate ? 'The daemon is up to date.' : 'The daemon can be restarted.');
      return;
    }

    const began_ms = context.clock.monotonic();
    const mustHandOver = before.leads && (before.managers?.length ?? 0) > 1;
    print(`Restarting the daemon of ${Name}${mustHandOver ? '; another manager becomes the leader' : ''} …`);
    await confirmUpgrade(daemon.stateDirectory, safety, isForced);
    const started = await restartDaemon(daemon);
    const timeout_ms = upgradeTimeout_ms(values);
    const ready = await awaitReady(context, { timeout_ms, unlockKey: before.unlockKey, started });
    if (ready.Version !== installed.Version || ready.Build !== installed.Build) {
      throw new CliError(
        `the daemon was restarted from another installation, which is ${describe(ready)}: ${startedFrom(daemon.unit)}`,
      );
    }
    const Seconds = Math.round((context.clock.monotonic() - began_ms) / 100) / 10;
    Object.assign(report, { Restarted: true, Seconds, Tasks: ready.Tasks.Assigned });
    finish();
    const tasks = ready.Tasks.Adopted === 1 ? '1 task' : `${ready.Tasks.Adopted} tasks`;
    print(`${Name} runs ${describe(ready)}: ready after ${Seconds} s, with ${tasks} still running.`);
    context.err.write(await describeMigration(context, safety));
  },
};

function refusal(problems: readonly string[], isCheck: boolean): string {
  return `${isCheck ? 'the daemon cannot be restarted now' : 'not restarted'}: ${problems.join('; ')} (--force ignores this)`;
}

const startedFrom = (unit: string | undefined) =>
  unit === undefined ? 'run the upgrade from that installation' : `see ExecStart in \`systemctl cat ${unit}\``;

function describe({ Version, Build }: Build): string {
  return Build === '' ? Version : `${Version} (build ${Build})`;
}
