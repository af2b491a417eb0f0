import type { Logger } from 'winston';
import { messageOf } from '../../model/errors.js';
import { type Explanation, explained, reason } from '../../model/reasons/reasons.js';
import { stopGracePeriod_ms } from '../../model/task/stop-grace-period.js';
import { isFinal } from '../../model/task/task-states.js';
import type { LeaseVerdict, Task } from '../../model/types.js';
import { creatorOf } from '../../worker/container/labels.js';
import type { Container } from '../../worker/engine/container.js';
import { interruption } from '../../worker/tasks/task-end.js';
import { stopMargin_ms } from './terms.js';
import type { Watchdog } from './watchdog/watchdog.js';

declare module '../../model/reasons/codes.js' {
  interface ReasonFacts {
    // At most one

    /** The task is waiting for the lease that `task` holds on `node` to be released or to expire. */
    'lease-held': 'task' | 'node';
    /** The task is waiting for a quorum of managers to grant its lease. */
    'lease-unanswered': never;
    /** The node would be unable to kill the task when its lease expires. `problem` is a human-readable explanation. */
    'lease-unguarded': 'problem';
  }
}

/** So four renewals may be lost, or late, before the task ends. */
const renewalsPerLease = 5;
/** A first answer takes less, unless there is no leader. */
const answer_ms_max = 3_000;
const killedExitCode = 137;

export const unguarded = (problem: string): Explanation =>
  explained(`the node cannot enforce shoal.at-most-one: ${problem}`, reason('lease-unguarded', { problem }));

/** The lease of one task, as its node has it. Methods throw what the watchdog throws. */
export class TaskLease {
  /** It only moves forward. `ending`: processes of the container may be left. */
  phase: 'idle' | 'wanted' | 'held' | 'ending' | 'releasing' | 'over';
  /** See LeaseWish. */
  version = 0;
  isExtended = false;
  isAssigned = true;
  /** By the watchdog's clock, as are the next two. */
  #deadline_ms: number;
  #stopBy_ms = Number.POSITIVE_INFINITY;
  /** Of the request that was last granted; before that, of the first one. */
  #askedAt_ms = Number.NEGATIVE_INFINITY;
  #container: Pick<Container, 'id' | 'started'> | undefined;
  /** Of a reused container: the task whose permit it mounts. */
  #creatorID: string | undefined;
  #holder: Explanation | undefined;
  /** Why the task cannot go on. */
  #objection: Explanation | undefined;
  /** Whether the watchdog finds the container's processes; undefined until it has run. */
  #isReached: boolean | undefined;
  #verdict = new AbortController();

  constructor(
    readonly task: Task,
    private readonly watchdog: Watchdog,
    private readonly log: Logger,
  ) {
    const guard = watchdog.guardOf(task.ID);
    this.#deadline_ms = guard?.deadline_ms ?? 0;
    this.#container = guard && { id: guard.containerID, started: false };
    this.phase = guard !== undefined ? 'held' : isFinal(task.Status?.State ?? '') ? 'over' : 'idle';
  }

