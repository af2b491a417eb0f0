import assert from 'node:assert/strict';
import { VisibleView } from '../../../../src/api/access/visible-view.js';
import { waitingReason } from '../../../../src/api/metrics/waiting-reasons.js';
import { nodeState, silentNode } from '../../../../src/manager/dispatcher/reports/node-state.js';
import { previewChange } from '../../../../src/manager/dry-run/preview.js';
import { judgeRollout } from '../../../../src/manager/status/judge-service.js';
import { StatusBoard } from '../../../../src/manager/status/status-board.js';
import type { View } from '../../../../src/store/view.js';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';
import { mounting, volumeMount } from '../../../helpers/manager/volume-harness.js';

describe('a cluster that stores reasons', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(2);
  });

  const managers = new Map([['node1', { leader: true, reachable: true }]]);
  function problems(view: View = world.store) {
    world.settle();
    return new StatusBoard(view).report({ managers }, world.now).Problems;
  }
  const reserving = (NanoCPUs: number) => ({ TaskTemplate: { Resources: { Reservations: { NanoCPUs } } } });

  it('tells what tasks wait for, also after a change that leaves their sentence as it is', () => {
    world.create('large', 1, reserving(9e9));
    world.create('web', 2, { TaskTemplate: { Placement: { Constraints: ['node.labels.a==1', 'node.labels.b==1'] } } });
    assert.deepEqual(
      problems()
        .map(({ ID }) => ID)
        .sort(),
      ['tasks-waiting:constraint', 'tasks-waiting:resources'],
    );
    const [task] = world.desiredUp('web');
    assert.equal(waitingReason(task!.Status), 'constraints');
    for (const id of ['node1', 'node2']) world.setNode(id, { Labels: { a: '1' } });
    world.advanceClock(1_000);
    assert.match(problems().find(({ Facts }) => Facts.services === 'web')!.Remedy, /^node.labels.b==1 fails on node1/);
  });

  it('counts the tasks of other stacks for that', () => {
    world.create('theirs', 2, reserving(3e9));
    world.settle();
    world.create('web', 1, { ...reserving(3e9), Labels: { 'com.docker.stack.namespace': 'shop' } });
    const view = new VisibleView(world.store, { role: 'view', stack: 'shop' });
    assert.deepEqual(
      problems(view).map(({ ID }) => ID),
      ['tasks-waiting:resources'],
    );
  });

  it('tells a wait for data from a lack of nodes, to waiting commands and before a drain', async () => {
    world.create('db', 1, mounting([volumeMount('data')]));
    world.settle();
    const node = world.node(world.running('db')[0]!.NodeID);
    const drain = [{ Action: 'update', Node: { ...node, Spec: { ...node.Spec, Availability: 'drain' as const } } }];
    const { Tasks } = await previewChange(world.store, drain, world.now, world.random);
    assert.equal(Tasks.find(({ Action }) => Action === 'wait')?.Reasons[0]?.Code, 'volume-node');
    world.commit(drain);
    world.settle();
    assert.equal(
      judgeRollout({ view: world.store, service: world.service('db'), now_ms: world.now }).Waiting?.For,
      'other',
    );
  });

  it('gives up on a service whose dependency has failed for good', () => {
    world.taskOutcome = () => 'failed';
    world.create('db', 1, { TaskTemplate: { RestartPolicy: { Condition: 'none' } } });
    world.create('web', 1, { Labels: { 'shoal.depends-on': 'db:completed' } });
    assert.deepEqual(
      problems()
        .map(({ Message }) => Message)
        .sort(),
      ['db has failed', 'web cannot start'],
    );
  });

  it('knows a silent node from one without an engine', () => {
    const down = (ID: string, state: object) => ({ Action: 'observe', Node: { ID, Status: state } });
    world.commit([down('node1', silentNode), down('node2', nodeState('no socket'))]);
    assert.deepEqual(
      problems().map(({ Command }) => Command),
      ['systemctl status shoal', 'systemctl status docker'],
    );
  });

  it('says at once, and once, that an update cannot start first', () => {
    world.create('web', 2, { ...reserving(3e9), UpdateConfig: { Parallelism: 1, Order: 'start-first' } });
    world.settle();
    world.setImage('web', 'web:2');
    world.planAll();
    world.runWorkers();
    world.planAll();
    assert.match(world.service('web').UpdateStatus!.Message, /^update in progress; start-first is not possible[^;]*$/);
    assert.deepEqual(world.reconcile().transactions, []);
  });
});
