import { matchesStack } from '../../model/access/roles.js';
import { ShoalError } from '../../model/errors.js';
import { stackLabel } from '../../model/service/stack-label.js';
import type { Mount, OperationInit, ServiceSpec } from '../../model/types.js';
import { hasTemplate } from '../../model/validate/check.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { type MountedNames, mountedNamesOf } from '../volumes/mounted-names.js';
import {
  existingStacks,
  hasPrefixOf,
  isKeptApart,
  longerStacks,
  stackOfVolume,
  stacksThatMount,
} from '../volumes/volume-stacks.js';
import type { Caller } from './caller.js';

// What a caller who is limited to stacks may do with volumes. In doubt a volume is somebody else's. No message names another stack.

/** Throws `forbidden` if the service would get a volume, or more of one, that is not of the caller's stacks. It keeps what an admin has given it. */
export function authorizeMounts(
  caller: Caller,
  view: View,
  before: ServiceSpec | null | undefined,
  after: ServiceSpec,
): void {
  const kept = mountedNamesOf(view, before);
  for (const names of mountedNamesOf(view, after)) {
    if (kept.some(({ key, mount }) => key === names.key && reachesNoFurther(names.mount, mount))) continue;
    const reason = whyNotOwn(caller, view, names);
    if (reason !== undefined)
      throw new ShoalError('forbidden', `the volume ${names.mount.Source} does not belong to the stack: ${reason}`);
  }
  const labelled = labelledVolumesOf(before);
  for (const [key, stack] of labelledVolumesOf(after)) {
    if (labelled.has(key) || (matchesStack(caller.stack, stack) && !hasTemplate(stack))) continue;
    throw limitedError(caller, `a volume's label ${stackLabel} must be one of them, not ${JSON.stringify(stack)}`);
  }
}

/** Of giving data up: throws `forbidden` unless the volume is of the caller's stacks. */
export function authorizeVolumeChange(caller: Caller, view: View, { ID, Volume }: OperationInit): void {
  const volume = view.get('Volume', Volume?.ID || ID || '');
  if (volume === undefined || caller.stack === '' || matchesStack(caller.stack, volume.Owner?.Stack ?? '')) return;
  throw limitedError(caller, `the volume ${nameOfVolume(volume)} belongs to none of them`);
}

/** Why a name that nothing has yet is not one for `stack` to give; undefined if it is. */
export function whyNotOwnName(caller: Caller, view: View, stack: string, name: string): string | undefined {
  if (!hasPrefixOf(stack, name)) return `its name must begin with ${JSON.stringify(`${stack}_`)}`;
  const isReserved = hasPrefixOfOthers(caller, view, stack, name);
  return isReserved ? 'its name has the prefix of another stack; choose another name' : undefined;
}

/** Whether a stack that is not the caller's has a better right to the name than `stack`. Case is ignored, as in the DNS. */
export function hasPrefixOfOthers(caller: Caller, view: View, stack: string, name: string): boolean {
  const own = hasPrefixOf(stack.toLowerCase(), name.toLowerCase()) ? stack : '';
  const isOthers = (other: string) => !matchesStack(caller.stack, other);
  const rivals = longerStacks(own, name).filter(isOthers);
  if (rivals.length === 0) return false;
  const existing = [...existingStacks(view)].filter(isOthers).map((other) => other.toLowerCase());
  return rivals.some((other) => existing.includes(other.toLowerCase()) || isKeptApart(view, other, stack));
}

function whyNotOwn(caller: Caller, view: View, names: MountedNames): string | undefined {
  if (!names.isPredictable) return 'its template may only have plain placeholders, such as {{.Task.Slot}}';
  const isOwn = (stack: string) => matchesStack(caller.stack, stack);
  const mounting = stacksThatMount(view, names);
  const owners = names.volumes().map((volume) => stackOfVolume(volume, mounting));
  if (!owners.every(isOwn))
    return 'a node has a volume of that name that the stack did not create; choose another name, or ask an admin to add the mount';
  if (owners.length > 0 && !names.isTemplate) return undefined;
  if (!mounting.every(isOwn)) return 'a service outside the stack mounts it; choose another name';
  const stack = names.spec.Labels[stackLabel] ?? '';
  if (mounting.length > 0 && !names.isTemplate && hasPrefixOf(stack, names.example)) return undefined;
  return whyNotOwnName(caller, view, stack, names.example);
}

function reachesNoFurther(mount: Mount, known: Mount): boolean {
  const subpath = known.VolumeOptions?.Subpath ?? '';
  return (mount.ReadOnly || !known.ReadOnly) && (subpath === '' || subpath === mount.VolumeOptions?.Subpath);
}

/** By source and label: the stacks that volumes, anonymous ones too, would be labelled with. */
function labelledVolumesOf(spec: ServiceSpec | null | undefined): ReadonlyMap<string, string> {
  const labelled = new Map<string, string>();
  for (const { Source, VolumeOptions } of spec?.TaskTemplate?.ContainerSpec?.Mounts ?? []) {
    const stack = VolumeOptions?.Labels[stackLabel];
    if (stack !== undefined) labelled.set(JSON.stringify([Source, stack]), stack);
  }
  return labelled;
}

export function limitedError({ name, stack }: Caller, what: string): ShoalError {
  return new ShoalError('forbidden', `the access token ${name} is limited to the stacks ${stack}: ${what}`);
}
