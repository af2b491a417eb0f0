import { ShoalError } from '../../model/errors.js';
import type { RaftCore } from '../core/core.js';
import { noLeader } from './proposals.js';

interface Waiter {
  deadline_ms: number;
  resolve(): void;
  reject(error: ShoalError): void;
}
interface Round {
  waiters: Waiter[];
  ticks: number;
}

/** With this many rounds in progress, further reads wait for the next one. */
const maxRounds = 4;
/** Ticks until an unanswered round is requested again. */
const retryTicks = 3;

/** Linearizable reads. Requests that arrive together share one ReadIndex round (dissertation 6.4). */
export class ReadBarriers {
  private waiting: Waiter[] = [];
  private readonly rounds = new Map<number, Round>();
  /** The term of the last leader. The next one is asked at once for all that this one has not answered. */
  private askedTerm = 0;
  /** Confirmed reads whose index is not applied here yet. */
  private confirmed: { index: number; waiters: Waiter[] }[] = [];

  /** `request`: the first number of a round. It differs in each run of the member, so that late answers to an earlier run are ignored. */
  constructor(
    private readonly core: RaftCore,
    private request: number,
  ) {}

  add(deadline_ms: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.waiting.push({ deadline_ms, resolve, reject });
    });
  }

  get isEmpty(): boolean {
    return this.waiting.length === 0 && this.rounds.size === 0 && this.confirmed.length === 0;
  }

  dispatch(): void {
    if (this.core.leader !== 0 && this.core.term !== this.askedTerm) {
      this.askedTerm = this.core.term;
      for (const request of this.rounds.keys()) this.core.read(request);
    }
    if (this.waiting.length === 0 || this.rounds.size >= maxRounds) return;
    if (!this.core.read(++this.request)) return;
    this.rounds.set(this.request, { waiters: this.waiting, ticks: 0 });
    this.waiting = [];
  }

  confirm(request: number, index: number, appliedIndex: number): void {
    const round = this.rounds.get(request);
    if (round === undefined) return;
    this.rounds.delete(request);
    this.confirmed.push({ index, waiters: round.waiters });
    this.applied(appliedIndex);
  }

  applied(appliedIndex: number): void {
    if (this.confirmed.length === 0) return;
    const ready = this.confirmed.filter((round) => round.index <= appliedIndex);
    if (ready.length === 0) return;
    this.confirmed = this.confirmed.filter((round) => round.index > appliedIndex);
    for (const round of ready) for (const waiter of round.waiters) waiter.resolve();
  }

  tick(now_ms: number): void {
    const inTime = (waiters: Waiter[]) =>
      waiters.filter((waiter) => {
        if (waiter.deadline_ms > now_ms) return true;
        waiter.reject(readTimeout());
        return false;
      });
    this.waiting = inTime(this.waiting);
    for (const round of this.confirmed) round.waiters = inTime(round.waiters);
    for (const [request, round] of this.rounds) {
      round.waiters = inTime(round.waiters);
      if (round.waiters.length === 0) this.rounds.delete(request);
      else if (++round.ticks % retryTicks === 0) this.core.read(request);
    }
  }

  /** No leader will answer them soon. */
  failUnsent(): void {
    for (const waiter of this.waiting.splice(0)) waiter.reject(noLeader());
  }

  failAll(): void {
    const waiters = [
      ...this.waiting,
      ...[...this.rounds.values()].flatMap((round) => round.waiters),
      ...this.confirmed.flatMap((round) => round.waiters),
    ];
    this.waiting = [];
    this.rounds.clear();
    this.confirmed = [];
    for (const waiter of waiters) waiter.reject(readTimeout());
  }
}

function readTimeout(): ShoalError {
  return new ShoalError('unavailable', 'the managers did not confirm the read in time, try again');
}
