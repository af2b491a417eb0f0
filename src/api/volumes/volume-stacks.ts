import { matchesStack } from '../../model/access/roles.js';
import { composeLabels } from '../../model/service/compose-labels.js';
import { stackLabel } from '../../model/service/stack-label.js';
import type { Volume } from '../../model/types.js';
import { nameOfVolume, storageOf } from '../../model/volume/storage.js';
import type { View } from '../../store/view.js';
import { type MountedNames, mountedNamesOf } from './mounted-names.js';

// Whose a volume is. Its name cannot tell: `shop_prod_data` may be `data` of the stack `shop_prod`, `prod_data` of `shop`, or of a Compose project.

/** Whether the stack could have given the name. */
export function hasPrefixOf(stack: string, name: string): boolean {
  return stack !== '' && name.startsWith(`${stack}_`);
}

/** The stacks of the services that mount one of these names; '' for a service without a stack. */
export function stacksThatMount(view: View, names: MountedNames): string[] {
  return [...view.list('Service')]
    .filter(({ Spec }) => mountedNamesOf(view, Spec).some((other) => other.overlaps(names)))
    .map(({ Spec }) => Spec?.Labels[stackLabel] ?? '');
}

/**
 * The stack whose data the volume has; '' if that is none, or not known. Without a stack's label it may have been made by hand and only lent to the
 * service that mounted it first, so it must also be what a plain mount of that stack would have created. `mounting`: see `stacksThatMount`.
 */
export function stackOfVolume(volume: Volume, mounting: readonly string[]): string {
  const { Description: description, Owner: owner } = volume;
  if (description === null) return '';
  if (description.Labels[stackLabel]) return description.Labels[stackLabel];
  if (description.Labels[composeLabels.project] !== undefined || storageOf(description) !== 'local') return '';
  const [stack = '', ...others] = owner?.Stack ? [owner.Stack] : new Set(mounting);
  return others.length === 0 && hasPrefixOf(stack, nameOfVolume(volume)) ? stack : '';
}

/** The stacks with longer names than `stack` that could give this name, too: `shop_prod` for `shop` and `shop_prod_data`. */
export function longerStacks(stack: string, name: string): string[] {
  const prefixes = [...name.matchAll(/_/g)].map(({ index }) => name.slice(0, index));
  return prefixes.filter((prefix) => prefix.length > stack.length);
}

/** Whether an access token may change the first stack, and not the second. */
export function isKeptApart(view: View, stack: string, from: string): boolean {
  return [...view.list('AccessToken')].some(
    ({ Spec }) => Spec?.Role === 'operate' && matchesStack(Spec.Stack, stack) && !matchesStack(Spec.Stack, from),
  );
}

/** The stacks that have any object, or have had one lately. */
export function existingStacks(view: View): ReadonlySet<string> {
  const stacks = new Set<string | undefined>();
  for (const kind of ['Service', 'Secret', 'Config', 'Network'] as const)
    for (const { Spec } of view.list(kind)) stacks.add(Spec?.Labels[stackLabel]);
  for (const { Owner } of view.list('Volume')) stacks.add(Owner?.Stack);
  for (const { Stack } of view.list('Reservation')) stacks.add(Stack);
  return new Set([...stacks].flatMap((stack) => stack || []));
}
