import { imageFallbackOf } from '../../../manager/images/decide-pin.js';
import { sha256Hex } from '../../../model/sha256.js';
import type { Service } from '../../../model/types.js';
import { followPolicyOf } from '../labels.js';
import { imageOfSpec } from '../spec-image.js';
import { type VersionStep, versionSeriesOf } from '../versions.js';

export interface TaggedImage {
  tag: string;
  /** '': not known. */
  digest: string;
}

/** What a service wants to know of its registry. */
export interface RegistryQuestion {
  /** Of the `ImageCheck`. It stays the same when the service takes a newer version. */
  id: string;
  /** By its familiar name. */
  repository: string;
  /** Undefined: only the digest of the present tag is asked for. */
  step: VersionStep | undefined;
  /** As in X-Registry-Auth; '': none. */
  login: string;
  present: TaggedImage;
}

/** Undefined: the service follows no image, or no registry can be asked, since only nodes have the image or it has no tag. */
export function questionOf(
  service: Pick<Service, 'Spec' | 'RegistryAuth' | 'ImageFallback'>,
): RegistryQuestion | undefined {
  const { Spec, RegistryAuth: login } = service;
  const follow = followPolicyOf(Spec)?.follow;
  if (follow === undefined) return undefined;
  const isLocal = Spec?.TaskTemplate?.ImagePin?.Images.length && !imageFallbackOf(service)?.IsOutdated;
  const image = imageOfSpec(Spec);
  if (image === undefined || isLocal) return undefined;
  const { repository, tag, digest } = image;
  const series = follow === 'digest' ? undefined : versionSeriesOf(tag, follow);
  const id = `${repository}:${series ?? tag}${login && `#${sha256Hex(login).slice(0, 32)}`}`;
  const step = follow === 'digest' || series === undefined ? undefined : follow;
  return { id, repository, step, login, present: { tag, digest } };
}

export const tagAndDigest = ({ tag, digest }: TaggedImage): string => `${tag}@${digest}`;
