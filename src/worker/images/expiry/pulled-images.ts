import { normaliseImageName, repositoryOf } from '../../../model/service/image-name.js';
import type { ListedImage } from '../image-store.js';

/** An image that came to this node by a pull for a task. */
export interface PulledImage {
  id: string;
  repositories: string[];
  /** Those that the pulls created. Any other tag is a user's. */
  tags: string[];
}

/** The record of the image `id` after a pull of `reference`. Undefined if a user had the image before. */
export function recordOfPull(
  reference: string,
  id: string,
  before: readonly ListedImage[],
  records: readonly PulledImage[],
): PulledImage | undefined {
  const known = records.find((one) => one.id === id);
  if (known === undefined && before.some((one) => one.id === id)) return undefined;
  const tag = normaliseImageName(reference);
  const holder = before.find(({ names }) => names.includes(tag));
  const isUsersTag = holder && !records.some((one) => one.id === holder.id && one.tags.includes(tag));
  return {
    id,
    repositories: [...new Set([...(known?.repositories ?? []), repositoryOf(reference)])],
    tags: [...new Set([...(known?.tags ?? []), ...(isUsersTag || tag.includes('@') ? [] : [tag])])],
  };
}
