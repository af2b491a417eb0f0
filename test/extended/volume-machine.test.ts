import assert from 'node:assert/strict';
import winston from 'winston';
import { NodeVolumeMachine } from '../../src/features/machine.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { systemClock as clock } from '../../src/model/async/clock.js';
import { serviceDefinition } from '../../src/model/encoding/rpc.js';
import { newID } from '../../src/model/ids.js';
import { systemRandom } from '../../src/model/random.js';
import type { VolumeDescription } from '../../src/model/types.js';
import { ClusterListener } from '../../src/security/access/cluster-listener.js';
import { type Authority, createAuthority } from '../../src/security/certificates/authority.js';
import { Credentials } from '../../src/security/credentials.js';
import { DockerEngine } from '../../src/worker/engine/docker-engine.js';
import { docker, eventually, useTestLab } from '../helpers/lab.js';
import { issueKeyPair, nodeID } from '../helpers/security/certificates.js';

const image = 'shoal/web:1';
const id = () => newID(systemRandom);
const volume = (Name: string): VolumeDescription => ({
  Name,
  Driver: 'local',
  Options: {},
  Labels: { owner: 'shop' },
  Scope: '',
  Mountpoint: '',
  Anonymous: null,
});

/** A machine in this process, for the engine of a host. */
async function startNode(host: Host, number: number, authority: Authority) {
  const warnings: unknown[] = [];
  const log = winston.createLogger({ silent: true });
  log.warn = (...details: unknown[]) => {
    warnings.push(details);
    return log;
  };
  const dialer = new Credentials(await issueKeyPair(authority, nodeID(number), 'worker'));
  const listener = new ClusterListener({ credentials: dialer, clock, log });
  const engine = new DockerEngine(host.engineSocket, clock);
  const { identityOf } = listener;
  const machine = new NodeVolumeMachine({
    nodeID: nodeID(number),
    engine: engine.access,
    dialer,
    identityOf,
    clock,
    log,
  });
  listener.addService(serviceDefinition('VolumeTransfer'), machine.handlers());
  const address = `127.0.0.1:${await listener.listen('127.0.0.1', 0)}`;
  const run = async (...args: string[]) => {
    const { code, stdout, stderr } = await docker(host, 'engine', ...args);
    assert.equal(code, 0, stderr);
    return stdout.trim();
  };
  return {
    machine,
    warnings,
    peer: { nodeID: nodeID(number), address, name: host.name },
    run,
    shell: (name: string, script: string) =>
      run('run', '--rm', '--network=none', `--volume=${name}:/data`, '--entrypoint=sh', image, '-ec', script),
    volumes: async (part: string) =>
      (await run('volume', 'ls', '-q', '-f', `name=${part}`)).split('\n').filter(Boolean),
    stop: async () => {
      await machine.close();
      await listener.close();
      engine.reset();
    },
  };
}

