import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, type FlagValues, textFlag, valueFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { dryRunFlag } from '../base/output/dry-run.js';
import { parseDuration } from '../base/output/units.js';
import { checkExternalNetwork, createNetworks } from './apply/networks.js';
import { previewStack } from './apply/preview.js';
import { createOrUpdateService, type ImageOptions } from './apply/services.js';
import { getStackServices } from './apply/stack-objects.js';
import { createOrUpdateFile } from './apply/stored-files.js';
import { waitForStack } from './apply/wait.js';
import { buildImages } from './build/build-images.js';
import { type BuildMode, chooseImages } from './build/choose-images.js';
import { addFileReferences, withoutBuildSecrets } from './convert/files.js';
import { planStack, type StackPlan } from './convert/plan.js';
import { printObjects } from './diff.js';
import { checkStackName, scopedName } from './names.js';
import { loadSelectedProject, projectFlags } from './project-flags.js';
import { removeServices } from './rm.js';

// A stack is deployed in steps: compose/ reads, validates and merges the compose files into a `Project`; convert/ turns that into requests of the
// Docker Engine API; build/ builds images; apply/ sends the requests, and waits until the services run.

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
const resolveFlag = textFlag(
  'resolve-image',
  'Query the registry to resolve image digest and supported platforms ("always", "changed", "never")',
  { defaultText: '"always"', values: ['always', 'changed', 'never'] },
);
const authFlag = booleanFlag('with-registry-auth', 'Send registry authentication details to Swarm agents');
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
    authFlag,
    buildFlag,
    detachFlag,
    dryRunFlag,
    noBuildFlag,
    pruneFlag,
    quietFlag,
    resolveFlag,
    timeoutFlag,
  ],
  async run(context, values, [stack = '']) {
    checkStackName(stack);
    const imageOptions = { resolve: values.get(resolveFlag) ?? 'always', withAuth: values.get(authFlag) ?? false };
    if (!['always', 'changed', 'never'].includes(imageOptions.resolve)) {
      throw new CliError(`Invalid option ${imageOptions.resolve} for flag --resolve-image`);
    }
    const buildMode = buildModeOf(values);
    const { project: selected, names } = await loadSelectedProject(context, values, stack);
    const { project, present } = await chooseImages(context, stack, selected, buildMode);
    // Everything is read and validated before the first change.
    const plan = await planStack(context, stack, withoutBuildSecrets(project, selected));
    project.notes.print(context, project.services);
    for (const name of plan.networks.external) await checkExternalNetwork(context, name);
    const kept = names.map((name) => scopedName(stack, name));
    const dryRun = values.get(dryRunFlag);
    if (dryRun !== undefined) {
      const options = { ...imageOptions, built: present };
      const previews = await previewStack(context, stack, plan, options, values.get(pruneFlag) ? kept : undefined);
      return printObjects(context, previews, dryRun, true);
    }
    const images = await buildImages(context, stack, project, values.get(quietFlag) ?? false);
    const built = new Map(present);
    for (const [name, image] of images) built.set(scopedName(stack, name), image);
    if (values.get(pruneFlag)) await pruneServices(context, stack, kept);
    const ids = await applyPlan(context, stack, plan, { ...imageOptions, built });
    if (values.get(detachFlag)) return;
    await waitForStack(context, stack, ids, { quiet: values.get(quietFlag) ?? false, timeout_ms: timeoutOf(values) });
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

/** Returns the IDs of the services. */
async function applyPlan(
  context: CommandContext,
  stack: string,
  { files, services, networks, project }: StackPlan,
  imageOptions: ImageOptions,
): Promise<string[]> {
  await createNetworks(context, stack, networks.own);
  for (const kind of ['secret', 'config'] as const) {
    for (const spec of files[kind]) await createOrUpdateFile(context, kind, spec);
  }
  const existing = new Map(
    (await getStackServices(context, stack)).map((service) => [service.Spec?.Name ?? '', service]),
  );
  const ids: string[] = [];
  for (const [spec, entry] of services) {
    await addFileReferences(context, stack, project, entry, spec);
    ids.push(await createOrUpdateService(context, spec, existing.get(spec.Name ?? ''), imageOptions));
  }
  return ids;
}

async function pruneServices(context: CommandContext, stack: string, kept: readonly string[]): Promise<void> {
  const services = await getStackServices(context, stack);
  await removeServices(
    context,
    services.filter(({ Spec }) => !kept.includes(Spec?.Name ?? '')),
  );
}
