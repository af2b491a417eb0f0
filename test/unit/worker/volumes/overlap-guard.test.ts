import assert from 'node:assert/strict';
import { hasReason } from '../../../../src/model/reasons/reasons.js';
import type { MountInit, TaskInit } from '../../../../src/model/types.js';
import type { MountConfig } from '../../../../src/worker/engine/container.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, WorkerNode } from '../../../helpers/worker/worker-node.js';

const data: MountInit = { Type: 'volume', Source: 'data', Target: '/data' };
const readOnly = { ...data, ReadOnly: true };
const kept = { ...data, Source: 'f'.repeat(64) };
const grace_ms = 600_000;

describe('a task whose volume another container has', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;

  beforeEach(async () => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web', 'tool']);
    node = new WorkerNode(engine, clock);
    node.start();
    node.assignAll();
    await clock.advance(10);
  });
  afterEach(() => node.stop());

  /** Its program takes the whole grace period to stop. */
  const taskOf = (number: number, mount = data, init: TaskInit = {}) => {
    const container = { Command: ['sleep', '100000'], Mounts: [mount], StopGracePeriod: grace_ms * 1e6 };
    return assignedTask(number, node.id, container, { Slot: 1, ...init });
  };
  const run = async (...args: Parameters<typeof taskOf>) => {
    const id = node.assign(taskOf(...args));
    await clock.advance(5_000);
    return id;
  };

  it('says what it waits for, and starts once that has stopped', async () => {
    const old = await run(1);
    node.setDesiredState(old, 'remove');
    const id = await run(2);
    await clock.advance(grace_ms - 10_000);
    const { State, Err } = node.status(id);
    assert.deepEqual(
      [State, Err],
      ['starting', `waits for the container web.1.${old} to stop, which has the volume data`],
    );
    assert.equal(engine.running().length, 1);
    await clock.advance(10_000);
    assert.deepEqual([node.state(id), node.status(id).Err, engine.running().length], ['running', '', 1]);
  });

  const job = (Index: number, Slot: number): TaskInit => ({ JobIteration: { Index }, Slot, DesiredState: 'complete' });
  const cases: [string, 'waits' | 'starts', [MountInit, TaskInit?], [MountInit, TaskInit?]][] = [
    ['it only reads what the other writes', 'waits', [data], [readOnly]],
    ['it writes what the other reads', 'waits', [readOnly], [data]],
    ['a former service of its name has it', 'waits', [data, { ServiceID: 'former', Slot: 2 }], [data]],
    ['its service is global', 'waits', [data, { Slot: 0 }], [data, { Slot: 0 }]],
    ['its service has become a job', 'waits', [data], [data, job(1, 0)]],
    ['an earlier run of its job has it', 'waits', [data, job(1, 2)], [data, job(2, 0)]],
    ['both only read', 'starts', [readOnly], [readOnly]],
    ['the other has another volume', 'starts', [{ ...data, Source: 'other' }], [data]],
    ['both are anonymous', 'starts', [{ ...data, Source: '' }], [{ ...data, Source: '' }]],
    ['another replica has it', 'starts', [data, { Slot: 2 }], [data]],
    ['another task of the same run has it', 'starts', [data, job(1, 0)], [data, job(1, 1)]],
    ['another service has it', 'starts', [data, { ServiceID: 'backup', ServiceName: 'backup' }], [data]],
    ['its label allows that', 'starts', [data], [data, { ServiceLabels: { 'shoal.volume.overlap': 'allow' } }]],
    [
      'its schedule lets runs overlap',
      'starts',
      [data, job(1, 0)],
      [data, { ...job(2, 0), ServiceLabels: { 'shoal.schedule.overlap': 'allow' } }],
    ],
  ];
  for (const [what, outcome, before, after] of cases) {
    it(`${outcome} where ${what}`, async () => {
      await run(1, ...before);
      const id = await run(2, ...after);
      assert.deepEqual(
        [node.state(id), engine.running().length],
        outcome === 'waits' ? ['starting', 1] : ['running', 2],
      );
    });
  }

  const directory: MountInit = { Type: 'bind', Source: '/srv/data', Target: '/data' };
  const guarded = { ExclusivePaths: { Paths: ['/srv/data'] } };

  const others: [string, 'waits' | 'starts', 'remove' | 'shutdown', MountInit, TaskInit][] = [
    ['is removed, as after a renaming', 'waits', 'remove', data, guarded],
    ['is removed, without exclusive paths', 'starts', 'remove', data, {}],
    ['is removed, and only reads', 'starts', 'remove', readOnly, guarded],
    ['is being updated', 'starts', 'shutdown', data, guarded],
  ];
  for (const [what, outcome, desired, mount, init] of others)
    it(`${outcome} while another service with its program ${what}`, async () => {
      node.setDesiredState(await run(1, mount, { ServiceID: 'old', ServiceName: 'old' }), desired);
      const id = await run(2, data, init);
      assert.equal(node.state(id), outcome === 'waits' ? 'starting' : 'running');
      await clock.advance(grace_ms);
      assert.deepEqual([node.state(id), engine.running().length], ['running', 1]);
    });

  const named = (ServiceName: string): TaskInit => ({ ...guarded, ServiceID: ServiceName, ServiceName });

  it('starts while another service with its program is scaled down', async () => {
    await run(1, data, named('worker'));
    node.setDesiredState(await run(2, data, { ...named('worker'), Slot: 2 }), 'remove');
    assert.equal(node.state(await run(3, data, guarded)), 'running');
  });

  for (const [outcome, what, Image, argument] of [
    ['waits', 'was built under its old name', 'tool', '100000'],
    ['starts', 'has other arguments', 'web', '99999'],
  ] as const)
    it(`${outcome} while a removed service stops that ${what}`, async () => {
      const container = { Image, Command: ['sleep', argument], Mounts: [data], StopGracePeriod: grace_ms * 1e6 };
      const old = node.assign(assignedTask(1, node.id, container, named('tool')));
      await clock.advance(5_000);
      node.setDesiredState(old, 'remove');
      assert.equal(node.state(await run(2, data, guarded)), outcome === 'waits' ? 'starting' : 'running');
    });

  it('waits for the host paths that the leader has named, and for no others', async () => {
    await run(1, directory);
    assert.match(node.status(await run(2, directory, guarded)).Err, /which has the path \/srv\/data$/);
    assert.equal(node.state(await run(3, directory, { ExclusivePaths: { Paths: [] } })), 'running');
  });

  const compose = (project: string, service: string) => ({
    'com.docker.compose.project': project,
    'com.docker.compose.service': service,
  });
  const swarm = { 'com.docker.swarm.service.name': 'old_db', 'com.docker.stack.namespace': 'old' };
  const unmanaged: [
    string,
    'waits' | 'starts',
    Record<string, string>,
    { image?: string; argument?: string; theirs?: MountInit; own?: MountInit; init?: TaskInit },
  ][] = [
    ['its Compose service, whatever that runs', 'waits', compose('shop', 'db'), { image: 'tool', argument: '99999' }],
    ['its Compose service, without exclusive paths', 'waits', compose('shop', 'db'), { init: {} }],
    ['its service in another project', 'waits', compose('old', 'db'), { argument: '99999' }],
    ['its service in another project, without exclusive paths', 'starts', compose('old', 'db'), { init: {} }],
    ['its service in a Swarm stack of another name', 'waits', swarm, { image: 'tool' }],
    ['its program under other names', 'waits', compose('old', 'postgres'), {}],
    [
      'its service on a parent directory',
      'waits',
      compose('shop', 'db'),
      { own: directory, theirs: { ...directory, Source: '/srv' } },
    ],
    [
      'its service on an o=bind volume of its directory',
      'waits',
      compose('old', 'db'),
      { own: directory, theirs: { ...data, Source: 'bound' } },
    ],
    [
      'its service in another project, on an anonymous volume',
      'waits',
      compose('old', 'db'),
      { own: kept, theirs: kept, init: { ExclusivePaths: { Paths: [] } } },
    ],
    ['its service on other data', 'starts', compose('shop', 'db'), { theirs: directory }],
    ['a backup sidecar with its image', 'starts', compose('shop', 'backup'), { argument: '99999' }],
    ['a reader with its program', 'starts', compose('shop', 'mirror'), { theirs: readOnly }],
    ['a file browser with its service name', 'starts', compose('files', 'db'), { image: 'tool', argument: '99999' }],
  ];
  for (const [
    what,
    outcome,
    Labels,
    { image = 'web', argument = '100000', theirs = data, own = data, init = guarded },
  ] of unmanaged) {
    it(`${outcome} beside ${what}`, async () => {
      engine.volumes.create({ Name: 'bound', Options: { type: 'none', o: 'bind', device: '/srv/data' } });
      const config = {
        Image: image,
        Entrypoint: ['sleep', argument],
        Labels,
        HostConfig: { Mounts: [theirs as MountConfig] },
      };
      void engine.create('old', config).then((id) => engine.start(id));
      await clock.advance(1_000);
      const id = await run(1, own, {
        ServiceName: 'shop_db',
        ServiceLabels: { 'com.docker.stack.namespace': 'shop' },
        ...init,
      });
      assert.equal(engine.running().length, outcome === 'waits' ? 1 : 2);
      assert.equal(hasReason(node.status(id), 'unmanaged-predecessor'), outcome === 'waits');
    });
  }

  async function startUnmanaged(Image: string, Labels: Record<string, string>): Promise<string> {
    const created = engine.create('old', { Image, Labels, HostConfig: { Mounts: [data as MountConfig] } });
    void created.then((id) => engine.start(id));
    await clock.advance(1_000);
    return created;
  }

  it('does not start while Compose restarts its predecessor', async () => {
    const old = await startUnmanaged('web', compose('shop', 'db'));
    const id = await run(1, data, { ServiceName: 'shop_db', ...guarded });
    void engine.stop(old, 0);
    await clock.advance(5_000);
    assert.equal(node.status(id).Err, 'waits 10 seconds in case the container old starts again');
    void engine.start(old);
    await clock.advance(60_000);
    assert.deepEqual([node.state(id), engine.running().length], ['starting', 1]);
    void engine.stop(old, 0);
    await clock.advance(15_000);
    assert.deepEqual([node.state(id), engine.running().length], ['running', 1]);
  });

  const secondWriters = () => node.limitations.list().flatMap(({ Subjects }) => Subjects);
  async function restartDaemon(): Promise<void> {
    await node.stop();
    node.start();
    node.assignAll();
  }
  async function restartEngine(): Promise<void> {
    engine.crash();
    await clock.advance(3_000);
    engine.restart();
  }
  for (const [when, prepare, within_ms] of [
    ['later', () => {}, 2_000],
    ['during a restart of the daemon', restartDaemon, 2_000],
    ['with the engine', restartEngine, 2_000],
    ['without an event', () => Object.assign(engine, { losesEvents: true }), 62_000],
  ] as const) {
    it(`reports a predecessor that starts ${when} for as long as it runs, and leaves it alone`, async () => {
      const id = await run(1, data, { ServiceName: 'shop_db', ...guarded });
      await prepare();
      const old = await startUnmanaged('web', compose('shop', 'db'));
      await clock.advance(within_ms);
      assert.deepEqual([secondWriters(), engine.running().length], [[`${id} old data`], 2]);
      void engine.stop(old, 0);
      await clock.advance(within_ms);
      assert.deepEqual(secondWriters(), []);
    });
  }

  it('does not report a backup tool that starts later', async () => {
    await run(1, data, { ServiceName: 'shop_db', ...guarded });
    await startUnmanaged('tool', compose('shop', 'backup'));
    await clock.advance(5_000);
    assert.deepEqual(secondWriters(), []);
  });

  it('starts beside an unrelated container while a volume plugin hangs', async () => {
    await startUnmanaged('tool', {});
    engine.volumes.list = () => new Promise(() => {});
    assert.equal(node.state(await run(1, data, guarded)), 'running');
  });

  it('starts where the volume is on a file server', async () => {
    engine.volumes.create({ Name: 'data', Options: { type: 'nfs', device: ':/data' } });
    await run(1);
    assert.equal(node.state(await run(2)), 'running');
  });

  it('waits for one whose start is under way', async () => {
    engine.latency_ms = () => 100;
    node.assign(taskOf(1));
    await run(2);
    assert.equal(engine.running().length, 1);
  });

  it('waits for a container that ran on while the daemon was away', async () => {
    node.tasks.delete(await run(1));
    await node.stop();
    const task = taskOf(2);
    node.tasks.set(task.ID, task);
    node.start();
    node.assignAll();
    await clock.advance(grace_ms - 10_000);
    assert.deepEqual([node.state(task.ID), engine.running().length], ['starting', 1]);
    await clock.advance(20_000);
    assert.deepEqual([node.state(task.ID), engine.running().length], ['running', 1]);
  });

  it('waits for a container of a former membership of its node', async () => {
    await run(1, data, { Slot: 0 });
    await node.stop();
    node = new WorkerNode(engine, clock, 'node0000000000000000000002');
    node.start();
    node.assignAll();
    assert.equal(node.state(await run(2, data, { Slot: 0 })), 'starting');
  });

  it('gets another container if a prune takes its own while it waits', async () => {
    const old = await run(1);
    const id = await run(2);
    void engine.remove(node.status(id).ContainerStatus!.ContainerID);
    node.setDesiredState(old, 'shutdown');
    await clock.advance(grace_ms + 5_000);
    assert.deepEqual([node.state(id), engine.running().length], ['running', 1]);
  });

  it('can be stopped while it waits', async () => {
    await run(1);
    const id = await run(2);
    node.setDesiredState(id, 'shutdown');
    await clock.advance(1_000);
    assert.deepEqual([node.state(id), node.status(id).Err, engine.counts.get('start')], ['shutdown', '', 1]);
  });
});
