import assert from 'node:assert/strict';
import { AssignmentLedger } from '../../../../../src/manager/dispatcher/publishing/assignments.js';
import { nodeState } from '../../../../../src/manager/dispatcher/reports/node-state.js';
import { judgeService } from '../../../../../src/manager/status/judge-service.js';
import { machineShutdown } from '../../../../../src/model/node/restart-window.js';
import type { ServiceSpecInit, Task } from '../../../../../src/model/types.js';
import { mounting, VolumeHarness, volumeMount } from '../../../../helpers/manager/volume-harness.js';

const once: ServiceSpecInit = { TaskTemplate: { RestartPolicy: { Condition: 'none' } } };
const pinned: Record<string, ServiceSpecInit> = {
  'a local volume': mounting([volumeMount('data')]),
  'a constraint': { TaskTemplate: { Placement: { Constraints: ['node.hostname==node1'] } } },
  'a global service': { Mode: { Global: {} } },
  'the restart condition none': once,
  'a job without restarts': { ...once, Mode: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1 } } },
  'a global job': { Mode: { GlobalJob: {} } },
};

describe('a task whose node is down for a while', () => {
  let cluster: VolumeHarness;
  let task: Task;

  /** Runs `db` on node1, beside an empty node2, and loses node1 for a minute. */
  function lose(spec: ServiceSpecInit, prepare = () => {}): void {
    cluster = new VolumeHarness(1, { Orchestration: { TaskHistoryRetentionLimit: 1 } });
    cluster.addNode('node1');
    cluster.create('db', 1, spec);
    cluster.settle();
    task = cluster.running('db')[0]!;
    cluster.addNode('node2');
    prepare();
    cluster.setNodeState('node1', 'down');
    cluster.settleNow();
    cluster.advanceClock(60_000);
  }

  const toldToNode = () =>
    new AssignmentLedger('node1', () => false).full(cluster.store).Tasks!.find(({ ID }) => ID === task.ID)
      ?.DesiredState;
  const isWanted = () => cluster.desiredUp().some(({ ID }) => ID === task.ID);
  const judged = () => judgeService({ view: cluster.store, service: cluster.service('db'), now_ms: cluster.now });

  function reportChecking(HasUncheckedTasks: true | undefined): void {
    const Status = { ...cluster.node('node1').Status, HasUncheckedTasks };
    cluster.commit([{ Action: 'observe', Node: { ID: 'node1', Status } }]);
  }

  function comeBack(meanwhile = () => {}): void {
    cluster.setNodeState('node1', 'ready');
    cluster.planAll();
    meanwhile();
    cluster.advanceClock(2_000);
    cluster.planAll();
  }

  it('is stopped if its machine shuts down, which waits for that', () => {
    lose(pinned['a constraint']!, () => {
      const Status = { ...cluster.node('node1').Status, ...nodeState(machineShutdown) };
      cluster.commit([{ Action: 'observe', Node: { ID: 'node1', Status } }]);
    });
    assert.equal(toldToNode(), undefined, 'it has left the short history, and a node stops what it is not given');
  });

  for (const [what, spec] of Object.entries(pinned)) {
    it(`is not stopped, and is adopted, with ${what}`, () => {
      lose(spec);
      assert.ok(!isWanted());
      assert.equal(judged().runningTasks, what.includes('global') ? 1 : 0);
      assert.equal(toldToNode(), task.DesiredState);
      comeBack(() => {
        const wantedThere = cluster.desiredUp().filter(({ NodeID }) => NodeID === 'node1');
        assert.equal(wantedThere.length, 0, 'the node has not had time to report');
        assert.equal(toldToNode(), task.DesiredState);
      });
      cluster.settle();
      const left = cluster.tasks('db').filter(({ NodeID }) => NodeID !== 'node2');
      assert.deepEqual(
        left.map(({ ID, DesiredState, Status, SparedAs }) => [ID, DesiredState, Status?.State, SparedAs]),
        [[task.ID, task.DesiredState, 'running', undefined]],
      );
      assert.equal(cluster.service('db').UpdateStatus, null);
    });
  }

  const changes: Record<string, () => void> = {
    'a drain': () => cluster.setNode('node1', { Availability: 'drain' }),
    'an update': () => cluster.setImage('db', 'db:2'),
    'the removal of its service': () => cluster.removeService('db'),
    'scaling to 0': () => cluster.scale('db', 0),
  };
  for (const [change, make] of Object.entries(changes)) {
    it(`is stopped after ${change} meanwhile`, () => {
      for (const spec of Object.values(pinned)) {
        if (spec.Mode && (change === 'scaling to 0' || !spec.Mode.Global)) continue;
        lose(spec);
        make();
        cluster.settleNow();
        cluster.setNodeState('node1', 'ready');
        cluster.planAll();
        assert.ok([undefined, 'shutdown'].includes(toldToNode()), JSON.stringify(spec));
      }
    });
  }

  it('holds up no update of a global service', () => {
    lose(pinned['a global service']!);
    cluster.setImage('db', 'db:2');
    cluster.settleNow();
    cluster.advanceClock(10_000);
    cluster.settleNow();
    assert.equal(cluster.service('db').UpdateStatus?.State, 'completed');
    comeBack();
    cluster.settle();
    assert.deepEqual(cluster.images(cluster.running('db')), ['db:2', 'db:2']);
  });

  it('is replaced elsewhere when its node is removed', () => {
    lose(pinned['a local volume']!);
    cluster.removeNode('node1');
    cluster.settle();
    assert.deepEqual(cluster.nodesOf('db'), ['node2']);
  });

  it('is not adopted with data that was given up, though its successor does not run yet', () => {
    lose(pinned['a local volume']!, () => cluster.setNode('node2', { Availability: 'pause' }));
    cluster.startEmpty('db');
    comeBack();
    assert.equal(toldToNode(), 'shutdown');
  });

  it('is kept where its successor does not run yet', () => {
    lose({}, () => cluster.unresponsiveNodes.add('node2'));
    const [successor] = cluster.desiredUp('db');
    assert.equal(successor!.NodeID, 'node2');
    comeBack();
    assert.deepEqual(cluster.nodesOf('db'), ['node1']);
    assert.equal(cluster.store.get('Task', successor!.ID)!.DesiredState, 'remove');
  });

  it('is stopped where its successor runs, also if that begins just after the return', () => {
    lose({}, () => cluster.unresponsiveNodes.add('node2'));
    comeBack(() => cluster.report(cluster.desiredUp('db')[0]!, 'running'));
    assert.deepEqual(cluster.nodesOf('db'), ['node2']);
    assert.equal(toldToNode(), 'shutdown');
  });

  it('gets its successor at once when the node reports that it has ended', () => {
    lose(pinned['a local volume']!);
    cluster.setNodeState('node1', 'ready');
    cluster.report(task, 'shutdown');
    cluster.settleNow();
    assert.deepEqual(cluster.nodesOf('db'), ['node1']);
    assert.ok(!isWanted());
  });

  for (const [when, end] of [
    ['once it has', () => reportChecking(undefined)],
    ['after a minute', () => cluster.advanceClock(2_000)],
  ] as const) {
    it(`is not adopted while its node has not checked its tasks, but ${when}`, () => {
      lose(pinned['a local volume']!);
      comeBack(() => reportChecking(true));
      cluster.advanceClock(56_000);
      cluster.planAll();
      assert.deepEqual([isWanted(), toldToNode()], [false, 'running']);
      end();
      cluster.planAll();
      assert.ok(isWanted());
    });
  }

  it('counts for its job if it has completed meanwhile', () => {
    lose({ ...pinned['a constraint'], Mode: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1 } } });
    comeBack(() => cluster.report(task, 'complete'));
    cluster.settle();
    assert.deepEqual(
      cluster.tasks('db').map(({ ID }) => ID),
      [task.ID],
    );
    assert.equal(judged().health.State, 'complete');
  });

  it('is said to wait if it gets no successor, and after two minutes to have failed', () => {
    lose(once);
    assert.equal(judged().health.State, 'waiting');
    assert.match(judged().health.Shortages[0]!.Message, /^on node1, which is down/);
    cluster.advanceClock(60_000);
    assert.equal(judged().health.State, 'failed');
    comeBack();
    assert.equal(judged().health.State, 'running');
  });
});
