import type { ImagePin, ServiceSpec, TaskSpec } from '../types.js';
import { optionLabel } from './container-options/container-options.js';
import { type PullPolicy, parsePullPolicy } from './container-options/pull-policy.js';
import { normaliseImageName } from './image-name.js';

// A name such as `app:latest` stands for different images over time, and on different nodes. So the spec of a task has, hidden from clients, the image
// that the name stood for when the service was deployed: TaskSpec.ImagePin. It is chosen in src/manager/images/choose-image.ts.

/** The familiar name, with the digest that the spec gives it. */
export function imageNameOf(spec: ServiceSpec | null | undefined): string {
  return normaliseImageName(spec?.TaskTemplate?.ContainerSpec?.Image ?? '');
}

/** How nodes ask each other for the image with a key. They keep it under the `copyName` of this. */
export function keyReference(image: string, key: string): string {
  return `${normaliseImageName(image)}@${key}`;
}

export const mountedImages = (spec: TaskSpec | null | undefined): string[] =>
  spec?.ContainerSpec?.Mounts.flatMap(({ Type, Source }) => (Type === 'image' ? Source : [])) ?? [];

/** All names by which the nodes of tasks with this spec may ask for their image, and for those that they mount. */
export function imageReferences(spec: TaskSpec | null | undefined): string[] {
  if (!spec?.ContainerSpec) return [];
  const { Image } = spec.ContainerSpec;
  return [
    Image,
    digestReference(spec),
    ...mountedImages(spec),
    ...(spec.ImagePin?.Images ?? []).map(({ Key }) => keyReference(Image, Key)),
  ];
}

/** The spec's image, with the digest that it is pinned to, if any. */
export function digestReference({ ContainerSpec, ImagePin }: TaskSpec): string {
  const image = ContainerSpec?.Image ?? '';
  return ImagePin?.Digest ? `${image}@${ImagePin.Digest}` : image;
}

/** The images of a pin in short, for comparing and showing; '' without a pin. */
export function describePin(pin: ImagePin | null | undefined): string {
  const short = (digest: string) => digest.replace(/^.*:/, '').slice(0, 12);
  const images = (pin?.Images ?? []).filter(({ IsOutdated }) => !IsOutdated).map(({ Key }) => short(Key));
  return pin?.Digest ? short(pin.Digest) : images.sort().join(', ');
}

export function pullPolicyOf(spec: TaskSpec | null): PullPolicy {
  return parsePullPolicy(spec?.ContainerSpec?.OptionLabels[optionLabel('pull_policy')] ?? 'missing');
}
