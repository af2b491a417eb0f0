import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag } from '../../../cli/base/command-line/flag.js';
import { type Column, formatList, type ListFormat, listFormatFlag } from '../../../cli/base/output/list-format.js';
import { alignTable, oneLine } from '../../../cli/base/output/table.js';
import type { DiskReport } from '../../../model/types.js';
import type { NodeResult } from '../responses.js';
import { describeSize, nodesQuery, receiveResults, requireAllNodes, suggestUntagged } from './node-results.js';

type Row = NodeResult<DiskReport>;

const verboseFlag = booleanFlag('verbose', 'Also show the size of task logs by service', { short: 'v' });

const sizes = ['Images', 'Containers', 'Volumes', 'BuildCache', 'TaskLogs', 'Reclaimable', 'Free', 'Size'] as const;

const sizeColumn = (name: (typeof sizes)[number]): Column<Row> => ({
  name,
  header: name.replace(/\B[A-Z]/, ' $&').toUpperCase(),
  value: (row) => describeSize(row[name], name === 'Reclaimable' && row.IsEstimate),
});

const listing: ListFormat<Row> = {
  table: ['Node', ...sizes],
  id: ({ NodeID }) => NodeID,
  columns: [
    { name: 'NodeID', header: 'ID', value: ({ NodeID }) => NodeID },
    { name: 'Node', header: 'NODE', value: ({ Node }) => Node },
    ...sizes.map(sizeColumn),
  ],
};

export const systemDf: CommandSpec = {
  usage: '[OPTIONS] [NODE...]',
  flags: [listFormatFlag, verboseFlag],
  async run(context, values, nodes) {
    const rows = await receiveResults(context.client.get<Row[]>('/shoal/system/df', { query: nodesQuery(nodes) }));
    if (values.get(listFormatFlag) === 'json') {
      for (const row of rows) context.out.write(`${JSON.stringify(row)}\n`); // in bytes, for scripts
    } else {
      context.out.write(await formatList(listing, rows, values));
      if (values.get(verboseFlag)) context.out.write(`\n${formatServiceLogs(rows)}`);
      suggestUntagged(context, rows, nodes);
    }
    requireAllNodes(context, rows);
  },
};

function formatServiceLogs(rows: readonly Row[]): string {
  const logs = rows.flatMap(({ Node, Services = [] }) => Services.map((service) => ({ Node, ...service })));
  logs.sort((a, b) => b.TaskLogs - a.TaskLogs);
  const cells = logs.map(({ Name, Node, TaskLogs }) => [Name, Node, describeSize(TaskLogs)].map(oneLine));
  return alignTable([['SERVICE', 'NODE', 'TASK LOGS'], ...cells]);
}
