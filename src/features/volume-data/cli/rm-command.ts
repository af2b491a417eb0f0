import { objectPath } from '../../../cli/base/client/client.js';
import { textFlag } from '../../../cli/base/command-line/flag.js';
import { forEachReference } from '../../../cli/base/errors.js';
import { withPathOperands } from '../../../cli/volume/path-operands.js';
import { removeVolumes } from '../../../cli/volume/remove-volumes.js';

const nodeFlag = textFlag('node', 'Remove only the volume on this node', { values: 'node' });

export const volumeRm = withPathOperands({
  usage: '[OPTIONS] VOLUME [VOLUME...]',
  flags: [nodeFlag],
  run: (context, values, references) =>
    forEachReference(references, async (reference) => {
      await removeVolumes(context, objectPath('shoal/volumes', reference), values.get(nodeFlag));
    }),
});
