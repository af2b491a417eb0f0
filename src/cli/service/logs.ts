import type { Node, Service, Task } from '../../model/api-types.js';
import { stdoutStream } from '../../model/encoding/log-frames.js';
import { objectPath } from '../base/client/client.js';
import { encodeFilters } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, type FlagValues } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError, isNotFound } from '../base/errors.js';
import { logFilterFlags, logFilterQuery } from './log-filters.js';
import { readLogFrames } from './output/log-frames.js';
import { formatLogLine, type LogNames, parseLogLine } from './output/log-lines.js';

const detailsFlag = booleanFlag('details', 'Show extra details provided to logs');
const noResolveFlag = booleanFlag('no-resolve', 'Do not map IDs to Names in output');
const noTaskIDsFlag = booleanFlag('no-task-ids', 'Do not include task IDs in output');
const noTruncFlag = booleanFlag('no-trunc', 'Do not truncate output');
const rawFlag = booleanFlag('raw', 'Do not neatly format logs');
const timestampsFlag = booleanFlag('timestamps', 'Show timestamps', { short: 't' });

export const serviceLogs: CommandSpec = {
  usage: '[OPTIONS] SERVICE|TASK',
  flags: [detailsFlag, ...logFilterFlags, noResolveFlag, noTaskIDsFlag, noTruncFlag, rawFlag, timestampsFlag],
  run: (context, values, [reference = '']) => printLogs(context, values, reference),
};

/** Prints the log of a service or task, with the flags of `service logs`. */
export async function printLogs(context: CommandContext, values: FlagValues, reference: string): Promise<void> {
  const filters = logFilterQuery(values, context.clock.now());
  const source = await findLogSource(context, reference);
  const isRaw = values.get(rawFlag) ?? false;
  const timestamps = values.get(timestampsFlag) ?? false;
  const stream = await context.client.stream(source.path, {
    query: {
      stdout: true,
      stderr: true,
      // Details contain the task and node of each line.
      details: isRaw ? (values.get(detailsFlag) ?? false) : true,
      ...filters,
      archive: true,
      timestamps,
    },
  });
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
    const out = frame.stream === stdoutStream ? context.out : context.err;
    const line = isRaw ? undefined : parseLogLine(payload.toString('utf8'), timestamps);
    if (line === undefined) {
      out.write(payload);
      continue;
    }
    // The task started after the names were fetched.
    if (!values.get(noResolveFlag) && names.task(line) === undefined && !requested.has(line.taskID)) {
      requested.add(line.taskID);
      names = await fetchNames(context, source.serviceID);
    }
    out.write(Buffer.from(formatLogLine(line, names, style)));
  }
}

interface Source {
  path: string;
  serviceID: string;
  slotDigits: number;
}

/** Finds a service by name or ID, or else a task by ID. */
async function findLogSource(context: CommandContext, reference: string): Promise<Source> {
  const find = <T>(collection: string) =>
    context.client.get<T>(objectPath(collection, reference)).catch((thrown: unknown) => {
      if (!isNotFound(thrown)) throw thrown;
    });
  const service = await find<Service>('services');
  if (service) {
    const { ID = reference, Spec } = service;
    const slotDigits = String(Spec?.Mode?.Replicated?.Replicas ?? 1).length;
    return { path: objectPath('services', ID, 'logs'), serviceID: ID, slotDigits };
  }
  const task = await find<Task>('tasks');
  if (!task) throw new CliError(`no such task or service: ${reference}`);
  return { path: objectPath('tasks', task.ID ?? reference, 'logs'), serviceID: task.ServiceID ?? '', slotDigits: 1 };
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
  const archived = (slot: string | undefined) =>
    slot ? { name: `${service}.${slot}`, slot: Number(slot) || 0 } : undefined;
  return { task: ({ taskID, slot }) => byID.get(taskID) ?? archived(slot), node: (id) => hosts.get(id) };
}
