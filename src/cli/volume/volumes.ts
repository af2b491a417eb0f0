import type { ApiType } from '../../model/encoding/api-type.js';
import { abbreviatedList } from '../../model/node/node-names.js';
import type { VolumeCopyDetails, VolumeDetails, VolumeList } from '../../model/types.js';
import { shortTime } from '../../model/wording.js';
import { objectPath } from '../base/client/client.js';
import { encodeFilters, filterFlag } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, textFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { inspectFormatFlag, inspectObjects } from '../base/output/inspect.js';
import { labelColumns } from '../base/output/labels.js';
import { formatList, type ListFormat, listFormatFlag, quietFlag } from '../base/output/list-format.js';
import { compareNames } from '../base/output/name-order.js';
import { oneLine } from '../base/output/table.js';
import { formatBytes, humanDuration } from '../base/output/units.js';
import { withPathOperands } from './path-operands.js';

type Volume = ApiType<VolumeDetails>;
type Filter = readonly [string, string];

const noSizeFlag = booleanFlag('no-size', 'Do not query the nodes for volume sizes and standalone containers');
const nodeFlag = textFlag('node', 'Only show the volume on this node', { values: 'node' });

const states: Readonly<Record<string, string>> = {
  'in-use': 'In use',
  unused: 'Unused',
  unknown: 'Unknown',
  missing: 'Missing',
  'given-up': 'Given up',
  incoming: 'Incoming',
  'old-copy': 'Old copy',
  staged: 'Staged for a backup',
  outdated: 'Outdated, until discarded',
};

const changes: Readonly<Record<string, string>> = {
  move: 'Moving to',
  promotion: 'Promoting its copy on',
  restore: 'Being restored on',
};

const usersOf = ({ Services = [], Containers = [] }: Volume) => [
  ...Services,
  ...Containers.map((name) => `${name} (container)`),
];

function ageOf({ StateAt }: ApiType<VolumeCopyDetails>, now_ms: number): string {
  return StateAt ? `${humanDuration(Math.max(0, now_ms - Date.parse(StateAt))).toLowerCase()} old` : 'not complete yet';
}

function describeState({ State = 'unknown', DiffersFor = [], Move, Copy }: Volume, now_ms: number): string {
  if (Move) return `${changes[Move.Kind ?? 'move']} ${Move.ToNode}`;
  if (Copy?.IsDiscarded) return 'Being removed';
  if (Copy?.Purpose === 'standby') return `Standby for ${Copy.SourceNode}, ${ageOf(Copy, now_ms)}`;
  if (Copy?.ExpiresAt) return `${states[State]}, until ${shortTime(Copy.ExpiresAt)}`;
  return `${states[State] ?? State}${DiffersFor.length > 0 ? ', options differ' : ''}`;
}

const listingAt = (now_ms: number): ListFormat<Volume> => ({
  table: ['ID', 'Name', 'Node', 'Driver', 'Storage', 'Size', 'State', 'Owner', 'Users'],
  id: ({ ID = '' }) => ID,
  columns: [
    { name: 'ID', header: 'ID', value: ({ ID = '' }) => ID, cell: ({ ID = '' }) => ID.slice(0, 12) },
    {
      name: 'Name',
      header: 'NAME',
      value: ({ Name = '' }) => Name,
      cell: ({ Name = '', Anonymous, CopyOf, HostPath }) =>
        CopyOf
          ? `${HostPath || CopyOf} (copy)`
          : Anonymous
            ? `${Name.slice(0, 12)} (${Anonymous.Target})`
            : HostPath || Name,
    },
    { name: 'Node', header: 'NODE', value: ({ Node = '' }) => Node },
    { name: 'Driver', header: 'DRIVER', value: ({ Driver = '' }) => Driver },
    { name: 'Storage', header: 'STORAGE', value: ({ Storage = '' }) => Storage },
    { name: 'Size', header: 'SIZE', value: ({ Size = -1 }) => (Size < 0 ? 'N/A' : formatBytes(Number(Size))) },
    { name: 'State', header: 'STATE', value: (volume) => describeState(volume, now_ms) },
    { name: 'Owner', header: 'OWNER', value: ({ Owner }) => Owner?.Stack || Owner?.ServiceName || '' },
    {
      name: 'Users',
      header: 'USED BY',
      value: (volume) => usersOf(volume).join(', '),
      cell: (volume) => abbreviatedList(usersOf(volume)),
    },
    { name: 'Tasks', header: 'TASKS', value: ({ Tasks = [] }) => Tasks.join(', ') },
    { name: 'Copy', header: 'COPY', value: ({ Copy }) => Copy?.ID ?? '' },
    {
      name: 'Standbys',
      header: 'STANDBYS',
      value: ({ Standbys = [] }) => Standbys.map((copy) => `${copy.Node} (${ageOf(copy, now_ms)})`).join(', '),
    },
    { name: 'Mountpoint', header: 'MOUNTPOINT', value: ({ Mountpoint = '' }) => Mountpoint },
    ...labelColumns<Volume>(({ Labels }) => Labels),
  ],
});

/** By name, then by node. Prints what the daemon could not find out. */
async function listVolumes(context: CommandContext, filters: readonly Filter[], usage: boolean): Promise<Volume[]> {
  const query = { filters: encodeFilters(filters), usage: String(usage) };
  const { Volumes = [], Warnings = [] } = await context.client.get<ApiType<VolumeList>>('/shoal/volumes', { query });
  for (const warning of Warnings) context.err.write(`Warning: ${oneLine(warning)}\n`);
  const nameOf = ({ CopyOf, Name = '' }: Volume) => CopyOf || Name;
  return Volumes.sort((a, b) => compareNames(nameOf(a), nameOf(b)) || compareNames(a.Node ?? '', b.Node ?? ''));
}

export const volumeLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [filterFlag, listFormatFlag, noSizeFlag, quietFlag],
  async run(context, values) {
    const filters = values.get(filterFlag) ?? [];
    const needsUsage =
      !values.get(quietFlag) || values.has(listFormatFlag) || filters.some(([name]) => name === 'state');
    const volumes = await listVolumes(context, filters, needsUsage && !values.get(noSizeFlag));
    context.out.write(await formatList(listingAt(context.clock.now()), volumes, values));
  },
};

export const volumeInspect = withPathOperands({
  usage: '[OPTIONS] VOLUME [VOLUME...]',
  flags: [inspectFormatFlag, nodeFlag, noSizeFlag],
  async run(context, values, references) {
    const [node, usage] = [values.get(nodeFlag), !values.get(noSizeFlag)];
    // A name stands for the volumes of all nodes that have one.
    const filters = references.map((name): Filter => ['names', name]);
    const named = await listVolumes(context, node ? [...filters, ['node', node]] : filters, usage);
    const expanded = references.flatMap((reference) => {
      const ids = named.filter(({ Name }) => Name === reference).map(({ ID = '' }) => ID);
      return ids.length > 0 ? ids : [reference];
    });
    await inspectObjects<Volume>(context, values, expanded, {
      message: 'VolumeDetails',
      get: async (reference) =>
        named.find(({ ID }) => ID === reference) ??
        context.client.get<Volume>(objectPath('shoal/volumes', reference), { query: { node, usage: String(usage) } }),
    });
  },
});
