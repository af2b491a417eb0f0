import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildImageArchive } from '../../src/lab/image.js';
import type { DiskReport, PruneReport } from '../../src/model/types.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { randomLayer, storeImage } from '../helpers/layered-images.js';
import { tokenListenerFlags, useRemoteClients } from '../helpers/real-programs/remote-clients.js';
import { useRegistry } from '../helpers/registry.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';

const MiB = 1024 ** 2;

describe('the disks of real engines, with default settings', function () {
  this.timeout(120_000);
  const directory = mkdtempSync(join(tmpdir(), 'shoal-disk-'));
  const engineConfig = join(directory, 'daemon.json');
  writeFileSync(engineConfig, '{"log-opts": {"labels": "team"}}');
  const engineFlags = ['--insecure-registry=10.99.0.100:5000', `--config-file=${engineConfig}`];
  const lab = useTestLab(2, { engineFlags, daemonFlags: tokenListenerFlags });
  const registry = useRegistry(lab);
  const clients = useRemoteClients(lab);
  const [manager, worker] = [() => lab().hosts[0]!, () => lab().hosts[1]!];
  let base: Buffer;
  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    base = readFileSync(await buildImageArchive(lab().layout.directory));
  });
  after(() => rmSync(directory, { recursive: true }));

  const run = (...args: string[]) => shoalOutput(manager(), ...args);
  const df = async (host = worker()): Promise<DiskReport> =>
    JSON.parse(await run('system', 'df', '--format=json', host.name));
  const prune = async (...args: string[]): Promise<PruneReport> =>
    JSON.parse(await run('system', 'prune', '--format=json', ...args));
  const idsOf = ({ Images }: PruneReport) => Images.map(({ ID }) => ID).sort();
  const containerOf = async (name: string) =>
    (await runningOf(manager(), name))[0]!.Status.ContainerStatus!.ContainerID;
  const logOptionsOf = async (name: string) =>
    JSON.parse(
      await dockerOutput(manager(), 'inspect', '-f', '{{json .HostConfig.LogConfig.Config}}', await containerOf(name)),
    );
  const noContainers = (host = worker()) =>
    eventually(async () => (await dockerOutput(host, 'ps', '-aq', '-f', 'label=com.docker.swarm.task')) || undefined);

  /** Engines have `base` unpacked already. As the lowest layer, the containerd image store skips it, and lists the image in another way. */
  async function publish(name: string, ...shared: Buffer[]): Promise<string> {
    const [repository, tag] = name.split(':');
    storeImage(registry.at('images'), repository!, tag!, [...shared, base, await randomLayer(MiB)]);
    return `${registry.address}/${name}`;
  }
  async function create(name: string, args: string[], host = worker()): Promise<void> {
    const flags = ['--with-registry-auth', '--stop-signal=KILL', `--constraint=node.hostname==${host.name}`];
    await registry.shoal('service', 'create', '-d', '--name', name, ...flags, ...args);
    await converged(manager(), name, 1);
  }
  /** By du(1), without the mounts of running containers. */
  async function diskUse(host = worker()): Promise<number> {
    const root = await dockerOutput(host, 'info', '-f', '{{.DockerRootDir}}');
    const spares = join(lab().layout.host(host.index).stateDirectory, 'images/spares/blobs');
    const { stdout } = await host.exec(['du', '-csxB1', '--exclude=*.db', root, spares]);
    return Number.parseInt(stdout.trim().split('\n').at(-1)!, 10);
  }

  it('lose the bytes that prune reports, and keep volumes and the images of the owner', async () => {
    const shared = await randomLayer(4 * MiB);
    const own = await publish('own:1');
    await registry.docker('pull', own);
    await create('own', ['--mount=src=kept,dst=/kept', own], manager());
    await create('pinned', [await publish('app:1', shared)], manager());
    await create('tagged', ['--pull=always', '--no-resolve-image', await publish('app:2', shared)], manager());
    await run('service', 'rm', 'own', 'pinned', 'tagged');
    await run('trash', 'empty');
    await noContainers(manager());
    const [before, planned] = [await diskUse(manager()), await prune('--dry-run', manager().name)];
    assert.equal((await df(manager())).Reclaimable, planned.Reclaimed);
    const done = await prune('-f', manager().name);
    const freed = before - (await diskUse(manager()));
    assert.deepEqual([done.Images.length, idsOf(done), done.IsEstimate], [2, idsOf(planned), false]);
    assert.ok(Math.abs(done.Reclaimed / freed - 1) < 0.05, `${done.Reclaimed} reported, ${freed} freed`);
    assert.ok(
      Math.abs(planned.Reclaimed / done.Reclaimed - 1) <= (planned.IsEstimate ? 0.2 : 0),
      `${planned.Reclaimed}`,
    );
    await dockerOutput(manager(), 'inspect', own, 'kept');
  });

  it('lose an image that was pulled by its digest without a record only with --untagged', async () => {
    const digest = await registry.publish('earlier', '1', 'ENV A=1');
    await registry.docker('pull', `${registry.address}/earlier@${digest}`);
    assert.equal((await prune('-f', manager().name)).UntaggedImages, 1);
    assert.equal((await prune('-f', '--untagged', manager().name)).Images.length, 1);
  });

  for (const [builder, DOCKER_BUILDKIT] of [
    ['BuildKit', '1'],
    ['the classic builder', '0'],
  ]) {
    it(`keep the builds and the cache of ${builder} for the history of a stack, and then only the owner's`, async () => {
      const context = join(directory, 'web');
      mkdirSync(context, { recursive: true });
      writeFileSync(
        join(context, 'Dockerfile'),
        'FROM shoal/web:1 AS first\nCOPY data /first\nFROM shoal/web:1\nCOPY --from=first /first /data\n',
      );
      writeFileSync(
        join(directory, 'compose.yml'),
        'services: {web: {build: ./web, network_mode: none, deploy: {replicas: 0}}}',
      );
      const build = async (command: string) => {
        writeFileSync(join(context, 'data'), randomBytes(MiB));
        const { code, stderr } = await clients
          .socket()
          .sh(`cd ${directory}; export DOCKER_BUILDKIT=${DOCKER_BUILDKIT}; ${command}`);
        assert.equal(code, 0, stderr);
      };
      const cached = async () => {
        const format = '{{range .BuildCache}}{{.ID}} {{end}}{{range .Images}}{{.ID}} {{end}}';
        return (await dockerOutput(manager(), 'system', 'df', '-v', '--format', format)).split(/\*? +/);
      };
      const url = `http://docker/build?t=mine:${DOCKER_BUILDKIT}&version=${Number(DOCKER_BUILDKIT) + 1}`;
      await build(
        `tar -C web -c . | curl -sSf --noproxy '*' --unix-socket ${manager().apiSocket} -H 'Content-Type: application/x-tar' --data-binary @- '${url}' | grep sha256:`,
      );
      const owners = await cached();
      const stack = `shop${DOCKER_BUILDKIT}`;
      // Only Docker's client still uses the classic builder, as with the token of a stack.
      const image = `${stack}-web`;
      const byDocker = `id=$(docker build -q --label shoal.build=${stack} -t ${image} web) && docker tag $id ${image}:shoal-$(echo $id | cut -c8-19)`;
      const deploy = `shoal stack deploy --detach -c compose.yml ${stack}`;
      for (let left = 3; left > 0; left--)
        await build(DOCKER_BUILDKIT === '1' ? deploy : `${byDocker} && ${deploy} --no-build`);
      assert.equal((await prune('-f', manager().name)).Reclaimed, 0);
      await run('stack', 'rm', stack);
      assert.equal((await prune('-f', manager().name)).Reclaimed, 0);
      await run('trash', 'empty');
      const [before, planned] = [await diskUse(manager()), await prune('--dry-run', manager().name)];
      const done = await prune('-f', manager().name);
      assert.deepEqual([idsOf(done), done.BuildCacheRecords], [idsOf(planned), planned.BuildCacheRecords]);
      const freed = before - (await diskUse(manager()));
      assert.ok(freed >= 5 * MiB && Math.abs(done.Reclaimed / freed - 1) < 0.15, JSON.stringify({ freed, done })); // three stages, two images
      const left = await cached();
      assert.deepEqual(
        owners.filter((id) => !left.includes(id)),
        [],
      );
    });
  }

  it('let "docker rmi ID" remove an image that Shoal has tagged, unless a container or a second tag holds it', async () => {
    const atManager = (...args: string[]) => dockerOutput(manager(), ...args);
    await atManager('create', '--name', 'source', 'shoal/web:1');
    const id = await atManager('commit', 'source', 'local:1');
    await create('local', ['local:1'], manager());
    await run('service', 'rm', 'local');
    await run('trash', 'empty');
    await noContainers(manager());
    assert.match((await docker(manager(), 'engine', 'rmi', id)).stderr, /must be forced/);
    await atManager('create', '--name', 'holder', id);
    await assert.rejects(atManager('rmi', id), /conflict/);
    await atManager('rm', 'holder', 'source');
    await atManager('tag', id, 'local:2');
    await assert.rejects(atManager('rmi', id), /conflict/);
    await atManager('rmi', 'local:2');
    assert.match(await atManager('rmi', id), /Deleted/);
  });

  it('hold at most 30 MB of the log of a task, which is read and followed across rotations', async () => {
    const script =
      'echo ready; for n in 0 1 2 3 4 5 6 7; do until [ -e /go$n ]; do sleep 0.1; done; seq $((n*600+1)) $((n*600+600)) | sed "s/$/ $(printf %08000d 0)/"; done; sleep 1000';
    await create('loud', ['shoal/web:1', 'sh', '-c', script]);
    assert.deepEqual(await logOptionsOf('loud'), { labels: 'team', 'max-file': '3', 'max-size': '10m' });
    const follower = clients.socket().spawn('service', 'logs', '--raw', '-f', 'loud');
    let lines = 0;
    follower.stdout.on('data', (data) => (lines += String(data).split('\n').length - 1));
    try {
      for (let part = 0; part <= 8; part++) {
        await eventually(() => (lines === part * 600 + 1 ? undefined : `${lines} lines before part ${part}`));
        await dockerOutput(worker(), 'exec', await containerOf('loud'), 'touch', `/go${part}`);
      }
    } finally {
      follower.kill();
    }
    const { stdout } = await clients.socket().sh('shoal service logs --raw loud | cut -d" " -f1');
    const numbers = stdout.trim().split('\n').map(Number).reverse();
    assert.ok(numbers.length > 2400 && numbers.every((number, at) => number === 4800 - at), `${numbers.length} lines`);
    const { TaskLogs = 0 } = await df();
    assert.ok(TaskLogs > 20e6 && TaskLogs < 30.1e6, `${TaskLogs}`);
    await run('service', 'rm', 'loud');
  });

  it('keep the log settings of a service, and the tasks that run when rotation is switched', async () => {
    await run('swarm', 'update', '--log-rotation', 'off');
    await create('unlimited', ['shoal/web:1']);
    const container = await containerOf('unlimited');
    await run('swarm', 'update', '--log-rotation', 'on');
    await create('limited', ['--log-driver=json-file', '--log-opt=max-size=1g', 'shoal/web:1']);
    assert.deepEqual(await logOptionsOf('limited'), { labels: 'team', 'max-size': '1g' });
    assert.deepEqual(
      [await containerOf('unlimited'), await logOptionsOf('unlimited')],
      [container, { labels: 'team' }],
    );
    await run('service', 'rm', 'limited', 'unlimited');
  });

  it('are measured and pruned over ssh and with a token', async () => {
    for (const client of [clients.ssh(), await clients.token('ci', '--role', 'operate')]) {
      const { stdout, stderr } = await client.sh('shoal system df && shoal system prune -f');
      assert.match(stdout, /^node2 +\d.*Total reclaimed/ms, stderr);
    }
  });

  it('level off during 100 image updates, after which a rollback needs no registry', async function () {
    this.timeout(420_000);
    await create('often', ['--network=host', await publish('often:0')]);
    const replaceTask = async (change: () => Promise<unknown>) => {
      const old = await containerOf('often');
      await change();
      await eventually(async () => ((await containerOf('often')) === old ? 'the old task runs' : undefined));
    };
    const uses = [await diskUse()];
    for (let update = 1; update <= 100; update++) {
      const image = await publish(`often:${update}`);
      await replaceTask(() =>
        registry.docker('service', 'update', '-d', '--with-registry-auth', '--image', image, 'often'),
      );
      if (update % 10 > 0) continue;
      await prune('--dry-run', worker().name); // waits for a removal that is under way
      uses.push(await diskUse());
    }
    const shown = `MiB after every 10 updates: ${uses.map((bytes) => Math.round(bytes / MiB)).join(' ')}`;
    console.log(`      ${shown}`);
    const perImage = (uses[1]! - uses[0]!) / 10;
    assert.ok(perImage > MiB / 2 && Math.max(...uses.slice(2)) < uses[2]! + 3 * perImage, shown);
    await prune('-f', worker().name);
    await registry.stop();
    await replaceTask(() => run('service', 'rollback', '-d', 'often'));
    await run('service', 'rm', 'often');
  });

  it('are pruned while a node is down, whose engine then keeps the log limit of its daemon.json', async () => {
    await worker().crash();
    const { code, stdout, stderr } = await shoal(manager(), 'system', 'prune', '-f');
    assert.deepEqual([code, stdout.slice(0, 6), stderr.slice(0, 6)], [1, 'node1:', 'node2:']);
    writeFileSync(engineConfig, '{"log-opts": {"max-size": "77m"}}');
    await worker().start();
    await create('configured', ['shoal/web:1']);
    assert.deepEqual(await logOptionsOf('configured'), { 'max-size': '77m' });
  });
});
