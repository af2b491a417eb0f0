import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { commandForEach } from '../../../cli/base/command-line/command.js';
import { booleanFlag, integerFlag } from '../../../cli/base/command-line/flag.js';
import { inspectFormatFlag, inspectObjects, prettyFlag } from '../../../cli/base/output/inspect.js';
import { formatList, type ListFormat, listFormatFlag } from '../../../cli/base/output/list-format.js';
import { compareNames } from '../../../cli/base/output/name-order.js';
import { parseDotenv } from '../../../compose/dotenv.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import { shortCommit } from '../../../model/events/describe.js';
import type { GitStatus } from '../../../model/types.js';
import { shortTime } from '../../../model/wording.js';
import { stackEndpoint } from '../../stacks/cli/apply/send.js';
import { formatGitLocation, latestRunOf } from '../wording.js';
import { describeRun, isRunActive, printRunLog } from './run-log.js';

type Status = ApiType<GitStatus>;

const listing: ListFormat<Status> = {
  table: ['Stack', 'Repository', 'State', 'Commit', 'Author', 'Outcome'],
  id: ({ Stack = '' }) => Stack,
  columns: [
    { name: 'Stack', header: 'STACK', value: ({ Stack = '' }) => Stack },
    { name: 'Repository', header: 'REPOSITORY', value: ({ Settings }) => formatGitLocation(Settings!) },
    {
      name: 'State',
      header: 'STATE',
      value: ({ State, Error: error, DriftedServices }) =>
        [State, error && 'unreachable', DriftedServices && 'drifted'].filter(Boolean).join(', '),
    },
    { name: 'Commit', header: 'COMMIT', value: (status) => shortCommit(latestRunOf(status)?.Commit) },
    { name: 'Author', header: 'AUTHOR', value: (status) => latestRunOf(status)?.Author ?? '' },
    { name: 'Outcome', header: 'OUTCOME', value: describeOutcome },
  ],
};

/** Whoever has just pushed wants to see that the commit was found, even if it touches nothing of the stack. */
function describeOutcome(status: Status): string {
  const [outcome, last] = [latestRunOf(status)?.State ?? '', status.Runs?.at(-1)];
  return last?.State === 'unchanged' ? `${outcome} (${shortCommit(last.Commit)} changed nothing)` : outcome;
}

export const gitLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [listFormatFlag],
  async run(context, values) {
    const statuses = await context.client.get<Status[]>('/shoal/git');
    statuses.sort((a, b) => compareNames(a.Stack!, b.Stack!));
    context.out.write(await formatList(listing, statuses, values));
  },
};

export const gitInspect: CommandSpec = {
  usage: '[OPTIONS] STACK [STACK...]',
  flags: [inspectFormatFlag],
  run(context, values, stacks) {
    if (!values.has(inspectFormatFlag)) values.set(prettyFlag, 'true');
    const get = (stack: string) => context.client.get<Status>(stackEndpoint(stack, 'git'));
    return inspectObjects(context, values, stacks, { message: 'GitStatus', get, pretty: describeStatus });
  },
};

function describeStatus(status: Status): string {
  const { Settings, Role, Token, AllowsBuilds, Variables = '', WebhookURL, Runs = [] } = status;
  const isWatched = Settings!.IsWatched;
  const facts = {
    Stack: status.Stack,
    Repository: formatGitLocation(Settings!),
    'Compose files': Settings!.Files?.join(', '),
    Profiles: Settings!.Profiles?.join(', '),
    State: status.State,
    Error: status.Error,
    Drift: status.DriftedServices?.join(', '),
    Rights: Token && `${Role}${AllowsBuilds ? ', with builds' : ''} (token ${Token})`,
    Variables: [...parseDotenv(Variables, 'variables', {}, () => {}).keys()].join(', '),
    'Deploy key': status.DeployKey,
    'Host keys': status.HostKeys?.join('\n'),
    'SOPS age key': status.AgeRecipient,
    'Webhook URL': isWatched && (WebhookURL ?? 'none, because the cluster has no HTTPS route'),
    'Webhook secret': isWatched && status.WebhookSecret,
  };
  const indented = (text: string, columns: number) => text.replaceAll('\n', `\n${' '.repeat(columns)}`);
  const lines = Object.entries(facts).flatMap(([name, value]) =>
    value ? `${name}:`.padEnd(17) + indented(value, 17) : [],
  );
  const runs = Runs.toReversed().map((run) => {
    const line = [shortTime(run.StartedAt), describeRun(run)].filter(Boolean).join('  ');
    return run.Error ? indented(`${line}\n${run.Error}`, 4) : line;
  });
  return `${lines.join('\n')}\n\n${runs.join('\n')}\n`;
}

const followFlag = booleanFlag('follow', 'Follow the log until the run has an outcome', { short: 'f' });
const runFlag = integerFlag('run', 'Number of the run, as "shoal git inspect" lists it', {
  min: 1,
  defaultText: 'the latest',
});

export const gitLogs: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: [followFlag, runFlag],
  async run(context, values, [stack = '']) {
    const { Run } = await printRunLog(context, stack, values.get(runFlag) ?? 0, {
      isOver: (run) => !values.get(followFlag) || !(isRunActive(run) || run.State === 'deploying'),
      write: (text) => context.out.write(text),
    });
    context.out.write(`${[describeRun(Run!), Run!.Error].filter(Boolean).join('\n')}\n`);
  },
};

export const gitPause = commandForEach('STACK', ({ client }, stack) => client.post(stackEndpoint(stack, 'git/pause')));
export const gitResume = commandForEach('STACK', ({ client }, stack) =>
  client.post(stackEndpoint(stack, 'git/resume')),
);
export const gitRm = commandForEach('STACK', ({ client }, stack) => client.delete(stackEndpoint(stack, 'git')));
