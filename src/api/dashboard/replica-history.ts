import type { Service, Task } from '../../model/types.js';
import type { Change, Commit } from '../../store/view.js';
import type { ManagerBackend } from '../backend.js';
import type { ReplicaCount } from './replica-count.js';

const span_ms = 10_000;
const kept_ms = 60 * 60 * 1000;

/** A service, as far as its replicas go. */
interface Recorded {
  running: number;
  desired: number | undefined;
  /** Oldest first; none for a span in which nothing changed. The last one that is too old says how the kept time begins. */
  counts: ReplicaCount[];
}

/** Remembers how many replicas each service had in the last hour, since this node became a manager. */
export class ReplicaHistory {
  private readonly services = new Map<string, Recorded>();
  private manager: ManagerBackend | undefined;
  private unwatch: (() => void) | undefined;
  private attachedAt_ms = 0;

  constructor(private readonly now: () => number) {}

  /** Begins with the state of this node's manager after it started, or forgets everything after it stopped. */
  attachTo(manager: ManagerBackend | undefined): void {
    if (manager === this.manager) return;
    this.unwatch?.();
    this.services.clear();
    this.manager = manager;
    this.unwatch = manager?.watch((commit) => this.record(commit));
    if (manager === undefined) return;
    this.attachedAt_ms = this.now();
    for (const service of manager.view.list('Service')) this.noteService(service);
    for (const task of manager.view.list('Task')) this.noteTask(undefined, task);
  }

  /** What is known of a service, and from when on. */
  read(serviceID: string): { since: number; counts: readonly ReplicaCount[] } {
    const counts = this.services.get(serviceID)?.counts ?? [];
    return { since: Math.max(this.attachedAt_ms, counts[0]?.at ?? 0, this.now() - kept_ms), counts };
  }

  private record({ changes }: Commit): void {
    for (const { kind, id, before, after } of changes) {
      if (kind === 'Task') this.noteTask(before as Task | undefined, after as Task | undefined);
      else if (kind === 'Service' && after === undefined) this.services.delete(id);
      else if (kind === 'Service') this.noteService((after as Change<'Service'>['after'])!);
    }
  }

  private noteService({ ID, Spec }: Service): void {
    const replicated = Spec?.Mode?.Replicated;
    const desired = replicated ? (replicated.Replicas ?? 1) : undefined;
    const recorded = this.services.get(ID);
    if (recorded === undefined) this.services.set(ID, { running: 0, desired, counts: [] });
    if (recorded === undefined || recorded.desired !== desired) this.change(ID, { desired });
  }

  private noteTask(before: Task | undefined, after: Task | undefined): void {
    const change = Number(serves(after)) - Number(serves(before));
    const serviceID = (after ?? before)?.ServiceID ?? '';
    const recorded = this.services.get(serviceID);
    if (change !== 0 && recorded !== undefined) this.change(serviceID, { running: recorded.running + change });
  }

  private change(serviceID: string, values: Partial<Pick<Recorded, 'running' | 'desired'>>): void {
    const recorded = Object.assign(this.services.get(serviceID)!, values);
    const { running, desired, counts } = recorded;
    const now_ms = this.now();
    const last = counts.at(-1);
    if (last !== undefined && now_ms - last.at < span_ms) {
      last.running = running;
      last.low = Math.min(last.low, running);
      if (desired !== undefined) last.desired = desired;
      return;
    }
    counts.push({ at: now_ms, low: running, running, ...(desired !== undefined && { desired }) });
    while ((counts[1]?.at ?? now_ms) < now_ms - kept_ms) counts.shift();
  }
}

/** Whether the task counts as a replica: it runs, and is not to stop. */
function serves(task: Task | undefined): boolean {
  return task?.Status?.State === 'running' && task.DesiredState === 'running';
}
