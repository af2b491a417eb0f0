import assert from 'node:assert/strict';
import type { VolumeMachine } from '../../../../src/features/volume-data/machine/volume-machine.js';
import { VolumeWorker } from '../../../../src/features/volume-data/node.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import type { VolumeWorkInit, VolumeWorkReport, VolumeWorkStatus } from '../../../../src/model/types.js';
import type { VolumeEvent } from '../../../../src/worker/engine/engine.js';
import type { NodeContext } from '../../../../src/worker/tasks/node-feature.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

const keep = (Round: number) => ({ ID: 'keep', Action: 'keep', CopyID: 'standby', Round, MaxPauseMilliseconds: 5_000 });
const move = (Passes: string) => ({ ID: 'move', Action: 'send', CopyID: 'incoming', Passes });

/** A node whose machine notes its calls. A pass takes 2 s, and to close a transfer 1 s. */
class NotingNode {
  readonly clock = new ManualClock();
  calls: string[] = [];
  reports: VolumeWorkReport[] = [];
  rates: unknown[] = [];
  isRunning = true;
  readonly progress = { done_bytes: 9, total_bytes: 9, sent_bytes: 1 };
  /** The call that throws. */
  failing = '';
  /** What the engine reports during the last pass of a move. */
  volumeEvents: VolumeEvent[] = [];
  eventsEnded = new Promise<string>(() => {});
  #works: VolumeWorkInit[] = [];
  readonly #worker: VolumeWorker;

