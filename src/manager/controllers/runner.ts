import { timestamp } from '../../model/async/clock.js';
import { waitAtMost } from '../../model/async/pause.js';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { ShoalError } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import type { RaftNode, RaftStatus } from '../../raft/node.js';
import type { Commit, Proposer, View } from '../../store/view.js';
import type { Controller, ControllerPlan, RaftGroupChange } from './controller.js';
import { PlanLog } from './plan-log.js';
import { ControllerSchedule } from './schedule.js';

export interface ControllerRunnerOptions extends Runtime {
  /** Called at least once a term: what controllers remember is valid for one term only. */
  createControllers: () => Controller[];
  store: View & { watch(call: (commit: Commit) => void): () => void };
  proposer: Proposer;
  /** See OpenedRaft. */
  supportsLevel(level: number): boolean;
  raft: Pick<RaftNode, 'status' | 'onStatus' | 'addMember' | 'removeMember' | 'transferLeadership'>;
  /** This manager leads, and its state has all changes of previous leaders. */
  onCaughtUp?(): void;
}

/** Delay after a plan that could not be committed, unless something changes earlier. */
const retry_ms = 250;
/**
 * Minimum time between two plans, so that tasks that end one after the other, as in a large update, share a Raft entry. The first plan after a
 * pause is made at once.
 */
const planInterval_ms_min = 20;
const shortPlan_ms_max = 5;
/** Wall time may jump while a timer runs: never sleep longer on it than this. */
const sleep_ms_max = 30_000;
/** A clock that is slewed goes back by less than this at a time. */
const backwardsSlew_ms_max = 1_000;

/** Error codes of a plan that was made from an outdated state. */
const rejections: ReadonlySet<string> = new Set(['out-of-sequence', 'not-found', 'name-conflict', 'invalid-argument']);

/**
 * Runs the controllers on the manager that leads: each plans after the changes that concern it and at the times that it asks for. One plan is
 * carried out at a time; everything that changes meanwhile is taken up together by the next.
 */
export class ControllerRunner {
  readonly #options: ControllerRunnerOptions;
  #schedule = new ControllerSchedule([], false);
  #unwatch: () => void = () => {};
  #stopped = false;
  readonly #terms = new SerialQueue();
  /** Term in which this manager leads; 0 while it does not. */
  #term = 0;
  #commits = 0;
  /** Whether this manager's state has everything that it or a previous leader proposed. */
  #isCaughtUp = false;
  #endSleep: () => void = () => {};
  #endPause: () => void = () => {};
  readonly #planLog: PlanLog;

  constructor(options: ControllerRunnerOptions) {
    this.#options = options;
    this.#planLog = new PlanLog(options.log);
  }

