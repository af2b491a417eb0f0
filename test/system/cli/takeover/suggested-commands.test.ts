import assert from 'node:assert/strict';
import type { ServiceSpec } from '../../../../src/model/api-types.js';
import { cli } from '../../../helpers/cli.js';
import { StackCluster } from '../../../helpers/deployments/stack-cluster.js';
import { recordedSwarm } from '../../../helpers/docker-swarm.js';
import { ErrorResponse, type FakeDaemon, type Recorded, startFakeDaemon } from '../../../helpers/fake-daemon.js';
import { SimulatedTakeover } from '../../../helpers/simulated-takeover.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

const specOf = (Name: string, Constraints: string[] = []): ServiceSpec => ({
  Name,
  Mode: { Replicated: { Replicas: 1 } },
  TaskTemplate: { ContainerSpec: { Image: 'app:1' }, Placement: { Constraints } },
});

function serveSwarm(docker: SimulatedTakeover['docker']): Promise<FakeDaemon> {
  const serviceOf = ({ path }: Recorded) => docker.service(path.split('/')[2]!);
  return startFakeDaemon({
    ...recordedSwarm(),
    'GET /networks': [],
    'GET /secrets': [],
    'GET /configs': [],
    'GET /nodes': () => docker.nodes,
    'GET /services': () => docker.services,
    'GET /tasks': () => docker.tasks,
    'POST /services/*': (request: Recorded) => {
      const service = serviceOf(request);
      return Object.assign(service, {
        PreviousSpec: service.Spec,
        Spec: request.body,
        Version: { Index: service.Version!.Index! + 1 },
      });
    },
    'DELETE /services/*': (request: Recorded) => docker.services.splice(docker.services.indexOf(serviceOf(request)), 1),
  });
}