describe('the volumes of real engines', function () {
  this.timeout(180_000);
  const plain = useTestLab(1, { daemonFlags: undefined });
  // Its files have other owners on disk than its containers see.
  const remapped = useTestLab(1, { daemonFlags: undefined, userNamespaces: true });
  type Node = Awaited<ReturnType<typeof startNode>>;
  let one: Node;
  let two: Node;

  before(async () => {
    const authority = await createAuthority(Date.now());
    one = await startNode(plain().hosts[0]!, 1, authority);
    two = await startNode(remapped().hosts[0]!, 2, authority);
  });
  after(() => Promise.all([one?.stop(), two?.stop()]));

  function permit(from: Node, to: Node, volumes: string[]) {
    const terms = { workID: id(), copyID: id(), volumes };
    to.machine.accept([{ ...terms, fromNodeID: from.peer.nodeID }]);
    return { ...terms, peer: to.peer, rate: 0 };
  }

  async function fill(from: Node, to: Node, volumes: string[], { commits = true } = {}): Promise<string> {
    const request = permit(from, to, volumes);
    const transfer = await from.machine.send(request, new AbortController().signal);
    await transfer.pass({ isLast: true });
    if (commits) await transfer.commit();
    await transfer.close();
    return request.copyID;
  }

  const summary = 'cd /data; stat -c "%n %u:%g %a %s" table; stat -c "%u:%g %a" .; md5sum table';

  it('go to another engine and back, and calls that are repeated change nothing', async () => {
    await one.run('import', '/dev/null', 'shoal-copier:older');
    const write = 'head -c 20000000 /dev/urandom > /data/table; chown 70:71 /data /data/table; chmod 4750 /data/table';
    const original = await one.shell('db', `${write}; ${summary}`);
    await one.machine.create([volume('wal')]);
    await assert.rejects(one.machine.create([volume('db')]), /the volume db has data on this node already/);
    const both = [volume('db'), volume('wal')];
    const copy = await fill(one, two, ['db', 'wal']);
    assert.equal(
      await two.run('volume', 'inspect', '-f', '{{.Labels}}', `shoal-copy-${copy}-db`),
      `map[shoal.copy:${copy}]`,
    );

    const former = id();
    assert.deepEqual(await two.machine.install(copy, both, former), { hadData: false });
    assert.deepEqual(await two.machine.install(copy, both, former), { hadData: false });
    assert.deepEqual(await two.volumes(former), []);
    assert.equal(await two.run('volume', 'inspect', '-f', '{{.Labels}}', 'db'), 'map[owner:shop]');
    assert.equal(await two.shell('db', `${summary}; echo new > /data/more`), original);

    const [back, replaced] = [await fill(two, one, ['db', 'wal']), id()];
    await one.run(
      'create',
      '--name=successor',
      '--network=none',
      '--volume=db:/data',
      '--entrypoint=ls',
      image,
      '/data',
    );
    assert.deepEqual(await one.machine.install(back, both, replaced), { hadData: true });
    assert.deepEqual(await one.machine.install(back, both, replaced), { hadData: true });
    assert.equal(await one.run('start', '--attach', 'successor'), 'more\ntable');
    assert.equal(await one.shell(`shoal-copy-${replaced}-db`, 'ls /data'), 'table');

    const aside = id();
    await two.run('create', '--label=com.docker.swarm.task.id=x', '--volume=db:/data', image);
    await two.run('create', '--name=kept', '--volume=wal:/data', image);
    assert.deepEqual(await two.machine.setAside(aside, ['db', 'wal']), { hadData: true });
    assert.deepEqual(await two.machine.users(['db', 'wal']), [{ name: 'kept', isTask: false, isRunning: false }]);
    assert.ok(!(await two.volumes('db')).includes('db'));
    await two.shell('db', 'echo later > /data/other');
    assert.deepEqual(await two.machine.setAside(aside, ['db', 'wal']), { hadData: true });
    assert.equal(await two.shell('db', 'ls /data'), 'other');
    assert.equal(await two.shell(`shoal-copy-${aside}-db`, summary), original);

    for (const copyID of [copy, aside, aside]) await two.machine.remove(copyID);
    assert.deepEqual(await two.volumes('shoal-copy'), []);
    assert.doesNotMatch(await one.run('images', 'shoal-copier'), /older/);
  });

  it('are not replaced by a copy that is missing or incomplete', async () => {
    const former = id();
    await one.shell('logs', 'echo line > /data/log');
    await assert.rejects(two.machine.install(id(), [volume('logs')], former), /the copy of logs is missing/);
    const copy = await fill(one, two, ['logs'], { commits: false });
    await assert.rejects(two.machine.install(copy, [volume('logs')], former), /incomplete/);
    assert.deepEqual(await two.volumes('logs'), [`shoal-copy-${copy}-logs`]);
    assert.deepEqual(await two.volumes(former), []);
  });

  it('stay as they are while a container runs with them', async () => {
    const copy = await fill(one, two, ['logs']);
    await two.run('run', '-d', '--name=reader', '--network=none', '--volume=logs:/data', image);
    await assert.rejects(two.machine.install(copy, [volume('logs')], id()), /running container reader/);
    await assert.rejects(two.machine.setAside(id(), ['logs']), /running container reader/);
    await two.run('rm', '--force', 'reader');
    assert.deepEqual(await two.machine.install(copy, [volume('logs')], id()), { hadData: false });
    assert.equal(await two.shell('logs', 'cat /data/log'), 'line');
  });

  it('stay as they are if their data is a mount point', async () => {
    await one.shell('disk', 'echo kept > /data/file');
    const folder = await one.run('volume', 'inspect', '-f', '{{.Mountpoint}}', 'disk');
    assert.equal((await plain().hosts[0]!.exec(['mount', '--bind', folder, folder])).code, 0);
    await assert.rejects(one.machine.setAside(id(), ['disk']), /a mount point or on another file system/);
    assert.deepEqual([await one.volumes('disk'), await one.shell('disk', 'cat /data/file')], [['disk'], 'kept']);
  });

  it('are not created in order to be sent', async () => {
    const sending = one.machine.send(permit(one, two, ['absent']), new AbortController().signal);
    await assert.rejects(sending, /the volume absent does not exist/);
    assert.deepEqual([await one.volumes('absent'), await two.volumes('absent')], [[], []]);
  });

  it('are accepted only while a permit names their sender', async () => {
    const { signal } = new AbortController();
    const request = permit(one, two, ['logs']);
    two.machine.accept([{ ...request, fromNodeID: nodeID(3) }]);
    await assert.rejects(one.machine.send(request, signal), /no order from the leader/);
    assert.deepEqual(await two.volumes(request.copyID), []);

    const sending = one.machine.send(request, signal);
    await eventually(async () => ((await one.run('ps', '-q', '-f', 'label=shoal.copier')) ? undefined : 'no sender'));
    two.machine.accept([{ ...request, fromNodeID: one.peer.nodeID }]);
    const transfer = await sending;
    await transfer.pass({ isLast: false });
    two.machine.accept([]);
    await assert.rejects(transfer.commit(), /no longer permitted/);
    await transfer.close();
  });

  it('leave no container and no scratch volume behind', async () => {
    for (const node of [one, two]) {
      await eventually(async () => (await node.run('ps', '-a', '-q', '-f', 'label=shoal.copier')) || undefined);
      await eventually(async () => (await node.run('volume', 'ls', '-q')).match(/^[0-9a-f]{64}$/m)?.[0]);
      assert.deepEqual(node.warnings, []);
    }
  });
});
