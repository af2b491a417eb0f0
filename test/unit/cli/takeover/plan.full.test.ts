import assert from 'node:assert/strict';
import {
  awaitedNodes,
  confirmationProblems,
  rollbackProblems,
  takeoverProblems,
} from '../../../../src/features/migration/takeover/checks.js';
import { type Clusters, groupServices } from '../../../../src/features/migration/takeover/groups.js';
import { startPlaceholders } from '../../../../src/features/migration/takeover/placeholders.js';
import {
  planConfirmation,
  planTakeover,
  planTakeoverRollback,
  selectGroups,
  type TakeoverOptions,
} from '../../../../src/features/migration/takeover/plan.js';
import { firstSteps, type TakeoverStep } from '../../../../src/features/migration/takeover/step.js';
import type { ServiceSpec } from '../../../../src/model/api-types.js';
import { SimulatedTakeover } from '../../../helpers/simulated-takeover.js';

function service(
  Name: string,
  mode: number | ServiceSpec['Mode'],
  networks: string[],
  { mount = '', port = '' } = {},
): ServiceSpec {
  const Mounts = mount ? [{ Type: mount.startsWith('/') ? 'bind' : 'volume', Source: mount }] : [];
  return {
    Name,
    Labels: {},
    Mode: typeof mode === 'number' ? { Replicated: { Replicas: mode } } : mode,
    EndpointSpec: { Ports: port ? [{ PublishMode: port, PublishedPort: 8000 + Name.length }] : [] },
    TaskTemplate: { ContainerSpec: { Image: 'app:1', Mounts }, Networks: networks.map((Target) => ({ Target })) },
  };
}

const agent = service('agent', { Global: {} }, [], { port: 'host' });
const api = service('api', 2, ['front', 'back'], { port: 'ingress' });
const db = service('db', 1, ['back'], { mount: 'data' });
const files = service('files', 4, ['back'], { mount: '/srv/files' });
const index = service('index', 3, ['back'], { mount: 'index-{{.Task.Slot}}' });
const job = service('job', { ReplicatedJob: {} }, ['back']);
const web = service('web', 2, ['front'], { port: 'host' });
const specs = [agent, api, db, files, index, job, web];

const defaults: TakeoverOptions = { names: [], stopFirst: [], socketMount: '/run/shoal.sock' };
const forwardWith = (changes: Partial<TakeoverOptions>) => (clusters: Clusters) => {
  const options = { ...defaults, ...changes };
  return firstSteps([
    () => startPlaceholders(clusters, selectGroups(clusters, options)),
    () => planTakeover(clusters, options),
  ]);
};
const forward = forwardWith({});
const back = (clusters: Clusters) => planTakeoverRollback(clusters, defaults);
const texts = (steps: TakeoverStep[]) => steps.map(({ subject, text }) => `${subject}: ${text}`).join('\n');
const finish = (world: SimulatedTakeover, plan: typeof back) => assert.equal(texts(world.run(plan)), '');
const problems = (world: SimulatedTakeover) =>
  takeoverProblems(world.read(), groupServices(world.read()).flat()).join('\n');

/** With what must hold at every moment. */
function watchedWorld(): SimulatedTakeover {
  const world = new SimulatedTakeover(specs);
  const { docker, shoal } = world;
  world.check = () => {
    for (const name of ['agent', 'db', 'files', 'index', 'web']) {
      for (const { NodeID } of docker.containers(name))
        assert.ok(!shoal.containers(name).some((task) => task.NodeID === NodeID), `${name} runs twice on ${NodeID}`);
    }
    for (const name of ['agent', 'api', 'files', 'web'])
      assert.ok(docker.serving(name).length + shoal.serving(name).length > 0, `${name} does not answer`);
    for (const cluster of [docker, shoal]) {
      for (const { Slot = 0, NodeID, ServiceID } of [...cluster.containers('db'), ...cluster.containers('index')])
        assert.equal(NodeID, 'abc'[Slot - 1], `${ServiceID}.${Slot} is not with its data in ${cluster.side}`);
      if (cluster.serving('web').length > 0) assert.ok(cluster.serving('api').length > 0, 'web does not reach api');
    }
    assert.equal(shoal.containers('job').length, 0);
  };
  return world;
}

function assertAllRunIn(world: SimulatedTakeover, side: 'docker' | 'shoal'): void {
  assert.deepEqual(
    specs.map(({ Name = '' }) => world[side].serving(Name).length),
    [3, 2, 1, 4, 3, 0, 2],
  );
  assert.deepEqual(world[side === 'docker' ? 'shoal' : 'docker'].services, []);
  assert.equal(world[side].services.length, specs.length);
  for (const spec of specs.filter((one) => one !== job)) assert.deepEqual(world[side].service(spec.Name!).Spec, spec);
}

