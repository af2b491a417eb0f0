import { normaliseImageName, repositoryOf } from '../../model/service/image-name.js';
import type { ServiceSpec, TaskSpec } from '../../model/types.js';

export interface SpecImage {
  /** By its familiar name. */
  repository: string;
  tag: string;
  /** Of the name, or else of the pin; '': not known. */
  digest: string;
}

/** Undefined: it is named only by a digest or an ID. */
export function imageOfSpec(spec: ServiceSpec | null | undefined): SpecImage | undefined {
  const { ContainerSpec, ImagePin } = spec?.TaskTemplate ?? {};
  const [name = '', digest = ImagePin?.Digest ?? ''] = normaliseImageName(ContainerSpec?.Image ?? '').split('@');
  const tag = /:(\w[\w.-]*)$/.exec(name)?.[1];
  if (tag === undefined || /^sha256:[0-9a-f]{64}$/.test(name)) return undefined;
  return { repository: repositoryOf(name), tag, digest };
}

export const isSameImage = (a: SpecImage | undefined, b: SpecImage | undefined): boolean =>
  a?.repository === b?.repository && a?.tag === b?.tag && a?.digest === b?.digest;

/** The spec with another name of its image, and the pin that belongs to that. */
export function withImageNamed(spec: ServiceSpec, Image: string, ImagePin: TaskSpec['ImagePin'] = null): ServiceSpec {
  const template = spec.TaskTemplate!;
  return { ...spec, TaskTemplate: { ...template, ContainerSpec: { ...template.ContainerSpec!, Image }, ImagePin } };
}
