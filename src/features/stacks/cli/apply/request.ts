import type { CommandContext } from '../../../../cli/base/context.js';
import { pinImage, registryAuthFor } from '../../../../cli/service/pin-image.js';
import { deployRequestOf, type StackPlan } from '../../../../compose/convert/plan.js';
import type { DeployRequest, ServiceSpec } from '../../../../model/api-types.js';
import { imageLabel } from '../../../../model/service/stack-label.js';
import type { BuiltImage } from '../build/build-images.js';
import { getStackServices } from './stack-objects.js';

export interface ImageOptions {
  /** When the registry is asked for the image: always, changed or never. */
  resolve: string;
  withAuth: boolean;
  /** The images that were built, by the name of their service in the cluster. */
  built?: ReadonlyMap<string, BuiltImage>;
}

export interface DeployOptions extends ImageOptions {
  /** With pruning, the names of the services that stay. */
  kept: string[] | undefined;
}

/** The request for a plan, with what only the client has: built images, registry logins, and the digests that those lead to. Completes the plan's services. */
export async function completeRequest(
  context: CommandContext,
  stack: string,
  plan: StackPlan,
  { resolve, withAuth, built, kept }: DeployOptions,
): Promise<DeployRequest> {
  const deployed = resolve === 'changed' ? await getStackServices(context, stack) : [];
  const deployedImages = new Map(deployed.map(({ Spec }) => [Spec?.Name, Spec?.Labels?.[imageLabel]]));
  const request = {
    ...deployRequestOf(plan),
    Prune: kept !== undefined,
    Kept: kept,
    ResolveImages: resolve === 'always',
  };
  for (const service of request.Services ?? []) {
    const spec = service.Spec!;
    const image = spec.Labels?.[imageLabel] ?? '';
    const builtImage = built?.get(spec.Name ?? '');
    if (builtImage !== undefined) {
      useBuiltImage(spec, builtImage);
      service.IsImageLocal = true; // it needs no registry, so no login either
      continue;
    }
    service.RegistryAuth = withAuth ? await registryAuthFor(context, image) : undefined;
    if (resolve === 'never' || deployedImages.get(spec.Name) === image) continue;
    const placement = spec.TaskTemplate!.Placement;
    service.IsImageLocal = (await pinImage(context, spec, service.RegistryAuth)) === 'local';
    if (placement?.Platforms !== undefined) spec.TaskTemplate!.Placement = placement; // the file's count, not the registry's
  }
  return request;
}

function useBuiltImage({ TaskTemplate: template }: ServiceSpec, { reference, platform }: BuiltImage): void {
  template!.ContainerSpec!.Image = reference;
  if (platform !== undefined) template!.Placement = { ...template!.Placement, Platforms: [platform] };
}
