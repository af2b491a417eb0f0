import type { ImageOrigin } from '../../model/service/image-origin.js';
import type { RegistryFailure } from '../../model/service/registry-failure.js';
import type { ImagePin, PinnedImage } from '../../model/types.js';

/** What a node has under a name. */
export interface NamedImage {
  nodeID: string;
  key: string;
  /** Such as `linux/amd64`. */
  platform: string;
  origin: ImageOrigin;
  /** In the name's repository; '' if it has none. */
  digest: string;
  /** By the clock of the manager that asked, in milliseconds since 1970. */
  namedAt_ms: number;
  /** The cluster brought it under this name, and no user. */
  isCopy: boolean;
  /** The stack that it was built for. */
  builtFor?: string;
}

/** A digest, or why there is none. */
export type RegistryResult = string | RegistryFailure;

export interface ImageQuestion {
  found: readonly NamedImage[];
  /** What the name stood for at the last deployment. */
  previous: ImagePin | null;
  /** Looks up the name or, if one is given, that digest. A repeated call sends no request. */
  askRegistry(digest?: string): Promise<RegistryResult>;
  /** When the nodes were asked. */
  now_ms: number;
}

/**
 * Which image a name stands for in the cluster:
 *
 * 1. the one that was last given the name on any node, unless it was pulled or has been pushed;
 * 2. the registry's;
 * 3. without an answer of the registry, the one that a node got last, or else the previous one.
 *
 * Null if nobody has one.
 */
export async function chooseImage(question: ImageQuestion): Promise<ImagePin | null> {
  const { previous, askRegistry, now_ms } = question;
  const local = await findLocalImages(question);
  if (local.length > 0) return pinToNodes(local, question);
  const [newest, ...others] = candidatesOf(question);
  const pulled = newest?.origin === 'unknown' ? '' : newest?.digest;
  const isPreviousNewer = previous?.Digest && previous.ChosenAt >= (newest?.namedAt_ms ?? 0);
  const current = await askRegistry();
  const Digest = typeof current === 'string' ? current : isPreviousNewer ? previous.Digest : pulled;
  if (Digest) return { Digest, Images: [], ChosenAt: now_ms };
  return newest === undefined ? null : pinToNodes([newest, ...others], question);
}

/** For a service that must not pull: the image that a node got last, wherever from. */
export function chooseAmongNodes(question: ImageQuestion): ImagePin | null {
  const candidates = candidatesOf(question);
  return candidates.length === 0 ? null : pinToNodes(candidates, question);
}

/** The images that count instead of the registry's, newest first; none if the name stands for the registry's. */
export async function findLocalImages(question: ImageQuestion): Promise<NamedImage[]> {
  const { askRegistry } = question;
  const images: NamedImage[] = [];
  let hasLocal = false;
  for (const image of candidatesOf(question)) {
    if (image.origin === 'pushed' && !hasLocal) break;
    if (image.origin === 'pulled') continue;
    // Only a registry that has the name can tell whether an image of unknown origin is one of its own. Else it counts beside a local one.
    const current: RegistryResult | undefined =
      image.origin === 'unknown' && !hasLocal ? await askRegistry() : undefined;
    if (typeof current === 'string' && (current === image.digest || (await wasPulled(image, question)))) continue;
    hasLocal ||= image.origin === 'local' || typeof current === 'string';
    images.push(image);
  }
  return hasLocal ? images : [];
}

/** If the registry does not say, the conclusion of the last deployment stands. */
async function wasPulled(image: NamedImage, { askRegistry, previous }: ImageQuestion): Promise<boolean> {
  const result = await askRegistry(image.digest);
  if (typeof result === 'string') return true;
  return result.kind !== 'missing' && !!previous?.Digest && previous.ChosenAt >= image.namedAt_ms;
}

/** Newest first. An image of the previous deployment still counts while its node is down or has lost the name, until a later one has the name. */
function candidatesOf({ found, previous }: ImageQuestion): NamedImage[] {
  let candidates = found.filter(({ isCopy }) => !isCopy);
  const namedAt_ms = previous?.ChosenAt ?? 0;
  for (const {
    NodeID: nodeID,
    Key: key,
    Platform: platform,
    IsOutdated,
    Origin = 'local',
    Digest = '',
  } of previous?.Images ?? []) {
    const isSucceeded = (other: NamedImage) =>
      other.nodeID === nodeID || (other.platform === platform && other.namedAt_ms > namedAt_ms);
    if (candidates.some(isSucceeded)) continue;
    const same = candidates.find((other) => other.key === key);
    const remembered = same ?? { nodeID, key, platform, origin: Origin as ImageOrigin, digest: Digest, isCopy: false };
    candidates = [...candidates, { ...remembered, namedAt_ms: IsOutdated ? 0 : namedAt_ms }];
  }
  return (candidates.length > 0 ? candidates : [...found]).sort((a, b) => b.namedAt_ms - a.namedAt_ms);
}

/**
 * The newest image of each platform. One is outdated if that of another platform has changed since the last deployment and it has not: its nodes would run
 * the old code beside the new.
 */
function pinToNodes(images: readonly NamedImage[], { previous, now_ms }: ImageQuestion): ImagePin {
  const newest = images.filter(({ platform }, at) => images.findIndex((other) => other.platform === platform) === at);
  const before = ({ platform }: NamedImage) => previous?.Images.find(({ Platform }) => Platform === platform);
  const hasMoved = newest.some((image) => before(image)?.IsOutdated === false && before(image)?.Key !== image.key);
  const Images = newest.map((image): PinnedImage => {
    const last = before(image);
    const isUntouched = last?.Key === image.key && image.namedAt_ms <= (previous?.ChosenAt ?? 0);
    const IsOutdated = isUntouched && (hasMoved || last.IsOutdated);
    // Without it, an image that only stands in for the registry's would pass for a local build from then on.
    const origin = image.origin !== 'local' && { Origin: image.origin, Digest: image.digest };
    return { Key: image.key, Platform: image.platform, NodeID: image.nodeID, IsOutdated, ...origin };
  });
  return { Digest: '', Images, ChosenAt: now_ms };
}
