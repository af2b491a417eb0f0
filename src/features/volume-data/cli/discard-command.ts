import { objectPath } from '../../../cli/base/client/client.js';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { textFlag } from '../../../cli/base/command-line/flag.js';
import { CliError, forEachReference } from '../../../cli/base/errors.js';
import { printWarnings } from '../../../cli/base/output/warnings.js';
import { getNode } from '../../../cli/node/common.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { VolumeCopyList } from '../../../model/types.js';
import { explainOldDaemon } from './move-client.js';

const nodeFlag = textFlag('node', 'Only the copy on this node', { values: 'node' });

/** Removes no current data: an operand is the name of a volume that an old copy has, or the ID of a copy. */
export const volumeDiscard: CommandSpec = {
  usage: '[OPTIONS] VOLUME [VOLUME...]',
  flags: [nodeFlag],
  async run(context, values, references) {
    const { Copies = [] } = await context.client
      .get<ApiType<VolumeCopyList>>('/shoal/volume-copies')
      .catch((thrown) => explainOldDaemon(context, thrown));
    const node = values.get(nodeFlag);
    const nodeID = node && (await getNode(context, node)).ID;
    const old = Copies.filter(
      (one) => one.Purpose !== 'incoming' && !one.IsDiscarded && (!nodeID || one.NodeID === nodeID),
    );
    await forEachReference(references, async (reference) => {
      const found = old.filter(({ ID, Volumes }) => ID === reference || Volumes?.includes(reference));
      if (found.length === 0) throw new CliError(`${reference} has no old copy${node ? ` on ${node}` : ''}`);
      if (found.length > 1) {
        const choices = found.map(({ ID, Node, CreatedAt }) => `\n  ${ID} on ${Node}, from ${CreatedAt}`);
        throw new CliError(`${reference} has several old copies: give --node, or one of these IDs${choices.join('')}`);
      }
      const { ID = '', Volumes = [], Node } = found[0]!;
      printWarnings(context, await context.client.delete(objectPath('shoal/volume-copies', ID)));
      context.out.write(`${Node} is to remove the old copy of ${Volumes.join(', ')}\n`);
    });
  },
};
