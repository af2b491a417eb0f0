import type { CommandSpec } from '../base/command-line/command.js';
import { dryRunFlag, printPreview } from '../base/output/dry-run.js';
import { detach, quiet } from './flags/scalar-flags.js';
import { waitForService } from './output/progress.js';
import { getService, postUpdate, previewUpdate } from './requests.js';

export const serviceRollback: CommandSpec = {
  usage: '[OPTIONS] SERVICE',
  flags: [detach, quiet, dryRunFlag],
  async run(context, values, [reference = '']) {
    const service = await getService(context, reference);
    const dryRun = values.get(dryRunFlag);
    if (dryRun !== undefined) {
      const preview = await previewUpdate(context, service, service.Spec ?? {}, { rollback: 'previous' });
      return printPreview(context, preview, dryRun);
    }
    await postUpdate(context, service, service.Spec ?? {}, { rollback: 'previous' });
    context.out.write(`${reference}\n`);
    if (!values.get(detach))
      await waitForService(context, service.ID ?? reference, values.get(quiet) ?? false, { isRollback: true });
  },
};
