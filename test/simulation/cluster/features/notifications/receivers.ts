import assert from 'node:assert/strict';
import { StatusBoard } from '../../../../../src/manager/status/status-board.js';
import { type Random, seededRandom } from '../../../../../src/model/random.js';
import type { Problem } from '../../../../../src/model/status/report.js';
import type { Delivery } from '../../../../../src/model/types.js';
import type { WebAnswer, WebRequest } from '../../../../../src/model/web-request.js';
import type { Commit, View } from '../../../../../src/store/view.js';
import type { World } from '../../../world.js';
import type { Cluster } from '../../cluster.js';
import type { Stage } from '../operations.js';
import { labelOf } from '../versions.js';
import { Listener } from './listener.js';

const look_ms = 1_000;
const heartbeat_ms = 10_000;
/** An election or two. */
const leaderless_ms_max = 10_000;
/** The leader, which looks less often, cannot miss what lasts so long. */
const noticed_ms = 5_000;
/** No problem is told as over before it has been gone for so long. */
const gone_ms = 20_000;
const taken: WebAnswer = { status: 200, headers: {}, body: '' };

/** What `shoal status` has said of a problem. */
interface Seen {
  problem: Problem;
  since_ms: number;
  last_ms: number;
  /** The last time that it had lasted `noticed_ms`. */
  noticed_ms: number;
}

/** A webhook that works, one that fails in all ways, and a monitor of heartbeats. What they get is held against `shoal status`. */
export class SimulatedReceivers {
  /** Called once, when the next message has arrived at the webhook that works and is not yet answered. */
  onMessage: (() => void) | undefined;
  private readonly steady = new Listener('steady');
  private readonly flaky = new Listener('flaky');
  private readonly seen = new Map<string, Seen>();
  private readonly storedIDs = new Set<string>();
  /** Its own, so that the receivers' faults change nothing else of a seed. */
  private readonly random: Random;
  private failuresInRow = 0;
  private heartbeat_ms: number | undefined;

  constructor(
    private readonly world: World,
    private readonly cluster: Cluster,
    seed: number,
    private readonly now: () => number,
  ) {
    this.random = seededRandom(seed);
    this.serve('steady', (request) => {
      this.steady.take(request);
      this.onMessage?.();
      this.onMessage = undefined;
      return taken;
    });
    this.serve('flaky', (request) => this.answerBadly(request));
    this.serve('monitor', () => {
      this.heartbeat_ms = world.now_ms;
      return taken;
    });
  }

  async add(stage: Stage): Promise<void> {
    const webhook = ['--format=webhook'];
    const flags = { steady: webhook, flaky: webhook, monitor: ['--format=heartbeat', `--interval=${heartbeat_ms}ms`] };
    for (const [name, own] of Object.entries(flags)) {
      const { code, output } = await stage.shoal('notify', 'add', name, `--url=https://${name}.test/hook`, ...own);
      assert.equal(code, 0, output);
    }
    this.heartbeat_ms ??= this.world.now_ms;
    this.lookAgain();
  }

  get counts(): Record<string, number> {
    const { steady, flaky } = this;
    return { notifications: steady.messages + flaky.messages, repeated: steady.repetitions + flaky.repetitions };
  }

  /** A message is judged when it is made: a receiver that is down gets it later. */
  check({ changes }: Commit, view: View): void {
    for (const { kind, after } of changes) {
      const message = kind === 'Delivery' && (after as Delivery | undefined)?.Pending;
      if (!message || this.storedIDs.has(message.ID)) continue;
      this.storedIDs.add(message.ID);
      for (const problem of message.Begun) {
        assert.ok(this.seen.has(problem.ID), `${problem.ID} is told, which shoal status never had`);
        assert.ok(!isOff(view, problem), `${problem.ID} is told, against its label`);
      }
      for (const { ID } of message.Over) {
        const { noticed_ms: noticed = 0 } = this.seen.get(ID) ?? {};
        assert.ok(this.world.now_ms - noticed > gone_ms, `${ID} is told as over, and shoal status has just had it`);
      }
    }
  }

  /** Lets time pass until both webhooks know what `shoal status` says. */
  async catchUp({ pass }: Stage): Promise<void> {
    const start_ms = this.world.now_ms;
    for (let left = 180; left > 0 && this.lag(start_ms) !== undefined; left--) await pass(1_000);
    assert.equal(this.lag(start_ms), undefined);
  }