  /** Begins to watch; plans whenever this manager leads. */
  start(): void {
    const { store, raft } = this.#options;
    const unwatchStore = store.watch((commit) => {
      if (this.#term === 0) return;
      this.#commits++;
      if (this.#schedule.recordCommit(commit, store)) this.#endSleep();
    });
    const unwatchRaft = raft.onStatus((status) => this.#follow(status));
    this.#unwatch = () => {
      unwatchStore();
      unwatchRaft();
    };
    this.#follow(raft.status());
  }

  /** Stops for good; resolves once no proposal is in progress. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#term = 0;
    this.#unwatch();
    this.#endSleep();
    this.#endPause();
    await this.#terms.whenIdle();
  }

  #follow(status: RaftStatus): void {
    const term = status.role === 'leader' && !this.#stopped ? status.term : 0;
    this.#schedule.addAll(); // the managers have changed
    if (term !== this.#term) {
      this.#term = term;
      if (term !== 0) void this.#terms.run(() => this.#lead(term));
    }
    this.#endSleep();
  }

  /** Has the controllers plan for as long as this manager leads in `term`. */
  async #lead(term: number): Promise<void> {
    const { clock, log } = this.#options;
    log.info('planning begins', { term });
    this.#isCaughtUp = false;
    this.#planEverything();
    let lastNow = clock.now();
    while (this.#term === term) {
      const now = clock.now();
      // The clock was set back, so controllers that wait for a time would wait too long.
      if (now < lastNow - backwardsSlew_ms_max) this.#planEverything();
      lastNow = now;
      const controller = this.#schedule.next(now);
      if (controller === undefined) await this.#sleep(now);
      else if (!this.#isCaughtUp) await this.#catchUp(term);
      else await this.#runController(controller, term);
    }
    log.info('planning ends', { term });
  }

  #planEverything(): void {
    this.#schedule = new ControllerSchedule(this.#options.createControllers(), true);
  }

  /** Commits an empty entry. Once it is applied, so are all earlier ones: plans of previous leaders, and plans whose outcome was unknown. */
  async #catchUp(term: number): Promise<void> {
    const { proposer, clock } = this.#options;
    try {
      await proposer.propose({ Operations: [], Origin: 'reconcile', Time: timestamp(clock) }, term);
      this.#options.onCaughtUp?.();
      this.#isCaughtUp = true;
    } catch (error) {
      if (this.#term !== term) return;
      this.#planLog.failure('all', error, { term, isOvertaken: false });
      await this.#pause(retry_ms);
    }
  }

  /**
   * Lets one controller plan, and carries out the plan. It is committed in this term or never: the next leader makes its own plans, and ours would
   * repeat their changes.
   */
  async #runController(controller: Controller, term: number): Promise<void> {
    const { store, clock, random, supportsLevel } = this.#options;
    const commitsBefore = this.#commits;
    try {
      const began_ms = clock.monotonic();
      const plan = controller.plan(store, clock.now(), random);
      this.#schedule.recordPlan(controller, plan.wakeAt); // before it is committed, so that what changes meanwhile counts
      if (plan.featureLevel !== undefined && !supportsLevel(plan.featureLevel)) {
        this.#schedule.recordPlan(controller, clock.now() + retry_ms); // a manager has just started, or stopped
        return;
      }
      const ended_ms = clock.monotonic();
      const isLast = plan.wakeAt === undefined || plan.wakeAt > clock.now();
      const interval_ms = plan.transactions.length > 0 && isLast ? planInterval_ms_min : 0;
      const next_ms = ended_ms + Math.max(ended_ms - began_ms, interval_ms);
      this.#planLog.notes(controller.name, plan.notes ?? []);
      await this.#carryOut(plan, controller.name, term);
      // Applying the plan and making the next one would otherwise be one block of the event loop.
      await this.#pause(Math.max(next_ms - clock.monotonic(), ended_ms - began_ms > shortPlan_ms_max ? 1 : 0));
    } catch (error) {
      const isRejected = error instanceof ShoalError && rejections.has(error.code);
      this.#isCaughtUp = isRejected; // after any other failure the outcome is unknown
      const hasChanged = this.#commits !== commitsBefore;
      const isFaulty = !hasChanged && (isRejected || !(error instanceof ShoalError));
      const continues = controller.planFailed?.(isFaulty) ?? false;
      const isOvertaken = isRejected && hasChanged;
      this.#schedule.recordPlan(controller, clock.now() + (continues || isOvertaken ? 0 : retry_ms));
      if (this.#term === term) this.#planLog.failure(controller.name, error, { term, isOvertaken });
    }
  }

  async #carryOut(plan: ControllerPlan, controller: string, term: number): Promise<void> {
    const { proposer, raft, clock, log } = this.#options;
    for (const transaction of plan.transactions) {
      const started = clock.monotonic();
      const { index } = await proposer.propose(transaction, term);
      const operations = transaction.Operations?.length;
      log.debug('plan applied', { controller, index, operations, took_ms: clock.monotonic() - started });
    }
    if (plan.groupChange !== undefined) await changeRaftGroup(raft, plan.groupChange);
    if (plan.outcome !== undefined) log.info(plan.outcome.message, plan.outcome.details);
    this.#planLog.success(controller);
  }

  /** Waits until a controller is due. */
  async #sleep(now: number): Promise<void> {
    const wakeAt = this.#schedule.nextWakeAt({ withPeriodic: true }) ?? Number.POSITIVE_INFINITY;
    await waitAtMost(this.#options.clock, Math.min(wakeAt - now, sleep_ms_max), (end) => (this.#endSleep = end));
  }

  /**
   * Waits before the next plan if the last one was recent or took long. A plan for a service of 100,000 tasks blocks this process for half a second, and status
   * reports that require another plan may arrive faster than that.
   */
  async #pause(time_ms: number): Promise<void> {
    if (time_ms <= 0 || this.#stopped) return;
    await waitAtMost(this.#options.clock, time_ms, (end) => (this.#endPause = end));
  }
}

async function changeRaftGroup(raft: ControllerRunnerOptions['raft'], change: RaftGroupChange): Promise<void> {
  if (change.action === 'add-member') await raft.addMember(change.member);
  else if (change.action === 'remove-member') await raft.removeMember(change.member.id);
  else await raft.transferLeadership(change.to);
}
