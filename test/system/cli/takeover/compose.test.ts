import assert from 'node:assert/strict';
import { TakeoverExchange } from '../../../../src/features/migration/compose/dispatcher.js';
import { startComposeContainers } from '../../../../src/features/migration/compose/node.js';
import type { DispatcherContext } from '../../../../src/manager/dispatcher/dispatcher-feature.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { reason } from '../../../../src/model/reasons/reasons.js';
import type { FromNodeInit, ToNodeInit } from '../../../../src/model/types.js';
import { heldBackFor } from '../../../../src/model/volume/overlap.js';
import { createAuthority, createServerCertificate } from '../../../../src/security/certificates/authority.js';
import type { NodeContext } from '../../../../src/worker/tasks/node-feature.js';
import { cli } from '../../../helpers/cli.js';
import { brokenImage, StackCluster } from '../../../helpers/deployments/stack-cluster.js';
import { type FakeDaemon, startFakeDaemon } from '../../../helpers/fake-daemon.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

const anonymous = 'f'.repeat(64);
const volume = (Name: string, Destination: string) => ({ Type: 'volume', Name, Destination, RW: true });
const containerOf = (service: string, Mounts: object[] = [], project = 'old') => ({
  Id: service,
  Names: [`/${project}-${service}-1`],
  State: 'running',
  Labels: { 'com.docker.compose.project': project, 'com.docker.compose.service': service },
  NetworkSettings: { Networks: { old_default: { NetworkID: 'bridge' } } },
  Mounts,
});

