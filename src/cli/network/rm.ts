import { objectPath } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import { forEachReference, isNotFound } from '../base/errors.js';

const force = booleanFlag('force', 'Do not error if the network does not exist', { short: 'f' });

export const networkRm: CommandSpec = {
  usage: 'NETWORK [NETWORK...]',
  flags: [force],
  run: (context, values, references) =>
    forEachReference(references, async (reference) => {
      try {
        await context.client.delete(objectPath('networks', reference));
      } catch (thrown) {
        if (values.get(force) && isNotFound(thrown)) return;
        throw thrown;
      }
      context.out.write(`${reference}\n`);
    }),
};
