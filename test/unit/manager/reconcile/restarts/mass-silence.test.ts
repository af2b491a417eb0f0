import assert from 'node:assert/strict';
import { massSilenceController } from '../../../../../src/manager/controllers/mass-silence.js';
import { nodeState, silentNode } from '../../../../../src/manager/dispatcher/reports/node-state.js';
import { machineShutdown } from '../../../../../src/model/node/restart-window.js';
import type { ClusterInit, ServiceSpecInit, Task } from '../../../../../src/model/types.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('when most nodes go silent at once', () => {
  let cluster: ReconcileHarness;
  let workers: string[];
  let originals: string[];

  const idsOf = (tasks: readonly Task[]) => tasks.map(({ ID }) => ID).sort();
  const running = () => cluster.running('web');
  const setCluster = (fields: ClusterInit) =>
    cluster.commit([{ Action: 'update', Cluster: { ...cluster.store.cluster(), ...fields } }]);

  /** All tasks of `web` run on workers. */
  function deploy(workerCount = 2, replicas = 10, spec: ServiceSpecInit = {}): void {
    cluster = new ReconcileHarness(1, { Orchestration: { TaskHistoryRetentionLimit: 1 } });
    workers = Array.from({ length: workerCount }, (_, at) => `w${at + 1}`);
    for (const id of workers) cluster.addNode(id, { Status: { SessionManager: 'manager' } });
    cluster.create('web', replicas, spec);
    cluster.settle();
    cluster.addNode('manager', { Spec: { Role: 'manager' } });
    originals = idsOf(running());
  }

  /** Services are planned before the silence is recorded, as they may be on a leader. */
  function pass(time_ms: number): void {
    cluster.advanceClock(time_ms);
    cluster.settleNow();
    for (const one of massSilenceController.plan(cluster.store, cluster.now, cluster.random).transactions)
      cluster.apply(one);
    cluster.settleNow();
  }

  function lose(ids = workers, state = silentNode): void {
    for (const ID of ids) {
      cluster.commit([{ Action: 'observe', Node: { ID, Status: { ...cluster.node(ID).Status, ...state } } }]);
      cluster.unresponsiveNodes.add(ID);
    }
    pass(0);
  }

  function bringBack(ids = workers): void {
    for (const id of ids) cluster.setNodeState(id, 'ready');
    pass(0);
    pass(2_000);
  }

  it('a service gets one replica at once, and a tenth more each minute, in a cluster of any size', () => {
    for (const [workerCount, replicas] of [
      [2, 10],
      [100, 300],
    ] as const) {
      deploy(workerCount, replicas);
      lose();
      assert.equal(running().length, 1);
      for (let minute = 1; minute <= 10; minute++) {
        pass(60_000);
        assert.ok([0, 1].includes(running().length - (replicas * minute) / 10));
      }
      assert.equal(running().length, replicas);
    }
  });

  it('a task that is stuck before its start does not count as a replica', () => {
    deploy(4, 4);
    cluster.unresponsiveNodes.add('manager');
    cluster.scale('web', 5);
    pass(0);
    cluster.addNode('idle');
    lose();
    assert.equal(running().length, 1);
  });

  it('a second partition soon after the first is throttled from its own start', () => {
    deploy();
    lose();
    pass(480_000);
    bringBack();
    pass(15_000);
    lose();
    assert.equal(running().length, 1);
  });

  it('a stand-in stays if the node that is back never confirms its task', () => {
    deploy(2, 1);
    const ID = running()[0]!.NodeID;
    lose();
    const standIns = idsOf(running());
    const Status = { ...cluster.node(ID).Status, State: 'ready' as const, HasUncheckedTasks: true };
    cluster.commit([{ Action: 'observe', Node: { ID, Status } }]);
    pass(0);
    pass(60_000);
    assert.deepEqual(idsOf(running()), standIns);
  });

  it('stand-ins with a newer spec stay, also after a later update has failed', () => {
    deploy(2, 3);
    lose();
    pass(600_000);
    cluster.setImage('web', 'web:2');
    for (let step = 0; step < 9; step++) pass(10_000);
    const updated = idsOf(running());
    cluster.taskOutcome = () => 'rejected';
    cluster.setImage('web', 'web:3');
    pass(1_000);
    bringBack();
    assert.deepEqual(idsOf(running()), updated);
  });

  it('a stand-in with an unpinned bind mount goes after two minutes, and stays after an hour', () => {
    for (const [away_ms, isOriginal] of [
      [120_000, true],
      [3_600_000, false],
    ] as const) {
      deploy(2, 1, {
        Labels: { 'shoal.volume.unpinned': '/srv' },
        TaskTemplate: { ContainerSpec: { Image: 'db', Mounts: [{ Type: 'bind', Source: '/srv', Target: '/data' }] } },
      });
      lose();
      pass(away_ms);
      bringBack();
      assert.deepEqual(
        running().map(({ ID }) => originals.includes(ID)),
        [isOriginal],
      );
      assert.ok(cluster.store.cluster()!.MassSilence!.ReturnedAt);
    }
  });

  it('the workers do not count as flapping, however often that happens', () => {
    deploy();
    for (let count = 0; count < 4; count++) {
      lose();
      pass(20_000);
      bringBack();
    }
    assert.deepEqual(
      workers.map((id) => cluster.node(id).Returns?.Count),
      [1, 1],
    );
  });

  it('a service that still has a replica gets no other at once', () => {
    deploy(5);
    lose(workers.slice(1));
    assert.equal(running().length, 2);
  });

  it('the tasks of nodes that return one by one stay and their stand-ins go, also after an hour', () => {
    for (const away_ms of [120_000, 3_600_000]) {
      deploy();
      lose();
      pass(away_ms);
      for (const id of workers) {
        bringBack([id]);
        pass(60_000);
      }
      assert.deepEqual(idsOf(cluster.tasks('web')), originals);
      assert.deepEqual(idsOf(running()), originals);
    }
  });

  it('a node that was marked down two heartbeats before the others keeps its tasks too', () => {
    deploy();
    cluster.unresponsiveNodes.add('w2');
    lose(['w1']);
    pass(2_000);
    lose(['w2']);
    assert.ok(running().length <= 5);
    bringBack();
    assert.deepEqual(idsOf(running()), originals);
  });

  it('a node that stays away has its tasks replaced 30 s after most are back', () => {
    deploy();
    lose();
    bringBack(['w1']);
    assert.ok(running().length <= 6);
    pass(28_000);
    assert.equal(running().length, 10);
  });

  it('a node that is back only for a moment does not end the silence', () => {
    deploy();
    lose();
    pass(15_000);
    bringBack(['w1']);
    lose(['w1']);
    pass(40_000);
    assert.equal(running().length, 1);
    bringBack();
    assert.deepEqual(idsOf(running()), originals);
  });

  it('a stand-in stays until the task that is back can take traffic, and for good if that takes over a minute', () => {
    for (const recovers of [true, false]) {
      deploy(2, 1);
      const original = running()[0]!;
      lose();
      const standIn = running()[0]!;
      cluster.report(standIn, 'running', { Addresses: [{}] });
      bringBack();
      assert.deepEqual(idsOf(running()), [standIn.ID]);
      if (recovers) cluster.report(original, 'running', { Addresses: [{}] });
      pass(recovers ? 0 : 60_000);
      assert.deepEqual(idsOf(cluster.tasks('web')), [(recovers ? original : standIn).ID]);
    }
  });

  it('a stand-in with a newer spec stays', () => {
    deploy(2, 1);
    lose();
    cluster.setImage('web', 'web:2');
    pass(1_000);
    const updated = running();
    assert.deepEqual(cluster.images(updated), ['web:2']);
    bringBack();
    assert.deepEqual(idsOf(running()), idsOf(updated));
  });

  it('a job gets no stand-in at once, and does not go on once a stand-in has completed', () => {
    deploy(2, 1, { Mode: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1 } } });
    lose();
    assert.equal(running().length, 0);
    pass(600_000);
    cluster.report(running()[0]!, 'complete');
    bringBack();
    assert.equal(running().length, 0);
  });

  it('the only worker of two nodes is replaced at once, and keeps its tasks until it flaps', () => {
    deploy(1);
    for (const keeps of [true, true, false]) {
      lose();
      assert.equal(running().length, 10);
      pass(60_000);
      bringBack();
      assert.deepEqual([...cluster.countByNode(running())], [[keeps ? 'w1' : 'manager', 10]]);
    }
  });

  it('the confirmation of an outage does not hold for the next one', () => {
    deploy();
    lose();
    setCluster({ Spec: { Labels: { 'shoal.mass-silence.confirmed': cluster.store.cluster()!.MassSilence!.Since } } });
    pass(0);
    assert.equal(running().length, 10);
    bringBack();
    pass(60_000);
    lose();
    assert.equal(running().length, 1);
  });

  it('a clock that is set back holds up no task', () => {
    deploy();
    lose();
    pass(-3_600_000);
    assert.equal(running().length, 10);
  });

  const ordinary: Record<string, () => void> = {
    'one node': () => lose(['w1']),
    'one zone in three': () => lose(['w1', 'w2']),
    'half of the nodes': () => lose(['w1', 'w2', 'w3']),
    'nodes beside others that have been down for long': () => {
      lose(['w1', 'w2']);
      pass(60_000);
      lose(['w3', 'w4']);
    },
    'nodes beside drained ones': () => {
      for (const id of ['w1', 'w2']) cluster.setNode(id, { Availability: 'drain' });
      lose(workers.slice(0, 4));
    },
    'one node just after a mass silence': () => {
      lose();
      pass(1_000);
      bringBack();
      lose(['w1']);
    },
    'machines that shut down': () => lose(workers, nodeState(machineShutdown)),
    'engines that fail': () => lose(workers, nodeState('no response')),
    'nodes whose manager was given up by a forced new cluster': () => {
      cluster.setNode('manager', { Role: 'worker' });
      lose();
    },
    'nodes of a restored cluster': () => {
      cluster.commit(
        workers.map((id) => ({ Action: 'update', Node: { ...cluster.node(id), VolumeCheck: 'required' } })),
      );
      lose();
    },
  };
  for (const [what, happen] of Object.entries(ordinary)) {
    it(`is not assumed for ${what}: tasks are replaced at once, and for good`, () => {
      deploy(5);
      happen();
      const replaced = idsOf(running());
      assert.equal(replaced.length, 10);
      bringBack();
      assert.deepEqual(idsOf(running()), replaced);
    });
  }
});
