import { encodeFilters } from '../../../cli/base/client/filter.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { formatList, type ListFormat, listFormatFlag } from '../../../cli/base/output/list-format.js';
import { compareNames } from '../../../cli/base/output/name-order.js';
import { warnOfFailingRequests } from '../../../cli/service/ls.js';
import type { Service } from '../../../model/api-types.js';
import { stackLabel } from '../../../model/service/stack-label.js';

interface Stack {
  name: string;
  services: number;
  downtime: string | undefined;
}

const listing: ListFormat<Stack> = {
  table: ['Name', 'Services'],
  id: ({ name }) => name,
  columns: [
    { name: 'Name', header: 'NAME', value: ({ name }) => name },
    { name: 'Services', header: 'SERVICES', value: ({ services }) => String(services) },
  ],
};

/** Without planned downtime, the list is Docker's. */
const listingWithDowntime: ListFormat<Stack> = {
  ...listing,
  table: [...listing.table, 'Downtime'],
  columns: [...listing.columns, { name: 'Downtime', header: 'DOWNTIME', value: ({ downtime = '' }) => downtime }],
};

/** The first that any service has is that of its stack. */
const downtimeStates = ['stopping', 'stopped', 'starting', 'maintenance'];

export const stackLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [listFormatFlag],
  async run(context, values) {
    const query = { status: true, filters: encodeFilters([['label', stackLabel]]) };
    const services = await context.client.get<Service[]>('/services', { query });
    const stacks = [...Map.groupBy(services, ({ Spec }) => Spec?.Labels?.[stackLabel] ?? '')].map(([name, own]) => ({
      name,
      services: own.length,
      downtime: downtimeStates.find((state) => own.some(({ ServiceStatus }) => ServiceStatus?.Downtime === state)),
    }));
    stacks.sort((a, b) => compareNames(a.name, b.name));
    const showsDowntime = stacks.some(({ downtime }) => downtime) || values.get(listFormatFlag)?.includes('.Downtime');
    context.out.write(await formatList(showsDowntime ? listingWithDowntime : listing, stacks, values));
    warnOfFailingRequests(context, services);
  },
};
