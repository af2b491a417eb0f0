import type { ServiceSpec } from '../../model/api-types.js';
import { requiredPlatform } from '../../model/node/platforms.js';
import { optionLabel } from '../../model/service/container-options/container-options.js';
import { registryOf } from '../../model/service/image-name.js';
import { storedRegistryAuth } from '../base/client/registry-auth.js';
import type { CommandContext } from '../base/context.js';
import { oneLine } from '../base/output/table.js';
import { findInRegistry, findOnEngine, isImageName } from './find-image.js';

/** For the services of one deployment. */
interface SharedLookups {
  /** An image is looked up once. */
  results: Map<string, ReturnType<typeof findInRegistry>>;
  /** The digest that the service keeps if the lookup fails. */
  keptDigest(): Promise<string | undefined>;
}

/**
 * Pins the image of `spec` to its current digest in the registry, so that every node runs the same one. An image that was built or loaded on a node keeps
 * its plain name, and the result is `local`: the daemon pins it. When the registry does not answer, the user is warned.
 */
export async function pinImage(
  context: CommandContext,
  spec: ServiceSpec,
  auth: string | undefined,
  shared?: SharedLookups,
): Promise<'local' | undefined> {
  const container = spec.TaskTemplate?.ContainerSpec;
  const image = container?.Image ?? '';
  if (container === undefined || !isImageName(image)) return;
  const origin = (await findOnEngine(context, image))?.origin;
  const alwaysPulls = spec.Labels?.[optionLabel('pull_policy')] === 'always';
  if (origin === 'built') return 'local';
  const lookUp = () => findInRegistry(context, image, auth, alwaysPulls);
  const found = await (shared ? shared.results.getOrInsertComputed(`${image} ${alwaysPulls}`, lookUp) : lookUp());
  if (found === 'local') return found;
  if (found === undefined || found.failure !== undefined) {
    const kept = image.includes('@') ? undefined : await shared?.keptDigest();
    if (kept) {
      const cause = oneLine(found?.failure?.message ?? 'empty response');
      context.err.write(
        `image ${image} could not be accessed on a registry (${cause}): ${spec.Name} keeps ${kept.slice(0, 19)}, which may be outdated\n`,
      );
      return;
    }
    if (origin === 'unknown') return; // most likely built locally
    context.err.write(
      `image ${image} could not be accessed on a registry to record\n` +
        `its digest. Each node will access ${image} independently,\n` +
        'possibly leading to different nodes running different\nversions of the image.\n\n',
    );
    return;
  }
  const digest = found.Descriptor?.digest;
  if (digest === undefined) return;
  if (!image.includes('@')) container.Image = `${image}@${digest}`;
  const platforms = (found.Platforms ?? []).map(({ architecture = '', os = '' }) => requiredPlatform(os, architecture));
  if (platforms.length > 0) spec.TaskTemplate!.Placement = { ...spec.TaskTemplate!.Placement, Platforms: platforms };
}

/** The X-Registry-Auth header for an image from the user's stored logins; undefined when there is none. */
export async function registryAuthFor(context: CommandContext, image: string): Promise<string | undefined> {
  const registry = registryOf(image);
  const written = image.slice(0, registry.length); // helpers know it with the capitals that the user gave it
  return storedRegistryAuth(context, registry === 'docker.io' ? registry : written);
}
