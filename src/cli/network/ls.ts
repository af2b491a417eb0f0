import type { Network } from '../../model/api-types.js';
import { encodeFilters, filterFlag } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import { labelColumns } from '../base/output/labels.js';
import { type Column, formatList, type ListFormat, listFormatFlag, quietFlag } from '../base/output/list-format.js';
import { compareNames } from '../base/output/name-order.js';
import { shortID } from '../base/output/short-id.js';

interface Row {
  network: Network;
  isWhole: boolean;
}

const noTruncation = booleanFlag('no-trunc', 'Do not truncate the output');

const columns: readonly Column<Row>[] = [
  {
    name: 'ID',
    header: 'NETWORK ID',
    value: ({ network, isWhole }) => shortID(network.Id, !isWhole),
  },
  { name: 'Name', header: 'NAME', value: ({ network }) => network.Name },
  { name: 'Driver', header: 'DRIVER', value: ({ network }) => network.Driver },
  { name: 'Scope', header: 'SCOPE', value: ({ network }) => network.Scope },
  { name: 'IPv4', header: 'IPV4', value: ({ network }) => String(network.EnableIPv4 ?? true) },
  { name: 'IPv6', header: 'IPV6', value: ({ network }) => String(network.EnableIPv6 ?? false) },
  { name: 'Internal', header: 'INTERNAL', value: ({ network }) => String(network.Internal ?? false) },
  { name: 'CreatedAt', header: 'CREATED AT', value: ({ network }) => network.Created },
  ...labelColumns<Row>(({ network }) => network.Labels),
];
const listing: ListFormat<Row> = {
  columns,
  table: ['ID', 'Name', 'Driver', 'Scope'],
  id: (row) => String(columns[0]!.value(row)),
};

export const networkLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [
    { ...filterFlag, usage: 'Provide filter values (e.g. "driver=bridge")' },
    listFormatFlag,
    noTruncation,
    { ...quietFlag, usage: 'Only display network IDs' },
  ],
  async run(context, values) {
    const query = { filters: encodeFilters(values.get(filterFlag) ?? []) };
    const networks = await context.client.get<Network[]>('/networks', { query });
    const rows = networks
      .map((network) => ({ network, isWhole: values.get(noTruncation) ?? false }))
      .sort((a, b) => compareNames(a.network.Name, b.network.Name));
    context.out.write(await formatList(listing, rows, values));
  },
};
