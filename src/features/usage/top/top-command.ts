import { createInterface } from 'node:readline';
import type { Query } from '../../../cli/base/client/client.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, choiceFlag, type FlagValues, textFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext, OutputStream } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { interruptible } from '../../../cli/base/interrupt.js';
import { formatList, listFormatFlag } from '../../../cli/base/output/list-format.js';
import { compareNames } from '../../../cli/base/output/name-order.js';
import { ellipsis, oneLine } from '../../../cli/base/output/table.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { plainText } from '../../../model/access/mask-output.js';
import { tryParseJSON } from '../../../model/text.js';
import { topListings } from './columns.js';
import { type TopResponse, type TopRow, topPath } from './response.js';

type Grouping = keyof typeof topListings;

const sortColumns = {
  cpu: 'CPUs',
  memory: 'MemoryBytes',
  restarts: 'Restarts',
  requests: 'RequestsPerSecond',
  errors: 'ErrorsPerSecond',
  latency: 'LatencySeconds',
  disk: 'DiskBytes',
  name: 'Name',
} as const;
const sortKeys = Object.keys(sortColumns) as (keyof typeof sortColumns)[];

const nodesFlag = booleanFlag('nodes', 'List nodes instead of services');
const onceFlag = booleanFlag('no-stream', 'Print one sample and exit (default with --format, or without a terminal)');
const sortFlag = choiceFlag(
  'sort',
  `Column to sort by (${sortKeys.map((key) => `"${key}"`).join(', ')})`,
  sortKeys,
  'cpu',
);
const stackFlag = textFlag('stack', 'Only list the services of this stack', { values: 'stack' });

/** Nodes get 4 s to respond, and a large cluster sends a sample every 15 s. */
const timeout_ms = 30_000;

export const topCommand: CommandSpec = {
  usage: '[OPTIONS] [SERVICE]',
  flags: [listFormatFlag, onceFlag, nodesFlag, sortFlag, stackFlag],
  async run(context, values, [service]) {
    const by = chooseGrouping(values, service);
    const query = { by, service, stack: values.get(stackFlag) };
    const isOnce =
      values.get(onceFlag) ?? (!context.out.isTTY || context.env.TERM === 'dumb' || values.has(listFormatFlag));
    const show = async ({ Rows, Warnings }: TopResponse) => {
      const text = await formatRows(Rows, by, values);
      const isMarked =
        (values.get(listFormatFlag) || 'table') === 'table' && Rows.some((row) => row.Partial.length > 0);
      const notes = [
        ...(isMarked ? ['* Incomplete: only what was observed is included.'] : []),
        ...Warnings.map(oneLine),
      ];
      if (!isOnce && context.out.isTTY) return redraw(context.out, text, notes);
      context.out.write(text);
      printWarnings(context, { Warnings: notes });
    };
    await (isOnce
      ? context.client.get<TopResponse>(topPath, { query, timeout_ms }).then(show)
      : follow(context, query, show));
  },
};

function chooseGrouping(values: FlagValues, service: string | undefined): Grouping {
  if ([values.get(nodesFlag), values.has(stackFlag), service !== undefined].filter(Boolean).length > 1)
    throw new CliError('specify only one of --nodes, --stack and SERVICE', { exitCode: 125 });
  const by = values.get(nodesFlag) ? 'node' : service === undefined ? 'service' : 'task';
  const allowed = sortKeys.filter((key) => topListings[by].table.includes(sortColumns[key]));
  const sort = values.get(sortFlag) ?? 'cpu';
  if (allowed.includes(sort)) return by;
  throw new CliError(`${by}s cannot be sorted by ${sort}: use ${allowed.join(', ')}`, { exitCode: 125 });
}

/** The highest value first, and unknown ones last. */
async function formatRows(rows: readonly TopRow[], by: Grouping, values: FlagValues): Promise<string> {
  const column = sortColumns[values.get(sortFlag) ?? 'cpu'];
  const rank = (row: TopRow) => (column === 'Name' ? 0 : (row[column] ?? -1));
  const sorted = [...rows].sort((a, b) => rank(b) - rank(a) || compareNames(a.Name, b.Name));
  // Programs get numbers and null, where other lists have only text.
  if (values.get(listFormatFlag) === 'json') return sorted.map((row) => `${JSON.stringify(row)}\n`).join('');
  return formatList(topListings[by], sorted, values);
}

/** Until Ctrl-C. */
async function follow(context: CommandContext, query: Query, show: (response: TopResponse) => Promise<void>) {
  const input = await context.client.stream(topPath, {
    query: { ...query, stream: true },
    timeout_ms,
  });
  await interruptible(context, async (signal) => {
    try {
      for await (const line of createInterface({ input, signal }).on('error', () => {})) {
        const response = tryParseJSON(line) as TopResponse | undefined;
        if (response?.Rows === undefined) break;
        await show(response);
      }
    } catch (thrown) {
      if (thrown !== input.errored) throw thrown;
    } finally {
      input.destroy();
    }
    if (!signal.aborted) throw new CliError(`lost the connection to the manager at ${context.client.host}`);
  });
}

/** Replaces the screen with as many rows as fit. Notes wrap, since they may end with a command. */
function redraw(out: OutputStream & { rows?: number }, table: string, notes: readonly string[]): void {
  const [width, height] = [out.columns || 80, out.rows || 24];
  const footer = notes.length > 0 ? ['', ...notes] : [];
  const footerHeight = footer.reduce((sum, note) => sum + (Math.ceil(note.length / width) || 1), 0);
  const room = Math.max(3, height - 1 - footerHeight);
  const lines = table.trimEnd().split('\n');
  const hidden = lines.length > room ? lines.splice(room - 1) : [];
  if (hidden.length > 0) lines.push(`… ${hidden.length} more; --no-stream prints all`);
  const screen = plainText([...lines.map((line) => ellipsis(line, width)), ...footer].join('\n'));
  out.write(Buffer.from(`\x1b[H\x1b[J${screen}\n`));
}
