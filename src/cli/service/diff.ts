import type { CommandSpec } from '../base/command-line/command.js';
import { textFlag } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import { dryRunFlag, formatChanges, formatSummary } from '../base/output/dry-run.js';
import { printWarnings } from '../base/output/warnings.js';
import * as scalars from './flags/scalar-flags.js';
import { getService, previewUpdate } from './requests.js';
import { buildUpdate, serviceUpdate } from './update.js';

const formatFlag = textFlag('format', 'Format the output ("text", "json")', {
  defaultText: '"text"',
  values: ['text', 'json'],
});
const ofUpdateOnly: readonly string[] = [dryRunFlag.name, scalars.detach.name, scalars.quiet.name];

/** Takes the flags of `service update` and prints the changes to the spec and the number of affected tasks. */
export const serviceDiff: CommandSpec = {
  usage: '[OPTIONS] SERVICE',
  flags: [...serviceUpdate.flags.filter(({ name }) => !ofUpdateOnly.includes(name)), formatFlag],
  async run(context, values, [reference = '']) {
    const form = values.get(formatFlag) ?? 'text';
    if (form !== 'text' && form !== 'json')
      throw new CliError(`invalid format ${JSON.stringify(form)}: use text, json`);
    const service = await getService(context, reference);
    const { spec, query } = await buildUpdate(context, values, service, [formatFlag.name]);
    const preview = await previewUpdate(context, service, spec, query);
    const changes = preview.Changes ?? [];
    if (form === 'json') context.out.write(`${JSON.stringify(changes, undefined, 4)}\n`);
    else if (changes.length === 0) context.out.write('No changes.\n');
    else context.out.write(`${formatChanges(changes)}${formatSummary(preview)}\n`);
    printWarnings(context, preview);
  },
};
