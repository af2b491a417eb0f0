import type { Caller } from '../../../api/access/caller.js';
import { wholeView } from '../../../api/access/visible-view.js';
import { limitedError } from '../../../api/access/volume-rules.js';
import { matchesStack } from '../../../model/access/roles.js';
import { ShoalError } from '../../../model/errors.js';
import type { VolumeChange } from '../../../model/types.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';

/**
 * Plans a move in the whole state. For a caller who is limited to stacks, throws `forbidden` if it would stop a service of others, take a volume of
 * theirs along, or displace one on the target. No message names any of those. `view`: as the caller sees it.
 */
export function planWithinStacks(caller: Caller, view: View, plan: (all: View) => VolumeChange): VolumeChange {
  const all = wholeView(view);
  if (caller.stack === '') return plan(all);
  const refusal = () => limitedError(caller, 'the move concerns a service or a volume of none of them; ask an admin');
  let change: VolumeChange;
  try {
    change = plan(all);
  } catch (thrown) {
    throw thrown instanceof ShoalError && namesHidden(view, thrown.message) ? refusal() : thrown;
  }
  const isHidden = (nodeID: string, name: string) => all.volumeOn(nodeID, name) && !view.volumeOn(nodeID, name);
  if (
    !matchesStack(caller.stack, change.Stack) ||
    change.Uses.some(({ ServiceName }) => view.byName('Service', ServiceName) === undefined) ||
    change.Volumes.some(({ Name }) => isHidden(change.FromNodeID, Name) || isHidden(change.ToNodeID, Name))
  )
    throw refusal();
  if (change.Rate !== 0)
    throw limitedError(caller, 'its moves have the rate of the cluster, as other moves wait for them');
  return change;
}

/** The task of a cancelled move stays on its node, so a cancellation must not hold up a drain that the caller could not end. */
export function authorizeCancellation(caller: Caller, view: View, { FromNodeID }: VolumeChange): void {
  if (caller.stack === '' || view.get('Node', FromNodeID)?.Spec?.Availability !== 'drain') return;
  throw limitedError(caller, 'it cannot cancel a move from a node that is drained; ask an admin');
}

function namesHidden(view: View, message: string): boolean {
  const all = wholeView(view);
  const hidden = [
    ...[...all.list('Service')].flatMap(({ ID, Spec }) => (view.get('Service', ID) ? [] : (Spec?.Name ?? []))),
    ...[...all.list('Volume')].map(nameOfVolume).filter((name) => [...view.volumesNamed(name)].length === 0),
  ];
  // A name may have dots, and one follows it in the name of a task.
  const words = message.match(/[\w.-]+/g) ?? [];
  return hidden.some((name) => words.some((word) => word === name || word.startsWith(`${name}.`)));
}
