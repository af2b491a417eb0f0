import assert from 'node:assert/strict';
import { seededRandom } from '../../../../src/model/random.js';
import type { RaftNode } from '../../../../src/raft/node.js';
import { startRaft } from '../../../../src/raft/start-raft.js';
import type { Transport, TransportReceiver } from '../../../../src/raft/transport/transport.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { ListMachine, quietLog } from '../../../helpers/raft/grpc-cluster.js';
import { SimulatedDisk } from '../../../helpers/raft/simulated-disk.js';

const members = [1, 2, 3].map((id) => ({ id, nodeID: `node-${id}`, address: `host-${id}` }));

let clock: ManualClock;
let nodes: RaftNode[];
/** Messages from and to these members are lost. */
let cutOff: Set<number>;

async function electLeader(electionTimeout_ms?: number): Promise<void> {
  clock = new ManualClock();
  cutOff = new Set();
  const receivers = new Map<number, TransportReceiver>();
  const transport: Transport = {
    start: ({ id }, receiver) => receivers.set(id, receiver),
    setPeers() {},
    send(messages) {
      for (const message of messages.filter(({ from, to }) => !cutOff.has(from) && !cutOff.has(to))) {
        clock.after(1, () => receivers.get(message.to)?.receive([message]));
      }
    },
    stop: async () => {},
  };
  nodes = await Promise.all(
    members.map((self) => {
      const own = { self, disk: new SimulatedDisk().mount(), stateMachine: new ListMachine() };
      return startRaft({
        ...own,
        transport,
        clock,
        random: seededRandom(self.id),
        log: quietLog,
        bootstrap: members,
        electionTimeout_ms,
      });
    }),
  );
  await clock.advanceUntil(() => nodes.every((node) => node.status().leader !== 0));
}

describe('the election timeout', () => {
  afterEach(() => Promise.all(nodes.map((node) => node.stop())));

  for (const [timeout_ms, isKept] of [
    [undefined, false],
    [3_000, true],
  ] as const) {
    it(`of ${timeout_ms ?? 'the default 1000'} ms ${isKept ? 'keeps' : 'replaces'} a leader that is silent for 2.3 s`, async () => {
      await electLeader(timeout_ms);
      const { leader } = nodes[0]!.status();
      cutOff.add(leader);
      await clock.advance(2_300);
      assert.deepEqual(
        nodes.map((node) => node.status().leader === leader),
        [isKept, isKept, isKept],
      );
      await clock.advanceUntil(() => nodes.some((node) => ![0, leader].includes(node.status().leader)));
    });
  }
});

describe('requests to a member that has lost its leader', () => {
  let asked: RaftNode;

  beforeEach(async () => {
    await electLeader();
    asked = nodes.find((node) => node.status().role === 'follower')!;
    cutOff = new Set([asked.status().leader, asked.status().id]);
    await clock.advanceUntil(() => asked.status().leader === 0);
  });
  afterEach(() => Promise.all(nodes.map((node) => node.stop())));

  /** Sends a write and a read. The result is filled with their outcomes as they come. */
  function request(): string[] {
    const outcomes: string[] = [];
    for (const answer of [asked.propose(Buffer.from('x')), asked.readBarrier()]) {
      answer.then(
        () => outcomes.push('done'),
        (error) => outcomes.push(error.code),
      );
    }
    return outcomes;
  }

  it('wait for the next one', async () => {
    const outcomes = request();
    await clock.advance(200);
    assert.deepEqual(outcomes, []);
    cutOff.delete(asked.status().id);
    await clock.advanceUntil(() => outcomes.length === 2);
    assert.deepEqual(outcomes, ['done', 'done']);
  });

  it('are refused after two seconds without one, and at once from then on', async () => {
    const outcomes = request();
    await clock.advance(1_800);
    assert.deepEqual(outcomes, []);
    await clock.advance(200);
    assert.deepEqual(outcomes, ['no-leader', 'no-leader']);
    const later = request();
    await clock.advance(0);
    assert.deepEqual(later, ['no-leader', 'no-leader']);
  });
});
