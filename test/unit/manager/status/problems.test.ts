import assert from 'node:assert/strict';
import type { ManagerFacts } from '../../../../src/manager/status/cluster-problems.js';
import { judgeService } from '../../../../src/manager/status/judge-service.js';
import { StatusBoard } from '../../../../src/manager/status/status-board.js';
import type { ReasonCode } from '../../../../src/model/reasons/codes.js';
import type {
  CanaryState,
  ServiceInit,
  TaskInit,
  TaskState,
  TaskStatusInit,
  UpdateState,
} from '../../../../src/model/types.js';
import { ScheduledHarness } from '../../../helpers/manager/scheduled-harness.js';

const day_ms = 86_400_000;

describe('the status of a cluster', () => {
  let world: ScheduledHarness;
  beforeEach(() => {
    world = new ScheduledHarness(1, { Orchestration: { TaskHistoryRetentionLimit: 5 } });
    world.addNodes(2);
  });

  const managers = (count: number, lost = 0, hasLeader = true) =>
    new Map(
      Array.from({ length: count }, (_, at) => [
        `m${at}`,
        { leader: hasLeader && at === 0, reachable: at < count - lost },
      ]),
    );
  const problems = (facts: Partial<ManagerFacts> = {}) =>
    new StatusBoard(world.store).report({ managers: managers(3), ...facts }, world.now).Problems;
  const titles = (facts: Partial<ManagerFacts> = {}) =>
    problems(facts).map(({ Severity, Message }) => `${Severity}: ${Message}`);
  const health = (name = 'web') =>
    judgeService({ view: world.store, service: world.service(name), now_ms: world.now }).health;
  const shortages = () =>
    health().Shortages.map(({ Tasks, Message, Remedy }) => `${Tasks}: ${Message}${Remedy && ` | ${Remedy}`}`);
  const amend = (fields: ServiceInit) =>
    world.commit([{ Action: 'update', Service: { ...world.service('web'), ...fields } }]);

  /** A task of `web` as it is now, whatever the leader would make of it. */
  function add(Slot: number, State: TaskState, status: TaskStatusInit = {}, more: TaskInit = {}): string {
    const { ID: ServiceID, SpecVersion, Spec } = world.service('web');
    const ID = `task${world.store.index}`;
    const DesiredState: TaskState = State === 'failed' ? 'shutdown' : 'running';
    const Status = { State, Timestamp: new Date(world.now).toISOString(), ...status };
    const NodeID = State === 'pending' ? '' : 'node1';
    const Task = { ID, ServiceID, SpecVersion, Spec: Spec!.TaskTemplate, Slot, NodeID, DesiredState, Status, ...more };
    world.commit([{ Action: 'create', Task }]);
    return ID;
  }
  const fail = (slot: number, ExitCode: number) => add(slot, 'failed', { ContainerStatus: { ExitCode } });

  it('has no problem while all is well, or on its way', () => {
    world.create('web', 2);
    assert.deepEqual([health().State, titles()], ['starting', []]);
    world.settle();
    assert.deepEqual([health().State, titles()], ['running', []]);
  });

  it('tells how many managers may still fail', () => {
    const detailsOf = (count: number, lost: number) =>
      problems({ managers: managers(count, lost) }).map(({ Severity, Details }) => `${Severity}: ${Details}`)[0];
    assert.equal(detailsOf(1, 0), undefined);
    assert.equal(detailsOf(2, 0), 'warning: If either manager fails, the cluster loses quorum and accepts no changes.');
    assert.equal(detailsOf(3, 1), 'error: If one more manager fails, the cluster loses quorum and accepts no changes.');
    assert.equal(detailsOf(5, 1), 'warning: 1 more manager can fail without loss of quorum.');
    for (const hasLeader of [false, true]) {
      const [problem] = problems({ managers: managers(3, 2, hasLeader) });
      assert.match(`${problem?.Message} ${problem?.Remedy}`, /no leader.* until 2 of 3 are running/);
    }
  });

  it('includes nodes, certificates, backups and versions', () => {
    assert.deepEqual(titles({ rootCertificateEnd_ms: world.now - day_ms }), [
      "error: The cluster's root certificate has expired",
    ]);
    const backup = { since_ms: world.now - 4.2 * day_ms, interval_ms: day_ms, failure: '' };
    assert.deepEqual(titles({ backup }), ['warning: No backup has been created for 4 days']);
    const weekly = { ...backup, interval_ms: 7 * day_ms };
    assert.deepEqual(titles({ backup: weekly }), []);
    assert.deepEqual(titles({ backup: { ...weekly, failure: 'disk full' } }), ['error: The last backup failed']);
    const CertificateExpiry = new Date(world.now + 3.5 * day_ms).toISOString();
    world.commit([{ Action: 'update', Node: { ...world.node('node1'), CertificateExpiry } }]);
    world.addNode('old', { Description: { Engine: { Labels: { 'shoal.version': '0.0.9' } } } });
    world.addNode('lost', { Status: { State: 'down', Reasons: [{ Code: 'engine-failed' }] } });
    assert.deepEqual(titles(), [
      'error: lost is down',
      'warning: Nodes run different versions of Shoal',
      'warning: The certificate of node1 expires in 3 days',
    ]);
    assert.equal(problems()[0]?.Command, 'systemctl status docker');
  });

  it('puts tasks together that wait for the same reason, under one identity however many they are', () => {
    const TaskTemplate = { Placement: { Constraints: ['node.labels.disk==ssd'] } };
    world.create('web', 2, { TaskTemplate });
    world.settle();
    const [alone] = problems();
    world.create('api', 1, { TaskTemplate });
    world.settle();
    assert.deepEqual(titles(), ['error: 3 tasks of api, web cannot be scheduled']);
    const [{ ID, Details, Remedy } = assert.fail()] = problems();
    assert.deepEqual([alone?.ID, ID], ['tasks-waiting:constraint', 'tasks-waiting:constraint']);
    assert.equal(Details, world.tasks('web')[0]?.Status?.Err);
    assert.match(Remedy, /Label a node/);
  });

  it('explains a constraint by what the nodes have now', () => {
    world.setNode('node1', { Labels: { disk: 'hdd' } });
    world.create('web', 1, { TaskTemplate: { Placement: { Constraints: ['node.labels.disk == ssd'] } } });
    world.settle();
    const board = new StatusBoard(world.store);
    world.store.watch(({ changes }) => board.forget(changes));
    const remedy = () => board.judge(world.service('web'), world.now).health.Shortages[0]!.Remedy;
    assert.match(remedy(), /^node.labels.disk == ssd fails on node1 \(hdd\), node2 \(not set\).*\. No node matches/);
    assert.equal(problems()[0]?.Remedy, remedy());
    world.setNode('node1', { Labels: { disk: 'SDD' } });
    assert.match(remedy(), /on node1 \(SDD\)/);
    world.create('api', 1, { TaskTemplate: { Placement: { Constraints: ['node.label.disk==ssd'] } } });
    world.settle();
    assert.match(problems()[0]!.Remedy, /^node.label.disk==ssd fails: nodes have no node.label.disk\./);
  });

  it('blames no constraint while the node that meets it is down', () => {
    world.addNode('third');
    world.addNode('fourth');
    world.setNode('node1', { Labels: { disk: 'ssd' } });
    world.setNodeState('node1', 'down');
    const remedyWith = (name: string, constraint: string) => {
      world.create(name, 1, { TaskTemplate: { Placement: { Constraints: [constraint] } } });
      world.settle();
      return new StatusBoard(world.store).judge(world.service(name), world.now).health.Shortages[0]!.Remedy;
    };
    assert.match(remedyWith('db', 'node.labels.disk==ssd'), /^Nodes are drained, paused or down/);
    assert.match(remedyWith('web', 'node.labels.disk==nvme'), /No node matches/);
  });

  it('blames a constraint that no node meets, although most nodes are drained', () => {
    for (const id of ['third', 'fourth', 'fifth']) {
      world.addNode(id);
      world.setNode(id, { Availability: 'drain' });
    }
    world.setNode('fifth', { Labels: { disk: 'ssd' } });
    world.create('api', 1, { TaskTemplate: { Placement: { Constraints: ['node.labels.disk==nvme'] } } });
    world.create('db', 1, { TaskTemplate: { Placement: { Constraints: ['node.labels.disk==ssd'] } } });
    world.settle();
    const remedyOf = (name: string) =>
      problems().find(({ Message }) => Message === `1 task of ${name} cannot be scheduled`)!.Remedy;
    assert.match(remedyOf('api'), /^node.labels.disk==nvme fails on .*\. No node matches/);
    assert.match(remedyOf('db'), /Activate a node/);
    for (const id of ['node1', 'node2']) world.setNode(id, { Availability: 'drain' });
    world.settle();
    const waiting = problems().find(({ Facts }) => Facts.services === 'api,db');
    assert.match(waiting?.Remedy ?? '', /^Nodes are drained/, 'while all nodes are away, no constraint is the cause');
  });

  it('has an update that cannot get a node, although the service is up', () => {
    world.create('web', 1, { UpdateConfig: { Order: 'start-first' } });
    world.settle();
    world.update('web', ({ TaskTemplate }) =>
      Object.assign(TaskTemplate!, { Placement: { Constraints: ['node.id==x'] } }),
    );
    world.pass(1_000);
    assert.deepEqual([health().IsUp, titles()], [true, ['warning: 1 task of web cannot be scheduled']]);
    assert.match(health().Update?.Progress?.Message ?? '', /^web\.1: waiting for a node: no suitable node/);
  });

  it('takes a service that fails again and again for no sound one right after a start, and for one problem throughout', () => {
    world.create('web', 1);
    for (const _ of [1, 2, 3, 4]) {
      fail(1, 3);
      world.advanceClock(7_000);
    }
    add(1, 'running');
    assert.deepEqual([health().Ready, titles()], [0, ['error: web.1 failed at least 4 times, last with exit code 3']]);
    const [first] = problems();
    const board = new StatusBoard(world.store);
    board.judge(world.service('web'), world.now);
    assert.deepEqual([board.outdated(world.now + 4_999).length, board.outdated(world.now + 5_000).length], [0, 1]);
    world.advanceClock(6_000);
    assert.deepEqual(
      [health().Ready, titles()],
      [1, ['warning: Tasks of web exited at least 4 times within 15 minutes']],
    );
    assert.equal(problems()[0]?.ID, first?.ID);
    world.advanceClock(15 * 60_000);
    fail(1, 3);
    add(1, 'running');
    assert.deepEqual([health().Ready, titles()], [1, []]);
  });

  it('does not count failures of a version that was replaced', () => {
    world.create('web', 1);
    for (const _ of [1, 2, 3, 4]) fail(1, 3);
    world.setImage('web', 'web:2');
    add(1, 'preparing');
    assert.deepEqual([health().State, titles()], ['starting', []]);
  });

  it('has replicas that never arrive', () => {
    world.create('web', 1);
    add(1, 'starting');
    world.advanceClock(9 * 60_000);
    assert.deepEqual(titles(), []);
    world.advanceClock(60_000);
    assert.deepEqual(titles(), ['error: web has been missing replicas for more than 10 minutes']);
  });

  it('advises by the code of a reason, whatever its sentence is', () => {
    world.create('web', 1);
    for (const [state, Code, advice] of [
      ['pending', 'volume-node', /only on the node that has its data/],
      ['pending', 'volumes-apart', /on different nodes/],
      ['pending', 'volume-missing', /disk is mounted/],
      ['pending', 'volume-external', /volume ls/],
      ['pending', 'volume-different', /volume ls/],
      ['pending', 'resources', /reserves more/],
      ['starting', 'volume-in-use', /same volume concurrently/],
      ['rejected', 'volume-missing', /disk is mounted/],
      ['rejected', 'image-unavailable', /image name/],
    ] satisfies [TaskState, ReasonCode, RegExp][]) {
      add(1, state, { Err: 'in the words of another version', Reasons: [{ Code }] });
      assert.match(shortages()[0]!, advice);
      assert.match(shortages()[0]!, /in the words of another version/);
    }
  });

  it('says why replicas are missing, the worst first', () => {
    world.create('web', 6);
    world.setNodeState('node2', 'down');
    add(1, 'preparing');
    add(2, 'preparing');
    add(3, 'running', {}, { NodeID: 'node2' });
    fail(4, 1);
    world.advanceClock(1_000);
    fail(4, 137);
    add(4, 'ready', {}, { DesiredState: 'ready' });
    add(5, 'running');
    amend({ UpdateStatus: { State: 'paused' } });
    assert.deepEqual(shortages(), [
      'web.4: failed 2 times, last with exit code 137 | Look for the cause in its log.',
      '1 task: not started, because the update is paused',
      'web.1, web.2: getting the image on node1',
      'web.3: on node2, which is down | It is replaced on another node.',
    ]);
  });

  it('names the task that stopped an update, also when the named one has left the history', () => {
    world.create('web', 2);
    const culprit = (State: UpdateState, Code?: ReasonCode, task = '') => {
      const Reasons = Code ? [{ Code, Facts: { task } }] : [];
      amend({ UpdateStatus: { State, StartedAt, Message: 'some words', Reasons } });
      return health().Update?.Culprit?.Message ?? health().Update?.Message;
    };
    fail(1, 9);
    world.advanceClock(1_000);
    const StartedAt = new Date(world.now).toISOString();
    assert.equal(culprit('paused', 'task-failed', 'gone'), 'Some words.');
    const named = fail(2, 4);
    world.advanceClock(1_000);
    fail(1, 3);
    assert.equal(culprit('paused', 'task-failed', named), 'web.2 of web:1 failed with exit code 4');
    assert.equal(
      problems().find(({ Code }) => Code === 'update-paused')?.Details,
      'web.2 of web:1 failed with exit code 4',
    );
    assert.equal(culprit('paused', 'task-failed', 'gone'), 'web.1 of web:1 failed with exit code 3');
    assert.equal(culprit('paused', 'by-user'), 'Some words.');
    assert.equal(culprit('updating'), '');
    assert.equal(culprit('updating', 'stop-first'), 'Some words.');
    world.setImage('web', 'web:0');
    assert.equal(culprit('rollback_completed', 'task-failed', 'gone'), 'web.1 of web:1 failed with exit code 3');
    assert.equal(culprit('rollback_completed'), '', 'a user has asked for it');
  });

  it('has canaries that have failed or wait for a user, and a service at its maximum', () => {
    world.declare('web', { 'shoal.scale.max': '5', 'shoal.scale.cpu': '1' });
    world.settle();
    const codesWith = (fields: ServiceInit) => {
      amend(fields);
      return problems().map(({ Code }) => Code);
    };
    const canaries = (State: CanaryState) => ({ State, StableSpec: world.service('web').Spec!.TaskTemplate });
    assert.deepEqual(codesWith({ UpdateStatus: { State: 'updating' }, CanaryStatus: canaries('observing') }), []);
    for (const Reasons of [[{ Code: 'unmeasured' }], [{ Code: 'requests-uncounted' }]]) {
      const fields = {
        CanaryStatus: { ...canaries('observing'), Reasons },
        ScaleStatus: { State: 'unmeasured' as const, Reasons },
      };
      assert.deepEqual(codesWith(fields).sort(), ['canaries-unmeasured', 'load-unmeasured']);
    }
    assert.deepEqual(codesWith({ ScaleStatus: null, CanaryStatus: canaries('passed') }), ['promotion-awaited']);
    assert.deepEqual(codesWith({ UpdateStatus: { State: 'paused' }, CanaryStatus: canaries('failed') }), [
      'canaries-failed',
    ]);
    assert.deepEqual(codesWith({ UpdateStatus: null, ScaleStatus: { State: 'at-maximum' } }), ['at-maximum']);
  });

  it('takes an update for none that a completed run of swarm-cronjob has paused', () => {
    const labels = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '@daily' };
    world.declare('web', labels, {
      TaskTemplate: { ContainerSpec: { Image: 'job' }, RestartPolicy: { Condition: 'none' } },
    });
    const task = add(1, 'complete', {}, { DesiredState: 'shutdown' });
    amend({ UpdateStatus: { State: 'paused', Reasons: [{ Code: 'task-failed', Facts: { task } }] } });
    assert.deepEqual([health().State, health().Update, titles()], ['scheduled', undefined, []]);
  });

  for (const [kind, labels, Mode] of [
    ['a scheduled job', { 'shoal.schedule': '* * * * *' }, { ReplicatedJob: {} }],
    [
      'a service of swarm-cronjob',
      { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '0 * * * * *' },
      { Replicated: { Replicas: 0 } },
    ],
  ] as const) {
    it(`has ${kind} up at each step of its good runs`, () => {
      world.declare('web', labels, {
        Mode,
        TaskTemplate: { ContainerSpec: { Image: 'job' }, RestartPolicy: { Condition: 'none' } },
      });
      const seen = new Set<string>();
      world.store.watch(() => seen.add(health().IsUp ? titles().join() : health().State));
      for (const _ of [1, 2, 3]) {
        world.pass(61_000);
        world.finish(world.running('web')[0]!);
      }
      assert.deepEqual([...seen], ['']);
      world.pass(1);
      assert.equal(health().State, 'scheduled');
    });
  }

  it('judges again only the services that a change bears on', () => {
    for (const name of ['node1', 'node2'])
      world.create(name, 1, { TaskTemplate: { Placement: { Constraints: [`node.id==${name}`] } } });
    world.settle();
    const board = new StatusBoard(world.store);
    world.store.watch(({ changes }) => board.forget(changes));
    const judge = () => ['node1', 'node2'].map((name) => board.judge(world.service(name), world.now));
    const before = judge();
    world.setNodeState('node2', 'down');
    assert.deepEqual(
      judge().map((one, at) => [one === before[at], one.health.IsUp]),
      [
        [true, true],
        [false, false],
      ],
    );
  });
});
