import { abbreviatedList } from '../../model/node/node-names.js';
import type { ClusterSummary, StatusReport } from '../../model/status/report.js';
import { countOf } from '../../model/wording.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import { CliError, DaemonError } from '../base/errors.js';
import { inspectFormatFlag, rendererOf } from '../base/output/inspect.js';
import { describeProblem } from '../base/output/problem.js';
import { oneLine } from '../base/output/table.js';
import { ago } from '../base/output/units.js';
import { printStatusWithoutManager } from './local-status.js';

const singlePointsFlag = booleanFlag(
  'single-points-of-failure',
  'Also list single points of failure: managers, HTTP proxies, replicas and volumes',
);

/** The dashboard's first page. Fails when something needs attention, in any format. */
export const status: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [inspectFormatFlag, singlePointsFlag],
  async run(context, values) {
    const format = values.get(inspectFormatFlag) ?? '';
    const render = await rendererOf(values, (report: StatusReport) => describe(report, context.clock.now()));
    const query = { singlePointsOfFailure: values.get(singlePointsFlag) || undefined };
    const report = await context.client.get<StatusReport>('/shoal/status', { query }).catch(async (thrown: unknown) => {
      const isWorker = thrown instanceof DaemonError && thrown.code === 'not-a-manager';
      if (isWorker && (await printStatusWithoutManager(context, format)))
        throw new CliError('this node has no manager');
      throw thrown;
    });
    context.out.write(`${render(report)}\n`);
    if (format === '' && lacksLeader(report.Problems))
      await printStatusWithoutManager(context, format, { isAppended: true });
    const { length } = report.Problems;
    if (length > 0) throw new CliError(`${countOf(length, 'problem needs', 'problems need')} your attention`);
  },
};

const lacksLeader = (problems: StatusReport['Problems']) => problems.some(({ Code }) => Code === 'no-leader');

function describe(
  { Summary, Services, Problems, Notices = [], SinglePointsOfFailure }: StatusReport,
  now_ms: number,
): string {
  const others = Services.filter(({ IsUp }) => !IsUp).map(({ Name, State }) => `${Name} (${State})`);
  const stopped = Summary.ServicesStopped ? `; ${Summary.ServicesStopped} stopped` : '';
  const summary = [
    ...(lacksLeader(Problems) ? ['Last known state, which may be outdated:'] : []),
    `Nodes:     ${Summary.NodesActive} of ${Summary.Nodes} accept tasks`,
    `Services:  ${Summary.ServicesUp} of ${Summary.Services} are up${stopped}${others.length === 0 ? '' : `; not up: ${abbreviatedList(others)}`}`,
    `Tasks:     ${Summary.TasksRunning} running`,
    `Stacks:    ${Summary.Stacks}`,
    ...(Summary.VolumeBackups ? [`Backups:   ${describeBackups(Summary.VolumeBackups, now_ms)}`] : []),
    ...(Summary.BackupChecks ? [`Verified:  ${describeChecks(Summary.BackupChecks, now_ms)}`] : []),
    ...(Summary.Upgrade ? [`Upgrade:   ${describeUpgrade(Summary.Upgrade)}`] : []),
  ].join('\n');
  const starting = Services.filter(({ IsUp, State }) => !IsUp && State === 'starting').map(({ Name }) => Name);
  const caveat = starting.length === 0 ? '' : ` yet; still starting: ${abbreviatedList(starting)}`;
  const problems =
    Problems.length === 0 ? [`Nothing needs your attention${caveat}`] : Problems.map((one) => describeProblem(one));
  return [
    summary,
    ...Notices.map((one) => describeProblem(one, 'note')),
    ...problems,
    ...describeSinglePoints(SinglePointsOfFailure),
  ].join('\n\n');
}

function describeSinglePoints(found: StatusReport['SinglePointsOfFailure']): string[] {
  if (found?.length === 0) return ['No single point of failure was found'];
  return found?.map((one) => describeProblem(one, 'single point of failure')) ?? [];
}

function describeBackups(
  { Wanted, Made, OldestAt }: NonNullable<ClusterSummary['VolumeBackups']>,
  now_ms: number,
): string {
  const age = `; the last good backup${Made > 1 ? ' of each started at most' : ' started'} ${ago(OldestAt, now_ms).toLowerCase()}`;
  return `${Made} of ${Wanted} volume groups are backed up${Made > 0 ? age : ''}`;
}

function describeChecks({ Checked, Verified }: NonNullable<ClusterSummary['BackupChecks']>, now_ms: number): string {
  const when = ({ Never, OldestAt }: typeof Checked) =>
    OldestAt
      ? `${ago(OldestAt, now_ms).toLowerCase()}${Never > 0 ? `, but never for ${countOf(Never, 'group')}` : ''}`
      : 'never';
  return `repository check: ${when(Checked)}; test restore: ${when(Verified)}`;
}

const describeUpgrade = ({ ToVersion, NodesDone, Nodes, Node }: NonNullable<ClusterSummary['Upgrade']>) =>
  oneLine(`to ${ToVersion}; ${NodesDone} of ${Nodes} nodes are done${Node && `, now at ${Node}`}`);
