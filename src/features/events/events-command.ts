import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { Query } from '../../cli/base/client/client.js';
import type { CommandSpec } from '../../cli/base/command-line/command.js';
import { booleanFlag, choiceFlag, type FlagValues, listFlag, textFlag } from '../../cli/base/command-line/flag.js';
import { CliError } from '../../cli/base/errors.js';
import type { ListFormat } from '../../cli/base/output/list-format.js';
import { formatList, listFormatFlag } from '../../cli/base/output/list-format.js';
import { oneLine } from '../../cli/base/output/table.js';
import { sinceSeconds } from '../../cli/service/log-filters.js';
import { type ClusterEvent, type EventPage, eventTypes } from '../../model/events/cluster-event.js';
import { authorOfEvent, describeDetails, shortCommit } from '../../model/events/describe.js';
import { countOf, shortTime } from '../../model/wording.js';

const tail_default = 50;

const followFlag = booleanFlag('follow', 'Keep printing new events', { short: 'f' });
const sinceFlag = textFlag('since', 'Show events after a time ("2026-01-02T13:23:37Z") or a duration ago ("42m")');
const untilFlag = textFlag('until', 'Show events before a time ("2026-01-02T13:23:37Z") or a duration ago ("42m")');
const tailFlag = textFlag('tail', 'Number of recent events to show, or "all"', {
  short: 'n',
  defaultText: `${tail_default}, or all with --since`,
});
const parseType = (word: string) => choiceFlag('type', '', eventTypes, 'service').parse(word, undefined);
const filterFlags = [
  listFlag('service', 'Show only events of a service, by name or ID', String, { values: 'service' }),
  listFlag('stack', 'Show only events of a stack and its objects', String, { values: 'stack' }),
  listFlag('node', 'Show only events of a node, by name or ID', String, { values: 'node' }),
  listFlag('user', 'Show only what a person, token or client certificate did', String, { values: 'token' }),
  listFlag<string>('type', `Show only events of a type: ${eventTypes.join(', ')}`, parseType, { values: eventTypes }),
];

const attribute = (event: ClusterEvent, name: string) => oneLine(event.Actor.Attributes[name] ?? '');
const timeOf = ({ timeNano }: ClusterEvent) => new Date(Math.round(timeNano / 1e6)).toISOString();

const eventList: ListFormat<ClusterEvent> = {
  table: ['Time', 'By', 'Action', 'Type', 'Name', 'Details'],
  id: ({ Actor }) => Actor.ID,
  columns: [
    { name: 'Time', header: 'TIME', value: timeOf, cell: (event) => shortTime(timeOf(event)) },
    { name: 'By', header: 'BY', value: (event) => oneLine(authorOfEvent(event)) || 'automatic' },
    { name: 'Action', header: 'ACTION', value: ({ Action }) => Action },
    { name: 'Type', header: 'TYPE', value: ({ Type }) => Type },
    { name: 'Name', header: 'NAME', value: (event) => attribute(event, 'name') || event.Actor.ID },
    { name: 'Details', header: 'DETAILS', value: (event) => oneLine(describeDetails(event)), cell: detailsCell },
    { name: 'ID', header: 'ID', value: ({ Actor }) => oneLine(Actor.ID) },
    { name: 'Stack', header: 'STACK', value: ({ stack = '' }) => oneLine(stack) },
    { name: 'User', header: 'USER', value: (event) => attribute(event, 'actor.user') },
    { name: 'Message', header: 'MESSAGE', value: (event) => attribute(event, 'message') },
    { name: 'Commit', header: 'COMMIT', value: (event) => attribute(event, 'git.commit') },
  ],
};

function detailsCell(event: ClusterEvent): string {
  const { message, 'git.commit': commit } = event.Actor.Attributes;
  return [describeDetails(event), commit && `commit ${shortCommit(commit)}`, message && `"${message}"`]
    .filter(Boolean)
    .join(', ');
}

export const eventsCommand: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [followFlag, listFormatFlag, sinceFlag, tailFlag, untilFlag, ...filterFlags],
  async run({ client, clock, out, err }, values) {
    const response = await client.stream('/shoal/events', { query: queryOf(values, clock.now()) });
    const format = newFormatter(values);
    let isComplete = false;
    for await (const { Events, Warnings, Omitted } of pagesOf(response)) {
      out.write(await format(Events));
      for (const warning of Warnings) err.write(`Warning: ${warning}\n`);
      isComplete = !values.get(followFlag);
      if (Omitted && isComplete && !values.has(tailFlag))
        err.write(`${countOf(Omitted, 'older event')} not shown: add --tail all, or --since.\n`);
    }
    if (!isComplete) throw new CliError(`the connection to the manager at ${client.host} has ended`);
  },
};

function queryOf(values: FlagValues, now_ms: number): Query {
  const [since, until] = [sinceFlag, untilFlag].map((flag) => {
    const seconds = sinceSeconds(values.get(flag), now_ms, flag.name);
    return seconds && Math.max(0, Number(seconds)).toFixed(3);
  });
  const filters = JSON.stringify(Object.fromEntries(filterFlags.map((flag) => [flag.name, values.get(flag)])));
  const tail = values.get(tailFlag) ?? (since ? 'all' : tail_default);
  return { since, until, tail, filters, follow: values.get(followFlag) };
}

async function* pagesOf(response: Readable): AsyncIterable<EventPage> {
  try {
    for await (const line of createInterface({ input: response })) yield JSON.parse(line);
  } catch {
    // The connection broke, perhaps within a line. The caller reports that.
  }
}

/** Later rows of a table have no header, and are aligned with the rows before them. */
function newFormatter(values: FlagValues): (events: readonly ClusterEvent[]) => Promise<string> {
  let earlier: ClusterEvent[] | undefined;
  return async (events) => {
    const printed = earlier ? await formatList(eventList, earlier, values) : '';
    const rows = [...(earlier ?? []), ...events];
    earlier = rows.slice(-tail_default);
    const lines = (await formatList(eventList, rows, values)).split('\n');
    return lines.slice(printed.split('\n').length - 1).join('\n');
  };
}
