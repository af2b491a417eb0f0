import { objectPath } from '../../cli/base/client/client.js';
import type { CommandSpec } from '../../cli/base/command-line/command.js';
import { booleanFlag } from '../../cli/base/command-line/flag.js';
import { CliError } from '../../cli/base/errors.js';
import { dryRunFlag, dryRunQuery, printPreview } from '../../cli/base/output/dry-run.js';
import { detach, quiet } from '../../cli/service/flags/scalar-flags.js';
import { waitForService } from '../../cli/service/output/progress.js';
import { getService } from '../../cli/service/requests.js';
import type { Preview } from '../../model/api-types.js';
import { isOneOf } from '../../model/collections.js';

const forceFlag = booleanFlag('force', 'Promote the canaries even if they have failed or are not running yet');

export const servicePromote: CommandSpec = {
  usage: '[OPTIONS] SERVICE',
  flags: [detach, dryRunFlag, forceFlag, quiet],
  async run(context, values, [reference = '']) {
    const {
      ID = reference,
      Version,
      CanaryStatus: canaries,
      UpdateStatus: update,
    } = await getService(context, reference);
    const hasFailed = canaries?.State === 'failed' && isOneOf(update?.State ?? 'updating', ['updating', 'paused']);
    if ((hasFailed || canaries?.State === 'starting') && !values.get(forceFlag)) {
      const reason = hasFailed ? `have failed (${canaries?.Message})` : 'are not running yet';
      throw new CliError(`the canaries of ${reference} ${reason}; to update all tasks anyway, add --force`);
    }
    const dryRun = values.get(dryRunFlag);
    const query = { version: Version?.Index, ...(dryRun !== undefined && dryRunQuery) };
    const preview = await context.client.post<Preview>(`/shoal${objectPath('services', ID, 'promote')}`, { query });
    if (dryRun !== undefined) return printPreview(context, preview, dryRun);
    context.out.write(`${reference}\n`);
    if (!values.get(detach)) await waitForService(context, ID, values.get(quiet) ?? false);
  },
};
