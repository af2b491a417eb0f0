import { withoutBuildSecrets } from '../../compose/convert/files.js';
import { planStack } from '../../compose/convert/plan.js';
import { checkStackName } from '../../compose/names.js';
import { stackServiceName } from '../../model/service/stack-service-name.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, type FlagValues, valueFlag } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import { dryRunFlag } from '../base/output/dry-run.js';
import { parseDuration } from '../base/output/units.js';
import { carryOut } from './apply/carry-out.js';
import { decideSteps } from './apply/decide.js';
import { checkExternalNetwork } from './apply/networks.js';
import { previewStack } from './apply/preview.js';
import { waitForStack } from './apply/wait.js';
import { buildImages } from './build/build-images.js';
import { type BuildMode, chooseImages } from './build/choose-images.js';
import { printObjects } from './diff.js';
import { imageOptionsOf, resolveImageFlag, stackAuthFlag } from './image-flags.js';
import { loadSelectedProject, projectFlags } from './project-flags.js';
import { checkReading, newReadingFlag } from './readings/guard.js';

// A stack is deployed in steps: compose/ reads, validates and merges the compose files into a `Project`; convert/ turns that into requests of the
// Docker Engine API; build/ builds images; apply/ decides which requests are needed, sends them, and waits until the services run.

const buildFlag = {
  ...booleanFlag('build', 'Build the images of all services with "build", also those that exist already'),
  isShoalOnly: true,
};
const noBuildFlag = {
  ...booleanFlag('no-build', 'Build no image, even if it is missing'),
  isShoalOnly: true,
};
const pruneFlag = booleanFlag('prune', 'Prune services that are no longer referenced');
const quietFlag = booleanFlag('quiet', 'Suppress progress output', { short: 'q' });
const detachFlag = booleanFlag('detach', 'Exit immediately instead of waiting for the stack services to converge', {
  short: 'd',
});
const timeoutFlag = {
  ...valueFlag(
    'wait-timeout',
    'duration',
    'Fail when the services do not run after this time',
    (text) => parseDuration(text) / 1e6,
    {
      defaultText: '10m',
    },
  ),
  isShoalOnly: true,
};
const timeout_ms_default = 600_000;

export const stackDeploy: CommandSpec = {
  usage: '[OPTIONS] STACK',
  operands: { min: 1, max: 1 },
  flags: [
    ...projectFlags,
    stackAuthFlag,
    buildFlag,
    detachFlag,
    dryRunFlag,
    newReadingFlag,
    noBuildFlag,
    pruneFlag,
    quietFlag,
    resolveImageFlag,
    timeoutFlag,
  ],
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    const imageOptions = imageOptionsOf(values);
    const buildMode = buildModeOf(values);
    const { project: selected, names, readings } = await loadSelectedProject(context, values, stack);
    const { project, present } = await chooseImages(context, stack, selected, buildMode);
    // Everything is read and validated before the first change.
    const plan = await planStack(context, stack, withoutBuildSecrets(project, selected));
    project.notes.print(context, project.services);
    if (!values.get(newReadingFlag)) await checkReading(context, stack, plan, readings);
    for (const name of plan.networks.external) await checkExternalNetwork(context, name);
    const kept = values.get(pruneFlag) ? names.map((name) => stackServiceName(stack, name)) : undefined;
    const options = { ...imageOptions, kept, built: present };
    const dryRun = values.get(dryRunFlag);
    if (dryRun !== undefined)
      return printObjects(context, await previewStack(context, stack, plan, options), dryRun, true);
    const images = await buildImages(context, stack, project, values.get(quietFlag) ?? false);
    const built = new Map(present);
    for (const [name, image] of images) built.set(stackServiceName(stack, name), image);
    const steps = await decideSteps(context, stack, plan, { ...options, built });
    const ids = await carryOut(context, stack, plan.project, steps);
    if (values.get(detachFlag)) return;
    const unchanged = new Set(steps.flatMap(({ action, existing }) => (action === 'none' && existing?.ID) || []));
    const quiet = values.get(quietFlag) ?? false;
    await waitForStack(context, stack, ids, { quiet, timeout_ms: timeoutOf(values), unchanged });
  },
};

function buildModeOf(values: FlagValues): BuildMode {
  const [builds, buildsNone] = [values.get(buildFlag), values.get(noBuildFlag)];
  if (builds && buildsNone) throw new CliError('--build and --no-build cannot be used together');
  return builds ? 'always' : buildsNone ? 'never' : 'missing';
}

/** With `--detach=false` there is no limit unless one is set. */
function timeoutOf(values: FlagValues): number | undefined {
  return values.get(timeoutFlag) ?? (values.has(detachFlag) ? undefined : timeout_ms_default);
}
