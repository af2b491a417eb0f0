import assert from 'node:assert/strict';
import { labelledHttpPorts } from '../../../../../src/features/https/publishing/labelled-ports.js';
import { httpRoutesOf } from '../../../../../src/features/https/routes/http-routes.js';
import { missingPortProblems } from '../../../../../src/features/https/status/missing-ports.js';
import { RoutePublisher } from '../../../../../src/manager/dispatcher/publishing/route-publisher.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { httpBackendID, httpTargetsOf } from '../../../../../src/model/service/http-backends.js';
import type { ServiceSpecInit, Task } from '../../../../../src/model/types.js';
import { DesiredRoutes } from '../../../../../src/network/routes/desired-routes.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

const routeTo = (port: number) => ({ 'shoal.http.host': 'web.test', 'shoal.http.port': String(port) });

describe('the tasks behind an HTTP route', () => {
  let world: ReconcileHarness;
  let node: DesiredRoutes;
  let publisher: RoutePublisher;
  /** Whether nodes forward a port to a container that was created without it. */
  let forwards: boolean;
  const createdWith = new Map<string, number[]>();

  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(2);
    forwards = true;
    createdWith.clear();
    node = new DesiredRoutes();
    publisher = new RoutePublisher(world.store);
    world.store.watch((commit) => publisher.recordCommit(commit));
  });

  /** As nodes do it; see node-ports.test.ts. */
  function reportAddresses(task: Task): void {
    const wanted = httpTargetsOf(task);
    if (!createdWith.has(task.ID)) createdWith.set(task.ID, wanted);
    const lacking = wanted.filter((port) => !forwards && !createdWith.get(task.ID)!.includes(port));
    const address = {
      Protocol: 'tcp',
      Host: '10.0.0.1',
      LocalOnly: true,
      ContainerAddress: forwards ? '10.9.0.2' : '',
    };
    const Addresses = wanted
      .filter((port) => !lacking.includes(port))
      .map((TargetPort) => ({ ...address, TargetPort, Port: 61_000 + TargetPort }));
    world.report(task, 'running', { Addresses, ...(lacking.length > 0 && { Lacking: { Ports: lacking } }) });
  }

  /** `<image>:<port of the container>` of each endpoint that a proxy has for the route now. */
  function served(): string[] {
    const changes = publisher.takeChanges();
    if (changes) node.applyMessage(complete('Routes', changes));
    const { ID, Spec } = world.service('web');
    const backend = node.backends.get(httpBackendID(ID, Number(Spec!.Labels['shoal.http.port'])));
    return (backend?.Endpoints ?? [])
      .map(({ TaskID, Port, TargetPort = backend!.TargetPort }) => {
        assert.equal(Port, 61_000 + TargetPort);
        return `${world.images([world.store.get('Task', TaskID)!])}:${TargetPort}`;
      })
      .sort();
  }

  /** Calls `check` after every step of the leader and of the nodes. */
  function play(check: (endpoints: string[]) => void = () => {}, rounds = 30): void {
    for (let round = 0; round < rounds; round++) {
      check(served());
      world.plan();
      check(served());
      world.runWorkers();
      for (const task of world.running('web')) reportAddresses(task);
      world.advanceClock(1_000);
    }
  }

  const ids = () => world.running('web').map(({ ID }) => ID);
  const start = (spec: ServiceSpecInit) => {
    world.create('web', 3, spec);
    play();
    return ids();
  };
  const relabel = (labels: Record<string, string>, image?: string) =>
    world.update('web', (spec) => {
      spec.Labels = labels;
      if (image) spec.TaskTemplate!.ContainerSpec!.Image = image;
    });
  const thrice = (text: string) => [text, text, text];

  it('are in a backend that is not among the published ports, nor in a port field of the service', () => {
    start({ Labels: routeTo(80) });
    assert.deepEqual(served(), thrice('web:1:80'));
    assert.deepEqual([node.routes.size, world.service('web').Endpoint], [0, null]);
    assert.deepEqual(world.running('web')[0]!.Spec!.EndpointPorts, []);
    world.removeService('web');
    node.applyMessage(complete('Routes', publisher.takeChanges()!));
    assert.equal(node.backends.size, 0);
  });

  it('run on when the route is added, gets another port and is removed', () => {
    const before = start({});
    assert.equal(world.running('web')[0]!.Http, undefined);
    relabel(routeTo(80));
    play();
    assert.deepEqual(served(), thrice('web:1:80'));
    relabel(routeTo(81));
    play((endpoints) => assert.equal(endpoints.length, 3));
    assert.deepEqual(served(), thrice('web:1:81'));
    relabel({});
    play();
    assert.deepEqual([ids(), world.service('web').UpdateStatus], [before, null]);
    assert.deepEqual(world.running('web').flatMap(httpTargetsOf), []);
  });

  it('serve at the former port while an update is paused that changed nothing but the port', () => {
    const checked = { 'shoal.listen': 'required' };
    const moveTo = (port: number, more = {}) => {
      relabel({ ...routeTo(port), ...checked, ...more });
      play(undefined, 2);
      const Listening = { Ports: [80], Closed: [port], Sockets: ['0.0.0.0:80'], WaitedMilliseconds: 60_000 };
      for (const task of world.running('web'))
        world.report(task, 'running', { Addresses: task.Status!.Addresses, Listening });
      served();
      for (let round = 0; round < 3; round++) world.plan();
      assert.equal(world.service('web').UpdateStatus?.State, 'paused');
      return served();
    };
    start({ Labels: { ...routeTo(80), ...checked } });
    assert.deepEqual(moveTo(81), thrice('web:1:80'));
    relabel({ ...routeTo(80), ...checked });
    play();
    assert.deepEqual(moveTo(82, { 'shoal.http.path': '/other' }), thrice('web:1:82'));
  });

  it("do not return to a port that was guarded when the change of another route's port fails", () => {
    const otherAt = (port: number) => ({
      'shoal.listen': 'required',
      'shoal.http.routes.other.host': 'other.test',
      'shoal.http.routes.other.port': String(port),
    });
    start({ Labels: { ...routeTo(90), 'shoal.http.allow': '10.0.0.0/8', ...otherAt(70) } });
    relabel({ ...routeTo(80), ...otherAt(70) });
    play();
    relabel({ ...routeTo(80), ...otherAt(71) });
    play(undefined, 2);
    const Listening = { Ports: [70, 90], Closed: [71, 80], Sockets: ['0.0.0.0:70'], WaitedMilliseconds: 60_000 };
    for (const task of world.running('web'))
      world.report(task, 'running', { Addresses: task.Status!.Addresses, Listening });
    for (let round = 0; round < 3; round++) world.plan();
    assert.equal(world.service('web').UpdateStatus?.State, 'paused');
    assert.deepEqual(served(), thrice('web:1:80'));
  });

  it("run on when Traefik's labels are switched on", () => {
    const before = start({
      Labels: {
        'traefik.enable': 'true',
        'traefik.http.routers.web.rule': 'Host(`web.test`)',
        'traefik.http.services.web.loadbalancer.server.port': '3000',
      },
    });
    assert.equal(node.backends.size, 0);
    const cluster = world.store.cluster()!;
    const Spec = { ...cluster.Spec, Labels: { 'shoal.http.labels': 'traefik' } };
    world.commit([{ Action: 'update', Cluster: { ...cluster, Spec } }]);
    play();
    assert.equal(node.backends.get(httpBackendID(world.service('web').ID, 3000))?.Endpoints.length, 3);
    assert.deepEqual(ids(), before);
  });

  it('are replaced one at a time where no port can be forwarded, and serve at the former port until then', () => {
    forwards = false;
    start({ Labels: routeTo(80) });
    world.setImage('web', 'web:2'); // so that they are successors of the present version
    play();
    const before = ids();
    relabel(routeTo(81));
    play((endpoints) => assert.ok(endpoints.length >= 2, `${endpoints}`));
    assert.deepEqual(served(), thrice('web:2:81'));
    assert.deepEqual(
      ids().filter((id) => before.includes(id)),
      [],
    );
    assert.deepEqual([world.service('web').UpdateStatus?.State, world.tasks('web').length], ['completed', 9]);
  });

  it('keep the port of their image through an update that changes both, and its rollback', () => {
    start({ Labels: routeTo(80), UpdateConfig: { Parallelism: 1, Order: 'start-first' } });
    const seen = new Set<string>();
    const check = (endpoints: string[]) => {
      assert.ok(endpoints.length >= 2, `${endpoints}`);
      for (const one of endpoints) seen.add(one);
    };
    relabel(routeTo(81), 'web:2');
    play(check, 3);
    assert.deepEqual([...new Set(served())], ['web:1:80', 'web:2:81']);
    world.rollBack('web');
    play(check);
    assert.deepEqual(served(), thrice('web:1:80'));
    assert.deepEqual([...seen], ['web:1:80', 'web:2:81']);
  });

  it('get the former port when they replace a stable task while canaries are observed', () => {
    const canary = { 'shoal.canary.replicas': '1', 'shoal.canary.promote': 'manual' };
    start({ Labels: { ...routeTo(80), ...canary } });
    relabel({ ...routeTo(81), ...canary }, 'web:2');
    play();
    const stable = world.running('web').find(({ Spec }) => Spec?.ContainerSpec?.Image === 'web:1')!;
    world.report(stable, 'failed');
    play();
    assert.deepEqual(served(), ['web:1:80', 'web:1:80', 'web:2:81']);
    const [backend] = node.backends.values();
    assert.deepEqual([backend!.CountsTraffic, backend!.Canaries?.TaskIDs.length], [true, 1]);
  });

  it('do not stand in with the port of another route', () => {
    const admin = { 'shoal.http.routes.admin.path': '/admin', 'shoal.http.routes.admin.port': '90' };
    start({ Labels: { ...routeTo(80), ...admin } });
    relabel({ ...routeTo(81), ...admin, 'shoal.http.routes.admin.port': '81' }, 'web:2');
    assert.deepEqual(served(), []);
    assert.deepEqual(
      [...labelledHttpPorts(world.service('web'), world.store.cluster()).values()],
      [{ Port: 81 }, { Port: 81 }],
    );
  });

  const problems = () =>
    missingPortProblems(world.store, httpRoutesOf(world.store)).map(({ Message, Details }) => `${Message}: ${Details}`);

  it('are no problem while their node has not yet reported an address', () => {
    start({ Labels: routeTo(80) });
    assert.deepEqual(problems(), []);
    const task = world.running('web')[0]!;
    world.report(task, 'running', { Addresses: [] });
    assert.deepEqual(problems(), []); // as just after the route was added
  });

  it('are a problem while the update is paused that would give them the port', () => {
    forwards = false;
    start({});
    world.taskOutcome = () => 'rejected';
    relabel(routeTo(80));
    play();
    assert.match(problems().join(), /cannot reach 3 tasks of web: .* a rolling update replaces the tasks/);
  });
});
