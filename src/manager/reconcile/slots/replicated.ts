import { openCanariesOf } from '../../../model/service/canary-status.js';
import { isEndingCronjob } from '../../../model/service/cronjob.js';
import { isBinpacked } from '../../../model/service/placement-labels.js';
import { isTaskReady } from '../../../model/task/readiness.js';
import { removeSlot } from '../cleanup/task-history.js';
import { shouldRestart } from '../restarts/restart-attempts.js';
import type { ServiceReconciler } from '../service-reconciler.js';
import type { Slot } from './slot.js';
import { isTaskRunning } from './task-state.js';

/** Whether the slot counts as one of the service's replicas: it has a live task, or one that ended and is not restarted. */
export function countsAsReplica(reconciler: ServiceReconciler, slot: Slot): boolean {
  if (slot.live.length > 0 || slot.hasCompleted || slot.awaitsAdoption) return true;
  const newest = slot.newest;
  if (newest === undefined || shouldRestart(reconciler, newest)) return false;
  // The next run of swarm-cronjob fills it again.
  return !isEndingCronjob(reconciler.service.Spec) || newest.Spec?.ForceUpdate === reconciler.taskTemplate.ForceUpdate;
}

/** Removes surplus replicas. */
export function scaleDown(reconciler: ServiceReconciler, replicas: number): void {
  const occupied = [...reconciler.slots.values()].filter((slot) => countsAsReplica(reconciler, slot));
  for (const slot of scaleDownCandidates(
    removableSlots(reconciler, occupied, replicas),
    occupied.length - replicas,
    isBinpacked(reconciler.service),
  )) {
    if (!reconciler.plan.hasRoom()) return;
    removeSlot(reconciler, slot);
  }
}

/** While an update waits for canaries, one slot without a canary stays, and then as many with one as may. */
function removableSlots({ service }: ServiceReconciler, slots: Slot[], replicas: number): Slot[] {
  const canaries = openCanariesOf(service)?.Slots;
  if (canaries === undefined) return slots;
  const stable = slots.find(({ number, runningTask }) => runningTask && !canaries.includes(number));
  const kept = [...(stable ? [stable.number] : []), ...canaries].slice(0, replicas);
  return slots.filter(({ number }) => !kept.includes(number));
}

/** Creates missing replicas, and then removes slots that count as none. */
export function scaleUp(reconciler: ServiceReconciler, replicas: number): void {
  const occupied = fillSlots(reconciler, replicas - occupiedNumbers(reconciler).size);
  if (occupied.size < replicas) return; // no room in this plan
  for (const slot of [...reconciler.slots.values()]) {
    if (!occupied.has(slot.number) && reconciler.plan.hasRoom()) removeSlot(reconciler, slot);
  }
}

/** Creates tasks in the `count` free slots with the lowest numbers (from 1; of jobs from 0). Returns the numbers of all slots in use. */
export function fillSlots(reconciler: ServiceReconciler, count: number): Set<number> {
  const occupied = occupiedNumbers(reconciler);
  let missing = count;
  for (let number = reconciler.jobIteration === undefined ? 1 : 0; missing > 0 && reconciler.plan.hasRoom(); number++) {
    if (occupied.has(number)) continue;
    occupied.add(number);
    reconciler.createTask(reconciler.getOrCreateSlot(String(number), number, ''));
    missing--;
  }
  return occupied;
}

function occupiedNumbers(reconciler: ServiceReconciler): Set<number> {
  const occupied = new Set<number>();
  for (const slot of reconciler.slots.values()) if (countsAsReplica(reconciler, slot)) occupied.add(slot.number);
  return occupied;
}

/**
 * The `count` slots to remove, in Docker's order: those without a running task first; in either group from the node that has most tasks of
 * the service; on one node the highest slot number first. `emptiesNodes`: from the node that has fewest instead.
 */
function scaleDownCandidates(slots: readonly Slot[], count: number, emptiesNodes: boolean): Slot[] {
  const chosen: Slot[] = [];
  if (count <= 0) return chosen;
  const nodeOf = (slot: Slot) => slot.live.find(isTaskRunning)?.NodeID ?? slot.live.at(-1)?.NodeID ?? '';
  const load = new Map<string, number>();
  for (const slot of slots) load.set(nodeOf(slot), (load.get(nodeOf(slot)) ?? 0) + 1);
  for (const running of [false, true]) {
    const group = slots.filter((slot) => slot.live.some(isTaskReady) === running).sort((a, b) => a.number - b.number);
    const byNode = Map.groupBy(group, nodeOf);
    while (chosen.length < count && byNode.size > 0) {
      let next = '';
      for (const [nodeID, here] of byNode) {
        const best = byNode.get(next);
        const ahead = ((load.get(nodeID) ?? 0) - (load.get(next) ?? 0)) * (emptiesNodes ? -1 : 1);
        if (best === undefined || ahead > 0 || (ahead === 0 && here.at(-1)!.number > best.at(-1)!.number))
          next = nodeID;
      }
      const here = byNode.get(next)!;
      chosen.push(here.pop()!);
      load.set(next, load.get(next)! - 1);
      if (here.length === 0) byNode.delete(next);
    }
  }
  return chosen;
}
