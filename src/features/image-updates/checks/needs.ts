import { registryOf } from '../../../model/service/image-name.js';
import type { Service } from '../../../model/types.js';
import { followPolicyOf } from '../labels.js';
import { questionOf, type RegistryQuestion, type TaggedImage, tagAndDigest } from './question.js';

/** What all services with one question need of its `ImageCheck`. */
export interface CheckNeed extends Omit<RegistryQuestion, 'present'> {
  registry: string;
  /** The images that they have, by `tagAndDigest`. */
  presents: Map<string, TaggedImage>;
  /** The shortest. */
  interval_ms: number;
  /** Whether one takes only images of some age. */
  waitsForAge: boolean;
  /** The check that one of them had before its last update, if that was another for this repository. */
  formerID?: string | undefined;
}

/** By the ID of the check. */
export function checkNeedsOf(services: Iterable<Service>): Map<string, CheckNeed> {
  const needs = new Map<string, CheckNeed>();
  for (const service of services) {
    const policy = followPolicyOf(service.Spec);
    const question = questionOf(service);
    if (policy === undefined || question === undefined) continue;
    const { present, ...shared } = question;
    const need = needs.getOrInsertComputed(question.id, () => ({
      ...shared,
      registry: registryOf(question.repository),
      presents: new Map(),
      interval_ms: policy.interval_ms,
      waitsForAge: false,
    }));
    need.presents.set(tagAndDigest(present), present);
    need.interval_ms = Math.min(need.interval_ms, policy.interval_ms);
    need.waitsForAge ||= policy.minAge_ms > 0;
    const former = questionOf({ Spec: service.PreviousSpec, RegistryAuth: service.PreviousRegistryAuth });
    if (former?.repository === need.repository && former.id !== need.id) need.formerID ??= former.id;
  }
  return needs;
}
