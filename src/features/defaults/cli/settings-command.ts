import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { formatList, type ListFormat, listFormatFlag } from '../../../cli/base/output/list-format.js';
import { refuseOldDaemon } from '../../../cli/swarm/defaults-flag.js';
import { adoptCommand } from '../../../model/defaults/versions.js';
import { describeKept } from '../describe-kept.js';
import type { ClusterSettings, Setting } from '../responses.js';
import { titledList } from './plan-text.js';

const listingOf = ({ Defaults, Kept }: ClusterSettings): ListFormat<Setting> => ({
  table: ['Name', 'Value', 'Source', 'Latest'],
  id: ({ Name }) => Name,
  columns: [
    { name: 'Name', header: 'SETTING', value: ({ Name }) => Name },
    { name: 'Value', header: 'VALUE', value: ({ Value }) => Value },
    {
      name: 'Source',
      header: 'SOURCE',
      value: ({ Source }) => Source,
      cell: ({ Source, Flag }) => ({ default: `defaults ${Defaults}`, flag: `--${Flag}`, kept: 'kept' })[Source],
    },
    { name: 'Latest', header: 'LATEST DEFAULT', value: ({ Latest }) => Latest },
    { name: 'Defaults', header: 'DEFAULTS', value: () => Defaults },
    { name: 'Flag', header: 'FLAG', value: ({ Flag }) => Flag },
    { name: 'Effect', header: 'EFFECT', value: ({ Effect }) => Effect },
    {
      name: 'Exceptions',
      header: 'EXCEPTIONS',
      value: ({ Name }) =>
        Kept.flatMap((one) => (one.Name === Name && one.Service ? `${one.Service}=${one.Value}` : [])).join(),
    },
  ],
});

export const swarmSettings: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [listFormatFlag],
  async run(context, values) {
    const found = await context.client.get<ClusterSettings>('/shoal/settings').catch((thrown) => {
      refuseOldDaemon(context, thrown);
      throw thrown;
    });
    context.out.write(await formatList(listingOf(found), found.Settings, values));
    if (values.get(listFormatFlag)) return;
    context.out.write(titledList('Kept:', describeKept(found.Kept)));
    if (found.Settings.some(({ Source, Value, Latest }) => Source !== 'flag' && Value !== Latest))
      context.out.write(`\nTo review the newer defaults: ${adoptCommand}\n`);
  },
};
