import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { encodeFilters } from '../../../../cli/base/client/filter.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { DaemonError } from '../../../../cli/base/errors.js';
import {
  type EngineImage,
  findInRegistry,
  findOnEngine,
  isImageName,
  type RegistryImage,
} from '../../../../cli/service/find-image.js';
import { registryAuthFor } from '../../../../cli/service/pin-image.js';
import { builtImageName, stackFilter } from '../../../../compose/names.js';
import type { Project } from '../../../../compose/project.js';
import { type ComposeBuild, isRemoteContext } from '../../../../compose/schema-build.js';
import type { ComposeService } from '../../../../compose/schema-service.js';
import type { Node, Task } from '../../../../model/api-types.js';
import { isPlatform } from '../../../../model/node/platforms.js';
import { normaliseImageName } from '../../../../model/service/image-name.js';
import { isUsualForLocalImage } from '../../../../model/service/registry-failure.js';
import { stackServiceName } from '../../../../model/service/stack-service-name.js';
import { type BuiltImage, builtImageOf, findBuilders } from './builders.js';
import { defaultDockerfile } from './plan-builds.js';

/**
 * Which services with `build` are built: all, none, or those whose image is not to be had otherwise. `sources`: also those whose
 * sources are here, unless they ask for a pull; an unchanged build keeps its image.
 */
export type BuildMode = 'always' | 'never' | 'missing' | 'sources';

export interface ImageChoice {
  /** Without `build` where an existing image is used. */
  project: Project;
  /** Builds that exist already, by the name of their service in the cluster. */
  present: Map<string, BuiltImage>;
}

/** Decides which images are built, as `docker compose up` does. Changes nothing. */
export async function chooseImages(
  context: CommandContext,
  stack: string,
  project: Project,
  mode: BuildMode,
): Promise<ImageChoice> {
  const services = new Map(project.services);
  const present: ImageChoice['present'] = new Map();
  if (mode === 'always') return { project, present };
  for (const [name, service] of project.services) {
    const { build, ...others } = service;
    if (build === undefined) continue;
    if (mode !== 'never' && (!service.image || service.pull_policy === 'build')) continue;
    if (mode === 'sources' && service.pull_policy !== 'always' && hasSources(project, build)) continue;
    const image = service.image || builtImageName(stack, name);
    const found = await findImage(context, stack, normaliseImageName(image), service);
    if (found === undefined && mode !== 'never' && hasSources(project, build)) continue;
    if (typeof found === 'object') present.set(stackServiceName(stack, name), found);
    // No registry has a build, and without `build` nothing can be built.
    if (typeof found === 'object' || others.pull_policy === 'build') delete others.pull_policy;
    services.set(name, { ...others, image });
  }
  return { project: { ...project, services }, present };
}

/** Where a service's image can be had: a build on its builders, or elsewhere. */
async function findImage(
  context: CommandContext,
  stack: string,
  image: string,
  service: ComposeService,
): Promise<BuiltImage | 'elsewhere' | undefined> {
  if (!isImageName(image)) return 'elsewhere'; // the daemon says what is wrong with it
  const policy = service.pull_policy;
  const lookUp = () => findAvailability(context, image, service);
  const first = policy === 'always' ? await lookUp() : undefined;
  if (first === 'available') return 'elsewhere';
  const { built, isPresent } = await findOnBuilders(context, image, service);
  // A registry that fails must not take the service from its image to an old build.
  if (built)
    return first === 'unknown' && (await runsInStack(context, stack, image, built.reference)) ? 'elsewhere' : built;
  if (isPresent || (await runsInStack(context, stack, image))) return 'elsewhere';
  return !['always', 'never'].includes(policy ?? '') && (await lookUp()) === 'available' ? 'elsewhere' : undefined;
}

/** `built`: if the image is a build that all of them have. `isPresent`: one has it from elsewhere. A builder that is down has nothing. */
async function findOnBuilders(context: CommandContext, image: string, service: ComposeService) {
  const builders = await findBuilders(context, service).catch((thrown) => {
    if (thrown instanceof DaemonError && thrown.status === 503) return [];
    throw thrown;
  });
  const found = (await Promise.all(builders.map((one) => findOnEngine(one.context, image)))).filter(
    (one) => one?.id,
  ) as EngineImage[];
  const isPresent = found.some(
    ({ origin, isStackBuild }) => origin !== 'built' && !(origin === 'unknown' && isStackBuild),
  );
  if (isPresent || found.length === 0 || found.length < builders.length) return { isPresent };
  const built = builtImageOf(image, found);
  if (found.length === 1) return { built: image.includes('@') ? { ...built, reference: image } : built };
  return (await findOnEngine(builders[0]!.context, built.reference)) ? { built } : { isPresent: true };
}

/** Whether the registry has the image for the service. Warns if it does not say. */
async function findAvailability(
  context: CommandContext,
  image: string,
  { pull_policy: policy, platform }: ComposeService,
): Promise<'available' | 'missing' | 'unknown'> {
  const found = await findInRegistry(context, image, await registryAuthFor(context, image), policy === 'always');
  if (found === 'local') return 'available';
  if (found?.failure && !isUsualForLocalImage(found.failure, image)) {
    context.err.write(
      `image ${image} could not be checked in its registry (${found.failure.message}): using what the cluster has, or a build\n`,
    );
    return 'unknown';
  }
  return found && !found.failure && (await canRun(context, found, platform)) ? 'available' : 'missing';
}

/** Whether an image of a registry is for the platform of its service; without one, for that of any node. */
async function canRun(
  context: CommandContext,
  { Platforms }: RegistryImage,
  platform: string | undefined,
): Promise<boolean> {
  const offered = (Platforms ?? []).map(({ os = '', architecture = '' }) => ({ OS: os, Architecture: architecture }));
  if (offered.length === 0) return true;
  const [OS = '', Architecture = ''] = (platform ?? '').split('/');
  const needed = platform
    ? [{ OS, Architecture }]
    : (await context.client.get<Node[]>('/nodes'))
        .flatMap(({ Description }) => Description?.Platform ?? [])
        .map((one) => ({ OS: one.OS ?? '', Architecture: one.Architecture ?? '' }));
  return needed.length === 0 || needed.some((one) => offered.some((other) => isPlatform(other, one)));
}

/** Then a node has the image, and others get it from there. `except`: a reference that does not count. */
async function runsInStack(context: CommandContext, stack: string, image: string, except = ''): Promise<boolean> {
  const filters = encodeFilters([stackFilter(stack), ['desired-state', 'running']]);
  const tasks = await context.client.get<Task[]>('/tasks', { query: { filters } });
  return tasks.some(({ Spec, Status }) => {
    const used = Spec?.ContainerSpec?.Image ?? '';
    return Status?.State === 'running' && used !== except && (used === image || used.startsWith(`${image}@`));
  });
}

/** Whether the files of a build are on this machine. A production host may have the compose file alone. */
function hasSources({ directory }: Project, build: ComposeBuild): boolean {
  const { context = '.', dockerfile = defaultDockerfile, dockerfile_inline: inline } = build;
  if (isRemoteContext(context)) return true;
  const folder = resolve(directory, context);
  return existsSync(inline === undefined ? resolve(folder, dockerfile) : folder);
}
