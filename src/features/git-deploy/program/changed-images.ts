import type { CommandContext } from '../../../cli/base/context.js';
import { GitFiles } from '../../../cli/base/files/git-files.js';
import { builtImageName } from '../../../compose/names.js';
import type { Project } from '../../../compose/project.js';
import { isRemoteContext } from '../../../compose/schema-build.js';
import { normaliseImageName } from '../../../model/service/image-name.js';
import { stackServiceName } from '../../../model/service/stack-service-name.js';
import { sha256Hex } from '../../../model/sha256.js';
import type { GitBuild, GitBuildInit } from '../../../model/types.js';
import { getStackServices } from '../../stacks/cli/apply/stack-objects.js';
import { buildImages } from '../../stacks/cli/build/build-images.js';
import { type BuilderNode, type BuiltImage, builtImageIn, findBuilders } from '../../stacks/cli/build/builders.js';
import { BuildPlanner, type PlannedBuild, renamedImage } from '../../stacks/cli/build/plan-builds.js';
import { limitBuild } from './build-limits.js';
import type { DaemonConnection } from './daemon-connection.js';
import type { RepositoryFiles } from './repository-files.js';

export const digestOfValue = (value: unknown): string =>
  sha256Hex(
    JSON.stringify(value, (_, part) => (part instanceof Map ? [...part] : typeof part === 'bigint' ? `${part}` : part)),
  );

/**
 * Gives each build the stack's own name for it, in all services and Dockerfiles that use it: a token may take no other name, and nothing is pushed.
 */
export function withOwnImageNames(stack: string, project: Project): Project {
  const builders = new Map<string, string>();
  for (const [key, { image, build }] of project.services)
    for (const name of build ? [image ?? [], build.tags ?? []].flat() : []) builders.set(normaliseImageName(name), key);
  const services = new Map(project.services);
  for (const [key, service] of project.services) {
    const { build, image = '' } = service;
    const builder = build ? key : builders.get(normaliseImageName(image));
    if (builder === undefined) continue;
    const own = [image, ...(build?.tags ?? [])].map(normaliseImageName);
    const others = [...builders].flatMap(([name, other]) =>
      own.includes(name) ? [] : [[name, renamedImage + other] as const],
    );
    const contexts = isRemoteContext(build?.context ?? '') ? [] : others;
    const renamed = build && {
      ...build,
      tags: [],
      additional_contexts: new Map([
        ...(build.additional_contexts ?? []),
        ...contexts.filter(([name]) => !build.additional_contexts?.has(name)),
      ]),
    };
    services.set(key, { ...service, image: builtImageName(stack, builder), ...(renamed && { build: renamed }) });
  }
  return { ...project, services };
}

/** `project`: from `withOwnImageNames`, so no image needs the stack's name. */
const planBuilds = (project: Project, checkPath?: (path: string) => void): PlannedBuild[] =>
  new BuildPlanner('', project, new GitFiles({}), checkPath).planAll();

/** By service: a digest of all that its build reads. */
export async function digestsOfBuilds(project: Project, files: RepositoryFiles): Promise<Map<string, string>> {
  const digests = new Map<PlannedBuild, string>();
  async function digestOf(plan: PlannedBuild | string): Promise<string> {
    if (typeof plan === 'string') return plan;
    if (digests.has(plan)) return digests.get(plan)!;
    const {
      key,
      build: { additional_contexts: _, ...build },
      args,
      dockerfile,
      files: context,
      inputs,
    } = plan;
    const names = (await context?.list())?.map(({ name }) => name.toString());
    const ofInputs = await Promise.all(Array.from(inputs.values(), digestOf));
    const { platform, deploy } = project.services.get(key)!;
    const ofFiles = context && files.digestOf(context.directory, names);
    const digest = digestOfValue([
      build,
      platform,
      deploy?.placement?.constraints,
      args,
      dockerfile,
      ofFiles,
      ofInputs,
    ]);
    return digests.set(plan, digest).get(plan)!;
  }
  const plans = planBuilds(project, (path) => files.requireInside(path));
  return new Map(await Array.fromAsync(plans, async (plan) => [plan.key, await digestOf(plan)] as const));
}

interface BuildInputs {
  stack: string;
  project: Project;
  digests: ReadonlyMap<string, string>;
  /** Those of the last run. */
  known: Readonly<Record<string, GitBuild>>;
  daemon: DaemonConnection;
}

/**
 * Builds what has changed. The engine's cache cannot decide that: it is pruned, and another leader has none, so an unchanged build could get a new image.
 * `images`: also for the services that only name a build.
 */
export async function buildChangedImages(context: CommandContext, inputs: BuildInputs) {
  const { stack, project, digests, known, daemon } = inputs;
  const deployed = new Map((await getStackServices(context, stack)).map(({ Spec }) => [Spec?.Name, Spec]));
  const built = new Map<string, BuiltImage>();
  for (const [key, digest] of digests) {
    const running = builtImageIn(deployed.get(stackServiceName(stack, key)));
    if (!running || known[key]?.Digest !== digest || known[key].Reference !== running.reference) continue;
    // An architecture may have joined, or have been down at the last build. Without builders, the image is as good as it gets.
    const builders = await findBuilders(context, project.services.get(key)!).catch(() => []);
    if (builders.length <= Math.max(1, running.platforms.length)) built.set(key, running);
  }
  const changed = planBuilds(project).filter(({ key }) => !built.has(key));
  const isLimited = changed.length > 0 && (await daemon.call('requireBuilds')).isLimited;
  const limit = async (plan: PlannedBuild, { NodeID }: BuilderNode) =>
    isLimited ? limitBuild(stack, plan, (image) => daemon.call('isLocalBase', image, NodeID)) : plan;
  for (const [key, image] of await buildImages(context, changed, { stack, project, limit })) built.set(key, image);

  const images = new Map<string, BuiltImage>();
  const builds: Record<string, GitBuildInit> = {};
  for (const [key, Digest] of digests) {
    const image = built.get(key)!;
    builds[key] = { Digest, Reference: image.reference };
    for (const [other, service] of project.services)
      if (normaliseImageName(service.image ?? '') === normaliseImageName(builtImageName(stack, key)))
        images.set(other, image);
  }
  return { images, builds };
}
