import assert from 'node:assert/strict';
import { ShoalError } from '../../../src/model/errors.js';
import { isGeneratedName } from '../../../src/model/volume/storage.js';
import { labelNames } from '../../../src/worker/container/labels.js';
import type { ContainerConfig, ContainerEvent } from '../../../src/worker/engine/container.js';
import type { Engine, VolumeEvent } from '../../../src/worker/engine/engine.js';
import { eventually } from '../eventually.js';

export interface EngineUnderTest {
  engine: Engine;
  /** An image on the node. Without a command it runs until it is stopped. */
  image: string;
  /** An address of the engine's host, to bind ports to. */
  address: string;
}

const label = 'shoal.test.contract';
let names = 0;

/** Tests what every `Engine` does, real or simulated. */
export function engineContract(under: () => EngineUnderTest): void {
  const config = (init: Partial<ContainerConfig> = {}): ContainerConfig => ({
    Image: under().image,
    HostConfig: {},
    ...init,
    Labels: { [label]: 'mine', ...init.Labels },
  });
  const made: string[] = [];
  const create = async (init: Partial<ContainerConfig> = {}, name = `contract-${process.pid}-${++names}`) => {
    const id = await under().engine.create(name, config(init));
    made.push(id);
    return id;
  };
  const started = async (init: Partial<ContainerConfig> = {}) => {
    const id = await create(init);
    await under().engine.start(id);
    return id;
  };
  afterEach(async () => {
    for (const id of made.splice(0)) await under().engine.remove(id);
  });

  it('responds to a ping and describes itself', async () => {
    await under().engine.ping();
    const info = await under().engine.info();
    assert.equal(info.os, 'linux');
    assert.match(info.version, /^\d+\.\d+/);
    assert.ok(info.cpus >= 1 && info.memory_bytes > 2 ** 20, JSON.stringify(info));
    assert.ok(info.plugins.Network?.includes('bridge'));
  });

  it('refuses to create a container from a missing image, naming it', async () => {
    const missing = create({ Image: 'shoal.test/missing:1' });
    await assert.rejects(missing, refusal('not-found', /No such image: shoal\.test\/missing:1/));
  });

  it('changes the restart policy of a container only if that exists', async () => {
    await under().engine.setRestartPolicy(await create(), 'on-failure', 3);
    await assert.rejects(under().engine.setRestartPolicy('none', 'no', 0), refusal('not-found', /No such container/));
  });

  it('shows a container that has run as the task’s whose name it gets, and starts it again', async () => {
    const { engine } = under();
    const [first, next] = ['a'.repeat(25), 'b'.repeat(25)];
    const slot = `contract-${process.pid}.1.`;
    const Labels = { [labelNames.taskID]: first, [labelNames.taskName]: slot + first };
    const id = await create({ Cmd: ['sh', '-c', 'exit 3'], Labels }, slot + first);
    await engine.start(id);
    await eventually(async () => (await engine.inspect(id))?.phase === 'exited', 'it has exited');
    await engine.rename(id, slot + next);
    const events: ContainerEvent[] = [];
    const stream = await engine.events({ [label]: 'mine' }, (event) => events.push(event));
    await engine.start(id);
    await eventually(() => events.some(({ kind }) => kind === 'die'));
    stream.close();
    const seen = [await engine.inspect(slot + next), ...(await engine.list({ [label]: 'mine' })), events.at(-1)];
    assert.deepEqual(
      seen.map((one) => one?.labels[labelNames.taskID]),
      [next, next, next],
    );
    await assert.rejects(engine.rename(await create(), slot + next), refusal('name-conflict', /already in use/));
    await assert.rejects(engine.rename('none', slot + first), refusal('not-found', /No such container/));
  });

  it('has the last output of a container that has ended, with or without a terminal', async () => {
    for (const Tty of [false, true]) {
      const id = await started({ Cmd: ['sh', '-c', 'echo 42; exit 137'], Tty });
      await eventually(async () => (await under().engine.inspect(id))?.phase === 'exited', 'it has exited');
      const { log, wasOutOfMemory, failedCheck } = await under().engine.evidenceOf(id);
      assert.deepEqual([log.trim(), wasOutOfMemory, failedCheck], ['42', false, undefined]);
    }
    await assert.rejects(under().engine.evidenceOf('none'), refusal('not-found', /No such container/));
  });

  it('runs a container through its lifecycle and sends events about it', async () => {
    const events: ContainerEvent[] = [];
    const stream = await under().engine.events({ [label]: 'mine' }, (event) => events.push(event));
    const id = await create({ Cmd: ['sh', '-c', 'sleep 0.2; exit 3'], Labels: { colour: 'blue' } });
    const before = await under().engine.inspect(id);
    assert.deepEqual([before?.phase, before?.started, before?.pid], ['created', false, 0]);
    assert.equal(before?.labels.colour, 'blue');

    await under().engine.start(id);
    await eventually(() => events.some((event) => event.kind === 'die'));
    const after = await under().engine.inspect(id);
    assert.deepEqual([after?.phase, after?.started, after?.exitCode, after?.pid], ['exited', true, 3, 0]);

    await under().engine.remove(id);
    await eventually(() => events.some((event) => event.kind === 'destroy'));
    assert.equal(await under().engine.inspect(id), undefined);
    assert.deepEqual(await under().engine.endOf(id), { cause: 'itself', exitCode: 3 });
    assert.deepEqual(
      events.map((event) => [event.kind, event.id === id, event.labels.colour]),
      [
        ['start', true, 'blue'],
        ['die', true, 'blue'],
        ['destroy', true, 'blue'],
      ],
    );
    assert.equal(events.find((event) => event.kind === 'die')?.exitCode, 3);
    stream.close();
    await stream.ended;
  });

  it('lists exactly the containers that have all given labels', async () => {
    const blue = await started({ Labels: { colour: 'blue' } });
    const red = await create({ Labels: { colour: 'red' } });
    const all = await under().engine.list({ [label]: 'mine' });
    assert.deepEqual(
      all.map((one) => [one.id, one.phase]).sort(),
      [
        [blue, 'running'],
        [red, 'created'],
      ].sort(),
    );
    const some = await under().engine.list({ [label]: 'mine', colour: 'red' });
    assert.deepEqual(
      some.map((one) => one.id),
      [red],
    );
    assert.deepEqual(await under().engine.list({ [label]: 'theirs' }), []);
  });

  it('sends a listener only events of containers with its labels', async () => {
    const events: ContainerEvent[] = [];
    const stream = await under().engine.events({ [label]: 'mine', colour: 'red' }, (event) => events.push(event));
    await started({ Labels: { colour: 'blue' } });
    const red = await started({ Labels: { colour: 'red' } });
    await eventually(() => events.length > 0);
    assert.deepEqual(
      events.map((event) => event.id),
      [red],
    );
    stream.close();
  });

  it('finds a container by its name', async () => {
    const name = `contract-${process.pid}-named`;
    const id = await create({}, name);
    assert.equal((await under().engine.inspect(name))?.id, id);
    assert.equal((await under().engine.inspect(id))?.name, name);
  });

  it('refuses a name that is in use', async () => {
    const name = `contract-${process.pid}-twice`;
    await create({}, name);
    await assert.rejects(create({}, name), refusal('name-conflict', /already in use/));
  });

  it('ignores the start of a running container and refuses that of a missing one', async () => {
    const id = await started();
    await under().engine.start(id);
    assert.equal((await under().engine.inspect(id))?.phase, 'running');
    await assert.rejects(under().engine.start('f'.repeat(64)), refusal('not-found', /No such container/));
  });

  it('sends the stop signal first', async () => {
    const id = await started({ StopTimeout: 7 });
    // The image's shell starts its server once it handles the signal.
    const findServer = { command: ['pidof', 'httpd'], user: '', workingDir: '', environment: [], privileged: false };
    await eventually(
      async () => (await under().engine.run(id, findServer, { timeout_ms: 20_000 })).exitCode === 0,
      'the server runs',
    );
    await under().engine.stop(id, 20_000);
    const after = await under().engine.inspect(id);
    assert.deepEqual([after?.phase, after?.exitCode, after?.stopGrace_ms], ['exited', 0, 7_000]);
    await under().engine.stop(id, 1_000);
  });

  it('kills a container that does not stop within its grace period', async () => {
    const id = await started({ Cmd: ['sleep', '1000'] });
    await under().engine.stop(id, 1_000);
    assert.equal((await under().engine.inspect(id))?.exitCode, 137);
  });

  it('ignores the stop and removal of missing containers', async () => {
    const id = await started();
    await under().engine.remove(id);
    await under().engine.remove(id);
    await under().engine.stop(id, 1_000);
  });

  it('binds requested and random ports, and reports them', async () => {
    const { address } = under();
    const PortBindings = {
      '80/tcp': [{ HostIp: address, HostPort: '' }],
      '53/udp': [{ HostIp: address, HostPort: '35353' }],
    };
    const ports = { ExposedPorts: { '80/tcp': {}, '53/udp': {} }, HostConfig: { PortBindings } };
    const bindings = (await under().engine.inspect(await started(ports)))?.bindings ?? [];
    const chosen = bindings.find((one) => one.targetPort === 80);
    assert.deepEqual([chosen?.protocol, chosen?.hostAddress], ['tcp', address]);
    assert.ok((chosen?.hostPort ?? 0) > 1024);
    const asked = bindings.find((one) => one.targetPort === 53);
    assert.deepEqual([asked?.protocol, asked?.hostPort], ['udp', 35353]);

    const second = await create(ports);
    await assert.rejects(under().engine.start(second), refusal('internal', /port is already allocated/));
    assert.equal((await under().engine.inspect(second))?.started, false);
  });

  it('reports health', async () => {
    const events: ContainerEvent[] = [];
    const stream = await under().engine.events({ [label]: 'mine' }, (event) => events.push(event));
    const check = (word: string) => ({ Test: ['CMD', word], Interval: 300e6, Timeout: 5e9, Retries: 1 });
    const well = await started({ Healthcheck: check('true') });
    const ill = await started({ Healthcheck: check('false') });
    const plain = await started();
    const healthOf = (id: string) => events.findLast((event) => event.kind === 'health' && event.id === id);
    await eventually(() => healthOf(well) !== undefined && healthOf(ill) !== undefined);
    for (const [id, health] of [
      [well, 'healthy'],
      [ill, 'unhealthy'],
    ] as const) {
      const event = healthOf(id);
      assert.equal(event?.kind === 'health' && event.health, health);
      assert.equal((await under().engine.inspect(id))?.health, health);
      const command = [String(health === 'healthy')];
      assert.deepEqual((await under().engine.inspect(id))?.healthCheck, {
        command,
        interval_ms: 300,
        timeout_ms: 5000,
      });
      const listed = await under().engine.list({ [label]: 'mine' });
      assert.equal(listed.find((one) => one.id === id)?.health, health);
    }
    assert.equal((await under().engine.inspect(plain))?.health, '');
    stream.close();
  });

  it('runs a command in a container and returns its exit code', async () => {
    const id = await started();
    const hook = (...command: string[]) => ({ command, user: '', workingDir: '', environment: [], privileged: false });
    const run = (...command: string[]) => under().engine.run(id, hook(...command), { timeout_ms: 20_000 });
    assert.deepEqual(await run('true'), { exitCode: 0, output: '' });
    assert.equal((await run('sh', '-c', 'exit 3')).exitCode, 3);
    const giveUp = new AbortController();
    const long = under().engine.run(id, hook('sleep', '100'), { timeout_ms: 60_000, signal: giveUp.signal });
    giveUp.abort();
    await assert.rejects(long, refusal('unavailable', /cancelled/));
  });

  it('says when an image got its name', async () => {
    assert.ok(((await under().engine.imageTaggedAt(under().image)) ?? -1) >= 0);
    assert.equal(await under().engine.imageTaggedAt('shoal.test/missing:1'), undefined);
  });

  it('tells its default log settings, and leaves no container for that', async () => {
    const { engine, image } = under();
    assert.deepEqual(await engine.defaultLogConfig('log-check', image), { Type: 'json-file', Config: {} });
    assert.equal(await engine.inspect('log-check'), undefined);
  });

  it('cancels a pull', async () => {
    const giveUp = new AbortController();
    giveUp.abort();
    const pull = under().engine.pull('shoal.test/missing:1', { signal: giveUp.signal });
    await assert.rejects(pull, refusal('unavailable', /cancelled/));
  });

  it('tells of the volumes that it makes for a container, and of their end', async () => {
    const { volumes } = under().engine;
    const events: VolumeEvent[] = [];
    const stream = await volumes.events((event) => events.push(event));
    const VolumeOptions = { Labels: { colour: 'blue' } };
    const id = await started({ HostConfig: { Mounts: [{ Type: 'volume', Target: '/data', VolumeOptions }] } });
    const [{ name = '', target, isReadOnly } = {}, ...others] = await volumes.mounts({ [label]: 'mine' });
    assert.deepEqual([isGeneratedName(name), target, isReadOnly, others], [true, '/data', false, []]);
    const listed = (await under().engine.list({})).find((one) => one.id === id);
    assert.deepEqual(listed?.mounts, [{ source: name, target, isReadOnly }]);
    assert.deepEqual((await under().engine.inspect(id))?.volumeNames, [name]);
    const { Driver, Options, Labels } = (await volumes.list()).find(({ Name }) => Name === name)!;
    assert.deepEqual([Driver, Options, Labels.colour, await volumes.has(name)], ['local', {}, 'blue', true]);

    await under().engine.remove(id);
    const kinds = () => [...new Set(events.filter((event) => event.name === name).map(({ kind }) => kind))];
    await eventually(() => kinds().includes('destroy'));
    assert.deepEqual([kinds(), await volumes.has(name)], [['create', 'mount', 'destroy'], false]);
    stream.close();
  });

  it('tells writable mounts of a volume from read-only ones', async () => {
    const { engine } = under();
    const events: VolumeEvent[] = [];
    const stream = await engine.volumes.events((event) => events.push(event));
    try {
      const mount = { Type: 'volume', Target: '/data' };
      await started({ HostConfig: { Mounts: [mount] } });
      const [{ name = '' } = {}] = await engine.volumes.mounts({ [label]: 'mine' });
      await engine.remove(await started({ HostConfig: { Mounts: [{ ...mount, Source: name, ReadOnly: true }] } }));
      const mounts = () => events.filter((event) => event.name === name && event.kind === 'mount');
      await eventually(() => mounts().length === 2);
      assert.deepEqual(
        events.filter(({ isWritableMount }) => isWritableMount),
        [mounts()[0]],
      );
    } finally {
      stream.close();
    }
  });

  it('aborts all calls on reset and keeps working', async () => {
    const id = await started({ Cmd: ['sleep', '1000'] });
    const stream = await under().engine.events({ [label]: 'mine' }, () => {});
    const stop = under().engine.stop(id, 600_000);
    stop.catch(() => {});
    await eventually(async () => (await under().engine.inspect(id))?.phase === 'running', 'the container runs');
    under().engine.reset();
    await assert.rejects(stop, refusal('unavailable', /aborted/));
    assert.match(await stream.ended, /aborted/);
    await under().engine.ping();
  });
}

function refusal(code: ShoalError['code'], words: RegExp) {
  return (error: unknown) => {
    assert.ok(error instanceof ShoalError, String(error));
    assert.match(error.message, words);
    assert.equal(error.code, code);
    return true;
  };
}
