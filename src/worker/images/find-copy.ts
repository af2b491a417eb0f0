import { copyName, registryOf } from '../../model/service/image-name.js';
import type { ImageStore, StoredImage } from './image-store.js';

/** The image of a `name@digest` that the engine does not know as such, with its name on this node. The digest of a build is its ID. */
export async function findCopy(store: ImageStore, image: string): Promise<[string, StoredImage] | undefined> {
  const digest = image.split('@')[1];
  if (digest === undefined) return undefined;
  const copy = await store.find(copyName(image));
  if (copy !== undefined) return [copyName(image), copy];
  const found = await store.find(digest);
  return found && (await mayBeOfRegistry(store, found, registryOf(image))) ? [digest, found] : undefined;
}

/** A team's own registry can report the ID of any image as a digest. Docker Hub, which also stands for names without a registry, is no team's. */
async function mayBeOfRegistry(store: ImageStore, image: StoredImage, registry: string): Promise<boolean> {
  if (registry === 'docker.io') return true;
  const { names = [], digests = [] } = (await store.list()).find(({ id }) => id === image.id) ?? {};
  const registries = [...names, ...digests].map(registryOf);
  // A manual build loses its name to the next one, while services still run it. That of a stack keeps its `copyName`.
  const isManualBuild = !image.builtFor && (image.isLocal || registries.length === 0);
  return isManualBuild || registries.includes(registry);
}
