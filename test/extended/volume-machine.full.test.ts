import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import winston from 'winston';
import { killContainers } from '../../src/features/leases/watchdog/container-processes.js';
import { HostDirectories } from '../../src/features/volume-data/machine/host-directories.js';
import { NodeVolumeMachine } from '../../src/features/volume-data/machine/node-volume-machine.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { systemClock as clock } from '../../src/model/async/clock.js';
import { serviceDefinition } from '../../src/model/encoding/rpc.js';
import { newID } from '../../src/model/ids.js';
import { defaultDiskReserve } from '../../src/model/node/disks.js';
import { packageRoot } from '../../src/model/package-root.js';
import { systemRandom } from '../../src/model/random.js';
import type { VolumeDescription } from '../../src/model/types.js';
import { ClusterListener } from '../../src/security/access/cluster-listener.js';
import { type Authority, createAuthority } from '../../src/security/certificates/authority.js';
import { Credentials } from '../../src/security/credentials.js';
import { DockerEngine } from '../../src/worker/engine/docker-engine.js';
import { ProgramContainers } from '../../src/worker/helper-containers/program-containers.js';
import { eventually } from '../helpers/eventually.js';
import { docker, useTestLab } from '../helpers/lab.js';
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
  const pausesDirectory = mkdtempSync(join(tmpdir(), 'shoal-pauses-'));
  const pauseRecords = join(pausesDirectory, 'paused.');
  const options = {
    nodeID: nodeID(number),
    engine: engine.access,
    dialer,
    identityOf,
    pauseRecords,
    diskReserve: defaultDiskReserve,
    clock,
    log,
  };
  const machine = new NodeVolumeMachine(options);
  listener.addService(serviceDefinition('VolumeTransfer'), machine.handlers());
  const address = `127.0.0.1:${await listener.listen('127.0.0.1', 0)}`;
  const run = async (...args: string[]) => {
    const { code, stdout, stderr } = await docker(host, 'engine', ...args);
    assert.equal(code, 0, stderr);
    return stdout.trim();
  };
  return {
    machine,
    options,
    pausesDirectory,
    engine,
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
      rmSync(pausesDirectory, { recursive: true });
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

  function permit(from: Node, to: Node, volumes: string[], isMove = false, baseCopyID = '') {
    const terms = { workID: id(), copyID: id(), volumes };
    to.machine.accept([{ ...terms, fromNodeID: from.peer.nodeID, isMove, baseCopyID }]);
    return { ...terms, peer: to.peer, rate: 0 };
  }

  async function fill(
    from: Node,
    to: Node,
    volumes: string[],
    { commits = true, isMove = false } = {},
  ): Promise<string> {
    const request = permit(from, to, volumes, isMove);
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
    const copy = await fill(one, two, ['db', 'wal'], { isMove: true });
    assert.equal(
      await two.run('volume', 'inspect', '-f', '{{.Labels}}', `shoal-copy-${copy}-db`),
      `map[shoal.copy:${copy}]`,
    );

    const former = id();
    assert.deepEqual(await two.machine.install(copy, both, former), { hadData: false });
    assert.deepEqual(await two.machine.install(copy, both, former), { hadData: false });
    assert.deepEqual(await two.volumes(former), []);
    await assert.rejects(two.machine.install(copy, both, id()), /put in place before/);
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

    assert.deepEqual(await two.machine.install(aside, both, former), { hadData: true });
    assert.equal(await two.shell('db', summary), original);

    for (const copyID of [copy, aside, aside, former]) await two.machine.remove(copyID);
    assert.deepEqual(await two.volumes('shoal-copy'), []);
    assert.doesNotMatch(await one.run('images', 'shoal-copier'), /older/);
  });

  it('are copied from a base, which can be installed and removed while the transfer goes on', async () => {
    const original = await one.shell('based', `head -c 8000000 /dev/urandom > /data/table; ${summary}`);
    const base = await fill(one, two, ['based']);
    const changed = await one.shell('based', `echo new 1<> /data/table; ${summary}`);
    await one.machine.create([volume('added')]);
    const request = permit(one, two, ['added', 'based'], false, base);
    const transfer = await one.machine.send(request, new AbortController().signal);
    assert.ok((await transfer.pass({ isLast: false })).sent_bytes < 80_000);
    await two.machine.install(base, [volume('based')], id());
    await two.machine.remove(base);
    assert.deepEqual([await two.shell('based', summary), await two.volumes(base)], [original, []]);
    await transfer.pass({ isLast: true });
    await transfer.commit();
    await transfer.close();
    assert.equal(await two.shell(`shoal-copy-${request.copyID}-based`, summary), changed);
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
    await assert.rejects(one.machine.send(request, signal), /the leader has not instructed this node/);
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

  it('get back the state of a copy on their own node, which no prune takes while it is fed, and that can be undone', async () => {
    const { signal } = new AbortController();
    const request = { workID: id(), copyID: id(), volumes: ['notes'], peer: one.peer, rate: 0 };
    await one.shell('notes', 'echo committed > /data/note');
    const transfer = await one.machine.send(request, signal);
    await transfer.pass({ isLast: true });
    await transfer.commit();
    await one.shell('notes', 'echo later > /data/note');
    await transfer.pass({ isLast: false });
    const ofCopy = await one.volumes(request.copyID);
    await assert.rejects(one.run('volume', 'rm', ...ofCopy), /volume is in use.*volume is in use/s);

    const former = id();
    assert.deepEqual(await one.machine.install(request.copyID, [volume('notes')], former), { hadData: true });
    await assert.rejects(transfer.commit(), /is being installed/);
    assert.equal(await one.shell('notes', 'cat /data/note'), 'committed');
    const other = await one.machine.send({ ...request, copyID: id() }, signal);
    await one.machine.install(former, [volume('notes')], id());
    await assert.rejects(other.pass({ isLast: true }), /in place of the volumes/);
    assert.equal(await one.shell('notes', 'cat /data/note'), 'later');
  });

  it('get the last commit of a copy whose receiver was killed while it applied that', async () => {
    const request = permit(one, two, ['notes']);
    const transfer = await one.machine.send(request, new AbortController().signal);
    await transfer.pass({ isLast: true });
    await transfer.commit();
    await one.shell('notes', 'echo journal > /data/note');
    await transfer.pass({ isLast: false });
    await two.run('kill', `shoal-copier-receive-${request.copyID}`);
    await transfer.close();
    await two.shell(`shoal-copy-${request.copyID}`, 'mv /data/complete /data/applying'); // the first step of a commit
    await two.machine.install(request.copyID, [volume('notes')], id());
    assert.equal(await two.shell('notes', 'cat /data/note'), 'journal');
  });

  describe('that are frozen', () => {
    const long_ms = 600_000;
    let writer = '';
    const state = (name = writer) => one.run('inspect', '-f', '{{.State.Status}}', name);
    const untilRunning = () => eventually(async () => ((await state()) === 'running' ? undefined : 'paused'));
    const start = (...flags: string[]) =>
      one.run('run', '-d', '--network=none', '--volume=live:/data', ...flags, image);
    const startProgram = async (limit_ms: number) => {
      const { engine, pauseRecords: prefix } = one.options;
      const order = JSON.stringify({ socketPath: engine.socketPath(), prefix, containers: [writer], limit_ms });
      const child = spawn(process.execPath, [join(packageRoot(), 'dist/bundle/volume-pause.cjs'), order]);
      await once(createInterface({ input: child.stdout }), 'line');
      if (limit_ms === long_ms) await eventually(async () => ((await state()) === 'paused' ? undefined : 'running'));
      return child;
    };

    before(async () => {
      writer = await start('--health-cmd=true', '--health-interval=1s');
      await eventually(async () => ((await one.engine.inspect(writer))?.health === 'healthy' ? undefined : 'starting'));
    });

    it('have their containers paused and healthy until the last thaw; what a user has paused stays so', async () => {
      const resting = await start();
      await one.run('pause', resting);
      const [first, second] = await Promise.all([1, 2].map(() => one.machine.freeze(['live'], long_ms)));
      const command = one.engine.run(
        writer,
        { command: ['true'], user: '', workingDir: '', environment: [], privileged: false },
        { timeout_ms: long_ms },
      );
      await first!.thaw();
      assert.equal(
        await one.run('inspect', '-f', '{{.State.Status}} {{.State.Health.Status}}', writer),
        'paused unhealthy',
      );
      assert.equal((await one.engine.inspect(writer))?.health, 'healthy');
      await second!.thaw();
      assert.deepEqual([await state(), await state(resting), (await command).exitCode], ['running', 'paused', 0]);
      assert.deepEqual(readdirSync(one.pausesDirectory), []);
      await one.run('rm', '--force', resting);
    });

    it('give no consistent state if a container was unpaused, or has come and gone', async () => {
      const unpaused = await one.machine.freeze(['live'], long_ms);
      await one.run('unpause', writer);
      await assert.rejects(unpaused.thaw(), /the container \S+ (was unpaused|runs)/);
      const visited = await one.machine.freeze(['live'], long_ms);
      await one.shell('live', 'true');
      await assert.rejects(visited.thaw(), /a container has mounted live/);
      assert.equal(await state(), 'running');
    });

    it('go on at the earliest limit', async () => {
      const patient = await one.machine.freeze(['live'], long_ms);
      const hasty = one.machine.freeze(['live'], 100).then(async (freeze) => {
        await untilRunning();
        await freeze.thaw();
      });
      await assert.rejects(hasty, /has reached its limit|was unpaused/);
      await assert.rejects(patient.thaw(), /has reached its limit|was unpaused/);
    });

    it('go on if the daemon dies or hangs, or if all its processes are told to stop', async () => {
      for (const fault of ['dies', 'hangs', 'stops']) {
        const child = await startProgram(fault === 'hangs' ? 100 : long_ms);
        if (fault === 'dies') for (const pipe of [child.stdout, child.stdin]) pipe.destroy();
        if (fault === 'stops') child.kill('SIGTERM');
        await eventually(async () => (child.exitCode === 0 ? undefined : fault));
        assert.equal(await state(), 'running', fault);
      }
    });

    it('go on when a daemon starts, if all processes of the one before were killed', async () => {
      const child = await startProgram(long_ms);
      child.kill('SIGKILL');
      await once(child, 'exit');
      assert.equal(await state(), 'paused');
      const successor = new NodeVolumeMachine({ ...one.options, log: winston.createLogger({ silent: true }) });
      await untilRunning();
      await successor.close();
    });

    it('let a container be stopped, and be killed by the watchdog of leases', async () => {
      const stopped = await one.machine.freeze(['live'], long_ms);
      await one.engine.stop(writer, 0);
      await assert.rejects(stopped.thaw(), /unpaused or stopped/);
      await one.run('start', writer);
      const killed = await one.machine.freeze(['live'], long_ms);
      assert.ok(killContainers([writer]));
      await killed.thaw().catch(() => {}); // with control groups v2 it has ended already
      assert.equal(await one.run('wait', writer), '137');
    });
  });

  it('lose the scratch volumes that a crash has left when the next daemon begins to work', async () => {
    const label = `shoal.copier=${one.peer.nodeID}`;
    const labelled = () => one.run('volume', 'ls', '-q', '-f', `label=${label}`);
    await one.shell('scratched', 'true');
    const transfer = await one.machine.send(permit(one, one, ['scratched']), new AbortController().signal);
    assert.match(await labelled(), /^[0-9a-f]{64}$/m);
    await transfer.close();
    const left = await one.run('volume', 'create', `--label=${label}`);
    const next = new NodeVolumeMachine(one.options);
    await next.remove(id()).finally(() => next.close());
    assert.ok(!(await labelled()).includes(left.trim()));
  });

  it('are neither read nor written through a link that replaces a host directory after its check', async () => {
    const parent = `${dirname(plain().hosts[0]!.daemonLog)}/swapped`;
    const directory = { name: 'swapped', path: `${parent}/data`, excluded: [], isInStackDirectory: false };
    const containers = new ProgramContainers(one.engine.access, id(), one.options.log, defaultDiskReserve);
    const directories = new HostDirectories(containers, clock);
    await one.shell(parent, 'cd /data; mkdir data other; echo own >data/file; echo other >other/file');
    const copyID = id();
    await directories.save(directory, copyID);

    const check = directories.requireRealPath.bind(directories);
    directories.requireRealPath = async (...args) => {
      await check(...args);
      await one.shell(parent, 'cd /data; mv data former; ln -s other data');
    };
    for (const action of ['save', 'fill', 'clear'] as const) {
      await assert.rejects(directories[action](directory, copyID), /data was replaced after Shoal had checked/);
      assert.equal(await one.shell(parent, 'cd /data; rm data; mv former data; cat data/* other/*'), 'own\nother');
    }
  });

  it('leave no container and no scratch volume behind', async () => {
    for (const node of [one, two]) {
      await eventually(async () => (await node.run('ps', '-a', '-q', '-f', 'label=shoal.copier')) || undefined);
      await eventually(async () => (await node.run('volume', 'ls', '-q')).match(/^[0-9a-f]{64}$/m)?.[0]);
      assert.deepEqual(node.warnings, []);
    }
  });
});
