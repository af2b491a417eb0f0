import { messageOf, ShoalError } from '../../model/errors.js';
import type { RaftCore } from '../core/core.js';
import type { RaftStorage } from '../log/storage.js';
import type { Member, RaftNode, RaftStatus, SnapshotSettings } from '../node.js';
import type { RaftOptions } from '../options.js';
import { Loop, stoppedError, type Timing } from './loop.js';
import { MembershipChanges } from './membership-changes.js';
import { noLeader } from './proposals.js';

const maxProposalBytes = 16 * 1024 * 1024;
/** For requests that were sent before this member stops: another manager may lead by then and complete them. */
const stopGrace_ms = 1_000;
/** For the next attempt to write, and an election. */
const reserveWait_ms = 4_000;

/** The public interface of one member. Requests become work for its loop. */
export class RaftMember implements RaftNode {
  private readonly loop: Loop;
  private readonly changes: MembershipChanges;

  constructor(
    private readonly options: RaftOptions,
    private readonly core: RaftCore,
    private readonly storage: RaftStorage,
    private readonly timing: Timing,
  ) {
    this.loop = new Loop(options, core, storage, timing);
    const wake = () => this.loop.wake();
    this.changes = new MembershipChanges(core, this.loop.waiters, options.clock, timing.requestTimeout_ms, wake);
  }

  /** See Loop.start. */
  start(): Promise<void> {
    return this.loop.start();
  }

  private checkRunning(): void {
    if (this.loop.isStopped) throw stoppedError();
    if (this.core.leader !== 0) return;
    // With a full disk it cannot store a vote, so it can neither lead nor vote.
    if (this.loop.diskProblem !== undefined) throw new ShoalError('overloaded', this.loop.diskProblem);
    if (!this.loop.isElecting) throw noLeader();
  }

  private get deadline_ms(): number {
    return this.options.clock.monotonic() + this.timing.requestTimeout_ms;
  }

  async propose(data: Uint8Array, term?: number): Promise<{ index: number; result: unknown }> {
    this.checkRunning();
    if (data.length > maxProposalBytes) {
      throw new ShoalError(
        'invalid-argument',
        `a change of ${data.length} bytes is above the limit of ${maxProposalBytes}`,
      );
    }
    // On a follower too: it would not learn the outcome.
    if (this.loop.diskProblem !== undefined) throw new ShoalError('overloaded', this.loop.diskProblem);
    const outcome = this.loop.proposals.add(data, this.deadline_ms, term);
    this.loop.wake();
    return outcome.catch(this.namingDisk);
  }

  /** A request that was under way when the disk filled up fails for that reason. */
  private readonly namingDisk = (error: ShoalError): never => {
    const { diskProblem } = this.loop;
    if (diskProblem === undefined || error.code !== 'unavailable') throw error;
    throw new ShoalError('unavailable', `${error.message} (${diskProblem})`);
  };

  async readBarrier(): Promise<void> {
    const { diskProblem, isStopped, isBehind, knowsAllAlone } = this.loop;
    if (diskProblem !== undefined && !isStopped && knowsAllAlone) return;
    this.checkRunning();
    if (isBehind) throw new ShoalError('overloaded', diskProblem!);
    const done = this.loop.barriers.add(this.deadline_ms);
    this.loop.wake();
    return done.catch(this.namingDisk);
  }

  async addMember(member: Member): Promise<void> {
    this.checkRunning();
    await this.changes.add(member);
  }

  async removeMember(id: number): Promise<void> {
    this.checkRunning();
    await this.changes.remove(id);
  }

  async transferLeadership(id?: number): Promise<void> {
    if (!this.loop.isStopped) await this.changes.transfer(id);
  }

  async openReserve(): Promise<void> {
    const { loop, core } = this;
    loop.reserve.open();
    if (loop.diskProblem === undefined || loop.isStopped) return;
    await this.awaitCondition(reserveWait_ms, () => loop.diskProblem === undefined && core.leader !== 0);
  }

  setSnapshotPolicy(policy: Partial<SnapshotSettings>): void {
    this.loop.setSnapshotPolicy(policy);
  }

  status(): RaftStatus {
    const { statuses, appliedIndex, diskProblem, isBehind } = this.loop;
    const status = statuses.currentStatus(appliedIndex);
    return diskProblem === undefined ? status : { ...status, diskProblem, isBehind };
  }

  onStatus(call: (status: RaftStatus) => void): () => void {
    return this.loop.statuses.listen(() => {
      try {
        call(this.status());
      } catch (error) {
        this.options.log.error('raft status listener threw', { reason: messageOf(error) });
      }
    });
  }

  async stop(options: { handOver?: boolean } = {}): Promise<void> {
    if (options.handOver === true && !this.loop.isStopped && this.core.membership.voters.length > 1) {
      await this.changes.transfer().catch((error) => {
        this.options.log.warn('stopping without a leadership transfer', { reason: messageOf(error) });
      });
    }
    const running = !this.loop.isStopped;
    if (running) await this.awaitCondition(stopGrace_ms, () => this.loop.isIdle);
    this.loop.shutDown();
    await this.loop.close();
    if (running) {
      await this.options.transport.stop();
      // With the commit index on disk, the next start need not wait for a leader to send it.
      await this.storage.append({ entries: [], hardState: this.core.hardState }).catch(() => {});
    }
    await this.storage.close();
  }

  private async awaitCondition(limit_ms: number, holds: () => boolean): Promise<void> {
    let isLate = false;
    const cancel = this.options.clock.after(limit_ms, () => {
      isLate = true;
      this.loop.wake();
    });
    await this.loop.waiters.until(() => isLate || holds()).catch(() => {}); // it may fail meanwhile
    cancel();
  }
}
