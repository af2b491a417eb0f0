import type { Node } from '../../model/api-types.js';
import { shoalVersionOf } from '../../model/feature-level.js';
import { diskTroubleOf } from '../../model/node/disks.js';
import { capital } from '../../model/text.js';
import { encodeFilters, filterFlag } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { formatList, type ListFormat, listFormatFlag, quietFlag } from '../base/output/list-format.js';
import { compareNames } from '../base/output/name-order.js';
import type { Info } from '../system/info.js';

interface Row {
  node: Node;
  isSelf: boolean;
  /** The root certificate of the cluster; undefined on workers. */
  trustRoot: string | undefined;
}

export function managerStatus(node: Node): string {
  const status = node.ManagerStatus;
  if (status === undefined || status === null) return '';
  return status.Leader ? 'Leader' : capital(status.Reachability);
}

function tlsStatus(root: string | undefined, trustRoot: string | undefined): string {
  if (!root || !trustRoot) return 'Unknown';
  return root === trustRoot ? 'Ready' : 'Needs Rotation';
}

export const nodeListing: ListFormat<Row> = {
  table: ['ID', 'Hostname', 'Status', 'Availability', 'ManagerStatus', 'EngineVersion'],
  id: ({ node }) => node.ID ?? '',
  columns: [
    {
      name: 'ID',
      header: 'ID',
      value: ({ node }) => node.ID ?? '',
      cell: ({ node, isSelf }) => `${node.ID} ${isSelf ? '*' : ' '}`,
    },
    { name: 'Hostname', header: 'HOSTNAME', value: ({ node }) => node.Description?.Hostname ?? '' },
    {
      name: 'Status',
      header: 'STATUS',
      value: ({ node }) => capital(node.Status?.State),
      cell: ({ node }) => {
        const trouble = diskTroubleOf(node);
        return `${capital(node.Status?.State)}${trouble ? ` (${trouble})` : ''}`;
      },
    },
    { name: 'Availability', header: 'AVAILABILITY', value: ({ node }) => capital(node.Spec?.Availability) },
    { name: 'ManagerStatus', header: 'MANAGER STATUS', value: ({ node }) => managerStatus(node) },
    {
      name: 'EngineVersion',
      header: 'ENGINE VERSION',
      value: ({ node }) => node.Description?.Engine?.EngineVersion ?? '',
    },
    { name: 'ShoalVersion', header: 'SHOAL VERSION', value: ({ node }) => shoalVersionOf(node) },
    { name: 'Self', header: 'SELF', value: ({ isSelf }) => isSelf },
    {
      name: 'TLSStatus',
      header: 'TLS STATUS',
      value: ({ node, trustRoot }) => tlsStatus(node.Description?.TLSInfo?.TrustRoot, trustRoot),
    },
  ],
};

export const nodeLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [filterFlag, listFormatFlag, quietFlag],
  async run(context, values) {
    const query = { filters: encodeFilters(values.get(filterFlag) ?? []) };
    const [nodes, info] = await Promise.all([
      context.client.get<Node[]>('/nodes', { query }),
      values.get(quietFlag) ? undefined : context.client.get<Info>('/info'),
    ]);
    const rows = nodes
      .map((node) => ({
        node,
        isSelf: info?.Swarm?.NodeID === node.ID,
        trustRoot: info?.Swarm?.Cluster?.TLSInfo?.TrustRoot,
      }))
      .sort((a, b) => compareNames(a.node.Description?.Hostname ?? '', b.node.Description?.Hostname ?? ''));
    // As Docker prints it, but during an upgrade.
    const isUpgrade = new Set(nodes.map(shoalVersionOf).filter((version) => version !== '')).size > 1;
    const table = [...nodeListing.table, ...(isUpgrade ? ['ShoalVersion'] : [])];
    context.out.write(await formatList({ ...nodeListing, table }, rows, values));
  },
};
