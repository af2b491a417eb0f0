import { registryOf } from '../../../model/service/image-name.js';
import type { ImageCheck, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { newerVersions, newerWithOtherSuffix } from '../versions.js';
import { questionOf, type RegistryQuestion, type TaggedImage, tagAndDigest } from './question.js';

export interface ImageCandidate extends TaggedImage {
  /** Since when the cluster has seen this digest under this tag. */
  firstSeen_ms: number;
}

/** What a registry has for one service. Times are in milliseconds since 1970. */
export interface ImageFindings {
  /** Such as `docker.io`. */
  registry: string;
  /** By its familiar name: a candidate's image is `${repository}:${tag}@${digest}`. */
  repository: string;
  present: TaggedImage;
  /** Newer versions, the newest first, and last the present tag if it has another digest. With a `failure`, those of the last answer. */
  candidates: ImageCandidate[];
  /** The tag of a later version that is no candidate because of its suffix. */
  otherSuffix?: string;
  /** Undefined: the registry has not answered since the service got its present image, and there are no candidates. */
  answered_ms: number | undefined;
  /** Of the last attempt. Also if the registry has neither the present tag nor a newer one. */
  failure: { message: string; since_ms: number } | undefined;
}

/** What the leader's last check has found. Undefined: see `questionOf`. */
export function findingsOf(view: View, service: Service): ImageFindings | undefined {
  const question = questionOf(service);
  return question && findingsIn((view.all ?? view).get('ImageCheck', question.id), question);
}

export function findingsIn(
  check: ImageCheck | undefined,
  { repository, step, present }: RegistryQuestion,
): ImageFindings {
  const registry = registryOf(`${repository}:${present.tag}`);
  const failure = check?.Err ? { message: check.Err, since_ms: Date.parse(check.FailingSince) } : undefined;
  const findings = { registry, repository, present, candidates: [], answered_ms: undefined, failure };
  if (check === undefined || !isAnsweredFor(check, present)) return findings;
  const seen = new Map(check.Images.map((image) => [image.Tag, image]));
  const candidates = [...(step ? newerVersions(present.tag, step, seen.keys()) : []), present.tag].flatMap((tag) => {
    const { Digest: digest = '', FirstSeenAt = '' } = seen.get(tag) ?? {};
    const isNew = digest !== '' && (tag !== present.tag || digest !== present.digest);
    return isNew ? { tag, digest, firstSeen_ms: Date.parse(FirstSeenAt) } : [];
  });
  const own = seen.get(present.tag);
  const missing =
    own?.Digest === '' && candidates.length === 0
      ? { message: `${registry} has no ${repository}:${present.tag}`, since_ms: Date.parse(own.FirstSeenAt) }
      : undefined;
  const otherSuffix = step && newerWithOtherSuffix(present.tag, step, seen.keys());
  return {
    ...findings,
    ...(otherSuffix && { otherSuffix }),
    candidates,
    answered_ms: Date.parse(check.AnsweredAt),
    failure: failure ?? missing,
  };
}

/** Digests have no order. So an answer from before a service got its image must not count: it may name the image before that one. */
export function isAnsweredFor({ AnsweredAt, AnsweredFor, Images }: ImageCheck, present: TaggedImage): boolean {
  if (AnsweredAt === '') return false;
  return (
    AnsweredFor.includes(tagAndDigest(present)) ||
    Images.some(({ Tag, Digest }) => Tag === present.tag && Digest !== '' && Digest === present.digest)
  );
}
