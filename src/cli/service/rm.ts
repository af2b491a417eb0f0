import type { Preview } from '../../model/api-types.js';
import { objectPath } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { forEachReference } from '../base/errors.js';
import { dryRunFlag, dryRunQuery, printPreview } from '../base/output/dry-run.js';
import { printWarnings } from '../base/output/warnings.js';

export const serviceRm: CommandSpec = {
  usage: 'SERVICE [SERVICE...]',
  flags: [dryRunFlag],
  async run(context, values, references) {
    const dryRun = values.get(dryRunFlag);
    await forEachReference(references, async (reference) => {
      if (dryRun !== undefined) {
        const preview = await context.client.delete<Preview>(objectPath('services', reference), { query: dryRunQuery });
        return printPreview(context, preview, dryRun);
      }
      printWarnings(context, await context.client.delete(objectPath('services', reference)));
      context.out.write(`${reference}\n`);
    });
  },
};
