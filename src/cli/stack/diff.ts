import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, textFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { formatChanges, formatSummary, printPreview } from '../base/output/dry-run.js';
import { type ObjectPreview, previewStack } from './apply/preview.js';
import { chooseImages } from './build/choose-images.js';
import { withoutBuildSecrets } from './convert/files.js';
import { planStack } from './convert/plan.js';
import { checkStackName, scopedName } from './names.js';
import { loadSelectedProject, projectFlags } from './project-flags.js';

const formatFlag = textFlag('format', 'Format the output ("text", "json")', { defaultText: '"text"' });
const pruneFlag = booleanFlag('prune', 'Show the services too that --prune would remove');

/** Prints the changes to the objects of a stack, and the number of affected tasks. */
export const stackDiff: CommandSpec = {
  usage: '[OPTIONS] STACK',
  operands: { min: 1, max: 1 },
  flags: [...projectFlags, formatFlag, pruneFlag],
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    const form = values.get(formatFlag) ?? 'text';
    if (form !== 'text' && form !== 'json')
      throw new CliError(`invalid format ${JSON.stringify(form)}: use text, json`);
    const { project: selected, names } = await loadSelectedProject(context, values, stack);
    const { project, present } = await chooseImages(context, stack, selected, 'missing');
    const plan = await planStack(context, stack, withoutBuildSecrets(project, selected));
    const kept = values.get(pruneFlag) ? names.map((name) => scopedName(stack, name)) : undefined;
    const options = { resolve: 'never', withAuth: false, built: present };
    const previews = await previewStack(context, stack, plan, options, kept);
    printObjects(context, previews, form, false);
  },
};

const signs = { create: '+', update: '~', remove: '-', none: ' ' } as const;

/** One line for each object that changes, followed by what changes in a service. `withTasks`: and by its tasks, step by step. */
export function printObjects(
  context: CommandContext,
  previews: readonly ObjectPreview[],
  form: 'text' | 'json',
  withTasks: boolean,
): void {
  const changed = previews.filter(({ action }) => action !== 'none');
  if (form === 'json') {
    context.out.write(`${JSON.stringify(changed, undefined, 4)}\n`);
    return;
  }
  if (changed.length === 0) context.out.write('No changes.\n');
  for (const { kind, name, action, preview, added = [], waitsFor = [] } of changed) {
    context.out.write(`${signs[action]} ${kind} ${name}\n`);
    for (const one of added) context.out.write(`  + ${one}\n`);
    for (const one of waitsFor) context.out.write(`  ${one}\n`);
    if (preview === undefined) continue;
    if (withTasks) printPreview(context, preview, 'text');
    else if (action === 'update')
      context.out.write(`${formatChanges(preview.Changes ?? [])}  ${formatSummary(preview)}\n`);
  }
}
