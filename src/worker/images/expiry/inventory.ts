import { isVersionName } from '../../../model/service/image-name.js';
import type { ImageCopies } from '../image-copies.js';
import type { ImageStore } from '../image-store.js';
import type { RecordFile } from '../record-file.js';
import { type StackBuild, wasBuilding } from './build-cache.js';
import type { PulledImage } from './pulled-images.js';
import { allReferences, type ImageInventory } from './removal-rule.js';

export interface ImageRecords {
  copies: ImageCopies;
  pulled: RecordFile<PulledImage>;
  builds: RecordFile<StackBuild>;
}

/** Compares the engine with the node's records, and forgets images that are gone: a user may bring the same ones again. */
export async function takeInventory(store: ImageStore, records: ImageRecords): Promise<ImageInventory> {
  const [pulled, builds] = [await records.pulled.all(), await records.builds.all()]; // first, so that the list has their images
  const images = await store.list();
  const present = new Set(images.map(({ id }) => id));
  await records.pulled.forget(pulled.filter(({ id }) => !present.has(id)));
  const held = new Set([...(await store.disk.listUsedImages()), ...images.flatMap(({ parentID }) => parentID ?? [])]);
  const stages = new Map<string, StackBuild>();
  const classic = builds.filter(({ usesBuildKit }) => !usesBuildKit);
  for (const image of classic.length > 0 ? images : []) {
    if (allReferences(image).length > 1 || held.has(image.id)) continue;
    const createdAt_ms = (await store.find(image.id))?.createdAt_ms ?? 0;
    const build = classic.find((one) => wasBuilding(one, createdAt_ms));
    if (build) stages.set(image.id, build);
  }
  const builtNames = new Set(await store.listBuilt());
  const names = [...(await copiedNames(store, records.copies)), ...builtNames];
  const versionNames = new Set(names.filter(isVersionName));
  return { images, held, versionNames, builtNames, pulled: pulled.filter(({ id }) => present.has(id)), builds, stages };
}

/**
 * Without those whose name a user has given to another image since, and those that a registry has given too: engines remove what was pulled by digest
 * together with the last name.
 */
async function copiedNames(store: ImageStore, copies: ImageCopies): Promise<string[]> {
  const names: string[] = [];
  for (const copy of await copies.all()) {
    const found = await store.find(copy.name);
    if (found?.id !== copy.localID) await copies.forget([copy]);
    else if (found.isLocal || copy.isPinned) names.push(copy.name);
  }
  return names;
}
