import { textFlag } from '../../../../cli/base/command-line/flag.js';
import { formatList, type ListFormat, listFormatFlag, quietFlag } from '../../../../cli/base/output/list-format.js';
import { formatBytes } from '../../../../cli/base/output/units.js';
import { printWarnings } from '../../../../cli/base/output/warnings.js';
import { withPathOperands } from '../../../../cli/volume/path-operands.js';
import type { ApiType } from '../../../../model/encoding/api-type.js';
import type { BackupSnapshot, BackupSnapshotList } from '../../../../model/types.js';
import { shortTime } from '../../../../model/wording.js';
import { shownVolumes } from '../../move-words.js';
import { shortSnapshotID } from '../labels.js';
import { snapshotTitle } from '../suspect-snapshots.js';
import { repositoryFields, repositoryFlags } from './repository-flags.js';

const nodeFlag = textFlag('node', 'Node that reads the repository; for a directory, the node that has the directory', {
  values: 'node',
});

const listing: ListFormat<ApiType<BackupSnapshot>> = {
  table: ['ID', 'Time', 'Volumes', 'Kind', 'Size', 'Series'],
  id: ({ ID = '' }) => shortSnapshotID(ID),
  columns: [
    { name: 'ID', header: 'ID', value: ({ ID = '' }) => shortSnapshotID(ID) },
    { name: 'Time', header: 'TIME', value: ({ Time }) => shortTime(Time) },
    { name: 'Volumes', header: 'VOLUMES', value: ({ Volumes = [] }) => Volumes.join(',') },
    { name: 'Kind', header: 'KIND', value: kindOf },
    { name: 'Size', header: 'SIZE', value: ({ Size = 0 }) => formatBytes(Size) },
    { name: 'Series', header: 'SERIES', value: ({ Series = '' }) => Series },
    { name: 'Stack', header: 'STACK', value: ({ Stack = '' }) => Stack },
  ],
};

export const volumeBackups = withPathOperands({
  usage: '[OPTIONS] [VOLUME]',
  flags: [listFormatFlag, nodeFlag, quietFlag, ...repositoryFlags],
  async run(context, values, [Volume]) {
    const body = { ...repositoryFields(values), Volume, Node: values.get(nodeFlag) };
    const list = await context.client.post<ApiType<BackupSnapshotList>>('/shoal/volume-snapshots', { body });
    printWarnings(context, list);
    const suspect = list.Snapshots?.filter(({ Suspicion }) => Suspicion) ?? [];
    printWarnings(context, { Warnings: suspect.map((one) => `${snapshotTitle(one)} looks wrong: ${one.Suspicion}`) });
    const rows = (list.Snapshots ?? []).map((one) => ({ ...one, Volumes: shownVolumes({ ...list, ...one }) }));
    context.out.write(await formatList(listing, rows, values));
  },
});

function kindOf({ IsDump, Path, Direct = [], Volumes = [] }: ApiType<BackupSnapshot>): string {
  if (Path) return `replaced ${Path}`;
  if (Direct.length > 0) return Direct.length < Volumes.length ? 'partly direct' : 'direct';
  return IsDump ? 'dump' : 'files';
}