describe('the command that a migration from Docker Swarm suggests', () => {
  let cluster: StackCluster;
  let docker: SimulatedTakeover['docker'];
  let engine: FakeDaemon;
  beforeEach(async () => {
    cluster = await new StackCluster(1).start();
    docker = new SimulatedTakeover([specOf('web'), specOf('api')]).docker;
    engine = await serveSwarm(docker);
    for (const node of ['second', 'third']) cluster.api.backend.engines.set(node, cluster.engine.path);
    const Operations = [...cluster.store.list('Node')].map(({ ID, Description }, at) => ({
      Action: 'observe',
      Node: { ID, Description: { ...Description, Hostname: docker.nodes[at]!.ID! } },
    }));
    cluster.api.backend.commit({ Operations });
  });
  afterEach(() => Promise.all([cluster.api.stop(), engine.close()]));

  function pass(): void {
    docker.tick();
    cluster.settle();
  }
  async function shoal(line: string): Promise<string> {
    const { out, err } = await cli(cluster, line.trim().split(' '), { onSleep: pass });
    pass();
    return out + err;
  }
  const takeOver = (more = '') => shoal(`swarm takeover --from ${engine.host} --delay 0s ${more}`);
  async function follow(message: string, start: string): Promise<string> {
    const words = argumentsIn(message, start);
    if (words[1] === 'takeover') assert.ok(words.includes(engine.host), "it would turn to this machine's engine");
    const { code, out, err } = await cli(cluster, words, { onSleep: pass });
    assert.equal(code, 0, err);
    pass();
    return out;
  }
  const inShoal = (state = 'running') =>
    [...cluster.store.list('Task')]
      .flatMap(({ Status, ServiceName }) => (Status?.State === state ? ServiceName : []))
      .sort();
  const addJob = () => docker.create({ ...specOf('job'), Mode: { ReplicatedJob: {} } });

  it('moves the other services with the same precautions, and then confirms', async () => {
    const next = /To move the others.*/.exec(await takeOver('--stop-first api web'))![0];
    assert.match(next, /--stop-first 'api'/);
    await follow(await follow(next, 'swarm takeover'), 'swarm takeover --confirm');
    assert.deepEqual([inShoal(), docker.services], [['api', 'web'], []]);
  });

  for (const hasFailed of [false, true]) {
    it(`goes back after a takeover that has ${hasFailed ? 'failed' : 'succeeded'}`, async () => {
      const update = engine.routes['POST /services/*'];
      if (hasFailed) engine.routes['POST /services/*'] = new ErrorResponse(400, 'refused');
      const said = await takeOver('--timeout 3s web');
      assert.match(said, hasFailed ? /or roll back with/ : /To roll back/);
      engine.routes['POST /services/*'] = update;
      await follow(said, 'swarm takeover --rollback');
      assert.deepEqual([inShoal(), docker.serving('web').length], [[], 1]);
    });
  }

  it('moves what a confirmation misses, and completes a confirmation that has failed', async () => {
    await follow(await takeOver('--confirm'), 'swarm takeover');
    engine.routes['DELETE /services/web'] = new ErrorResponse(400, 'refused');
    await takeOver('--confirm --timeout 1s');
    delete engine.routes['DELETE /services/web'];
    await follow(await takeOver('--rollback'), 'swarm takeover --confirm');
    assert.deepEqual([inShoal(), docker.services], [['api', 'web'], []]);
  });

  it('gives up an anonymous volume that has stopped the takeover', async () => {
    const Mounts = [{ Type: 'volume', Name: 'f'.repeat(64), Destination: '/cache', RW: true }];
    engine.routes['GET /containers/json'] = [
      { State: 'running', Labels: { 'com.docker.swarm.service.name': 'web' }, Mounts },
    ];
    cluster.api.backend.engines.set('second', engine.host.replace('unix://', ''));
    const refusal = await takeOver('web');
    assert.match(refusal, /nothing was changed.*anonymous volume at \/cache on b would be deleted/s);
    await follow(refusal, 'swarm takeover');
    assert.deepEqual(inShoal(), ['web']);
  });

  it('stops for a standalone container and for a silent node', async () => {
    const front = { Id: 'front', Name: 'front', Driver: 'overlay', Scope: 'swarm', Attachable: true };
    const NetworkSettings = { Networks: { front: { NetworkID: 'front' } } };
    engine.routes['GET /networks'] = [front];
    engine.routes['GET /containers/json'] = [{ Names: ['/proxy'], State: 'running', NetworkSettings }];
    docker.service('web').Spec!.TaskTemplate!.Networks = [{ Target: 'front' }];
    cluster.api.backend.engines.set('second', engine.host.replace('unix://', ''));
    cluster.api.backend.engines.delete('third');
    assert.match(await takeOver('--dry-run'), /nothing was changed.*cannot be listed.*container proxy on b/s);
  });

  it('runs a job again', async () => {
    addJob();
    const said = await takeOver('job');
    assert.deepEqual(inShoal('complete'), []);
    await follow(said.replace('JOB', 'job'), 'service update');
    assert.deepEqual(inShoal('complete'), ['job']);
  });

  it('removes each obstacle to a takeover', async () => {
    addJob();
    docker.create(specOf('admin', ['node.role==manager']));
    docker.nodes[2]!.Spec = { Role: 'worker', Availability: 'drain' };
    await shoal('service create -d --name web app:1');
    await shoal('node update --label-add takeover=done a');
    const refusal = await takeOver('--dry-run');
    for (const start of ['service rm', 'node update --role', 'node update --availability', 'node update --label-rm'])
      await follow(refusal, start);
    assert.match(await takeOver('--dry-run'), /No problems found/);
  });

  it('prints how a missing node joins in its role', async () => {
    docker.nodes.push({ ...docker.nodes[0], ID: 'd', Description: { Hostname: 'd' } });
    assert.match(await follow(await takeOver('--dry-run'), 'swarm join-token'), /join --token SWMTKN-1-manager/);
  });

  it('frees a service whose Docker Swarm is gone', async () => {
    await shoal('service create -d --name web --constraint node.hostname==a -l shoal.takeover={"hosts":["a"]} app:1');
    const update = 'service update -d --label-rm shoal.takeover --constraint-rm node.hostname==a web';
    await follow(await shoal(update), 'service update');
    await shoal(update);
    assert.deepEqual(cluster.services()[0]!.Spec!.TaskTemplate!.Placement!.Constraints, []);
  });

  it('starts one imported service, or all', async () => {
    const said = await shoal(`swarm import --from ${engine.host}`);
    await follow(said.replace('SERVICE', 'web'), 'service update');
    assert.deepEqual(inShoal(), ['web']);
    await follow(said.replace('NODE', 'a'), 'node update');
    assert.deepEqual(inShoal(), ['api', 'web']);
  });

  it('shows the takeover that keeps an import from starting', async () => {
    await takeOver('web');
    assert.match(await follow(await shoal(`swarm import --from ${engine.host}`), 'swarm takeover'), /web +Shoal/);
  });
});
