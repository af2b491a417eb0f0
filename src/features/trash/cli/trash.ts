import { objectPath } from '../../../cli/base/client/client.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, forEachReference } from '../../../cli/base/errors.js';
import { formatList, type ListFormat, listFormatFlag, quietFlag } from '../../../cli/base/output/list-format.js';
import { shortID } from '../../../cli/base/output/short-id.js';
import { formatBytes } from '../../../cli/base/output/units.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { askYesOrNo, isTerminal } from '../../../cli/base/prompt.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import { joinedNames } from '../../../model/text.js';
import type { TrashEntry, TrashList, TrashResult } from '../../../model/types.js';
import { shortTime } from '../../../model/wording.js';

const listing: ListFormat<ApiType<TrashEntry>> = {
  table: ['ID', 'Name', 'Kind', 'Stack', 'Node', 'Size', 'Removed', 'Expires'],
  id: ({ ID = '' }) => ID,
  columns: [
    { name: 'ID', header: 'ID', value: ({ ID = '' }) => ID, cell: ({ ID = '' }) => shortID(ID) },
    { name: 'Name', header: 'NAME', value: ({ Name = '' }) => Name },
    { name: 'Kind', header: 'KIND', value: ({ Kind = '' }) => Kind },
    { name: 'Stack', header: 'STACK', value: ({ Stack = '' }) => Stack },
    { name: 'Node', header: 'NODE', value: ({ Node = '' }) => Node },
    { name: 'Size', header: 'SIZE', value: ({ SizeBytes }) => (SizeBytes === undefined ? '' : formatBytes(SizeBytes)) },
    { name: 'Removed', header: 'REMOVED', value: ({ RemovedAt }) => shortTime(RemovedAt) },
    { name: 'Expires', header: 'EXPIRES', value: ({ ExpiresAt }) => (ExpiresAt ? shortTime(ExpiresAt) : '') },
    { name: 'Contents', header: 'CONTENTS', value: ({ Contents = [] }) => Contents.join(', ') },
  ],
};

export const trashLs: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [listFormatFlag, quietFlag],
  async run(context, values) {
    const { Entries = [] } = await context.client.get<ApiType<TrashList>>('/shoal/trash');
    context.out.write(await formatList(listing, Entries, values));
  },
};

export const trashRestore: CommandSpec = {
  usage: '[OPTIONS] NAME [NAME...]',
  flags: [],
  run: (context, _values, names) =>
    forEachReference(names, async (name) =>
      printResult(context, 'Restored', await context.client.post(objectPath('shoal/trash', name, 'restore'))),
    ),
};

export const trashEmpty: CommandSpec = {
  usage: '[NAME...]',
  flags: [],
  async run(context, _values, names) {
    if (isTerminal(context.input)) {
      const what = names.length === 0 ? 'everything in the trash' : joinedNames(names, 'and');
      if (!(await askYesOrNo(context.input, context.err, `Delete ${what} permanently?`)))
        throw new CliError('Nothing was deleted.');
    }
    const purge = async (path: string) => printResult(context, 'Deleted', await context.client.delete(path));
    if (names.length === 0) await purge('/shoal/trash');
    else await forEachReference(names, (name) => purge(objectPath('shoal/trash', name)));
  },
};

function printResult(context: CommandContext, verb: string, result: ApiType<TrashResult>): void {
  for (const { Kind, Name, Node } of result.Entries ?? [])
    context.out.write(`${verb} ${Kind === Name ? Name : `${Kind} ${Name}`}${Node ? ` on ${Node}` : ''}\n`);
  printWarnings(context, result);
}