  /** Notes the task's container. Returns why the task cannot go on, if so. */
  review(container: Container): Explanation | undefined {
    this.#container = container;
    this.#creatorID = container.id === this.task.ReusedContainerID ? creatorOf(container) : undefined;
    if (this.#objection !== undefined || this.phase === 'over') return this.#objection;
    const isRunning = container.phase === 'running';
    // The daemon before has ended the lease and removed its guard, but could not report that, as without a quorum.
    const wasKilled = this.phase === 'idle' && container.exitCode === killedExitCode;
    if (this.#hasRunOut || wasKilled || (isRunning && this.phase !== 'held')) this.#objection = interruption('lease');
    else if (isRunning && !this.#isReached) {
      this.#isReached = this.watchdog.reaches(container);
      if (!this.#isReached) this.#objection = unguarded('the container has no control group of its own');
    }
    return this.#objection;
  }

  /** Has the watchdog run: before the lease begins, and before the start, as it ends while it has nothing to guard. Returns whether the task can go on. */
  async prepare(): Promise<boolean> {
    try {
      await this.watchdog.start();
    } catch (error) {
      this.#objection = unguarded(messageOf(error));
    }
    if (this.#objection !== undefined) return false;
    if (this.phase === 'idle') {
      this.phase = 'wanted';
      this.#askedAt_ms = Math.floor(this.watchdog.now_ms()) - 1;
    }
    return true;
  }

  /** What the task waits for; undefined while an answer is to be expected at once. */
  get hindrance(): Explanation | undefined {
    if (this.#holder !== undefined || this.watchdog.now_ms() - this.#askedAt_ms < answer_ms_max) return this.#holder;
    return explained('waits for a quorum of managers to grant its lease', reason('lease-unanswered', {}));
  }

  /** Is aborted by the next verdict. */
  untilVerdict(): AbortSignal {
    if (this.#verdict.signal.aborted) this.#verdict = new AbortController();
    return this.#verdict.signal;
  }

  /** Whether the container may start now. It may be another one than when the lease was granted. */
  admitsStart(): boolean {
    // Before the look at the clock: a stall in between must not bring back a permit that the watchdog has removed.
    if (this.phase === 'held' && this.#creatorID) this.watchdog.permit(this.task.ID, this.#creatorID);
    if (this.phase !== 'held' || this.#hasRunOut) return false;
    this.#guardUntil(this.#deadline_ms);
    return true;
  }

  get isRenewalDue(): boolean {
    return this.watchdog.now_ms() - this.#askedAt_ms >= this.task.Spec!.LeaseMilliseconds! / renewalsPerLease;
  }

  receive(askedAt_ms: number, { Action, Milliseconds, Version, HolderTaskID, HolderNode }: LeaseVerdict): void {
    this.#verdict.abort();
    if (this.phase === 'releasing' && Action === 'release') {
      this.version = Version;
      if (Version === 0) this.phase = 'over';
    }
    if (HolderTaskID !== '') {
      const text = `waits for the lease of task ${HolderTaskID} on ${HolderNode} to end`;
      this.#holder = explained(text, reason('lease-held', { task: HolderTaskID, node: HolderNode }));
    }
    if (this.phase !== 'wanted' && (this.phase !== 'held' || this.#hasRunOut)) return;
    const deadline_ms = askedAt_ms + Milliseconds;
    if (Milliseconds === 0 || askedAt_ms < this.#askedAt_ms || deadline_ms <= this.watchdog.now_ms()) return;
    this.#guardUntil(deadline_ms); // first: naming the version lets managers forget an extension
    this.phase = 'held';
    this.#askedAt_ms = askedAt_ms;
    this.version = Version;
    this.isExtended = Action === 'extend';
  }

  /** From now on the task has its grace period. Renewals would else go on for as long as an engine hangs in its stop. */
  recordEnding(): void {
    const stopBy_ms = this.watchdog.now_ms() + stopGracePeriod_ms(this.task.Spec) + stopMargin_ms;
    this.#stopBy_ms = Math.min(this.#stopBy_ms, stopBy_ms);
  }

  /** Ends a lease that has run out or whose task is overdue, and goes on with one that is ending. */
  check(): void {
    if (this.#hasRunOut) {
      this.log.warn('the lease of a task has run out', { task: this.task.ID });
      this.#objection ??= interruption('lease');
      this.end();
    } else if (this.#isOverdue) {
      this.log.warn('the engine has not stopped a task with a lease; killing it', { task: this.task.ID });
      this.#objection ??= interruption('stop');
      this.end();
    } else if (this.phase === 'ending') this.end();
  }

  /** The lease is given back once no process of the container is left, whatever the engine says of it. */
  end(): void {
    if (this.phase === 'releasing' || this.phase === 'over') return;
    const { id = '', started = false } = this.#container ?? {};
    // An idle task that was started has a lease from before its machine was.
    const mayHold = this.phase !== 'idle' || started;
    this.phase = 'ending';
    if (this.watchdog.end(this.task.ID, id)) this.phase = mayHold ? 'releasing' : 'over';
  }

  get #hasRunOut(): boolean {
    return this.phase === 'held' && this.watchdog.now_ms() >= this.#deadline_ms;
  }

  /** Never of a container that the kill would miss: it would run on without its lease. */
  get #isOverdue(): boolean {
    return this.phase === 'held' && this.#isReached !== false && this.watchdog.now_ms() >= this.#stopBy_ms;
  }

  #guardUntil(deadline_ms: number): void {
    this.watchdog.guard(this.task.ID, { containerID: this.#container!.id, deadline_ms });
    this.#deadline_ms = deadline_ms;
  }
}