describe('shoal stack deploy --takeover', () => {
  let cluster: StackCluster;
  let engines: FakeDaemon[];
  let containers: ReturnType<typeof containerOf>[];
  /** What the node did to them, each with the states that the stack's tasks had then. */
  let calls: string[];
  /** How often a restored database is inspected before it is healthy. */
  let slowChecks: number;
  const tasks = () =>
    [...cluster.store.list('Task')].filter(({ Status }) => ['ready', 'starting', 'running'].includes(Status!.State));
  const database = () => tasks().find(({ ServiceName }) => ServiceName === 'shop_db')!;
  const phase = () => cluster.store.get('ComposeTakeover', 'shop')?.Phase;

  beforeEach(async () => {
    cluster = await new StackCluster(1, { monotonic_ms: () => cluster?.clock.monotonic() ?? 0 }).start();
    containers = [containerOf('db', [volume('old_data', '/data'), volume(anonymous, '/index')]), containerOf('web')];
    [calls, slowChecks] = [[], 0];
    const network = { Id: 'bridge', Name: 'old_default', Labels: { 'com.docker.compose.project': 'old' } };
    const inspected = { HostConfig: { RestartPolicy: { Name: 'always' } } };
    engines = [
      await startFakeDaemon({
        'GET /containers/json': () => containers,
        'GET /containers/*': inspected,
        'GET /networks': [network],
      }),
    ];
    cluster.api.backend.engines.set('third', engines[0]!.host.replace('unix://', ''));
    connectNode();
  });
  afterEach(() => Promise.all([cluster.api.stop(), ...engines.map((one) => one.close())]));

  function connectNode(): void {
    const { store, clock, api } = cluster;
    const setState = (verb: string, State: string) => async (id: string) => {
      containers.find(({ Id }) => Id === id)!.State = State;
      calls.push([verb, id, ...tasks().map(({ Status }) => Status!.State)].join(' '));
    };
    const engine = {
      list: async () => [],
      setRestartPolicy: async () => {},
      async inspect(id: string) {
        if (!calls.includes(`start ${id}`)) return {};
        const health = slowChecks-- > 0 ? 'starting' : 'healthy';
        calls.push(`${id} is ${health}`);
        return { health };
      },
      stop: setState('stop', 'exited'),
      start: setState('start', 'running'),
    };
    const send = (message: FromNodeInit) => exchange.receive(session, complete('FromNode', message));
    const node = startComposeContainers({ engine, clock, send } as unknown as NodeContext)!;
    const session = {
      nodeID: 'third',
      send: (message: unknown) => node.receive!(complete('ToNode', message as ToNodeInit)),
    };
    const exchange: TakeoverExchange = new TakeoverExchange({
      store,
      clock,
      proposer: api.backend.proposer,
      sessionOf: () => session,
    } as unknown as DispatcherContext);
    store.watch((commit) => exchange.recordCommit(commit));
  }

  /** The leader changes all the time. */
  function deploy(
    flags: string,
    { db = {}, web = {}, more = {}, client = {}, interruptAt = '', meanwhile = async () => {} } = {},
  ) {
    const services = {
      db: { image: 'db:1', volumes: ['data:/data'], ...db },
      web: { image: 'web:1', depends_on: ['db'], ...web },
      ...more,
    };
    let press = () => {};
    return cli({ host: cluster.host, ...client }, `stack deploy -c - ${flags} shop`.split(/ +/), {
      input: JSON.stringify({ services, volumes: { data: {} } }),
      ...client,
      interrupt: (call) => {
        press = call;
      },
      async onSleep() {
        await meanwhile();
        if (phase() === interruptAt && !cluster.store.get('ComposeTakeover', 'shop')?.Err) return press();
        cluster.changeLeader();
        cluster.pass(0.5);
      },
    });
  }
  const dataOfDatabase = () => [
    database().NodeID,
    database().Spec?.ContainerSpec?.Mounts[0]?.Source,
    database().KeptVolumes?.Mounts[0]?.Source,
  ];
  const stops = ['stop web ready ready', 'stop db ready ready'];

  it('prepares all tasks, stops clients first, starts servers first, and keeps the data through later deployments', async () => {
    const { code, out, err } = await deploy('--takeover=old');
    assert.equal(code, 0, err);
    assert.deepEqual(calls, stops);
    assert.match(out, /run on node3:\n +docker rm old-web-1 old-db-1\n/);
    assert.ok(tasks().some(({ Status }) => Status!.RunningAt > database().Status!.RunningAt));
    for (const flags of ['', '--takeover=old']) {
      assert.deepEqual(dataOfDatabase(), ['third', 'old_data', anonymous]);
      const later = await deploy(flags, { db: { environment: { FLAGS: flags } } });
      assert.equal(later.code, 0, later.err);
    }
    assert.deepEqual([dataOfDatabase(), calls], [['third', 'old_data', anonymous], stops]);
  });

  const follow = (message: string) => deploy(argumentsIn(message, 'stack deploy --takeover')[2]!);

  it('is suggested instead of a first deployment that would start empty', async () => {
    containers = [containerOf('db', [volume(anonymous, '/index')], 'shop')];
    const { err } = await deploy('');
    assert.match(err, /shop_db would start without the data that shop-db-1 has in \/index/);
    assert.deepEqual([cluster.services(), (await follow(err)).code], [[], 0]);
    assert.deepEqual(dataOfDatabase(), ['third', 'shop_data', anonymous]);
  });

  it('is suggested by shoal deploy in its own form, which then ends with the URLs', async () => {
    containers = [containerOf('db', [volume(anonymous, '/index')], 'shop')];
    const files = { '/my app/prod.yml': 'services: {db: {image: "db:1", ports: ["5432:5432"]}}' };
    const shoal = (args: string[]) => cli(cluster, args, { files, onSleep: () => cluster.pass(0.5) });
    const { err } = await shoal(['deploy', '-f', '/my app/prod.yml', '-p', 'shop']);
    const { out } = await shoal(argumentsIn(err, 'deploy --takeover'));
    assert.match(out, /Stack shop has taken over.*\nshop_db: tcp:\S+:5432\n$/s);
  });

  function holdDatabase(): void {
    const { ID } = [...cluster.store.list('Task')].find(({ ServiceName }) => ServiceName === 'shop_db')!;
    const { text: Err, reasons: Reasons } = heldBackFor(
      'old-db-1',
      'old_data',
      reason('unmanaged-predecessor', { project: 'old', service: '' }),
    );
    cluster.api.backend.commit({
      Operations: [{ Action: 'observe', Task: { ID, Status: { State: 'starting', Err, Reasons } } }],
    });
  }

  it('is suggested for a task that its node holds back, and replaces that task', async () => {
    await deploy('--detach');
    holdDatabase();
    // Its node reports nothing else meanwhile.
    const { backend } = cluster.api;
    const { commit } = backend;
    backend.commit = (sent) => commit.call(backend, sent.Origin === 'dispatcher' ? { ...sent, Operations: [] } : sent);
    const refusal = await deploy('');
    backend.commit = commit;
    const { code, err } = await follow(refusal.err);
    assert.deepEqual([code, calls, dataOfDatabase()], [0, stops, ['third', 'old_data', anonymous]], err);
  });

  it('leaves data behind only with consent', async () => {
    assert.match((await deploy('--takeover=old', { db: { volumes: [] } })).err, /add --accept-data-loss/);
    const { code, out, err } = await deploy('--takeover=old --accept-data-loss', { db: { volumes: [] } });
    assert.deepEqual([code, out.includes('old_data')], [0, false], err);
  });

  it('shows the containers and their data in a dry run', async () => {
    const { out } = await deploy('--takeover=old --dry-run');
    assert.match(out, /- container old-db-1.*shop_db gets old_data:\/data on node3/s);
    assert.deepEqual([calls, cluster.services(), phase()], [[], [], undefined]);
  });

  const restarts = [...stops, 'start db', 'start web'];
  for (const [what, options, exitCode, expected] of [
    ['an image is missing', { web: { image: 'missing:1' } }, 1, []],
    ['a task fits no node', { web: { deploy: { placement: { constraints: ['node.hostname==none'] } } } }, 1, []],
    ['a task keeps failing', { web: { image: brokenImage } }, 1, restarts],
    ['it is interrupted early', { interruptAt: 'preparing' }, 130, []],
    ['it is interrupted late', { interruptAt: 'starting' }, 130, restarts],
  ] as const) {
    it(`leaves the project running if ${what}, and can be repeated`, async () => {
      cluster.isUnavailable = (image) => image.startsWith('missing');
      const { code, err } = await deploy('--takeover=old', options);
      assert.deepEqual([code, calls, cluster.services()], [exitCode, expected, []], err);
      assert.match(err, /was undone.*as they were before/s);
      const again = await deploy('--takeover=old');
      assert.equal(again.code, 0, again.err);
      assert.deepEqual(dataOfDatabase(), ['third', 'old_data', anonymous]);
    });
  }

  const whileStarting = (act: () => unknown) => async () => {
    if (phase() === 'starting') await act();
  };

  it('is undone without a wait if a container of Compose has come back', async () => {
    const { err } = await deploy('--takeover=old', { meanwhile: whileStarting(holdDatabase) });
    assert.match(err, /undone: shop_db.1 waits for the container old-db-1/);
    assert.deepEqual(calls, restarts);
  });

  function reportSecondWriter(): void {
    const Limitations = [{ Code: 'second-writer', Subjects: [`${database().ID} old-db-1 old_data`] }];
    const Description = { ...cluster.store.get('Node', 'third')!.Description, Limitations };
    cluster.api.backend.commit({ Operations: [{ Action: 'observe', Node: { ID: 'third', Description } }] });
  }
  const status = async () => (await cli(cluster, ['status'])).out;

  it('is undone if a container of Compose starts beside its task', async () => {
    const { err } = await deploy('--takeover=old', { meanwhile: whileStarting(reportSecondWriter) });
    assert.match(err, /undone: the container old-db-1 has started again on the data of shop_db.1/);
  });

  it('is followed by a problem if Compose starts again, unless a label allows that', async () => {
    await deploy('--takeover=old');
    reportSecondWriter();
    assert.match(
      await status(),
      /shop_db and the container old-db-1 both use the volume old_data on node3.*docker kill/s,
    );
    await cli(cluster, 'service update -d --label-add shoal.volume.overlap=allow shop_db'.split(' '));
    assert.doesNotMatch(await status(), /old-db-1/);
  });

  const specs = () => Object.fromEntries(cluster.services().map(({ Spec }) => [Spec!.Name, Spec]));
  for (const image of ['missing:1', brokenImage]) {
    it(`restores the services that it has replaced, updated or pruned if the image ${image} fails`, async () => {
      cluster.isUnavailable = (one) => one.startsWith('missing');
      await deploy('', { web: { ports: ['8080:80'] }, more: { cache: { image: 'web:1' }, mail: { image: 'web:1' } } });
      const before = [specs(), dataOfDatabase(), 4];
      const { err } = await deploy('--takeover=old --accept-data-loss --prune', {
        web: { image },
        more: { cache: { image: 'web:2', ports: ['8080:80'] } },
      });
      assert.match(err, /was undone/);
      cluster.live(60);
      assert.deepEqual([specs(), dataOfDatabase(), tasks().length], before, err);
    });
  }

  it('keeps the anonymous volume of a removed service as an old copy', async () => {
    await deploy('--takeover=old');
    await cli(cluster, ['service', 'rm', 'shop_db', 'shop_web']);
    cluster.live(10);
    const newer = 'e'.repeat(64);
    containers = [containerOf('db', [volume('old_data', '/data'), volume(newer, '/index')]), containerOf('web')];
    const { code, err } = await deploy('--takeover=old --accept-data-loss');
    assert.equal(code, 0, err);
    const copies = [...cluster.store.list('VolumeCopy')].map(({ Volumes }) => Volumes[0]!.Name);
    assert.deepEqual([dataOfDatabase()[2], copies], [newer, [anonymous]]);
  });

  it('replaces no service whose anonymous volume is reported, but not yet kept', async () => {
    await deploy('');
    const [{ ID: TaskID, NodeID }, Name] = [database(), 'e'.repeat(64)];
    const Description = { Name, Driver: 'local', Anonymous: { TaskID, Target: '/index' }, Contents: 'data' as const };
    const Owner = { Stack: 'shop', ServiceName: 'shop_db', Slot: 1 };
    cluster.changeLeader('volume aliases');
    cluster.api.backend.commit({
      Operations: [{ Action: 'create', Volume: { ID: 'new', NodeID, Description, Owner } }],
    });
    const takeOver = async () =>
      (await deploy('--takeover=old --accept-data-loss', { web: { image: brokenImage } })).err;
    assert.match(await takeOver(), /nothing was changed:\s+service shop_db: its volumes are still being recorded/);
    cluster.changeLeader();
    cluster.settle();
    assert.match(await takeOver(), /was undone/);
    cluster.live(60);
    assert.equal(dataOfDatabase()[2], Name);
  });

  it('names a replaced service that it cannot restore', async () => {
    await deploy('', { web: { ports: ['8080:80'] } });
    const meanwhile = whileStarting(() => cli(cluster, 'service create -d --name other -p 8080:80 web:1'.split(' ')));
    const { err } = await deploy('--takeover=old --accept-data-loss', { web: { image: brokenImage }, meanwhile });
    assert.match(err, /the former service shop_web was not restored: .*port '8080'/);
    assert.deepEqual(Object.keys(specs()).sort(), ['other', 'shop_db']);
  });

  it('restores no service that its owner removes meanwhile', async () => {
    await deploy('');
    await deploy('--takeover=old --accept-data-loss', {
      meanwhile: whileStarting(() => cli(cluster, ['service', 'rm', 'shop_db', 'shop_web'])),
    });
    assert.deepEqual([specs(), phase()], [{}, 'failed']);
  });

  it('restores a client only once the server that it depends on is healthy', async () => {
    slowChecks = 1;
    const web = { image: brokenImage, depends_on: { db: { condition: 'service_healthy' } } };
    await deploy('--takeover=old', { web, meanwhile: () => cluster.clock.advance(1) });
    assert.deepEqual(calls, [...stops, 'start db', 'db is starting', 'db is healthy', 'start web']);
  });

  it('refuses a rollback meanwhile, and is undone by a removal that schedules no deletion', async () => {
    let refusal = '';
    const meanwhile = whileStarting(async () => {
      refusal = (await cli(cluster, ['stack', 'rollback', 'shop'])).err;
      await cli(cluster, ['service', 'rm', 'shop_db']);
    });
    assert.match((await deploy('--takeover=old', { meanwhile })).err, /undone: a service was removed/);
    assert.match(refusal, /stack shop is taking over/);
    cluster.live(60);
    assert.deepEqual([calls, [...cluster.store.list('VolumeCopy')]], [restarts, []]);
  });

  it('starts jobs, global services and further replicas', async () => {
    containers.push({ ...containerOf('migrate'), State: 'exited' }, containerOf('agent'));
    const more = {
      migrate: { image: 'web:1', depends_on: ['db'], deploy: { mode: 'replicated-job' } },
      agent: { image: 'web:1', deploy: { mode: 'global' } },
    };
    const web = { depends_on: { migrate: { condition: 'service_completed_successfully' } }, deploy: { replicas: 3 } };
    const { code, err } = await deploy('--takeover=old', { web, more });
    assert.deepEqual([code, tasks().length], [0, 7], err);
    assert.doesNotMatch(calls.join(), /running/);
  });

  it('names the data of a container that no replica would replace', async () => {
    containers.push({ ...containerOf('web', [volume('e'.repeat(64), '/spool')]), Id: 'web2', Names: ['/old-web-2'] });
    assert.match((await deploy('--takeover=old')).err, /old-web-2: .*shop_web has no replica 2/);
    assert.equal((await deploy('--takeover=old', { web: { deploy: { replicas: 2 } } })).code, 0);
  });

  it('replaces a running stack with the data of stopped containers only with consent', async () => {
    containers = [
      { ...containerOf('db', [volume('shop_data', '/data'), volume(anonymous, '/index')], 'shop'), State: 'exited' },
    ];
    await deploy('');
    assert.match((await deploy('--takeover')).err, /shop-db-1: it is stopped, while shop_db runs/);
    const { code, err } = await deploy('--takeover --accept-data-loss');
    assert.equal(code, 0, err);
  });

  it('is suggested although a node is silent, or has the project too', async () => {
    containers = [containerOf('db', [volume(anonymous, '/index')], 'shop')];
    const reachable = cluster.api.backend.engines;
    reachable.delete('second');
    assert.match((await deploy('')).err, /would start without the data/);
    reachable.set('second', reachable.get('third')!);
    assert.match((await deploy('')).err, /would start without the data/);
  });

  it('warns of a node that a first deployment could not search in time', async () => {
    cluster.api.backend.engines.set('third', async () => {
      await cluster.clock.advance(4_000);
      throw new Error('too late');
    });
    const { code, err } = await deploy('--detach');
    assert.equal(code, 0, err);
    assert.match(err, /not all nodes were checked for a running Compose project shop.*node3.*no response within 3 s/);
  });

  it("is left to an admin, after which the stack's token deploys with the data", async () => {
    containers = [containerOf('db', [volume('shop_data', '/data'), volume(anonymous, '/index')], 'shop')];
    const { out } = await cli(cluster, 'token create --role operate --stack shop ci'.split(' '));
    const now_ms = Date.now();
    const authority = await createAuthority(now_ms);
    const issued = await createServerCertificate(authority, ['127.0.0.1'], { now_ms, expiry_ms: 3_600_000 });
    const tls = { needsToken: true, cert: issued.certificatePEM, key: issued.keyPEM };
    const address = await cluster.api.server.listen({ host: '127.0.0.1', port: 0, tls });
    const client = {
      host: `tcp://127.0.0.1:${'port' in address ? address.port : 0}`,
      env: { SHOAL_TOKEN: out.trim() },
      tls: { ca: authority.certificatePEM, rejectUnauthorized: true },
    };
    assert.match((await deploy('', { client })).err, /ask an admin to deploy once with --takeover\n$/);
    assert.match((await deploy('--takeover', { client })).err, /admin/);
    await deploy('--takeover');
    const { code, err } = await deploy('', { client, db: { environment: { RELEASE: '2' } } });
    assert.deepEqual([code, dataOfDatabase()], [0, ['third', 'shop_data', anonymous]], err);
  });

  it('names all that it would break, and changes nothing', async () => {
    containers.push(containerOf('cron'), containerOf('proxy', [], 'edge'));
    const { code, err } = await deploy('--takeover=old', { db: { volumes: ['/elsewhere:/data'] } });
    assert.deepEqual([code, calls, cluster.services()], [1, [], []]);
    assert.match(
      err,
      /old-cron-1: the stack has no service.*volume old_data at \/data, where shop_db would have \/elsewhere.*edge-proxy-1: it is not part/s,
    );
  });

  it('lists the projects if none has the name, and does not choose between nodes', async () => {
    engines.push(await startFakeDaemon({ 'GET /*': [] }));
    for (const node of ['', 'second']) cluster.api.backend.engines.set(node, engines[1]!.host.replace('unix://', ''));
    assert.match((await deploy('--takeover --resolve-image=never')).err, /--takeover=PROJECT: old on node3/);
    engines[1]!.routes['GET /containers/json'] = containers;
    assert.match((await deploy('--takeover=old --resolve-image=never')).err, /several nodes have this Compose project/);
  });

  it('refuses a Docker Engine', async () => {
    const { err } = await cli(engines[0]!, ['stack', 'deploy', '--takeover', 'shop']);
    assert.match(err, /it is a Docker Engine/);
  });
});
