import type { CommandSpec } from '../../cli/base/command-line/command.js';
import { formatList, type ListFormat, listFormatFlag } from '../../cli/base/output/list-format.js';
import type { ClusterSettings, Setting } from './settings.js';

const listing: ListFormat<Setting> = {
  table: ['Name', 'Value', 'Source', 'Default'],
  id: ({ Name }) => Name,
  columns: [
    { name: 'Name', header: 'SETTING', value: ({ Name }) => Name },
    { name: 'Value', header: 'VALUE', value: ({ Value }) => Value },
    { name: 'Source', header: 'SOURCE', value: ({ Source }) => Source },
    { name: 'Default', header: 'DEFAULT', value: ({ Default }) => Default },
    { name: 'Effect', header: 'EFFECT', value: ({ Effect }) => Effect },
  ],
};

export const swarmSettings: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [listFormatFlag],
  async run(context, values) {
    const { Settings } = await context.client.get<ClusterSettings>('/shoal/settings');
    context.out.write(await formatList(listing, Settings, values));
  },
};
