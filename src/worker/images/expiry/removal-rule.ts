import { repositoryOf } from '../../../model/service/image-name.js';
import type { ListedImage } from '../image-store.js';
import type { StackBuild } from './build-cache.js';
import type { PulledImage } from './pulled-images.js';

// The one rule for which images may go. Expiry, `shoal system prune`, its dry run and `shoal system df` all use it.

export interface ImageInventory {
  images: readonly ListedImage[];
  /** IDs of images that a container or a child image has. */
  held: ReadonlySet<string>;
  /** The names that the cluster gave to its builds, copies and pins. */
  versionNames: ReadonlySet<string>;
  /** All names of the images that were built for stacks. */
  builtNames: ReadonlySet<string>;
  pulled: readonly PulledImage[];
  builds: readonly StackBuild[];
  /** By ID, the images without a name that the classic builder has left: earlier stages, and steps before a failure. */
  stages: ReadonlyMap<string, StackBuild>;
}

/** Each includes the one before. `untagged`: also what looks like a pull of which there is no record. */
export type RemovalScope = 'builds' | 'all' | 'untagged';

export interface ImageRemoval {
  image: ListedImage;
  /** To remove from the engine, in this order. */
  references: string[];
  /** Otherwise the image stays, under its other names. */
  deletes: boolean;
}

export const allReferences = ({ id, names, digests = [] }: ListedImage): string[] => [...names, ...digests, id];

/** `isUnused`: whether nothing in the cluster needs a tag, digest or ID. */
export function planImageRemovals(
  { images, held, versionNames, builtNames, pulled, stages }: ImageInventory,
  scope: RemovalScope,
  isUnused: (reference: string) => boolean,
): ImageRemoval[] {
  const pulls = new Map(pulled.map((one) => [one.id, one]));
  const isOwn = ({ id, names, digests = [] }: ListedImage): boolean => {
    const others = names.filter((name) => !versionNames.has(name));
    const [pull, build] = scope === 'builds' ? [] : [pulls.get(id), stages.get(id)];
    if (build) return isUnused(build.image);
    if (names.length === 0 && digests.length > 0 && scope === 'untagged') return true;
    const repositories = [...names.map(repositoryOf), ...(pull?.repositories ?? [])];
    return (
      repositories.length > 0 &&
      others.every((name) => pull?.tags.includes(name)) &&
      digests.every((name) => repositories.includes(repositoryOf(name)))
    );
  };
  return images.flatMap((image): ImageRemoval[] => {
    const all = allReferences(image);
    const isFree = !held.has(image.id) && all.every(isUnused);
    // Not by its ID if it has a name: that would also take a tag that a user has just added.
    if (isFree && isOwn(image)) return [{ image, references: all.length > 1 ? all.slice(0, -1) : all, deletes: true }];
    // The next build takes the plain name, and then only the version name shows that the image is the cluster's.
    const isLastBuild = (name: string) =>
      builtNames.has(name) &&
      image.names.some((other) => !versionNames.has(other) && repositoryOf(other) === repositoryOf(name));
    const references = image.names.filter((name) => versionNames.has(name) && isUnused(name) && !isLastBuild(name));
    const takesLastTag = references.length === image.names.length; // engines then remove its digests too
    return references.length > 0 && (isFree || !takesLastTag) ? [{ image, references, deletes: false }] : [];
  });
}
