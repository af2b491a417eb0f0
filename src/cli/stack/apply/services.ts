import { normaliseImageName } from '../../../model/service/image-name.js';
import { isScheduledJob } from '../../../model/service/schedule/schedule-labels.js';
import { isJob } from '../../../model/service/service-mode.js';
import { imageLabel } from '../../../model/service/stack-label.js';
import type { Service, ServiceSpec } from '../../base/client/api-types.js';
import { objectPath } from '../../base/client/client.js';
import type { CommandContext } from '../../base/context.js';
import { pinImage, registryAuthFor } from '../../service/pin-image.js';
import type { BuiltImage } from '../build/build-images.js';
import { removeServices } from '../rm.js';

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
export async function completeSpec(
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
  if (isResolved) await pinImage(context, spec, auth);
  // Keep the known digest of an unchanged image unless the registry returned another: a changed name would restart every task.
  const known = previousTemplate?.ContainerSpec?.Image || container.Image;
  const keepsDigest = !isResolved || known.startsWith(`${container.Image}@`);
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
function keepUpdateCounter(spec: ServiceSpec, before: Service | undefined): void {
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

/** Returns the ID of the service. */
export async function createOrUpdateService(
  context: CommandContext,
  spec: ServiceSpec,
  existing: Service | undefined,
  options: ImageOptions,
): Promise<string> {
  const becomesOther = existing !== undefined && needsReplacement(existing.Spec ?? {}, spec);
  if (becomesOther) await removeServices(context, [existing]);
  const before = becomesOther ? undefined : existing;
  const auth = await completeSpec(context, spec, before, options);
  const headers = auth === undefined ? undefined : { 'X-Registry-Auth': auth };
  if (before === undefined) {
    context.out.write(`Creating service ${spec.Name}\n`);
    const created = await context.client.post<{ ID: string; Warnings?: string[] | null }>('/services/create', {
      body: spec,
      headers,
    });
    for (const warning of created.Warnings ?? []) context.err.write(`${warning}\n`);
    return created.ID;
  }
  context.out.write(`Updating service ${spec.Name} (id: ${before.ID})\n`);
  const query = { version: before.Version?.Index, ...(options.withAuth ? {} : { registryAuthFrom: 'spec' }) };
  const updated = await context.client.post<{ Warnings?: string[] | null }>(
    objectPath('services', before.ID ?? '', 'update'),
    {
      query,
      body: spec,
      headers,
    },
  );
  for (const warning of updated?.Warnings ?? []) context.err.write(`${warning}\n`);
  return before.ID ?? '';
}
