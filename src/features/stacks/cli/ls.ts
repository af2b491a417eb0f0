import { encodeFilters } from '../../../cli/base/client/filter.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { formatList, type ListFormat, listFormatFlag } from '../../../cli/base/output/list-format.js';
import { compareNames } from '../../../cli/base/output/name-order.js';
import type { Service } from '../../../model/api-types.js';
import { stackLabel } from '../../../model/service/stack-label.js';

interface Stack {
  name: string;
  services: number;
}

const listing: ListFormat<Stack> = {
  table: ['Name', 'Services'],
  id: ({ name }) => name,
  columns: [
    { name: 'Name', header: 'NAME', value: ({ name }) => name },
    { name: 'Services', header: 'SERVICES', value: ({ services }) => String(services) },
  ],
};

export const stackLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [listFormatFlag],
  async run(context, values) {
    const query = { filters: encodeFilters([['label', stackLabel]]) };
    const counts = new Map<string, number>();
    for (const { Spec } of await context.client.get<Service[]>('/services', { query })) {
      const name = Spec?.Labels?.[stackLabel] ?? '';
      counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    const stacks = [...counts].map(([name, services]) => ({ name, services }));
    stacks.sort((a, b) => compareNames(a.name, b.name));
    context.out.write(await formatList(listing, stacks, values));
  },
};
