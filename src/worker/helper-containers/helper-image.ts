import { randomBytes } from 'node:crypto';
import { repositoryOf } from '../../model/service/image-name.js';
import type { ImageStore } from '../images/image-store.js';

/**
 * Makes one of Shoal's own images. `build` makes it under a draft name, and it gets `name` only once it is on disk: a power cut leaves it whole, or
 * missing. Then the other images of its repository are removed: those of other builds, and drafts.
 */
export async function createHelperImage(
  images: ImageStore,
  name: string,
  build: (draft: string) => Promise<void>,
): Promise<void> {
  const draft = `${name}-draft-${randomBytes(4).toString('hex')}`;
  try {
    await build(draft);
    await images.flush();
    await images.tag(draft, name);
  } catch (error) {
    await images.remove(draft);
    if ((await images.find(name)) === undefined) throw error; // else a daemon that shares the engine was faster
  }
  await removeOtherImages(images, name).catch(() => {}); // they only take disk space, until the next build
}

/** Those of the same repository that no container uses. */
export async function removeOtherImages(images: ImageStore, kept: string): Promise<void> {
  for (const name of (await images.list()).flatMap(({ names }) => names))
    if (name !== kept && repositoryOf(name) === repositoryOf(kept)) await images.remove(name);
}
