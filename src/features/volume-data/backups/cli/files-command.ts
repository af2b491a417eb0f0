import { objectPath } from '../../../../cli/base/client/client.js';
import { textFlag } from '../../../../cli/base/command-line/flag.js';
import type { ListFormat } from '../../../../cli/base/output/list-format.js';
import { formatList, listFormatFlag } from '../../../../cli/base/output/list-format.js';
import { withPathOperands } from '../../../../cli/volume/path-operands.js';
import type { ApiType } from '../../../../model/encoding/api-type.js';
import type { SnapshotFile, SnapshotFileList } from '../../../../model/types.js';
import { formatBytes } from '../../../../model/units.js';
import { shortTime } from '../../../../model/wording.js';
import { snapshotTitle } from '../suspect-snapshots.js';
import { repositoryFields, repositoryFlags } from './repository-flags.js';

const fromFlag = textFlag('from', 'Node whose volume is meant, if the name exists on several nodes', {
  values: 'node',
});
const pathFlag = textFlag('path', 'Directory or file in the volume (default: /)');
const snapshotFlag = textFlag('snapshot', 'ID of the snapshot (default: the newest good snapshot)');

const listing: ListFormat<ApiType<SnapshotFile>> = {
  table: ['Mode', 'Size', 'Modified', 'Path'],
  id: ({ Path = '' }) => Path,
  columns: [
    { name: 'Mode', header: 'MODE', value: ({ Mode = '' }) => Mode },
    { name: 'Size', header: 'SIZE', value: ({ Mode, Size = 0 }) => (Mode?.startsWith('d') ? '' : formatBytes(Size)) },
    { name: 'Modified', header: 'MODIFIED', value: ({ ModifiedAt }) => shortTime(ModifiedAt) },
    { name: 'Path', header: 'PATH', value: ({ Path = '' }) => Path },
  ],
};

export const volumeFiles = withPathOperands({
  usage: '[OPTIONS] VOLUME',
  flags: [listFormatFlag, fromFlag, pathFlag, snapshotFlag, ...repositoryFlags],
  async run(context, values, [volume = '']) {
    const read = (Snapshot: string | undefined, Offset: number) =>
      context.client.post<ApiType<SnapshotFileList>>(objectPath('shoal/volumes', volume, 'snapshot-files'), {
        query: { node: values.get(fromFlag) },
        body: { ...repositoryFields(values), Path: values.get(pathFlag), Snapshot, Offset },
      });
    let page = await read(values.get(snapshotFlag), 0);
    const files = page.Files ?? [];
    while (page.NextOffset) {
      page = await read(page.Snapshot?.ID, page.NextOffset);
      files.push(...(page.Files ?? []));
    }
    context.err.write(`Snapshot ${snapshotTitle(page.Snapshot ?? {})}\n`);
    context.out.write(await formatList(listing, files, values));
  },
});