  constructor() {
    const call = async (name: string, time_ms = 0) => {
      if (time_ms > 0) await new Promise<void>((resolve) => this.clock.after(time_ms, resolve));
      this.calls.push(name);
      if (name === this.failing) throw new Error(`${name} failed`);
    };
    const machine: Partial<VolumeMachine> = {
      accept() {},
      users: async () => [{ name: 'db', isTask: true, isRunning: this.isRunning }],
      freeze: (_, limit_ms) => call(`freeze ${limit_ms}`).then(() => ({ thaw: () => call('thaw') })),
      remove: () => call('remove'),
      send: async ({ workID }) => ({
        pass: ({ isLast, rate }) => {
          this.rates.push(rate);
          return call(`${workID} ${isLast ? 'last' : 'pass'}`, 2_000).then(() => this.progress);
        },
        commit: () => call(`${workID} commit`),
        close: () => call(`${workID} close`, 1_000),
      }),
    };
    const send = (message: { VolumeWorkReport: VolumeWorkReport }) => {
      this.reports.push(message.VolumeWorkReport);
      queueMicrotask(() => this.order(...this.#works));
    };
    const events = async (call: (event: VolumeEvent) => void) => {
      for (const event of this.volumeEvents) call(event);
      return { ended: this.eventsEnded, close() {} };
    };
    const engine = { volumes: { events } };
    const node = { nodeID: 'a', engine, clock: this.clock, send };
    this.#worker = new VolumeWorker(node as unknown as NodeContext, machine as VolumeMachine);
  }

  order(...works: VolumeWorkInit[]): void {
    this.#works = works;
    const Orders = works.map((work) => ({
      Work: { NodeID: 'a', PeerNodeID: 'b', Volumes: [{ Name: 'data' }], Status: this.statusOf(work.ID!), ...work },
    }));
    this.#worker.receive(complete('ToNode', { VolumeOrders: { Orders } }));
  }

  /** Resolves with the calls that follow from the orders. */
  async follow(...works: VolumeWorkInit[]): Promise<string[]> {
    this.calls = [];
    this.order(...works);
    await this.clock.advance(14_000);
    return this.calls;
  }

  statusOf(workID: string): VolumeWorkStatus | undefined {
    return this.reports.findLast(({ WorkID }) => WorkID === workID)?.Status ?? undefined;
  }
}

describe('the work that keeps a standby copy', () => {
  const round = ['keep pass', 'keep pass', 'freeze 5000', 'keep last', 'thaw', 'keep commit'];

  it('commits once for each round, after the thaw, and reports a later round once', async () => {
    const node = new NotingNode();
    assert.deepEqual(await node.follow(keep(1)), round);
    assert.deepEqual(await node.follow(keep(1)), []);
    const reports = node.reports.length;
    assert.deepEqual(await node.follow(keep(2)), round);
    assert.equal(node.reports.length, reports + 1);
    const { Round, StateAfterMilliseconds, PauseMilliseconds, RoundMilliseconds, TotalBytes } = node.statusOf('keep')!;
    assert.deepEqual(
      [Round, StateAfterMilliseconds, PauseMilliseconds, RoundMilliseconds, TotalBytes],
      [2, 4_000, 2_000, 6_000, 9],
    );
  });

  it('commits nothing after a freeze that was broken, says why, and goes on with the same transfer', async () => {
    const node = new NotingNode();
    node.failing = 'thaw';
    assert.deepEqual(await node.follow(keep(1)), round.slice(0, -1));
    const outcome = ({ State, SkippedRounds, Err } = node.statusOf('keep')!) => [State, SkippedRounds, Err];
    assert.deepEqual(outcome(), ['settled', 1, 'thaw failed']);
    node.failing = '';
    assert.deepEqual(await node.follow(keep(2)), round);
    assert.deepEqual(outcome(), ['settled', 0, '']);
  });

  it('ends once the rounds that it has skipped take more room than the volumes', async () => {
    const node = new NotingNode();
    Object.assign(node.progress, { total_bytes: 1e9, sent_bytes: 1e8 });
    await node.follow(keep(1));
    node.failing = 'thaw';
    const states = [];
    for (const number of [2, 3, 4, 5]) {
      await node.follow(keep(number));
      states.push(node.statusOf('keep')!.State);
    }
    assert.deepEqual(states, ['settled', 'settled', 'settled', 'failed']);
    assert.match(node.statusOf('keep')!.Err, /more space than a new copy: thaw failed/);
  });

  it('lets the tasks go on when its last pass fails or it is withdrawn, and commits nothing', async () => {
    const [failing, withdrawn] = [new NotingNode(), new NotingNode()];
    failing.failing = 'keep last';
    assert.deepEqual((await failing.follow(keep(1))).slice(-3), ['keep last', 'thaw', 'keep close']);
    assert.equal(failing.statusOf('keep')!.State, 'failed');
    withdrawn.order(keep(1));
    await withdrawn.clock.advance(5_000);
    assert.deepEqual(await withdrawn.follow(), ['keep last', 'thaw', 'keep close']);
  });

  it('makes each pass at the rate that is ordered by then', async () => {
    const node = new NotingNode();
    node.order({ ...keep(1), Rate: 100 });
    await node.clock.advance(1_000);
    await node.follow({ ...keep(1), Rate: 50 });
    assert.deepEqual(node.rates.slice(0, 2), [100, 50]);
  });

  it('reports no pause for a service that is stopped', async () => {
    const node = new NotingNode();
    node.isRunning = false;
    assert.deepEqual(await node.follow(keep(1)), round);
    assert.equal(node.statusOf('keep')!.PauseMilliseconds, 0);
  });

  it('delays no other work with its volumes, but for the last pass of a move', async () => {
    const node = new NotingNode();
    await node.follow(keep(1));
    assert.deepEqual(await node.follow(keep(1), { ID: 'old', Action: 'remove' }), ['remove']);
    assert.deepEqual(await node.follow(keep(1), move('more')), ['move pass', 'move pass']);
    node.isRunning = false;
    assert.deepEqual(await node.follow(move('last')), ['keep close', 'move last', 'move commit', 'move close']);
  });
});

describe('the last pass of a move', () => {
  async function statusAfter(events: VolumeEvent[], node = new NotingNode()) {
    await node.follow(move('more'));
    node.isRunning = false;
    node.volumeEvents = events;
    await node.follow(move('last'));
    return node.statusOf('move')!;
  }

  it('fails if a container has mounted the volume for writing', async () => {
    const { State, Err } = await statusAfter([{ kind: 'mount', name: 'data', isWritableMount: true }]);
    assert.deepEqual([State, Err], ['failed', 'a container has mounted data during the last pass']);
  });

  it('fails if the engine stops reporting events, as a writer could come and go unseen', async () => {
    const node = new NotingNode();
    node.eventsEnded = Promise.resolve('the event stream ended');
    const { State, Err } = await statusAfter([], node);
    assert.deepEqual([State, Err], ['failed', 'cannot watch data during the last pass: the event stream ended']);
  });

  it('succeeds while the prune protection replaces its container, which Docker 20.10 also reports as a creation', async () => {
    const events = (['create', 'mount'] as const).map((kind) => ({ kind, name: 'data', isWritableMount: false }));
    assert.equal((await statusAfter(events)).State, 'done');
  });
});
