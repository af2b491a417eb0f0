import assert from 'node:assert/strict';
import type { Logger } from 'winston';
import { systemClock } from '../../../../src/model/async/clock.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { RaftNode } from '../../../../src/raft/node.js';
import type { RaftOptions } from '../../../../src/raft/options.js';
import { initialiseLog, startRaft } from '../../../../src/raft/start-raft.js';
import type { Transport } from '../../../../src/raft/transport/transport.js';
import { eventually } from '../../../helpers/eventually.js';
import { ListMachine } from '../../../helpers/raft/grpc-cluster.js';
import { SimulatedDisk } from '../../../helpers/raft/simulated-disk.js';

const self = { id: 1, nodeID: 'node-1', address: 'host-1' };
const requestTimeout_ms = 60_000;
const nowhere: Transport = { start() {}, setPeers() {}, send() {}, stop: async () => {} };

describe('a single member', () => {
  let node: RaftNode | undefined;
  let device: SimulatedDisk;
  let machine: ListMachine;
  let logged: string[];
  let fatal: Error[];
  /** Requests run out of time only where a test adds to this. */
  let skipped_ms = 0;
  const clock = { ...systemClock, monotonic: () => systemClock.monotonic() + skipped_ms };
  beforeEach(() => {
    device = new SimulatedDisk();
    logged = [];
    fatal = [];
  });
  afterEach(async () => {
    device.faults.capacity = Number.POSITIVE_INFINITY;
    await node?.stop();
  });

  async function start(options: Partial<RaftOptions> = {}): Promise<RaftNode> {
    machine = new ListMachine();
    const say = (text: string) => logged.push(text);
    const log = { debug: say, info: say, warn: say, error: say, log: say } as unknown as Logger;
    const parts = { self, disk: device.mount(), transport: nowhere, stateMachine: machine, log };
    const rest = { clock, random: seededRandom(1), bootstrap: [self], tick_ms: 5, requestTimeout_ms };
    node = await startRaft({ ...parts, ...rest, onFatal: (error) => fatal.push(error), ...options });
    return node;
  }
  const propose = (text: string) => (node as RaftNode).propose(Buffer.from(text));

  it('restores everything after a restart, whether it was stopped or killed', async () => {
    await start({ snapshotEveryEntries: 7, trailingEntries: 2, segmentBytes: 500 });
    for (let count = 1; count <= 30; count++) assert.equal((await propose(`${count}`)).result, count);
    await node?.stop();
    await start();
    assert.equal(machine.items.length, 30);
    await propose('31');
    device.crash(seededRandom(1));
    await start();
    assert.deepEqual(machine.items.at(-1), '31');
  });

  it('writes proposals that arrive together with one sync', async () => {
    await start();
    await propose('first');
    const before = device.syncs;
    await Promise.all(Array.from({ length: 100 }, (_, count) => propose(`${count}`)));
    assert.equal(device.syncs - before, 1);
  });

  it('refuses writes while its disk is full, says why, serves reads, and goes on when there is room', async () => {
    await start();
    await propose('before');
    device.faults.capacity = 0;
    const stuck = assert.rejects(propose('stuck'), { code: 'unavailable', message: /outcome unknown.*disk/ });
    await eventually(() => logged.includes('the disk is full'), 'the full disk');
    skipped_ms += requestTimeout_ms;
    await stuck;
    await assert.rejects(propose('refused'), {
      code: 'overloaded',
      message: /the disk of this manager is full: ENOSPC/,
    });
    await (node as RaftNode).readBarrier();
    assert.deepEqual(machine.items, ['before']);
    device.faults.capacity = Number.POSITIVE_INFINITY;
    await eventually(() => logged.includes('the disk is writable again'), 'room');
    await propose('after');
    assert.deepEqual(machine.items, ['before', 'stuck', 'after']);
    assert.deepEqual(fatal, []);
  });

  it('starts on a full disk, serves reads, says why it refuses writes, and takes them when there is room', async () => {
    await start();
    await propose('before');
    device.crash(seededRandom(1)); // its log does not say that the last entry is committed
    device.faults.capacity = 0;
    await start();
    const full = { code: 'overloaded', message: /the disk of this manager is full: ENOSPC/ };
    await assert.rejects(propose('refused'), full);
    await (node as RaftNode).readBarrier();
    assert.deepEqual(machine.items, ['before']);
    device.faults.capacity = Number.POSITIVE_INFINITY;
    await eventually(() => node?.status().role === 'leader', 'room');
    await propose('after');
    assert.deepEqual(machine.items, ['before', 'after']);
    assert.deepEqual(fatal, []);
  });

  describe('with a reserve', () => {
    const reserveBytes = 512 * 1024;
    const reserve_bytes = () => (device.fileNames().includes('reserve') ? device.content('reserve').length : 0);
    /** As a program that takes all space that is free. */
    const fillDisk = () => (device.faults.capacity = device.used());
    async function proposeUntilFull(): Promise<void> {
      while (!node!.status().diskProblem) {
        fillDisk();
        let isDone = false;
        void propose('x'.repeat(3_000)).then(
          () => (isDone = true),
          () => {},
        );
        await eventually(() => isDone || node!.status().diskProblem !== undefined, 'an outcome');
      }
    }
    beforeEach(async () => {
      await start({ reserveBytes });
      await eventually(() => reserve_bytes() === reserveBytes, 'the reserve');
      skipped_ms += 3_600_000;
    });

    it('writes from its first half, and from the second only after it was opened, a part at a time', async () => {
      await proposeUntilFull();
      assert.deepEqual([reserve_bytes(), machine.items.length], [reserveBytes / 2, 32]);
      await node!.openReserve();
      await propose('removal');
      await proposeUntilFull();
      assert.equal(reserve_bytes(), reserveBytes / 2 - reserveBytes / 16);
      assert.deepEqual(fatal, []);
    });

    it('leads after a power cut on a full disk', async () => {
      await proposeUntilFull();
      device.crash(seededRandom(1));
      fillDisk();
      await start({ reserveBytes });
      await propose('after');
      assert.equal(machine.items.length, 33);
    });

    it('tells its listeners when it cannot write, and when it can again', async () => {
      const seen: boolean[] = [];
      node!.onStatus(({ diskProblem }) => seen.push(diskProblem !== undefined));
      await proposeUntilFull();
      await node!.openReserve();
      await eventually(() => seen.join() === 'true,false', 'both changes');
    });
  });

  it('goes on without a snapshot that does not fit on its disk, and takes the next', async () => {
    await start({ snapshotEveryEntries: 10, trailingEntries: 0 });
    const snapshots = () => device.fileNames().filter((name) => name.startsWith('snapshot-'));
    await propose('large'.repeat(1000));
    const used = device.fileNames().reduce((bytes, name) => bytes + device.content(name).length, 0);
    device.faults.capacity = used + 2000;
    for (let count = 0; count < 8; count++) await propose('');
    await eventually(() => logged.includes('cannot take a snapshot'), 'the failure');
    assert.deepEqual(snapshots(), []);
    device.faults.capacity = Number.POSITIVE_INFINITY;
    for (let count = 0; count < 12; count++) await propose('');
    await eventually(() => snapshots().length === 1, 'a snapshot');
  });

  it('stops when its disk fails, and rejects pending requests', async () => {
    await start();
    device.faults.delay = async () => {
      throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });
    };
    await assert.rejects(propose('lost'), { code: 'unavailable' });
    assert.match(fatal[0]?.message ?? '', /EIO/);
    await assert.rejects(propose('later'), { code: 'unavailable' });
    device.faults.delay = async () => {};
  });

  it('stops when the state machine throws', async () => {
    await start();
    machine.apply = () => {
      throw new Error('the store is broken');
    };
    await assert.rejects(propose('x'), { code: 'unavailable' });
    assert.match(fatal[0]?.message ?? '', /the store is broken/);
  });

  it('is not affected by errors of status listeners', async () => {
    await start();
    (node as RaftNode).onStatus(() => {
      throw new Error('a listener is broken');
    });
    await (node as RaftNode).addMember({ id: 2, nodeID: 'node-2', address: 'host-2' });
    assert.ok(logged.includes('raft status listener threw'));
    assert.deepEqual(fatal, []);
  });

  it('refuses what is too large, and answers what is under way when it is stopped', async () => {
    await start();
    await assert.rejects((node as RaftNode).propose(Buffer.alloc(17 * 1024 * 1024)), { code: 'invalid-argument' });
    device.faults.capacity = 0;
    const waiting = assert.rejects(propose('x'), { code: 'unavailable' });
    await eventually(() => logged.includes('the disk is full'), 'the full disk');
    await node?.stop();
    await waiting;
    await assert.rejects(propose('y'), { code: 'unavailable' });
    await assert.rejects((node as RaftNode).readBarrier(), { code: 'unavailable' });
  });

  it('does not start where its log is gone, since it could vote twice in a term; a log laid out for it will do', async () => {
    const lost = { code: 'failed-precondition', message: /the raft log of this manager is missing.*join again/ };
    for (let attempt = 0; attempt < 2; attempt++) await assert.rejects(start({ isRestart: true }), lost);
    device.put('wal-000000000001', Buffer.alloc(100));
    await assert.rejects(start({ isRestart: true }), lost);
    await assert.rejects(start({ isRestart: true, forceNewCluster: true }), lost);
    device = new SimulatedDisk();
    await initialiseLog(device.mount());
    device.crash(seededRandom(1));
    await start({ isRestart: true });
  });

  it('keeps one voter, and gives no id to two nodes', async () => {
    await start();
    const raft = node as RaftNode;
    await assert.rejects(raft.removeMember(1), { code: 'failed-precondition' });
    await raft.addMember({ id: 2, nodeID: 'node-2', address: 'host-2' });
    await raft.addMember({ id: 2, nodeID: 'node-2', address: 'moved' });
    assert.deepEqual(raft.status().members.at(-1), { id: 2, nodeID: 'node-2', address: 'moved', learner: true });
    await assert.rejects(raft.addMember({ id: 2, nodeID: 'another', address: 'h' }), { code: 'failed-precondition' });
    await assert.rejects(raft.addMember({ id: 0, nodeID: 'n', address: 'h' }), { code: 'invalid-argument' });
    await raft.removeMember(2);
    await raft.removeMember(2);
    assert.equal(raft.status().members.length, 1);
  });
});
