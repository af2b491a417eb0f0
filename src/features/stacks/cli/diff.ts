import { PassThrough } from 'node:stream';
import type { CommandSpec } from '../../../cli/base/command-line/command.js';
import { booleanFlag, type FlagValues, integerFlag, textFlag } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError } from '../../../cli/base/errors.js';
import { formatChanges, formatSummary, printPreview } from '../../../cli/base/output/dry-run.js';
import { oneLine } from '../../../cli/base/output/table.js';
import { withoutBuildSecrets } from '../../../compose/convert/files.js';
import { planStack } from '../../../compose/convert/plan.js';
import { checkStackName } from '../../../compose/names.js';
import type { DeployResult } from '../../../model/api-types.js';
import { stackServiceName } from '../../../model/service/stack-service-name.js';
import { sendProject } from '../../project-files/cli/send-project.js';
import { checkCluster } from './apply/check-cluster.js';
import { type ObjectPreview, previewStack, previewsOf } from './apply/preview.js';
import { stackEndpoint } from './apply/send.js';
import { chooseImages } from './build/choose-images.js';
import { asksForPull, imageOptionsOf, resolveImageFlag, stackAuthFlag } from './image-flags.js';
import { loadSelectedProject, projectFlags } from './project-flags.js';
import { surroundingsOf } from './surroundings.js';

const formatFlag = textFlag('format', 'Format the output ("text", "json")', { defaultText: '"text"' });
const pruneFlag = booleanFlag('prune', 'Also show the services that "shoal stack deploy --prune" would remove');
const fileFlags = [...projectFlags, pruneFlag, resolveImageFlag, stackAuthFlag];
const fromFlag = integerFlag('from', 'Compare two deployments: number of the first in "shoal stack history"', {
  kind: 'uint',
  min: 1,
});
const toFlag = integerFlag('to', 'Number of the deployment to compare --from with', {
  kind: 'uint',
  min: 1,
  defaultText: 'the latest',
});

/** Prints the changes to the objects of a stack, and the number of affected tasks. */
export const stackDiff: CommandSpec = {
  usage: '[OPTIONS] STACK',
  flags: [...fileFlags, formatFlag, fromFlag, toFlag],
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    const form = values.get(formatFlag) ?? 'text';
    if (form !== 'text' && form !== 'json')
      throw new CliError(`invalid format ${JSON.stringify(form)}: use text, json`);
    if (values.has(fromFlag) || values.has(toFlag))
      return printObjects(context, previewsOf(await getComparison(context, values, stack)), form, false);
    const { project: selected, names } = await loadSelectedProject(context, values, stack);
    const { project, present } = await chooseImages(context, stack, selected, 'missing');
    const plan = await planStack(surroundingsOf(context), stack, withoutBuildSecrets(project, selected));
    plan.pullsImages = asksForPull(values);
    await checkCluster(context, stack, plan);
    const kept = values.get(pruneFlag) ? names.map((name) => stackServiceName(stack, name)) : undefined;
    const paths = await sendProject(context, stack, plan, { isDryRun: true });
    const options = { ...imageOptionsOf(values), built: present, paths, kept };
    // Remarks on the file and its images are no differences.
    const previews = await previewStack({ ...context, err: new PassThrough().resume() }, stack, plan, options);
    printObjects(context, previews, form, false);
  },
};

function getComparison({ client }: CommandContext, values: FlagValues, stack: string): Promise<DeployResult> {
  if (!values.has(fromFlag)) throw new CliError('--to needs --from');
  const other = fileFlags.find((flag) => values.has(flag));
  if (other) throw new CliError(`--from compares recorded deployments, and cannot be combined with --${other.name}`);
  const query = { from: values.get(fromFlag), to: values.get(toFlag) };
  return client.get<DeployResult>(stackEndpoint(stack, 'history/diff'), { query });
}

const signs = {
  stop: '-',
  create: '+',
  update: '~',
  replace: '±',
  remove: '-',
  affect: '~',
  build: '*',
  none: ' ',
} as const;
const explanations: Partial<Record<ObjectPreview['action'], string>> = {
  replace: 'is removed and recreated with a new ID: a service cannot become a job, nor a job a service',
  affect: 'is not changed itself; its tasks are, because of another service',
  build: 'is built first; if the image differs from the deployed one, the tasks of the service are replaced',
};

/** One line for each object that changes, followed by what changes in it. `withTasks`: and by a service's tasks, step by step. */
export function printObjects(
  context: CommandContext,
  previews: readonly ObjectPreview[],
  form: 'text' | 'json',
  withTasks: boolean,
): void {
  for (const { action, preview, warnings = preview?.Warnings ?? [] } of previews) {
    if (action === 'none') for (const warning of warnings) context.err.write(`${warning}\n`);
  }
  const changed = previews.filter(({ action }) => action !== 'none');
  if (form === 'json') {
    context.out.write(`${JSON.stringify(changed, undefined, 4)}\n`);
    return;
  }
  if (changed.length === 0) context.out.write('No changes.\n');
  for (const one of changed) printObject(context, one, withTasks);
}

function printObject(context: CommandContext, object: ObjectPreview, withTasks: boolean): void {
  const { kind, name, action, preview, changes = [], added = [], waitsFor = [], strategy = [] } = object;
  const printLines = (lines: readonly string[]) => context.out.write(lines.map((line) => `  ${line}\n`).join(''));
  context.out.write(`${signs[action]} ${kind} ${name}\n`);
  const { service, node, data = [] } = object.successor ?? {};
  printLines(data.map((one) => oneLine(`${service} gets ${one} on ${node}`)));
  const isJobRun = action === 'update' && preview?.Changes?.length === 0 && strategy.length === 0;
  const explanation = isJobRun ? 'is a job, and runs again' : explanations[action];
  printLines([...(explanation === undefined ? [] : [explanation]), ...added.map((one) => `+ ${one}`), ...waitsFor]);
  if (preview !== undefined && withTasks) {
    printLines(strategy);
    printPreview(context, preview, 'text');
    return;
  }
  // That the content of a secret or config is new goes without saying.
  context.out.write(formatChanges(preview?.Changes ?? changes.filter(({ Field }) => Field !== 'Data')));
  if (preview !== undefined && (action === 'update' || action === 'affect'))
    printLines([formatSummary(preview), ...strategy]);
  printLines((preview?.Warnings ?? object.warnings ?? []).map((warning) => `Warning: ${oneLine(warning)}`));
}
