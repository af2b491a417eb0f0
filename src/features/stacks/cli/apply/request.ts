import type { CommandContext } from '../../../../cli/base/context.js';
import { pinImage, registryAuthFor } from '../../../../cli/service/pin-image.js';
import { deployRequestOf, type StackPlan } from '../../../../compose/convert/plan.js';
import type { DeployRequest, ServiceSpec } from '../../../../model/api-types.js';
import { normaliseImageName } from '../../../../model/service/image-name.js';
import { imageLabel } from '../../../../model/service/stack-label.js';
import type { BuiltImage } from '../build/builders.js';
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
  /** From `sendProject`. */
  paths?: DeployRequest['Project'];
  runsJobs?: boolean | undefined;
  takeover?: DeployRequest['Takeover'];
}

/** The request for a plan, with what only the client has: built images, registry logins, and the digests that those lead to. Completes the plan's services. */
export async function completeRequest(
  context: CommandContext,
  stack: string,
  plan: StackPlan,
  { resolve, withAuth, built, kept, paths, runsJobs, takeover }: DeployOptions,
): Promise<DeployRequest> {
  let deployed: ReturnType<typeof getStackServices> | undefined;
  /** The service's image in the cluster, if the file named it the same way last time. */
  const deployedImageOf = async ({ Name, Labels }: ServiceSpec) => {
    deployed ??= getStackServices(context, stack);
    const { Spec } = (await deployed).find((one) => one.Spec?.Name === Name) ?? {};
    return Spec?.Labels?.[imageLabel] === Labels?.[imageLabel] ? Spec?.TaskTemplate?.ContainerSpec?.Image : undefined;
  };
  const results = new Map();
  const request = {
    ...deployRequestOf(plan),
    Prune: kept !== undefined,
    Kept: kept,
    Project: paths ?? {}, // even an empty plan says that the other paths are meant as written
    RunJobs: runsJobs,
    Takeover: takeover,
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
    if (resolve === 'never' || (resolve === 'changed' && (await deployedImageOf(spec)))) continue;
    const placement = spec.TaskTemplate!.Placement;
    const keptDigest = async () => {
      const [name, digest] = (await deployedImageOf(spec))?.split('@') ?? [];
      return name === normaliseImageName(image) ? digest : undefined;
    };
    service.IsImageLocal = (await pinImage(context, spec, service.RegistryAuth, { results, keptDigest })) === 'local';
    if (placement?.Platforms !== undefined) spec.TaskTemplate!.Placement = placement; // the file's count, not the registry's
  }
  return request;
}

function useBuiltImage({ TaskTemplate: template }: ServiceSpec, { reference, platforms }: BuiltImage): void {
  template!.ContainerSpec!.Image = reference;
  if (platforms.length > 0) template!.Placement = { ...template!.Placement, Platforms: platforms };
}
