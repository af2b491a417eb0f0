import { copyName, registryOf } from '../../model/service/image-name.js';
import type { ImageStore, StoredImage } from './image-store.js';

/**
 * The image of a `name@digest` that the engine does not know as such, with its name on this node. The digest of a build is its ID.
 *
 * `isForeign`: it has no name in that registry. A team's own registry can report the ID of any image as a digest, so its tasks get no such image.
 */
export async function findCopy(
  store: ImageStore,
  image: string,
): Promise<[string, StoredImage & { isForeign?: true }] | undefined> {
  const [digest, registry] = [image.split('@')[1], registryOf(image)];
  if (digest === undefined) return undefined;
  const copy = await store.find(copyName(image));
  if (copy !== undefined) return [copyName(image), copy];
  const found = await store.find(digest);
  // Docker Hub, which also stands for names without a registry, is no team's.
  if (found === undefined || registry === 'docker.io') return found && [digest, found];
  const { names = [], digests = [] } = (await store.list()).find(({ id }) => id === found.id) ?? {};
  const registries = [...names, ...digests].map(registryOf);
  if (registries.includes(registry)) return [digest, found];
  // A manual build loses its name to the next one, while services still run it. That of a stack keeps its `copyName`.
  const isManualBuild = !found.builtFor && (found.isLocal || registries.length === 0);
  return isManualBuild ? [digest, { ...found, isForeign: true }] : undefined;
}
