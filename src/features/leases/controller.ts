import type { Controller, ControllerInputs, ControllerPlan } from '../../manager/controllers/controller.js';
import { isFinal, isStopRequested } from '../../model/task/task-states.js';
import type { Lease, Node, OperationInit, Task } from '../../model/types.js';
import type { Change, View } from '../../store/view.js';
import { revocationWait_ms } from './terms.js';

const operations_max = 1_000;
/** A node gives a lease back just after its task has ended. */
const releaseWait_ms = 1_000;

/** A dry run has no nodes that would ask for leases. */
export function createLeaseController({ monotonic_ms }: ControllerInputs): Controller | undefined {
  return monotonic_ms && new LeaseController(monotonic_ms);
}

/** Revokes the leases that their nodes cannot give back, and removes them once they have run out. */
class LeaseController implements Controller {
  readonly name = 'leases';
  /** Since when this leader has seen each version of a lease as one to revoke, or as revoked. Times in the store are by other clocks. */
  #seen_ms = new Map<string, number>();

  constructor(private readonly monotonic_ms: () => number) {}

  concerns({ kind, before, after }: Change, view: View): boolean {
    if (kind === 'Lease') return true;
    if (view.count('Lease') === 0) return false;
    if (kind === 'Node') return isUp(before as Node | undefined) !== isUp(after as Node | undefined);
    return kind === 'Task' && ((after ?? before) as Task).Spec?.LeaseMilliseconds !== undefined;
  }

  plan(view: View, now: number): ControllerPlan {
    const seen_ms = new Map<string, number>();
    const at_ms = this.monotonic_ms();
    const operations: OperationInit[] = [];
    let next_ms = Number.POSITIVE_INFINITY;
    const hasWaited = ({ ID, Version }: Lease, wait_ms: number) => {
      const key = `${ID} ${Version?.Index}`;
      const since_ms = this.#seen_ms.get(key) ?? at_ms;
      seen_ms.set(key, since_ms);
      const left_ms = Math.ceil(since_ms + wait_ms - at_ms);
      if (left_ms > 0) next_ms = Math.min(next_ms, left_ms);
      return left_ms <= 0;
    };
    for (const lease of view.list('Lease')) {
      const same = { ID: lease.ID, ExpectedVersion: lease.Version?.Index ?? 0 };
      const IsRevoked = mustRevoke(view, lease);
      if (IsRevoked !== lease.IsRevoked) {
        const mayBeReleased = IsRevoked && isUp(view.get('Node', lease.NodeID));
        if (!mayBeReleased || hasWaited(lease, releaseWait_ms))
          operations.push({ Action: 'update', ...same, Lease: { ...lease, IsRevoked } });
      } else if (IsRevoked && hasWaited(lease, revocationWait_ms(lease.Milliseconds)))
        operations.push({ Action: 'remove', Kind: 'Lease', ...same });
    }
    this.#seen_ms = seen_ms;
    const wakeAt = Number.isFinite(next_ms) ? now + next_ms : undefined;
    if (operations.length === 0) return { transactions: [], wakeAt };
    const Operations = operations.slice(0, operations_max);
    return { transactions: [{ Origin: 'reconcile', Time: new Date(now).toISOString(), Operations }], wakeAt };
  }
}

const isUp = (node: Node | undefined): boolean => node !== undefined && node.Status?.State !== 'down';

/** A task that is to stop keeps its lease while its node is up, for all of its grace period. One whose node is back in time gets it again. */
function mustRevoke(view: View, { TaskID, NodeID }: Lease): boolean {
  const task = view.get('Task', TaskID);
  if (task === undefined || isFinal(task.Status?.State ?? '')) return true;
  return isStopRequested(task.DesiredState) && !isUp(view.get('Node', NodeID));
}
