import { encodeFilters, filterFlag } from '../../../cli/base/client/filter.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { formatList, type ListFormat, listFormatFlag, quietFlag } from '../../../cli/base/output/list-format.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import { type RouteRow, shownBackendOf, shownStateOf, shownStepsOf } from '../api/answers.js';

const states = {
  served: 'Served',
  failing: 'Failing',
  waiting: 'Waiting',
  refused: 'Refused',
  'no-certificate': 'No certificate',
};

const listing: ListFormat<RouteRow> = {
  table: ['Hosts', 'Match', 'Service', 'Port', 'Certificate', 'State', 'Error'],
  id: ({ ID }) => ID,
  columns: [
    { name: 'ID', header: 'ID', value: ({ ID }) => ID },
    {
      name: 'Hosts',
      header: 'HOSTS',
      value: ({ Hosts }) => Hosts.join(', '),
      cell: ({ Hosts }) => abbreviatedList(Hosts) || '(any)',
    },
    { name: 'Match', header: 'MATCH', value: ({ Match }) => Match, cell: ({ Match }) => Match || '/' },
    { name: 'Service', header: 'SERVICE', value: ({ ServiceName }) => ServiceName },
    { name: 'Stack', header: 'STACK', value: ({ Stack }) => Stack },
    { name: 'Port', header: 'PORT', value: ({ Port }) => (Port === 0 ? '' : String(Port)), cell: shownBackendOf },
    { name: 'Servers', header: 'SERVERS', value: ({ Servers = [] }) => Servers.join(', ') },
    { name: 'AuthServers', header: 'AUTH SERVERS', value: ({ AuthServers = [] }) => AuthServers.join(', ') },
    { name: 'Protocol', header: 'PROTOCOL', value: ({ Protocol }) => Protocol },
    { name: 'Schemes', header: 'SCHEMES', value: ({ Schemes }) => Schemes.join(', ') },
    {
      name: 'Steps',
      header: 'STEPS',
      value: ({ Steps }) => Steps.join(', '),
      cell: (row) => shownStepsOf(row).join(', '),
    },
    { name: 'Source', header: 'SOURCE', value: ({ Source }) => Source },
    { name: 'Certificate', header: 'CERTIFICATE', value: ({ Issuers }) => Issuers.join(', ') },
    { name: 'State', header: 'STATE', value: (row) => states[shownStateOf(row)] },
    { name: 'Error', header: 'ERROR', value: ({ Message }) => Message },
  ],
};

export const routeLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [filterFlag, listFormatFlag, quietFlag],
  async run(context, values) {
    const query = { filters: encodeFilters(values.get(filterFlag) ?? []) };
    const rows = await context.client.get<RouteRow[]>('/shoal/http-routes', { query });
    context.out.write(await formatList(listing, rows, values));
  },
};
