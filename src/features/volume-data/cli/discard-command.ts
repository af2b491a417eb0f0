import { objectPath } from '../../../cli/base/client/client.js';
import { booleanFlag, textFlag } from '../../../cli/base/command-line/flag.js';
import { CliError, forEachReference } from '../../../cli/base/errors.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { getNode } from '../../../cli/node/common.js';
import { withPathOperands } from '../../../cli/volume/path-operands.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { VolumeCopyDetails, VolumeCopyList } from '../../../model/types.js';
import { shortTime } from '../../../model/wording.js';
import { shownVolumes } from '../move-words.js';

const nodeFlag = textFlag('node', 'Remove only the copy on this node', { values: 'node' });
const forceFlag = booleanFlag('force', 'Remove the copy even if it may be the last copy of a lost volume', {
  short: 'f',
});

type Copy = ApiType<VolumeCopyDetails>;

const nouns: Readonly<Record<string, string>> = { standby: 'standby copy', outdated: 'outdated copy' };

/** Removes no current data: an operand is the name of a volume that a copy has, or the ID of a copy. */
export const volumeDiscard = withPathOperands({
  usage: '[OPTIONS] VOLUME [VOLUME...]',
  flags: [forceFlag, nodeFlag],
  async run(context, values, references) {
    const { Copies = [] } = await context.client.get<ApiType<VolumeCopyList>>('/shoal/volume-copies');
    const node = values.get(nodeFlag);
    const nodeID = node && (await getNode(context, node)).ID;
    const copies = Copies.filter((one) => !one.IsDiscarded && (!nodeID || one.NodeID === nodeID));
    await forEachReference(references, async (reference) => {
      const copy = copies.find(({ ID }) => ID === reference) ?? copyOfVolume(copies, reference, node);
      const { ID = '', Purpose = '', Node } = copy;
      const query = { force: values.get(forceFlag) || undefined };
      printWarnings(context, await context.client.delete(objectPath('shoal/volume-copies', ID), { query }));
      context.out.write(
        `${Node} will remove the ${nouns[Purpose] ?? 'old copy'} of ${shownVolumes(copy).join(', ')}\n`,
      );
    });
  },
});

/** A standby is meant only if its node is named and has no other copy: a command that is run twice must not take it. */
function copyOfVolume(copies: readonly Copy[], name: string, node: string | undefined): Copy {
  const having = (...purposes: string[]) =>
    copies.filter(({ Purpose = '', Volumes }) => purposes.includes(Purpose) && Volumes?.includes(name));
  const [old, standbys] = [having('moved', 'replaced', 'outdated'), having('standby')];
  const found = old.length === 0 && node ? standbys : old;
  if (found.length === 1) return found[0]!;
  if (found.length > 1)
    throw new CliError(
      `${name} has several copies: give ${node ? '' : '--node, or '}one of these IDs${choicesOf(found)}`,
    );
  const others = standbys.length > 0 ? `. For a standby copy give --node, or its ID${choicesOf(standbys)}` : '';
  throw new CliError(`${name} has no old copy${node ? ` on ${node}` : ''}${others}`);
}

function choicesOf(copies: readonly Copy[]): string {
  const lineOf = ({ ID, Purpose, Node, StateAt, CreatedAt }: Copy) =>
    `\n  ${ID}: ${Purpose}, on ${Node}, of ${shortTime(StateAt || CreatedAt)}`;
  return copies.map(lineOf).join('');
}
