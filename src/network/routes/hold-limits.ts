import { hasReason } from '../../model/reasons/reasons.js';
import { holdLabels, holdTime_ms } from '../../model/service/connection-hold.js';
import { isAboutToListen } from '../../model/task/readiness.js';
import type { Cluster, Route, Task } from '../../model/types.js';
import type { Commit, View } from '../../store/view.js';

/** So many restarts in a slot within the window are a crash loop. After fewer, a rollback or another attempt may still serve the held clients. */
const crashLoop = { restarts: 3, window_ms: 5 * 60_000 };

/**
 * The managers' part of holding clients (../client-holds.ts): a service has a limit while it has a task that is worth waiting for. So it has one
 * before its last endpoint goes, and a replacement causes no message of its own.
 */
export class HoldLimits {
  /** By service, with one such task: the others are searched only when that one no longer counts. */
  private readonly limits = new Map<string, { limit_ms: number; taskID: string }>();
  /** Services whose running tasks are all about to listen. Their clients wait even without a limit or an earlier endpoint, unless the service asks for a hold of 0s. */
  private readonly starting = new Set<string>();

  constructor(private readonly view: View) {
    for (const { ID } of view.list('Service')) {
      this.review(ID);
      this.reviewStart(ID);
    }
  }

  of(serviceID: string): Pick<Route, 'HoldMilliseconds' | 'HoldsClients'> {
    const known = this.limits.get(serviceID);
    return {
      ...(known && { HoldMilliseconds: known.limit_ms }),
      ...(this.starting.has(serviceID) && { HoldsClients: true }),
    };
  }

  /** Call it for each commit, once the view has it. Returns the services whose limits have changed. */
  applyCommit({ changes }: Commit): string[] {
    const affected = new Set<string>();
    for (const { kind, id, before, after } of changes) {
      if (kind === 'Service') affected.add(id);
      else if (kind === 'Cluster' && holdTime_ms({}, before as Cluster) !== holdTime_ms({}, after as Cluster))
        for (const { ID } of this.view.list('Service')) affected.add(ID);
      else if (kind === 'Task') {
        const task = (after ?? before) as Task;
        if (task.Status?.Listening || this.starting.has(task.ServiceID)) affected.add(task.ServiceID);
        const known = this.limits.get(task.ServiceID);
        if (known ? known.taskID === id : after === undefined || this.isWorthWaitingFor(task))
          affected.add(task.ServiceID);
      }
    }
    return [...affected].filter((id) => [this.review(id), this.reviewStart(id)].includes(true));
  }

  /** Returns whether `starting` has changed. */
  private reviewStart(serviceID: string): boolean {
    let isStarting = false;
    const mayHold = holdLabels.service.read(this.view.get('Service', serviceID)?.Spec?.Labels) !== 0;
    for (const task of mayHold ? this.view.tasksOfService(serviceID) : []) {
      if (task.DesiredState !== 'running' || task.Status?.State !== 'running') continue;
      isStarting = isAboutToListen(task);
      if (!isStarting) break;
    }
    if (!isStarting) return this.starting.delete(serviceID);
    const isNew = !this.starting.has(serviceID);
    this.starting.add(serviceID);
    return isNew;
  }

  /** Returns whether the limit has changed. */
  private review(serviceID: string): boolean {
    const before = this.limits.get(serviceID);
    const service = this.view.get('Service', serviceID);
    const limit_ms = service ? holdTime_ms(service.Spec?.Labels, this.view.cluster()) : 0;
    for (const task of limit_ms > 0 ? this.view.tasksOfService(serviceID) : []) {
      const restartDelay_ms = task.StartAfter === '' ? 0 : Date.parse(task.StartAfter) - Date.parse(task.CreatedAt);
      if (restartDelay_ms >= limit_ms || !this.isWorthWaitingFor(task)) continue;
      this.limits.set(serviceID, { limit_ms, taskID: task.ID });
      return limit_ms !== before?.limit_ms;
    }
    return this.limits.delete(serviceID);
  }

  /** A task that has just failed still counts: one plan stops it and creates its successor. */
  private isWorthWaitingFor(task: Task): boolean {
    if (task.DesiredState !== 'ready' && task.DesiredState !== 'running') return false;
    const getsNodeLater = task.StopFirstReason !== '' || hasReason(task.Status, 'volume-moving');
    return (task.NodeID !== '' || getsNodeLater) && !this.isInCrashLoop(task);
  }

  /** `Failures` outlasts the task history, but leaves out exits with code 0. */
  private isInCrashLoop(task: Task): boolean {
    if (task.Failures.length >= crashLoop.restarts) return true;
    let restart: Task | undefined = task;
    for (let count = 0; count < crashLoop.restarts; count++) {
      if (!restart?.StartAfter) return false;
      if (Date.parse(task.CreatedAt) - Date.parse(restart.CreatedAt) > crashLoop.window_ms) return false;
      restart = this.view.get('Task', restart.ReplacesTaskID);
    }
    return true;
  }
}
