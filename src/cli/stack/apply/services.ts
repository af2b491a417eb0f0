import { addFileReferences } from '../../../compose/convert/files.js';
import type { Project } from '../../../compose/project.js';
import { isScheduledJob } from '../../../features/schedules/labels.js';
import type { Service, ServiceSpec } from '../../../model/api-types.js';
import { isMovableName, normaliseImageName } from '../../../model/service/image-name.js';
import { isJob } from '../../../model/service/service-mode.js';
import { imageLabel } from '../../../model/service/stack-label.js';
import type { CommandContext } from '../../base/context.js';
import { pinImage, registryAuthFor } from '../../service/pin-image.js';
import type { BuiltImage } from '../build/build-images.js';
import type { ServiceStep, Step } from './steps.js';

export interface ImageOptions {
  /** When the registry is asked for the image: always, changed or never. */
  resolve: string;
  withAuth: boolean;
  /** The images that were built, by the name of their service in the cluster. */
  built?: ReadonlyMap<string, BuiltImage>;
}

/**
 * Completes a specification by what the cluster has: the digest of the image, and the counter of forced updates. Returns the header with the
 * registry's credentials.
 */
async function completeSpec(
  context: CommandContext,
  spec: ServiceSpec,
  before: Service | undefined,
  options: ImageOptions,
): Promise<string | undefined> {
  const container = spec.TaskTemplate!.ContainerSpec!;
  const built = options.built?.get(spec.Name ?? '');
  if (built !== undefined) return completeBuilt(spec, before, built);
  const image = container.Image ?? '';
  const auth = options.withAuth ? await registryAuthFor(context, image) : undefined;
  const placement = spec.TaskTemplate!.Placement ?? {};
  const { Platforms: platforms } = placement;
  const previousTemplate = before?.Spec?.Labels?.[imageLabel] === image ? before.Spec.TaskTemplate : undefined;
  container.Image = normaliseImageName(image);
  const isResolved = options.resolve === 'always' || (options.resolve === 'changed' && previousTemplate === undefined);
  const isLocal = isResolved && (await pinImage(context, spec, auth)) === 'local';
  // Keep the known digest of an unchanged image unless the registry returned another: a changed name would restart every task.
  const known = previousTemplate?.ContainerSpec?.Image || container.Image;
  const keepsDigest = !isResolved || (!isLocal && known.startsWith(`${container.Image}@`));
  if (previousTemplate !== undefined && keepsDigest) {
    container.Image = known;
    spec.TaskTemplate!.Placement = { ...placement, Platforms: previousTemplate.Placement?.Platforms };
  }
  if (platforms !== undefined) spec.TaskTemplate!.Placement = { ...placement, Platforms: platforms };
  keepUpdateCounter(spec, before);
  return auth;
}

/** An image that was built needs no registry, so no login either. */
function completeBuilt(spec: ServiceSpec, before: Service | undefined, { reference, platform }: BuiltImage): undefined {
  const template = spec.TaskTemplate!;
  template.ContainerSpec!.Image = reference;
  if (platform !== undefined) template.Placement = { ...template.Placement, Platforms: [platform] };
  keepUpdateCounter(spec, before);
}

/** Changing it would force an update. */
export function keepUpdateCounter(spec: ServiceSpec, before: Service | undefined): void {
  if (before !== undefined) spec.TaskTemplate!.ForceUpdate = before.Spec?.TaskTemplate?.ForceUpdate ?? 0;
}

/**
 * A service that others wait for to complete is a job, and the daemon refuses to make one of a service. With a schedule it does so itself, whatever
 * mode the file asks for.
 */
function needsReplacement(before: ServiceSpec, after: ServiceSpec): boolean {
  if ([before, after].some(({ Labels = {} }) => isScheduledJob(Labels))) return false;
  return isJob(before.Mode) !== isJob(after.Mode);
}

/** The step for a service of the file, before it is known whether an update would change anything. Completes `spec`. */
export async function serviceStep(
  context: CommandContext,
  stack: string,
  project: Project,
  { spec, entry }: Pick<ServiceStep, 'spec' | 'entry'>,
  existing: Service | undefined,
  options: ImageOptions,
): Promise<Step> {
  const action = existing === undefined ? 'create' : needsReplacement(existing.Spec ?? {}, spec) ? 'replace' : 'update';
  const before = action === 'update' ? existing : undefined;
  await addFileReferences(context, stack, project, entry, spec, { namesAsIDs: true });
  const auth = await completeSpec(context, spec, before, options);
  const isMovable = isMovableName(spec.TaskTemplate?.ContainerSpec?.Image ?? '');
  const resolvesImage = isMovable ? options.resolve === 'always' : undefined;
  const service = { spec, entry, before, auth, keepsAuth: !options.withAuth, resolvesImage };
  return { kind: 'service', name: spec.Name ?? '', action, existing, body: spec, service };
}