/** Calls `then` with a world for each step after which `plan` can be interrupted. */
function afterEachStep(create: () => SimulatedTakeover, plan: typeof back, then: (world: SimulatedTakeover) => void) {
  for (let steps = 1; steps < 400; steps++) {
    const world = create();
    const isDone = world.run(plan, steps).length === 0;
    then(world);
    if (isDone) return;
  }
  assert.fail('the plan does not end');
}

function movedWorld(): SimulatedTakeover {
  const world = watchedWorld();
  finish(world, forward);
  return world;
}

function takeOverAndConfirm(world: SimulatedTakeover): void {
  assert.equal(problems(world), '');
  finish(world, forward);
  assert.deepEqual(confirmationProblems(world.read()), []);
  finish(world, planConfirmation);
  assertAllRunIn(world, 'shoal');
}

function rollBack(world: SimulatedTakeover): void {
  finish(world, back);
  assertAllRunIn(world, 'docker');
}

describe('the plan of a takeover', function () {
  this.timeout(120_000);

  it('moves services together that share a network or data, also through others', () => {
    const world = new SimulatedTakeover([agent, api, db, job, web, service('backup', 1, [], { mount: 'data' })]);
    assert.deepEqual(
      groupServices(world.read()).map((group) => group.map(({ name, method }) => `${name} ${method}`)),
      [['agent ports'], ['api overlap', 'backup data', 'db data', 'job job', 'web ports']],
    );
  });

  it('is resumed after any step', () => afterEachStep(watchedWorld, forward, takeOverAndConfirm));
  it('is given up after any step', () => afterEachStep(watchedWorld, forward, rollBack));
  it('resumes the way back after any step', () => afterEachStep(movedWorld, back, rollBack));
  it('goes forward again after any step of the way back', () => afterEachStep(movedWorld, back, takeOverAndConfirm));

  it('resumes the confirmation after any step, and does not go back from there', () => {
    afterEachStep(movedWorld, planConfirmation, (world) => {
      if (world.docker.services.length > 0) assert.match(rollbackProblems(world.read()).join(), /is confirmed/);
      assert.deepEqual(confirmationProblems(world.read()), []);
      finish(world, planConfirmation);
      assertAllRunIn(world, 'shoal');
      assert.deepEqual(world.shoal.service('api').PreviousSpec, api);
    });
  });

  it('goes on without a node that dies after any step', () => {
    afterEachStep(
      () => new SimulatedTakeover([agent, api, db, web]),
      forward,
      (world) => {
        world.setState('b', 'down');
        finish(world, forward);
        world.shoal.tick();
        world.shoal.tick();
        assert.deepEqual(
          ['agent', 'api', 'db', 'web'].map((name) => world.shoal.serving(name).length),
          [2, 2, 1, 2],
        );
      },
    );
  });

  it('waits for a dead node on which a task with data may still run', () => {
    const world = new SimulatedTakeover([db]);
    while (world.docker.serving('db').length > 0) world.run(forward, 1);
    world.setState('a', 'down');
    assert.match(texts(world.run(forward)), /^db: waiting for a, .* docker node rm --force a$/);
    assert.deepEqual(world.shoal.containers('db'), []);
    world.setState('a', 'ready');
    finish(world, forward);
    assert.equal(world.shoal.serving('db')[0]?.NodeID, 'a');
  });

  it('accepts the loss of data in its advice to remove a dead node of Shoal', () => {
    const world = new SimulatedTakeover([db]);
    finish(world, forward);
    while (world.shoal.serving('db').length > 0) world.run(back, 1);
    world.setState('a', 'down');
    assert.match(texts(world.run(back)), / shoal node rm --force --accept-data-loss a$/);
  });

  it('says that a lost manager must be demoted before it is removed', () => {
    const world = new SimulatedTakeover([db]);
    while (world.docker.serving('db').length > 0) world.run(forward, 1);
    world.setState('a', 'down');
    world.docker.nodes[0]!.Spec!.Role = 'manager';
    assert.match(texts(world.run(forward)), /is lost: docker node demote a && docker node rm --force a$/);
  });

  it('names a dead node with data beforehand, until the service has moved', () => {
    const world = new SimulatedTakeover([api, db]);
    const awaited = () => awaitedNodes(world.read(), groupServices(world.read()).flat());
    const host = world.docker.serving('db')[0]!.NodeID!;
    assert.deepEqual(awaited(), []);
    while (world.docker.serving('db').length > 0) world.run(forward, 1);
    world.setState(host, 'down');
    assert.deepEqual(awaited(), [`node ${host}: it is down in Docker Swarm and has the data of db`]);
    world.setState(host, 'ready');
    finish(world, forward);
    world.setState(host, 'down');
    assert.deepEqual(awaited(), []);
  });

  it('makes the late request of a killed command fail once it has turned back', () => {
    const world = new SimulatedTakeover([db]);
    let next: TakeoverStep[] = [];
    while (!texts(next).includes('starting in Shoal')) next = world.run(forward, 1);
    while (world.docker.containers('db').length === 0) world.run(back, 1);
    assert.throws(() => world.apply(next[0]!), /out of sequence/);
  });

  for (const name of ['api', 'db', 'web']) {
    it(`says why ${name} does not start here, and finds the way back`, () => {
      const world = watchedWorld();
      world.shoal.broken = [name];
      assert.match(texts(world.run(forward)), new RegExp(`^${name}: 0 of . tasks run in Shoal \\(No such image\\)`));
      if (name === 'api') assert.equal(world.docker.serving('db').length, 1);
      assert.match(confirmationProblems(world.read()).join(), /it has not moved/);
      rollBack(world);
    });
  }

  it('never runs a service of --stop-first in both clusters, on the way back neither', () => {
    const world = new SimulatedTakeover([api]);
    world.check = () => assert.equal(world.docker.containers('api').length * world.shoal.containers('api').length, 0);
    finish(world, forwardWith({ stopFirst: ['api'] }));
    assert.equal(world.shoal.serving('api').length, 2);
    finish(world, back);
    assert.equal(world.docker.serving('api').length, 2);
  });

  describe('after changes by the owner', () => {
    let world: SimulatedTakeover;
    const hostsInDocker = () => world.docker.containers('db').map(({ NodeID }) => NodeID);

    beforeEach(() => {
      world = new SimulatedTakeover([db]);
      world.docker.tasks[0]!.NodeID = 'b'; // which neither cluster would choose
      finish(world, forward);
    });

    it('brings a service that was removed from Shoal back to its data, once its task has ended', () => {
      world.shoal.services = [];
      assert.equal(texts(back(world.read())), 'db: waiting for its tasks in Shoal to stop');
      finish(world, back);
      assert.deepEqual(hostsInDocker(), ['b']);
      assert.deepEqual(world.docker.service('db').Spec, db);
    });

    it('brings a service that was scaled to zero back to its data', () => {
      world.shoal.service('db').Spec!.Mode = { Replicated: { Replicas: 0 } };
      world.shoal.tick();
      finish(world, back);
      assert.deepEqual(hostsInDocker(), ['b']);
    });

    it('stops no task whose node is drained in the other cluster', () => {
      world.docker.nodes[1]!.Spec = { Availability: 'drain' };
      assert.match(texts(world.run(back)), /docker node update --availability active b$/);
      assert.equal(world.shoal.serving('db').length, 1);
    });

    it('does not confirm a service that fails since it was deployed again', () => {
      world.shoal.create(db);
      assert.deepEqual(confirmationProblems(world.read()), []);
      world.shoal.tasks = [];
      assert.deepEqual(confirmationProblems(world.read()), ['service db: 0 of 1 tasks run']);
    });
  });

  it('names a node whose label would run jobs again', () => {
    const world = new SimulatedTakeover([job]);
    world.shoal.nodes[0]!.Spec!.Labels = { takeover: 'done' };
    assert.match(problems(world), /^node a: .* --label-rm takeover a$/);
  });

  it('moves only the groups that are named', () => {
    const world = watchedWorld();
    finish(world, forwardWith({ names: ['db'] }));
    assert.deepEqual([world.docker.serving('agent').length, world.shoal.serving('web').length], [3, 2]);
    assert.throws(() => world.run(forwardWith({ names: ['nothing'] })), /has no service or stack nothing/);
  });

  it('waits for a running job and for an update of a service that moves node by node', () => {
    const world = watchedWorld();
    for (const name of ['api', 'web']) world.docker.service(name).UpdateStatus = { State: 'updating' };
    world.docker.tasks.find(({ ServiceID }) => ServiceID === 'job')!.DesiredState = 'running';
    assert.match(
      texts(world.run(forward)),
      /^job: waiting for the job to finish.*\nweb: waiting for its update to finish.*$/,
    );
  });

  it("gives a service this cluster's socket in place of Docker's", () => {
    const world = new SimulatedTakeover([service('proxy', 1, [], { mount: '/var/run/docker.sock' })]);
    finish(world, forward);
    assert.equal(
      world.shoal.service('proxy').Spec?.TaskTemplate?.ContainerSpec?.Mounts?.[0]?.Source,
      '/run/shoal.sock',
    );
  });

  it('refuses a name on both sides, and leaves that service alone on the way back', () => {
    const world = new SimulatedTakeover([api]);
    world.shoal.create(service('api', 1, []));
    assert.match(problems(world), /^service api: both clusters have a service of this name/);
    assert.deepEqual(back(world.read()), []);
  });

  it('tells a job that was run here from another service of its name', () => {
    const world = movedWorld();
    world.shoal.create(job);
    assert.equal(problems(world), '');
    world.shoal.create(service('job', 1, []));
    assert.match(problems(world), /^service job: both clusters have/);
    assert.match(confirmationProblems(world.read()).join(), /^service job: it has not moved/);
  });

  it('names missing and drained nodes, and paused updates', () => {
    const world = new SimulatedTakeover([api]);
    world.shoal.nodes.pop();
    world.docker.nodes[0]!.Spec = { Availability: 'drain' };
    const Spec = { ...api, TaskTemplate: { ContainerSpec: { Image: 'app:2' } } };
    Object.assign(world.docker.service('api'), { Spec, UpdateStatus: { State: 'paused' } });
    assert.match(
      problems(world),
      /--availability drain a\nnode c: it has not joined.*\nservice api: its update is paused/,
    );
  });
});