  private lag(start_ms: number): string | undefined {
    const view = this.cluster.checks.latest()!;
    const { now_ms } = this.world;
    const present = [...this.seen.values()].flatMap(({ problem, last_ms }) =>
      now_ms - last_ms <= look_ms ? [problem] : [],
    );
    for (const { name, open } of [this.steady, this.flaky]) {
      const receiverID = view.byName('Receiver', name)!.ID;
      const tracked = view.get('Delivery', receiverID)!.Problems;
      for (const [id, { problem, since_ms, last_ms }] of this.seen) {
        const lasts = now_ms - last_ms <= look_ms;
        const isForIt = !isOff(view, problem) && problem.Facts.receiverID !== receiverID;
        if (lasts && last_ms - since_ms >= noticed_ms && isForIt && !open.has(id)) return `${name} does not know ${id}`;
        // The end of one that has come back takes minutes, which the unit tests have.
        const hasReturned = tracked.some(({ Problem, Returns }) => Problem?.ID === id && Returns > 0);
        const mayBeReplaced = present.some((other) => haveOneSubject(problem, other));
        // One that comes back with each run of a job is never gone for long enough.
        const isFlapping = since_ms > start_ms && now_ms - last_ms <= gone_ms;
        if (!lasts && !isFlapping && !hasReturned && !mayBeReplaced && open.has(id))
          return `${name} does not know that ${id} is over`;
      }
    }
    return undefined;
  }

  private lookAgain(): void {
    this.world.after(look_ms, () => {
      this.guarded(() => this.look());
      this.lookAgain();
    });
  }

  private look(): void {
    const { now_ms } = this.world;
    assert.ok(now_ms - this.heartbeat_ms! <= heartbeat_ms + leaderless_ms_max, 'the heartbeats have stopped');
    const managers = this.cluster.leader?.manager?.managers();
    if (managers === undefined) return;
    for (const problem of new StatusBoard(this.cluster.checks.latest()!).report({ managers }, this.now()).Problems) {
      const known = this.seen.get(problem.ID);
      const since_ms = known !== undefined && now_ms - known.last_ms < 2 * look_ms ? known.since_ms : now_ms;
      const noticed = now_ms - since_ms >= noticed_ms ? now_ms : (known?.noticed_ms ?? Number.NEGATIVE_INFINITY);
      this.seen.set(problem.ID, { problem, since_ms, last_ms: now_ms, noticed_ms: noticed });
    }
  }

  private answerBadly(request: WebRequest): WebAnswer | Promise<WebAnswer> {
    const fault = this.failuresInRow < 2 ? this.random.below(8) : -1;
    this.failuresInRow = fault >= 0 && fault < 4 ? this.failuresInRow + 1 : 0;
    if (fault === 0) return { ...taken, status: 500 };
    if (fault === 1) return { ...taken, status: 429, headers: { 'retry-after': '12' } };
    this.flaky.take(request);
    if (fault === 2) return Promise.reject(new Error('socket hang up'));
    return fault === 3 ? new Promise(() => {}) : taken;
  }

  private serve(name: string, answer: (request: WebRequest) => WebAnswer | Promise<WebAnswer>): void {
    this.cluster.web.serve(`${name}.test`, async (request) => {
      await this.world.sleep(20);
      const id = request.headers?.['webhook-id'];
      this.guarded(() =>
        assert.ok(id === undefined || this.storedIDs.has(id), 'a message is sent before it is stored'),
      );
      return this.guarded(() => answer(request)) ?? taken;
    });
  }

  /** To the cluster, what a server throws is only a broken connection. */
  private guarded<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      this.cluster.failed(error);
      return undefined;
    }
  }
}

function haveOneSubject(a: Problem, b: Problem): boolean {
  if (a.Code === b.Code && a.Facts.services !== undefined) return true;
  return a.ID.slice(a.Code.length) === b.ID.slice(b.Code.length);
}

function isOff(view: View, { Facts }: Pick<Problem, 'Facts'>): boolean {
  const services = (Facts.services ?? Facts.service)?.split(',').map((name) => view.byName('Service', name));
  return services?.every((service) => service && labelOf(service, 'shoal.notify') === 'off') === true;
}
