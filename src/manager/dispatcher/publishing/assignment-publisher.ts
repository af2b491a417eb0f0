import { isDeepStrictEqual } from 'node:util';
import { restartsLocally } from '../../../model/task/local-restarts.js';
import type { Cluster, Service, Task } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import type { DrainGate } from '../draining/drain-gate.js';
import type { Session } from '../sessions/session.js';
import { type AssignmentLedger, affectsNode, isEmptyAssignment } from './assignments.js';

/** About 20 ms of work. */
const batch_max = { nodes: 100, tasks: 1_000 };

/** A session, and the record of what was sent in it. */
export interface NodeSession {
  session: Session;
  ledger: AssignmentLedger;
}

/** Sends changed tasks to their nodes, as far as those have a session here. A new session begins with all tasks of the node. */
export class AssignmentPublisher {
  /** Changed tasks that were not sent yet, by the node that they are or were on. */
  private readonly changed = new Map<string, Set<string>>();

  constructor(
    private readonly store: View,
    private readonly nodeSessions: ReadonlyMap<string, NodeSession>,
    private readonly gate: DrainGate,
  ) {}

  recordTaskChange(before: Task | undefined, after: Task | undefined): void {
    // a status report means nothing to the node, but the task may no longer have to wait for its drain
    if (!affectsNode(before, after) && !this.gate.isWaiting(after?.ID ?? '')) return;
    for (const task of [before, after]) if (task !== undefined) this.enqueue(task);
  }

  /** Tasks of a project are sent with fields that follow from their service. */
  recordServiceChange(before: Service | undefined, after: Service | undefined): void {
    if (after && (before?.Release || after.Release))
      for (const task of this.store.tasksOfService(after.ID)) this.enqueue(task);
  }

  private enqueue({ ID, NodeID }: Task): void {
    if (this.nodeSessions.has(NodeID)) this.changed.getOrInsertComputed(NodeID, () => new Set()).add(ID);
  }

  /** New keys of encrypted networks and the setting for local restarts may concern every node. */
  recordClusterChange(before: Cluster | undefined, after: Cluster | undefined): void {
    const sent = (one: Cluster | undefined) => [one?.DataPathKeys, restartsLocally(one)];
    if (isDeepStrictEqual(sent(before), sent(after))) return;
    for (const nodeID of this.nodeSessions.keys()) if (!this.changed.has(nodeID)) this.changed.set(nodeID, new Set());
  }

  get hasBacklog(): boolean {
    return this.changed.size > 0;
  }

  /** Sends the nodes that have waited longest their changes, in one message each. Returns the number of nodes. */
  publish(): number {
    let [nodes, tasks] = [0, 0];
    for (const [nodeID, taskIDs] of this.changed) {
      this.changed.delete(nodeID);
      this.send(nodeID, taskIDs);
      tasks += taskIDs.size;
      if (++nodes >= batch_max.nodes || tasks >= batch_max.tasks) break;
    }
    return nodes;
  }

  /** Sends tasks that may stop now because nothing sends them traffic any more. */
  publishDrained(): void {
    const byNode = new Map<string, string[]>();
    for (const id of this.gate.waitingTasks()) {
      const nodeID = this.store.get('Task', id)?.NodeID ?? '';
      if (!this.nodeSessions.has(nodeID)) this.gate.removeTask(id);
      else byNode.getOrInsert(nodeID, []).push(id);
    }
    for (const [nodeID, ids] of byNode) this.send(nodeID, ids);
  }

  private send(nodeID: string, taskIDs: Iterable<string>): void {
    const held = this.nodeSessions.get(nodeID);
    if (held === undefined) return;
    const assignments = held.ledger.changes(this.store, taskIDs);
    if (!isEmptyAssignment(assignments)) held.session.send({ Assignments: assignments });
  }
}
