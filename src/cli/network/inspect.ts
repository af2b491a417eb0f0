import type { Network } from '../../model/api-types.js';
import { objectPath } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag } from '../base/command-line/flag.js';
import { inspectFormatFlag, inspectObjects } from '../base/output/inspect.js';

const verbose = booleanFlag('verbose', 'Verbose output for diagnostics', { short: 'v' });

export const networkInspect: CommandSpec = {
  usage: '[OPTIONS] NETWORK [NETWORK...]',
  flags: [inspectFormatFlag, verbose],
  run: (context, values, references) =>
    inspectObjects<Network>(context, values, references, {
      message: 'NetworkAnswer',
      get: (reference) =>
        context.client.get<Network>(objectPath('networks', reference), {
          query: values.get(verbose) ? { verbose: 'true' } : {},
        }),
    }),
};
