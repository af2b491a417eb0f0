import { pause, waitAtMost } from '../../model/async/pause.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { Explanation } from '../../model/reasons/reasons.js';
import { isFinal } from '../../model/task/task-states.js';
import type { LeaseAction, Task, TaskStatus, ToNode } from '../../model/types.js';
import type { Container, MountConfig } from '../../worker/engine/container.js';
import type { NodeContext, NodeFeature, StartNodeFeature } from '../../worker/tasks/node-feature.js';
import { TaskLease, unguarded } from './task-lease.js';
import { leaseIDOf } from './terms.js';
import { ProcessWatchdog } from './watchdog/process-watchdog.js';
import type { Watchdog } from './watchdog/watchdog.js';

/** What has not been granted is asked for again so often. */
const round_ms = 500;
/** An election may be under way when a daemon stops. */
const extension_ms_max = 4_000;
const wishesPerRequest_max = 500;

export const startLeaseKeeper: StartNodeFeature = (node) => {
  // Beside the node's directory: containers that it could not remove when it left must still be killed.
  const directory = node.host?.tmpfsDirectory && `${node.host.tmpfsDirectory}.leases`;
  return new LeaseKeeper(node, new ProcessWatchdog(directory, node.log, node.limitations));
};

/** Gets, renews and gives back the leases of this node's tasks. It has no timer while no task needs one. */
export class LeaseKeeper implements NodeFeature {
  readonly #leases = new Map<string, TaskLease>();
  #cancelRound: (() => void) | undefined;
  /** While the daemon stops for a restart: to be called once all leases are extended. */
  #onExtended: (() => void) | undefined;
  #isStopped = false;

  constructor(
    private readonly node: Pick<NodeContext, 'send' | 'clock' | 'log'>,
    private readonly watchdog: Watchdog,
  ) {}

  add(task: Task): void {
    if (task.Spec?.LeaseMilliseconds === undefined) return;
    const lease = new TaskLease(task, this.watchdog, this.node.log);
    this.#leases.set(task.ID, lease);
    if (lease.phase === 'held') this.#scheduleRound(0); // of the daemon before
  }

  /** The engine cannot start the container once the permit is gone, however long ago it was asked to. */
  mountsOf(task: Task): MountConfig[] {
    if (task.Spec?.LeaseMilliseconds === undefined) return [];
    try {
      const Source = this.watchdog.permit(task.ID);
      return [{ Type: 'bind', Source, Target: '/dev/shoal-lease', ReadOnly: true }];
    } catch (error) {
      const { text, reasons } = unguarded(messageOf(error));
      throw new ShoalError('failed-precondition', text, { reason: reasons[0]! });
    }
  }

  review(task: Task, container: Container): Explanation | undefined {
    return this.#leases.get(task.ID)?.review(container);
  }

  async admits(task: Task, signal: AbortSignal, onWait: (why: Explanation | undefined) => void): Promise<boolean> {
    const lease = this.#leases.get(task.ID);
    if (lease === undefined) return task.Spec?.LeaseMilliseconds === undefined;
    if (lease.phase === 'idle') {
      if (!(await lease.prepare())) return false;
      this.#ask('acquire', [lease]);
      this.#scheduleRound(round_ms);
    }
    while (lease.phase === 'wanted' && !signal.aborted) {
      const why = lease.hindrance;
      if (why !== undefined) onWait(why);
      await pause(this.node.clock, round_ms, lease.untilVerdict());
    }
    if (lease.hindrance !== undefined) onWait(undefined);
    return !signal.aborted && (await lease.prepare()) && lease.admitsStart();
  }

  recordEnding(taskID: string): void {
    this.#leases.get(taskID)?.recordEnding();
  }

  recordStatus(taskID: string, { State }: TaskStatus): void {
    if (isFinal(State)) this.#end(taskID);
  }

  remove(taskID: string): void {
    this.#end(taskID);
    const lease = this.#leases.get(taskID);
    if (lease === undefined) return;
    lease.isAssigned = false;
    if (lease.phase === 'over') this.#leases.delete(taskID);
  }

  receive({ LeaseAnswer }: ToNode): void {
    if (!LeaseAnswer || this.#isStopped) return;
    const { AskedAt, Verdicts } = LeaseAnswer;
    for (const verdict of Verdicts) {
      if (this.#onExtended !== undefined && verdict.Action === 'renew') continue; // it would undo the extension
      const lease = this.#leases.get(verdict.TaskID);
      this.#attempt(() => lease?.receive(AskedAt, verdict));
      if (lease?.phase === 'over' && !lease.isAssigned) this.#leases.delete(verdict.TaskID);
    }
    if (this.#onExtended !== undefined && this.#unextended().length === 0) this.#onExtended();
  }

  async prepareRestart(): Promise<void> {
    if (this.#unextended().length === 0) return;
    await waitAtMost(this.node.clock, extension_ms_max, (end) => {
      this.#onExtended = end;
      this.#scheduleRound(0);
    });
    const tasks = this.#unextended().map(({ task }) => task.ID);
    if (tasks.length > 0) this.node.log.warn('leases were not extended for the restart', { tasks });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelRound?.();
  }

  #unextended(): TaskLease[] {
    return this.#inPhase('held').filter(({ isExtended }) => !isExtended);
  }

  #inPhase(phase: TaskLease['phase']): TaskLease[] {
    return [...this.#leases.values()].filter((lease) => lease.phase === phase);
  }

  #end(taskID: string): void {
    const lease = this.#leases.get(taskID);
    if (lease === undefined || this.#isStopped) return;
    this.#attempt(() => lease.end());
    if (lease.phase === 'releasing') this.#ask('release', [lease]);
    if (lease.phase !== 'over') this.#scheduleRound(round_ms);
  }

  /** A round that is planned already is soon enough, unless the delay is 0. */
  #scheduleRound(delay_ms: number): void {
    if (this.#isStopped || (this.#cancelRound !== undefined && delay_ms > 0)) return;
    this.#cancelRound?.();
    this.#cancelRound = this.node.clock.after(delay_ms, () => this.#round());
  }

  #round(): void {
    this.#cancelRound = undefined;
    const active = [...this.#leases.values()].filter(({ phase }) => phase !== 'idle' && phase !== 'over');
    if (active.length === 0) return;
    this.#scheduleRound(round_ms);
    this.#attempt(() => this.watchdog.keepRunning());
    for (const lease of active) this.#attempt(() => lease.check());
    // In requests of their own: a renewal must not wait for a write.
    const held = this.#inPhase('held');
    if (this.#onExtended !== undefined) this.#ask('extend', this.#unextended());
    else if (held.some(({ isRenewalDue }) => isRenewalDue)) this.#ask('renew', held);
    this.#ask('release', this.#inPhase('releasing'));
    this.#ask('acquire', this.#inPhase('wanted'));
  }

  #ask(Action: LeaseAction, some: readonly TaskLease[]): void {
    for (let from = 0; from < some.length; from += wishesPerRequest_max) {
      const Wishes = some
        .slice(from, from + wishesPerRequest_max)
        .map(({ task, version }) => ({ LeaseID: leaseIDOf(task), TaskID: task.ID, Action, Version: version }));
      this.node.send({ LeaseRequest: { AskedAt: Math.floor(this.watchdog.now_ms()), Wishes } });
    }
  }

  /** A deadline that cannot be written stays as it was, and the task ends by it. */
  #attempt(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.node.log.warn('could not instruct the watchdog of leases', { reason: messageOf(error) });
    }
  }
}
