import { resolve } from 'node:path';
import type { CommandContext } from '../../../cli/base/context.js';
import { GitFiles } from '../../../cli/base/files/git-files.js';
import { variableOf } from '../../../compose/interpolate.js';
import { builtImageName } from '../../../compose/names.js';
import type { Project } from '../../../compose/project.js';
import { type ComposeBuild, isRemoteContext } from '../../../compose/schema-build.js';
import { normaliseImageName } from '../../../model/service/image-name.js';
import { stackServiceName } from '../../../model/service/stack-service-name.js';
import { sha256Hex } from '../../../model/sha256.js';
import type { GitBuild } from '../../../model/types.js';
import { getStackServices } from '../../stacks/cli/apply/stack-objects.js';
import { readBuildContext } from '../../stacks/cli/build/build-context.js';
import { type BuiltImage, buildImages, defaultDockerfile } from '../../stacks/cli/build/build-images.js';
import { limitBuild } from './build-limits.js';
import type { DaemonConnection } from './daemon-connection.js';
import type { RepositoryFiles } from './repository-files.js';

export const digestOfValue = (value: unknown): string =>
  sha256Hex(
    JSON.stringify(value, (_, part) => (part instanceof Map ? [...part] : typeof part === 'bigint' ? `${part}` : part)),
  );

/** Gives each build the stack's own name for it, in all services that use it: a token may take no other name, and nothing is pushed. */
export function withOwnImageNames(stack: string, project: Project): Project {
  const names = new Map<string, string>();
  for (const [key, { image, build }] of project.services)
    if (build && image) names.set(normaliseImageName(image), builtImageName(stack, key));
  const services = new Map(project.services);
  for (const [key, service] of project.services) {
    const { build, image = '' } = service;
    const name = build ? builtImageName(stack, key) : names.get(normaliseImageName(image));
    if (name) services.set(key, { ...service, image: name, ...(build && { build: { ...build, tags: [] } }) });
  }
  return { ...project, services };
}

/** By service: a digest of all that its build reads. */
export async function digestsOfBuilds(project: Project, files: RepositoryFiles): Promise<Map<string, string>> {
  const digests = new Map<string, string>();
  for (const [key, { build, platform }] of project.services) {
    if (build === undefined) continue;
    const args = Array.from(build.args ?? [], ([name]) => variableOf(project.environment, name));
    digests.set(key, digestOfValue([build, platform, args, await digestOfContext(project, build, files)]));
  }
  return digests;
}

async function digestOfContext({ directory }: Project, build: ComposeBuild, files: RepositoryFiles) {
  const { context = '.', dockerfile = defaultDockerfile, dockerfile_inline: inline } = build;
  if (isRemoteContext(context)) return [];
  const top = resolve(directory, context);
  const path = resolve(top, dockerfile);
  for (const one of [top, path, `${path}.dockerignore`, `${top}/.dockerignore`]) files.requireInside(one);
  // The classic builder reads no file that BuildKit does not.
  const read = await readBuildContext(top, { dockerfile, inline, builder: 'buildkit' }, new GitFiles({}));
  return [read.dockerfile.content, files.digestOf(top, read.names)];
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
  for (const [key, { Digest, Reference, OS, Architecture }] of Object.entries(known)) {
    const running = deployed.get(stackServiceName(stack, key))?.TaskTemplate?.ContainerSpec?.Image;
    if (Digest === digests.get(key) && running === Reference)
      built.set(key, {
        reference: Reference,
        platform: OS ? { OS, ...(Architecture && { Architecture }) } : undefined,
      });
  }
  const services = new Map([...project.services].filter(([key]) => digests.has(key) && !built.has(key)));
  if (services.size > 0 && (await daemon.call('requireBuilds')).isLimited)
    for (const [key, service] of services) {
      const build = await limitBuild({ stack, key, project }, (image) => daemon.call('isLocalBase', image));
      services.set(key, { ...service, build });
    }
  for (const [key, image] of await buildImages(context, stack, { ...project, services }, false)) built.set(key, image);

  const images = new Map<string, BuiltImage>();
  const builds: Record<string, GitBuild> = {};
  for (const [key, image] of built) {
    const { OS = '', Architecture = '' } = image.platform ?? {};
    builds[key] = { Digest: digests.get(key)!, Reference: image.reference, OS, Architecture };
    for (const [other, service] of project.services)
      if (normaliseImageName(service.image ?? '') === normaliseImageName(builtImageName(stack, key)))
        images.set(other, image);
  }
  return { images, builds };
}
