import type { Node, Service, Task } from '../../model/api-types.js';
import { stderrStream } from '../../model/encoding/log-frames.js';
import { parseUnsignedInteger } from '../../model/unsigned-integer.js';
import { objectPath } from '../base/client/client.js';
import { encodeFilters } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, type FlagValues, textFlag, valueFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError, DaemonError } from '../base/errors.js';
import { parseDuration } from '../base/output/units.js';
import { readLogFrames } from './output/log-frames.js';
import { formatLogLine, type LogNames, parseLogLine } from './output/log-lines.js';

const detailsFlag = booleanFlag('details', 'Show extra details provided to logs');
export const followFlag = booleanFlag('follow', 'Follow log output', { short: 'f' });
const noResolveFlag = booleanFlag('no-resolve', 'Do not map IDs to Names in output');
const noTaskIDsFlag = booleanFlag('no-task-ids', 'Do not include task IDs in output');
const noTruncFlag = booleanFlag('no-trunc', 'Do not truncate output');
const rawFlag = booleanFlag('raw', 'Do not neatly format logs');
const sinceFlag = textFlag(
  'since',
  'Show logs since timestamp (e.g. "2013-01-02T13:23:37Z") or relative (e.g. "42m" for 42 minutes)',
);
const tailFlag = valueFlag(
  'tail',
  'string',
  'Number of lines to show from the end of the logs',
  (word) => {
    if (word !== 'all' && parseUnsignedInteger(word) === undefined) throw new Error('use a number of lines, or all');
    return word;
  },
  { short: 'n', defaultText: '"all"' },
);
const timestampsFlag = booleanFlag('timestamps', 'Show timestamps', { short: 't' });

export const serviceLogs: CommandSpec = {
  usage: '[OPTIONS] SERVICE|TASK',
  flags: [
    detailsFlag,
    followFlag,
    noResolveFlag,
    noTaskIDsFlag,
    noTruncFlag,
    rawFlag,
    sinceFlag,
    tailFlag,
    timestampsFlag,
  ],
  run: (context, values, [reference = '']) => printLogs(context, values, reference),
};

/** Prints the log of a service or task, with the flags of `service logs`. */
export async function printLogs(context: CommandContext, values: FlagValues, reference: string): Promise<void> {
  const source = await findLogSource(context, reference);
  const isRaw = values.get(rawFlag) ?? false;
  if (source.isTty && !isRaw) throw new CliError('tty service logs only supported with --raw');
  const timestamps = values.get(timestampsFlag) ?? false;
  const stream = await context.client.stream(source.path, {
    query: {
      stdout: true,
      stderr: true,
      // Details contain the task and node of each line.
      details: isRaw ? (values.get(detailsFlag) ?? false) : true,
      follow: values.get(followFlag) ?? false,
      since: sinceSeconds(values.get(sinceFlag), context.clock.now()),
      tail: values.get(tailFlag) ?? 'all',
      timestamps,
    },
  });
  if (source.isTty) {
    for await (const chunk of stream) context.out.write(chunk);
    return;
  }
  const style = {
    details: values.get(detailsFlag) ?? false,
    taskIDs: !values.get(noTaskIDsFlag),
    truncates: !values.get(noTruncFlag),
    slotDigits: source.slotDigits,
  };
  let names = noNames;
  const requested = new Set<string>();
  for await (const frame of readLogFrames(stream)) {
    const { payload } = frame;
    const out = frame.stream === stderrStream ? context.err : context.out;
    const line = isRaw ? undefined : parseLogLine(payload.toString('utf8'), timestamps);
    if (line === undefined) {
      out.write(payload);
      continue;
    }
    // The task started after the names were fetched.
    if (!values.get(noResolveFlag) && names.task(line.taskID) === undefined && !requested.has(line.taskID)) {
      requested.add(line.taskID);
      names = await fetchNames(context, source.serviceID);
    }
    out.write(formatLogLine(line, names, style));
  }
}

interface Source {
  path: string;
  serviceID: string;
  isTty: boolean;
  slotDigits: number;
}

/** Finds a service by name or ID, or else a task by ID. */
async function findLogSource(context: CommandContext, reference: string): Promise<Source> {
  try {
    const service = await context.client.get<Service>(objectPath('services', reference));
    return {
      path: objectPath('services', service.ID ?? reference, 'logs'),
      serviceID: service.ID ?? reference,
      isTty: service.Spec?.TaskTemplate?.ContainerSpec?.TTY ?? false,
      slotDigits: String(service.Spec?.Mode?.Replicated?.Replicas ?? 1).length,
    };
  } catch (thrown) {
    if (!(thrown instanceof DaemonError) || thrown.status !== 404) throw thrown;
  }
  try {
    const task = await context.client.get<Task>(objectPath('tasks', reference));
    return {
      path: objectPath('tasks', task.ID ?? reference, 'logs'),
      serviceID: task.ServiceID ?? '',
      isTty: task.Spec?.ContainerSpec?.TTY ?? false,
      slotDigits: 1,
    };
  } catch (thrown) {
    if (!(thrown instanceof DaemonError) || thrown.status !== 404) throw thrown;
    throw new CliError(`no such task or service: ${reference}`);
  }
}

/** Converts `--since` to Unix seconds, as the API expects. Throws for invalid values. */
export function sinceSeconds(since: string | undefined, now_ms: number, flag = 'since'): string | undefined {
  if (since === undefined || since === '') return undefined;
  if (/^\d+(\.\d{1,9})?$/.test(since)) return since;
  try {
    return String((now_ms - parseDuration(since) / 1e6) / 1000);
  } catch {
    const time = /^\d{4}-\d\d-\d\d/.test(since) ? Date.parse(since) : Number.NaN;
    if (Number.isNaN(time)) {
      throw new CliError(
        `invalid value for "${flag}": ${JSON.stringify(since)}: use a time such as 2013-01-02T13:23:37Z, or 42m`,
      );
    }
    return String(time / 1000);
  }
}

const noNames: LogNames = { task: () => undefined, node: () => undefined };

/** Fetches the names of the service's tasks and of all nodes. */
async function fetchNames(context: CommandContext, serviceID: string): Promise<LogNames> {
  const filters = encodeFilters([['service', serviceID]]);
  const [services, tasks, nodes] = await Promise.all([
    context.client.get<Service[]>('/services', { query: { filters: encodeFilters([['id', serviceID]]) } }),
    context.client.get<Task[]>('/tasks', { query: { filters } }),
    context.client.get<Node[]>('/nodes'),
  ]);
  const service = services.find(({ ID }) => ID === serviceID)?.Spec?.Name ?? serviceID;
  const byID = new Map(
    tasks.map(({ ID, Slot, NodeID }) => [ID ?? '', { name: `${service}.${Slot || NodeID}`, slot: Slot ?? 0 }]),
  );
  const hosts = new Map(nodes.map(({ ID, Spec, Description }) => [ID ?? '', Spec?.Name || Description?.Hostname]));
  return { task: (id) => byID.get(id), node: (id) => hosts.get(id) };
}