describe('a takeover of services that a cluster starts by itself', () => {
  const Labels = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '@daily' };
  const plain = service('nightly', 1, []);
  const nightly = { ...plain, Labels, TaskTemplate: { ...plain.TaskTemplate, RestartPolicy: { Condition: 'none' } } };
  const ContainerSpec = { Image: 'crazymax/swarm-cronjob', Env: ['TZ=Asia/Tokyo'] };
  const tool = { ...service('cron', 1, []), TaskTemplate: { ContainerSpec } };

  it('waits for the run of a job of swarm-cronjob, and moves its schedule alone, before the tool, there and back', () => {
    const world = new SimulatedTakeover([tool, nightly]);
    assert.match(texts(world.run(forward, 5)), /^nightly: waiting for the job to finish/);
    Object.assign(world.docker.containers('nightly')[0]!, { DesiredState: 'complete', Status: { State: 'complete' } });
    const [step] = forward(world.read());
    const [imported] = (step?.kind === 'import' && step.request.Services) || [];
    assert.deepEqual([imported?.HasRun, imported?.CronjobTimezone], [true, 'Asia/Tokyo']);
    const enabled = () =>
      [world.docker, world.shoal].flatMap(({ side, services }) => {
        const spec = services.find(({ ID }) => ID === 'nightly')?.Spec;
        if (spec) assert.deepEqual([spec.Mode, spec.TaskTemplate], [nightly.Mode, nightly.TaskTemplate]);
        return spec?.Labels?.['swarm.cronjob.enable'] ? [side] : [];
      });
    world.check = () => assert.ok(enabled().length <= 1);
    finish(world, forward);
    assert.deepEqual([enabled(), confirmationProblems(world.read())], [['shoal'], []]);
    for (const task of world.shoal.containers('nightly')) task.DesiredState = 'complete';
    finish(world, back);
    assert.deepEqual(world.docker.service('nightly').Spec, nightly);
  });

  it('refuses a running service that would get tasks only by its schedule here', () => {
    const world = new SimulatedTakeover([{ ...plain, Labels: { 'shoal.schedule': '@daily' } }]);
    assert.match(problems(world), /^service nightly: it runs continuously, .* --label-rm shoal\.schedule nightly$/);
  });

  it('takes autoscaling from a service for as long as it is limited, and waits for the tasks of an idle one', () => {
    const world = new SimulatedTakeover([api]);
    finish(world, forward);
    const { Spec } = world.shoal.service('api');
    Object.assign(Spec!, {
      Labels: { ...Spec!.Labels, 'shoal.scale.max': '3' },
      Mode: { Replicated: { Replicas: 0 } },
    });
    world.shoal.tick();
    const here = () => groupServices(world.read())[0]![0]!.shoal!;
    while (!here().isStopped) world.run(back, 1);
    assert.equal(world.docker.serving('api').length, 2);
    assert.equal(here().service.Spec?.Labels?.['shoal.scale.max'], undefined);
    finish(world, forward);
    assert.equal(here().service.Spec?.Labels?.['shoal.scale.max'], '3');
  });
});
