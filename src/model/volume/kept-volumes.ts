import { digestReference } from '../service/image-pin.js';
import type { KeptContents, Mount, ServiceSpec, Task, TaskSpec, VolumeContents } from '../types.js';
import { cleanPath } from './directories.js';
import { unpinnedLabel } from './host-mounts.js';
import { isNamedVolume } from './storage.js';

/** Whether a new volume is known to be as good. */
export const isReplaceable = (contents: VolumeContents | undefined): boolean =>
  contents === 'empty' || contents === 'image' || contents === 'scratch';

/** The named volume that the spec mounts at `target`. */
export const namedMountAt = (spec: TaskSpec | null | undefined, target: string): Mount | undefined =>
  spec?.ContainerSpec?.Mounts.find((mount) => isNamedVolume(mount) && cleanPath(mount.Target) === target);

/** The kept volumes that the task's container mounts. */
export const mountedKeptVolumes = ({ KeptVolumes, Spec }: Task): Mount[] =>
  KeptVolumes?.Mounts.filter(({ Target }) => !namedMountAt(Spec, Target)) ?? [];

/** The others: its node copies each into the new named volume that has taken its place. */
export const copiedKeptVolumes = ({ KeptVolumes, Spec }: Task): Mount[] =>
  KeptVolumes?.Mounts.filter(({ Target }) => namedMountAt(Spec, Target)) ?? [];

/** Two specs have the same image if they share one of these. */
export function imageIdentitiesOf(spec: TaskSpec | null | undefined): string[] {
  if (!spec) return [];
  const [name = '', digest] = digestReference(spec).split('@');
  const keys = spec.ImagePin?.Images.flatMap(({ Key, IsOutdated }) => (IsOutdated ? [] : Key)) ?? [];
  return digest ? [digest] : keys.length > 0 ? keys : [name];
}

/** Whether a task of the spec may get a kept volume: it must not hide the files of another image. */
export function suitsImage({ Kind, Images }: KeptContents, spec: TaskSpec | null | undefined): boolean {
  if (Kind !== 'image' && Kind !== 'mixed') return Kind !== 'scratch';
  return imageIdentitiesOf(spec).some((image) => Images.includes(image));
}

/** Whether the owner has declared the anonymous volume at `target` disposable. */
export const isUnpinnedTarget = (spec: ServiceSpec | null | undefined, target: string): boolean =>
  unpinnedLabel.read(spec?.Labels)?.includes(target) ?? false;
