import type { Node, Service, Task } from '../../../model/api-types.js';
import { hasReason } from '../../../model/reasons/reasons.js';
import { isStopRequested } from '../../../model/task/task-states.js';
import { capital } from '../../../model/text.js';
import { booleanFlag, type FlagValues } from '../../base/command-line/flag.js';
import type { CommandContext } from '../../base/context.js';
import { formatList, type ListFormat, listFormatFlag } from '../../base/output/list-format.js';
import { compareNames } from '../../base/output/name-order.js';
import { shortID } from '../../base/output/short-id.js';
import { ellipsis } from '../../base/output/table.js';
import { ago } from '../../base/output/units.js';
import { formatPort, imageWithoutDigest } from '../ls.js';

export const noResolveFlag = booleanFlag('no-resolve', 'Do not map IDs to Names');
export const noTruncFlag = booleanFlag('no-trunc', 'Do not truncate output');
export const taskQuietFlag = booleanFlag('quiet', 'Only display task IDs', { short: 'q' });
export const taskFormatFlag = { ...listFormatFlag, usage: 'Pretty-print tasks using a Go template' };

const error_chars = 30;

interface Row {
  task: Task;
  name: string;
  node: string;
  now_ms: number;
  truncates: boolean;
}

export const taskListing: ListFormat<Row> = {
  table: ['ID', 'Name', 'Image', 'Node', 'DesiredState', 'CurrentState', 'Error', 'Ports'],
  id: ({ task }) => task.ID ?? '',
  columns: [
    { name: 'ID', header: 'ID', value: ({ task, truncates }) => shortID(task.ID ?? '', truncates) },
    { name: 'Name', header: 'NAME', value: ({ name }) => name },
    {
      name: 'Image',
      header: 'IMAGE',
      value({ task, truncates }) {
        const image = task.Spec?.ContainerSpec?.Image ?? '';
        return truncates ? imageWithoutDigest(image) : image;
      },
    },
    { name: 'Node', header: 'NODE', value: ({ node }) => node },
    { name: 'DesiredState', header: 'DESIRED STATE', value: ({ task }) => capital(task.DesiredState ?? '') },
    {
      name: 'CurrentState',
      header: 'CURRENT STATE',
      value({ task: { Status }, now_ms }) {
        const state = `${capital(Status?.State ?? '')} ${ago(Status?.Timestamp, now_ms).toLowerCase()}`.trimEnd();
        return hasReason(Status, 'task-moves') ? `${state}, ${Status?.Message}` : state;
      },
    },
    {
      name: 'Error',
      header: 'ERROR',
      value: ({ task, truncates }) => quoteError(task.Status?.Err ?? '', truncates),
      cell: ({ task: { Status }, truncates }) => quoteError(Status?.Err || Status?.Warning || '', truncates),
    },
    {
      name: 'Ports',
      header: 'PORTS',
      value: ({ task }) => (task.Status?.PortStatus?.Ports ?? []).flatMap(formatPort).join(),
    },
  ],
};

function quoteError(text: string, truncates: boolean): string {
  return text === '' ? '' : `"${truncates ? ellipsis(text, error_chars) : text}"`;
}

/** Sorts by name, then tasks that are to run before the others, then newest first. */
function compareTasks(a: Task, b: Task, nameOf: (task: Task) => string): number {
  const rank = ({ DesiredState }: Task) => Number(isStopRequested(DesiredState));
  return (
    compareNames(nameOf(a), nameOf(b)) ||
    rank(a) - rank(b) ||
    Date.parse(b.CreatedAt ?? '') - Date.parse(a.CreatedAt ?? '')
  );
}

/** Prints the task table of `service ps`, `node ps` and `stack ps`. Earlier tasks of a slot follow it, marked with ` \_ `. */
export async function printTasks(context: CommandContext, tasks: readonly Task[], values: FlagValues): Promise<void> {
  const isQuiet = values.get(taskQuietFlag) ?? false;
  const { serviceNames, nodeNames } = isQuiet || values.get(noResolveFlag) ? noNames : await fetchNames(context);
  const nameOf = (task: Task) => {
    const service = serviceNames.get(task.ServiceID ?? '') ?? task.ServiceID ?? '';
    if (service === '' || task.OneOff) return task.Name || (task.ID ?? '');
    return `${service}.${task.Slot || task.NodeID || ''}`;
  };
  const sorted = [...tasks].sort((a, b) => compareTasks(a, b, nameOf));
  const isTable = !isQuiet && /^(table.*)?$/s.test(values.get(listFormatFlag) ?? '');
  const rows = sorted.map((task, at): Row => {
    const name = nameOf(task);
    const isHistory = isTable && at > 0 && nameOf(sorted[at - 1]!) === name;
    return {
      task,
      name: isHistory ? ` \\_ ${name}` : name,
      node: nodeNames.get(task.NodeID ?? '') ?? task.NodeID ?? '',
      now_ms: context.clock.now(),
      truncates: !values.get(noTruncFlag),
    };
  });
  context.out.write(await formatList(taskListing, rows, values));
}

interface Names {
  serviceNames: ReadonlyMap<string, string>;
  nodeNames: ReadonlyMap<string, string>;
}
const noNames: Names = { serviceNames: new Map(), nodeNames: new Map() };

async function fetchNames(context: CommandContext): Promise<Names> {
  const [services, nodes] = await Promise.all([
    context.client.get<Service[]>('/services'),
    context.client.get<Node[]>('/nodes'),
  ]);
  return {
    serviceNames: new Map(services.map(({ ID, Spec }) => [ID ?? '', Spec?.Name ?? ''])),
    nodeNames: new Map(
      nodes.map(({ ID, Spec, Description }) => [ID ?? '', Spec?.Name || (Description?.Hostname ?? '')]),
    ),
  };
}
