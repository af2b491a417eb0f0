import assert from 'node:assert/strict';
import { CanaryController } from '../../../../src/features/canaries/controller.js';
import { failMoreOften } from '../../../../src/features/canaries/failure-rates.js';
import { AssignmentLedger } from '../../../../src/manager/dispatcher/publishing/assignments.js';
import { previewChange } from '../../../../src/manager/dry-run/preview.js';
import { noLoad, type RequestCounts } from '../../../../src/manager/usage/service-load.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { seededRandom } from '../../../../src/model/random.js';
import { isUpToDate } from '../../../../src/model/service/background-writes.js';
import type { ServiceSpecInit } from '../../../../src/model/types.js';
import { validateServiceLabels } from '../../../../src/model/validate/labels.js';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';

describe('canaries', () => {
  let cluster: ReconcileHarness;
  let controller: CanaryController;
  let tasks: Map<string, RequestCounts>;
  const newLeader = () => {
    tasks = new Map();
    controller = new CanaryController({ of: () => ({ ...noLoad, tasks }) });
  };
  beforeEach(() => {
    cluster = new ReconcileHarness();
    cluster.addNodes(2);
    newLeader();
  });
  const status = () => cluster.service('web').CanaryStatus!;
  const images = () => cluster.images(cluster.running()).join(' ');
  const start = (replicas: number, spec: ServiceSpecInit = {}) => {
    cluster.create('web', replicas, { ...spec, Labels: { 'shoal.canary.replicas': '1', ...spec.Labels } });
    cluster.settle();
  };
  /** Each task gets `rate` requests a second. */
  const pass = (seconds: number, rate = 0) => {
    for (let second = 0; second < seconds; second++) {
      cluster.settleNow();
      for (const { ID } of cluster.running())
        tasks.set(ID, { requests: (tasks.get(ID)?.requests ?? 0) + rate, failed: 0 });
      for (const transaction of controller.plan(cluster.store, cluster.now).transactions) cluster.apply(transaction);
      cluster.advanceClock(1_000);
    }
  };
  const deploy = (image = 'web:2') => {
    cluster.setImage('web', image);
    pass(1);
  };

  it('run beside the only replica with start-first, which is not restarted by a rollback', () => {
    start(1, { UpdateConfig: { Order: 'start-first' } });
    const [stable] = cluster.running();
    deploy();
    assert.equal(images(), 'web:1 web:2');
    cluster.rollBack('web');
    cluster.settle();
    assert.deepEqual([status().State, cluster.running()], ['cancelled', [stable]]);
  });

  it('leave one replica as it is with stop-first, also when the service is scaled down', () => {
    start(3, { Labels: { 'shoal.canary.replicas': '5' } });
    deploy();
    assert.equal(images(), 'web:1 web:2 web:2');
    cluster.scale('web', 2);
    pass(1);
    assert.equal(images(), 'web:1 web:2');
  });

  it('are observed anew when their version returns after a later one has failed', () => {
    start(2);
    deploy();
    cluster.taskOutcome = () => 'rejected';
    deploy('web:3');
    assert.deepEqual([status().State, images()], ['failed', 'web:1 web:2']);
    cluster.taskOutcome = () => 'running';
    deploy();
    assert.deepEqual([status().State, cluster.service('web').UpdateStatus?.State], ['observing', 'updating']);
  });

  it('pass by their health alone where no request comes', () => {
    start(2);
    deploy();
    pass(58);
    assert.equal(images(), 'web:1 web:2');
    pass(10);
    assert.deepEqual([images(), cluster.service('web').UpdateStatus?.State], ['web:2 web:2', 'completed']);
  });

  it('wait for as many requests as were asked for, counted across leaders', () => {
    start(2, { Labels: { 'shoal.canary.min-requests': '100' } });
    deploy();
    pass(80, 1);
    assert.equal(status().Message, 'waiting until the canaries have received 100 requests');
    newLeader();
    pass(35, 1);
    assert.equal(images(), 'web:2 web:2');
  });

  for (const [what, Labels, State] of [
    ['wait, and fail by their first request,', {}, 'failed'],
    ['pass with a minimum of 0 requests', { 'shoal.canary.min-requests': '0' }, 'promoted'],
    ['pass with a share of 0%', { 'shoal.canary.share': '0%' }, 'promoted'],
  ] as const) {
    it(`${what} if clients keep their connections to the other tasks`, () => {
      start(2, { Labels });
      deploy();
      pass(5);
      const [canary = ''] = status().TaskIDs;
      tasks.set(cluster.running().find(({ ID }) => ID !== canary)!.ID, { requests: 2_000, failed: 0 });
      pass(70);
      if (State === 'failed') assert.equal(status().Reasons[0]?.Code, 'canaries-bypassed');
      tasks.set(canary, { requests: 1, failed: 1 });
      controller.plan(cluster.store, cluster.now).transactions.map((one) => cluster.apply(one));
      assert.equal(status().State, State);
    });
  }

  it('pass without traffic though requests from before their start are reported late', () => {
    start(2);
    deploy();
    pass(1);
    tasks.set(cluster.running().find(({ ID }) => !status().TaskIDs.includes(ID))!.ID, { requests: 2_000, failed: 0 });
    pass(70);
    assert.deepEqual([status().State, status().OtherRequests], ['promoted', 2_000]);
  });

  it('are observed anew if no node has reported meanwhile', () => {
    start(2);
    let silentNodes = ['node1', 'node2'];
    controller = new CanaryController({ of: () => ({ ...noLoad, silentNodes }) });
    deploy();
    pass(90);
    assert.deepEqual([status().State, status().Message], ['observing', 'waiting for nodes to report their requests']);
    silentNodes = [];
    pass(60);
    assert.equal(status().State, 'observing');
    pass(1);
    assert.equal(status().State, 'promoted');
  });

  it('are not promoted by traffic whose requests were not counted, not by the next leader either', () => {
    start(2);
    controller = new CanaryController({
      of: () => ({ ...noLoad, connectionsOnly: tasks, connectionsOnlyNodes: ['node2'] }),
    });
    deploy();
    pass(70); // connections stay open, and no new one comes
    newLeader();
    pass(70);
    const [{ Code, NodeIDs } = assert.fail()] = status().Reasons;
    assert.deepEqual([status().State, Code, NodeIDs], ['observing', 'requests-uncounted', ['node2']]);
    pass(4, 5);
    assert.equal(status().State, 'promoted');
  });

  for (const failing of ['tasks', 'connectionsOnly']) {
    it(`fail by ${failing === 'tasks' ? 'a few counted requests among many uncounted ones' : 'refusals on a node that counts only connections'}`, () => {
      start(2);
      let failed = 0;
      const bad = () => new Map([[status().TaskIDs[0]!, { requests: ++failed, failed }]]);
      controller = new CanaryController({ of: () => ({ ...noLoad, connectionsOnly: tasks, [failing]: bad() }) });
      deploy();
      pass(10, 1_000);
      assert.equal(status().State, 'failed');
    });
  }

  it('are not promoted while a user has paused the update', () => {
    start(2);
    deploy();
    cluster.commit([{ Action: 'update', Service: { ...cluster.service('web'), UpdateStatus: { State: 'paused' } } }]);
    pass(90);
    assert.equal(status().State, 'observing');
  });

  it('stop an update whose image is missing, whatever its failure action, and cost no replica', () => {
    start(2, { UpdateConfig: { FailureAction: 'continue', MaxFailureRatio: 1 } });
    cluster.taskOutcome = ({ Spec }) => (Spec?.ContainerSpec?.Image === 'web:2' ? 'rejected' : 'running');
    deploy();
    assert.match(cluster.service('web').UpdateStatus!.Message, /^update paused due to failed canaries: task \w+ ended/);
    assert.equal(images(), 'web:1 web:1');
    deploy('web:3');
    assert.deepEqual([status().State, images()], ['observing', 'web:1 web:3']);
  });

  it('end when the stable spec is deployed again, or their label is removed', () => {
    start(2);
    deploy();
    deploy('web:1');
    assert.deepEqual([status().State, images()], ['cancelled', 'web:1 web:1']);
    deploy();
    cluster.update('web', (spec) => Object.assign(spec, { Labels: {} }));
    cluster.settle();
    assert.equal(images(), 'web:2 web:2');
  });

  it('are not promoted while the service is scaled to zero, and are tried once it is scaled up', () => {
    start(3);
    deploy();
    cluster.scale('web', 0);
    pass(3600);
    assert.equal(status().State, 'starting');
    cluster.scale('web', 2);
    pass(1);
    assert.deepEqual([status().State, images().split(' ').sort()], ['observing', ['web:1', 'web:2']]);
  });

  it('that have failed do not come back when the service is scaled to zero and up again', () => {
    start(1, { UpdateConfig: { Order: 'start-first' } });
    cluster.taskOutcome = ({ Spec }) => (Spec?.ContainerSpec?.Image === 'web:2' ? 'rejected' : 'running');
    deploy();
    for (const replicas of [0, 1]) {
      cluster.scale('web', replicas);
      pass(1);
    }
    assert.deepEqual([status().State, images()], ['failed', 'web:1']);
  });

  it('get connections again if their spec returns before a rollback has replaced them', () => {
    start(3, { Labels: { 'shoal.canary.replicas': '2' }, RollbackConfig: { Parallelism: 1, Delay: 60e9 } });
    deploy();
    cluster.rollBack('web');
    pass(1);
    assert.equal(images(), 'web:1 web:1 web:2');
    deploy();
    assert.deepEqual(
      cluster.running().filter(({ ID }) => status().TaskIDs.includes(ID)),
      [],
    );
  });

  it('outdate the version that a client has read by their verdict, not by their start or their counts', () => {
    start(2);
    cluster.setImage('web', 'web:2');
    const read = cluster.service('web').Version!.Index;
    pass(30, 1);
    assert.ok(status().Requests > 0 && isUpToDate(cluster.service('web'), read));
    pass(40, 1);
    assert.equal(isUpToDate(cluster.service('web'), read), false);
  });

  for (const FailureAction of ['pause', 'rollback']) {
    it(`outdate it by failing, and not by what follows, with the action ${FailureAction}`, () => {
      start(2, { UpdateConfig: { FailureAction } });
      cluster.taskOutcome = ({ Spec }) => (Spec?.ContainerSpec?.Image === 'web:2' ? 'rejected' : 'running');
      cluster.setImage('web', 'web:2');
      const readBefore = cluster.service('web').Version!.Index;
      cluster.planAll();
      cluster.report(cluster.store.get('Task', status().TaskIDs[0]!)!, 'rejected');
      cluster.plan();
      const readAfter = cluster.service('web').Version!.Index;
      assert.equal(status().State, 'failed');
      pass(10);
      const service = cluster.service('web');
      assert.ok(service.Version!.Index > readAfter, 'nothing has followed');
      assert.deepEqual([isUpToDate(service, readBefore), isUpToDate(service, readAfter)], [false, true]);
    });
  }

  for (const [image, previous, expected] of [
    ['web:2', 'web:1', 'new'],
    ['other.example/web:2', 'web:1', 'old'],
    ['other.example/web:2', 'third.example/web:1', ''],
  ] as const) {
    it(`of ${image} after ${previous} leave stable tasks the newest login for their own registry`, () => {
      start(2);
      cluster.setImage('web', previous);
      deploy(image);
      cluster.commit([
        { Action: 'update', Service: { ...cluster.service('web'), RegistryAuth: 'new', PreviousRegistryAuth: 'old' } },
      ]);
      const logins = cluster
        .running()
        .map(({ ID, NodeID, Spec }) => [
          Spec?.ContainerSpec?.Image,
          new AssignmentLedger(NodeID, () => false).changes(cluster.store, [ID]).Tasks?.[0]?.RegistryAuth,
        ]);
      assert.deepEqual(Object.fromEntries(logins), { 'web:1': expected, [image]: 'new' });
    });
  }

  it('that wait for a job do not hold up new tasks of the stable spec', () => {
    start(2);
    cluster.create('migrate', 1, { TaskTemplate: { Placement: { Constraints: ['node.id==none'] } } });
    cluster.update('web', (spec) => Object.assign(spec.Labels!, { 'shoal.depends-on': 'migrate:completed' }));
    deploy();
    cluster.scale('web', 3);
    pass(1);
    assert.deepEqual([status().State, images()], ['starting', 'web:1 web:1 web:1']);
  });

  it('keep the secrets of the stable spec from being removed', () => {
    cluster.commit([{ Action: 'create', Secret: { ID: 'key', Spec: { Name: 'key' } } }]);
    start(2, { TaskTemplate: { ContainerSpec: { Image: 'web:1', Secrets: [{ SecretID: 'key' }] } } });
    cluster.update('web', (spec) => Object.assign(spec.TaskTemplate!.ContainerSpec!, { Secrets: [] }));
    pass(1);
    assert.throws(() => cluster.commit([{ Action: 'remove', Kind: 'Secret', ID: 'key' }]), /in use/);
  });

  for (const [promote, actions, warnings] of [
    ['auto', 'replace replace', []],
    ['manual', 'replace keep', ['the update of web would wait until you promote its canaries']],
  ] as const) {
    it(`are part of a dry run with ${promote} promotion`, async () => {
      start(2, { Labels: { 'shoal.canary.promote': promote } });
      const Service = complete('Service', cluster.service('web'));
      Service.Spec!.TaskTemplate!.ForceUpdate = 1;
      const preview = await previewChange(cluster.store, [{ Action: 'update', Service }], cluster.now, cluster.random);
      assert.deepEqual([preview.Tasks.map(({ Action }) => Action).join(' '), preview.Warnings], [actions, warnings]);
    });
  }

  it('are rarely failed by chance, and nearly always for a rate that is clearly worse', () => {
    const random = seededRandom(1);
    const failures = (requests: number, percent: number) =>
      Array.from({ length: requests }).filter(() => random.below(100) < percent).length;
    const failedOf200 = (own: number, others: number) =>
      Array.from({ length: 200 }).filter(() => {
        const counts = {
          Requests: 100,
          FailedRequests: failures(100, own),
          OtherRequests: 900,
          OtherFailedRequests: failures(900, others),
        };
        return failMoreOften(counts, 0.01, 'final');
      }).length;
    for (const percent of [1, 5, 30]) assert.ok(failedOf200(percent, percent) <= 10, `${percent}%`);
    assert.ok(failedOf200(10, 0) >= 195);
  });

  it('are compared with an error rate of zero if no other task has served a request', () => {
    const alone = { Requests: 1_000, OtherRequests: 0, OtherFailedRequests: 0 };
    assert.equal(failMoreOften({ ...alone, FailedRequests: 200 }, 0.01, 'final'), true);
    assert.equal(failMoreOften({ ...alone, FailedRequests: 5 }, 0.01, 'final'), false);
  });

  it('refuse wrong labels by name, with what is allowed', () => {
    const check =
      (labels: object, Mode: object = { Replicated: {} }) =>
      () =>
        validateServiceLabels(
          'Spec',
          complete('ServiceSpec', { Mode, Labels: { 'shoal.canary.replicas': '1', ...labels } }),
        );
    const wrong = {
      replicas: '-1',
      share: '0.5',
      duration: '60',
      tolerance: '0.01',
      'min-requests': 'many',
      promote: 'yes',
      weight: '5',
    };
    for (const [option, value] of Object.entries(wrong)) {
      assert.throws(check({ [`shoal.canary.${option}`]: value }), new RegExp(`"shoal.canary.${option}".*expected`));
    }
    assert.throws(check({}, { Global: {} }), /needs the mode replicated/);
  });
});
