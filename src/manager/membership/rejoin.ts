import { type Clock, timestamp } from '../../model/async/clock.js';
import type { Node } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { retryOnConflict, updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import type { ReplicatedStore } from '../replicated-store/replicated-store.js';

/** The entry that has the machine's labels: a join that was given up before its first session has taken them along. Undefined: a later node has them. */
function holderOfLabels(view: View, former: Node): Node | undefined {
  if (!former.SuccessorID) return former;
  const successor = view.get('Node', former.SuccessorID);
  return successor?.Description ? undefined : successor;
}

/**
 * Moves the name and labels of a machine's former entry to the node as which it has joined again. They are not copied, so that one proof gives them
 * to one node. Resolves with whether they were still to be had.
 */
export function succeedNode(store: ReplicatedStore, clock: Clock, formerID: string, nodeID: string): Promise<boolean> {
  return retryOnConflict(async () => {
    const view = await store.read();
    const [former, node] = [view.get('Node', formerID), view.get('Node', nodeID)];
    const holder = former && holderOfLabels(view, former);
    if (former === undefined || holder === undefined || node === undefined) return false;
    const { Name, Labels } = holder.Spec!;
    const superseded = [...new Set([former, holder])].map((one) => ({
      ...one,
      Spec: { ...one.Spec!, Name: '', Labels: {} },
      SuccessorID: nodeID,
    }));
    const Operations = [...superseded, { ...node, Spec: { ...node.Spec!, Name, Labels } }].map((one) =>
      updateIfUnchanged('Node', one),
    );
    await store.propose({ Origin: 'membership', Time: timestamp(clock), Operations });
    return true;
  });
}

/** Without the former entries of machines that have joined again. */
export const membersOf = (view: View): Node[] => [...view.list('Node')].filter(({ SuccessorID }) => !SuccessorID);
