import { followsImage } from '../../model/service/image-following.js';
import { describePin, imageNameOf, pullPolicyOf } from '../../model/service/image-pin.js';
import { isUsualForLocalImage, type RegistryFailure } from '../../model/service/registry-failure.js';
import type { ImageFallback, ImagePin, Service, ServiceSpec } from '../../model/types.js';
import { chooseAmongNodes, chooseImage, type ImageQuestion } from './choose-image.js';

export interface PinDecision {
  pin: ImagePin | null;
  /** Set if the registry may have a newer image than the pinned one. */
  fallback?: ImageFallback | undefined;
}

const causeLength_max = 300;

/** A policy that pulls again and again asks for whatever the registry has at the time: `always` even in place of a local image. */
export async function decidePin(spec: ServiceSpec, question: ImageQuestion): Promise<PinDecision> {
  const { refreshAfter_ms, pullsMissing } = pullPolicyOf(spec.TaskTemplate);
  if (refreshAfter_ms === 0) return { pin: null };
  const failures = new Map<string | undefined, RegistryFailure>();
  const askRegistry = async (digest?: string) => {
    const result = await question.askRegistry(digest);
    if (typeof result !== 'string') failures.set(digest, result);
    return result;
  };
  const pin = pullsMissing ? await chooseImage({ ...question, askRegistry }) : chooseAmongNodes(question);
  if (pin === null || (refreshAfter_ms !== undefined && pin.Digest)) return { pin: null };
  const [first] = pin.Images;
  if (first && first.Origin === undefined) return { pin };
  const failure = failures.get(undefined) ?? failures.get(first?.Digest);
  const mayBeLocal = first?.Origin === 'unknown';
  if (failure === undefined) return { pin };
  const needsRegistry = failure.kind !== 'missing' && followsImage(spec.Labels);
  if (mayBeLocal && !needsRegistry && isUsualForLocalImage(failure, imageNameOf(spec))) return { pin };
  const fallback = {
    Image: nameAndPin(spec, pin),
    Cause: failure.message.slice(0, causeLength_max),
    At: new Date(question.now_ms).toISOString(),
    IsKept: !mayBeLocal && describePin(pin) === describePin(question.previous),
    IsOutdated: false,
  };
  return { pin, fallback };
}

const nameAndPin = (spec: ServiceSpec | null, pin = spec?.TaskTemplate?.ImagePin) =>
  `${imageNameOf(spec)} ${describePin(pin)}`;

/** Undefined also if the service has got another image since, for example by a rollback. */
export function imageFallbackOf({
  Spec,
  ImageFallback,
}: Pick<Service, 'Spec' | 'ImageFallback'>): ImageFallback | undefined {
  return ImageFallback && ImageFallback.Image === nameAndPin(Spec) ? ImageFallback : undefined;
}

/** What the service is to store. A further failure does not erase that the image is known to be outdated. */
export function nextImageFallback(service: Service | undefined, { fallback }: PinDecision): ImageFallback | undefined {
  if (!fallback) return undefined;
  const before = service?.ImageFallback;
  return { ...fallback, IsOutdated: before?.Image === fallback.Image && before.IsOutdated };
}
