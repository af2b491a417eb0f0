import type { Clock } from '../../model/async/clock.js';
import type { Node } from '../../model/types.js';
import type { RaftStatus } from '../../raft/node.js';
import type { View } from '../../store/view.js';
import { trackFormerAddress } from './moved-manager.js';

export interface ManagerAnnouncerOptions {
  store: View;
  raftStatus: () => RaftStatus;
  /** Tells the node at this address where this manager is. Rejects if it cannot be reached. */
  announce: (node: { nodeID: string; address: string }, manager: { nodeID: string; address: string }) => Promise<void>;
  clock: Clock;
}

const interval_ms = 2_000;
/** A node that does not answer is called less and less often. */
const pause_ms_max = 60_000;
/** Each begins with a millisecond or two of TLS. While more are due, the next round comes early. */
const calls_max = 12;
const backlogInterval_ms = 500;

/**
 * The leader calls nodes that have no session with any manager: after a restore, and when all managers have new addresses, nodes look for them where they
 * were. That includes nodes whose certificates have expired, which need a manager to renew them.
 */
export class ManagerAnnouncer {
  readonly #options: ManagerAnnouncerOptions;
  /** When to call each node again, and the pause after that. */
  readonly #calls = new Map<string, { next_ms: number; pause_ms: number }>();
  readonly #knowsFormerAddress: (node: Node) => boolean;
  #cancel: () => void = () => {};

  constructor(options: ManagerAnnouncerOptions) {
    this.#options = options;
    const { id, members } = options.raftStatus();
    const self = members.find((member) => member.id === id);
    this.#knowsFormerAddress = self === undefined ? () => false : trackFormerAddress(options.store, self.nodeID);
    this.#schedule();
  }

  stop(): void {
    this.#cancel();
  }

  #schedule(delay_ms = interval_ms): void {
    this.#cancel = this.#options.clock.after(delay_ms, () =>
      this.#schedule(this.#callLostNodes() < calls_max ? interval_ms : backlogInterval_ms),
    );
  }

  /** Returns how many. */
  #callLostNodes(): number {
    const { store, raftStatus, announce, clock } = this.#options;
    const { role, id, members } = raftStatus();
    const self = members.find((member) => member.id === id);
    if (role !== 'leader' || self === undefined) {
      this.#calls.clear();
      return 0;
    }
    const managers = new Set(members.map(({ nodeID }) => nodeID));
    const lost = [...store.list('Node')].filter((node) => !managers.has(node.ID) && this.#hasNoManager(node, managers));
    const lostIDs = new Set(lost.map(({ ID }) => ID));
    for (const nodeID of this.#calls.keys()) if (!lostIDs.has(nodeID)) this.#calls.delete(nodeID);
    const now_ms = clock.monotonic();
    const dueAt_ms = ({ ID }: Node) => this.#calls.get(ID)?.next_ms ?? 0;
    const due = lost
      .filter((node) => dueAt_ms(node) <= now_ms)
      .sort((a, b) => dueAt_ms(a) - dueAt_ms(b))
      .slice(0, calls_max);
    for (const { ID: nodeID, Status } of due) {
      const pause_ms = Math.min(pause_ms_max, (this.#calls.get(nodeID)?.pause_ms ?? interval_ms / 2) * 2);
      this.#calls.set(nodeID, { next_ms: now_ms + pause_ms, pause_ms });
      announce({ nodeID, address: Status!.ClusterAddr }, self).catch(() => {}); // it is called again
    }
    return due.length;
  }

  /** The node is down, or had its last session with a former manager or at the former address of this one. */
  #hasNoManager(node: Node, managers: ReadonlySet<string>): boolean {
    const { Status } = node;
    if (Status === null || Status.ClusterAddr === '') return false;
    return Status.State === 'down' || !managers.has(Status.SessionManager) || this.#knowsFormerAddress(node);
  }
}
