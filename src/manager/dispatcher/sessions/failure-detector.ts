import { heartbeat_ms_default, missedHeartbeats_max } from '../../../model/node/heartbeats.js';
import { restartWindow_ms } from '../../../model/node/restart-window.js';
import type { Runtime } from '../../../model/runtime.js';
import { isLaterState } from '../../../model/task/task-states.js';
import type { Node } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { trackFormerAddress } from '../../membership/moved-manager.js';
import type { Leadership } from '../publishing/managers.js';
import { LossBatching } from './loss-batching.js';
import type { Session } from './session.js';
import { SessionExpiry } from './session-expiry.js';

/** Sweeps in a heartbeat period: most while something may expire soon, and one or two while all managers are idle. With the default period the usual ones come with the ticks of the StallTolerantClock. */
const sweepsPerHeartbeat = { most: 5, usual: 2 };

export interface FailureDetectorOptions extends Pick<Runtime, 'clock' | 'log'> {
  self: string;
  store: View;
  heartbeat_ms(): number;
  /** See HeartbeatPeriod. */
  moveWindow_ms?(): number;
  leadership(): Leadership;
  sessions(): Iterable<Session>;
  sessionOf(nodeID: string): Session | undefined;
  /** A session has missed its heartbeats. */
  onSilent(session: Session): void;
  /** A node has to be marked down. Called again until it is. */
  onLost(node: Node): void;
  /** Whether all managers are idle, so that nobody waits for `onSweep`. */
  areAllIdle(): boolean;
  /** On the leader: a manager's answer is late. Called again until it has come. */
  onManagerLate(): void;
  /** Called at least once in each heartbeat period. `lost_ms`: the time without a message after which a node or manager counts as lost. */
  onSweep(lost_ms: number): void;
}

/** An idle follower answers its leader once a second, however short the heartbeat period of sessions is. */
const managerSilence_ms_min = 2_000;
/** In heartbeat periods. Leaves a manager that only the leader cannot hear almost half of its time to send a heartbeat. */
const managerLateAfter = 1.6;

/** Ends sessions without heartbeats, and finds nodes that have to be marked down. */
export class FailureDetector {
  private readonly sessionExpiry = new SessionExpiry();
  private readonly knowsFormerAddress: (node: Node) => boolean;
  private readonly losses: LossBatching;
  private cancel = () => {};

  constructor(private readonly options: FailureDetectorOptions) {
    this.knowsFormerAddress = trackFormerAddress(options.store, options.self);
    this.losses = new LossBatching(options);
    this.scheduleSweep(options.leadership());
  }

  get lost_ms(): number {
    return missedHeartbeats_max * this.options.heartbeat_ms();
  }

  /**
   * Starts the time within which the node must open another session. Silence before the end of the session counts. A connection that the node itself
   * closed (`isClosedByNode`) shows that its machine works, and only its daemon has ended: its tasks run on, and stay there while it restarts.
   */
  sessionEnded({ nodeID, epoch, silent_ms }: Session, isClosedByNode: boolean): void {
    const isRestart = isClosedByNode && silent_ms < this.lost_ms && this.runsTasks(nodeID);
    const return_ms = isRestart ? restartWindow_ms : 0;
    this.sessionExpiry.sessionEnded(nodeID, epoch, this.options.clock.monotonic(), silent_ms, return_ms);
  }

  /** Of services or jobs. A node that leaves the cluster has stopped its tasks before. */
  runsTasks(nodeID: string): boolean {
    for (const { DesiredState, Status } of this.options.store.tasksOfNode(nodeID)) {
      if (!isLaterState(DesiredState, 'complete') && Status?.State === 'running') return true;
    }
    return false;
  }

  /** To be called when this manager accepts sessions again, after it has ended them for lack of a leader. */
  resume(): void {
    this.sessionExpiry.resume(this.options.clock.monotonic());
  }

  stop(): void {
    this.cancel();
  }

  private scheduleSweep(last: Leadership): void {
    this.cancel = this.options.clock.after(this.sweepDelay_ms(last), () => {
      const leadership = this.options.leadership();
      this.sweep(leadership);
      this.scheduleSweep(leadership);
    });
  }

  private sweepDelay_ms(leadership: Leadership): number {
    const heartbeat_ms = this.options.heartbeat_ms();
    const [least_ms, usual_ms] = [heartbeat_ms / sweepsPerHeartbeat.most, heartbeat_ms / sweepsPerHeartbeat.usual];
    if (this.sessionExpiry.isWaiting) return least_ms;
    const managerSilence_ms = longestManagerSilence_ms(leadership);
    const untilLost_ms = this.lost_ms - Math.max(managerSilence_ms, this.longestSessionSilence_ms());
    if (!this.options.areAllIdle()) return Math.min(usual_ms, Math.max(least_ms, untilLost_ms));
    // In whole steps: a delay that follows the managers' answers would never meet the clock's ticks.
    const untilDue_ms = Math.min(untilLost_ms, this.managerLate_ms - managerSilence_ms);
    return [heartbeat_ms, usual_ms].find((step_ms) => step_ms <= untilDue_ms) ?? least_ms;
  }

  private get managerLate_ms(): number {
    return managerLateAfter * Math.max(this.options.heartbeat_ms(), heartbeat_ms_default);
  }

  private longestSessionSilence_ms(): number {
    let longest_ms = 0;
    for (const { silent_ms } of this.options.sessions()) longest_ms = Math.max(longest_ms, silent_ms);
    return longest_ms;
  }

  private sweep(leadership: Leadership): void {
    const { hasLeader, leads, managers, silence_ms } = leadership;
    const { options } = this;
    const now_ms = options.clock.monotonic();
    for (const session of [...options.sessions()]) {
      if (!session.hasExpired(options.heartbeat_ms())) continue;
      options.log.warn('node missed its heartbeats', {
        node: session.nodeID,
        silent_ms: Math.round(session.silent_ms),
      });
      options.onSilent(session);
    }
    if (longestManagerSilence_ms(leadership) >= this.managerLate_ms) options.onManagerLate();
    options.onSweep(this.lost_ms);
    if (!hasLeader) return;
    const members = new Set(managers.map((one) => one.nodeID));
    const isManagerSilent = (id: string) => (silence_ms.get(id) ?? 0) >= Math.max(this.lost_ms, managerSilence_ms_min);
    const lost = this.sessionExpiry.sweep(options.store, {
      now_ms,
      lost_ms: this.lost_ms,
      moveWindow_ms: options.moveWindow_ms?.(),
      self: options.self,
      leads,
      currentEpoch: (id) => options.sessionOf(id)?.epoch,
      isManagerGone: (id) => !members.has(id) || isManagerSilent(id),
      isManagerSilent,
      knowsFormerAddress: this.knowsFormerAddress,
    });
    for (const node of this.losses.due(lost, now_ms)) options.onLost(node);
  }
}

function longestManagerSilence_ms({ silence_ms }: Leadership): number {
  return Math.max(0, ...silence_ms.values());
}
