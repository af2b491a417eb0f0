import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ShoalError } from '../../../../src/model/errors.js';
import { containerName } from '../../../../src/model/task/task-names.js';
import type { ContainerSpecInit, TaskInit } from '../../../../src/model/types.js';
import { ContainerReuse } from '../../../../src/worker/tasks/container-reuse.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import type { SimulatedContainer } from '../../../helpers/worker/simulated-container.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, taskID, WorkerNode } from '../../../helpers/worker/worker-node.js';

describe('a task that is to reuse a container', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;
  let directory: string;
  let container: SimulatedContainer;
  let spec: ContainerSpecInit;
  const configs = [{ ID: 'config', Spec: { Name: 'settings', Data: Buffer.from('colour=blue') } }];
  const containerOf = (number: number) => node.status(taskID(number)).ContainerStatus?.ContainerID;

  async function assign(number: number, init: TaskInit = {}) {
    node.assign(assignedTask(number, node.id, spec, { Slot: 1, ReusedContainerID: container?.id, ...init }));
    await clock.advance(1_000);
  }
  async function crash() {
    engine.exit(container.id, 3);
    await clock.advance(1_000);
  }
  async function unassign(...numbers: number[]) {
    for (const number of numbers) node.unassign(taskID(number));
    await clock.advance(20_000);
  }
  async function restartDaemon(meanwhile = () => {}) {
    await node.stop();
    meanwhile();
    node.start();
    node.assignAll({ configs });
    await clock.advance(1_000);
  }

  beforeEach(async () => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    directory = mkdtempSync(join(tmpdir(), 'reuse-'));
    node = new WorkerNode(engine, clock, undefined, join(directory, 'tasks'));
    const File = { Name: '/settings', UID: `${process.getuid!()}`, GID: `${process.getgid!()}`, Mode: 0o444 };
    spec = { Configs: [{ ConfigID: 'config', ConfigName: 'settings', File }] };
    await restartDaemon();
    await assign(1, { ReusedContainerID: undefined });
    container = engine.running()[0]!;
  });
  afterEach(async () => {
    await node.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  it('starts it under its own name, and reports its next crash', async () => {
    await crash();
    await assign(2, { DesiredState: 'ready' });
    assert.deepEqual([node.state(taskID(2)), container.phase], ['ready', 'exited']);
    node.setDesiredState(taskID(2), 'running');
    await clock.advance(1_000);
    assert.deepEqual([node.state(taskID(1)), node.state(taskID(2))], ['failed', 'running']);
    assert.deepEqual([...engine.containers.values()], [container]);
    assert.equal(container.name, containerName(node.tasks.get(taskID(2))!));
    await crash();
    assert.equal(node.status(taskID(2)).Err, 'task: non-zero exit (3)');
  });

  it('keeps it and its files when the earlier task leaves the history, and when the daemon restarts', async () => {
    await crash();
    await assign(2);
    await unassign(1);
    await restartDaemon();
    assert.deepEqual([node.state(taskID(2)), container.phase, container.starts], ['running', 'running', 2]);
    assert.equal(readFileSync(container.config.HostConfig.Mounts![0]!.Source!, 'utf8'), 'colour=blue');
  });

  it('starts it after a reboot, once the earlier task has been reported, with its files written again', async () => {
    await restartDaemon(() => {
      engine.crash('killed');
      engine.restart();
      rmSync(join(directory, 'tasks'), { recursive: true });
      node.tasks.set(taskID(2), assignedTask(2, node.id, spec, { Slot: 1, ReusedContainerID: container.id }));
    });
    assert.deepEqual([node.state(taskID(1)), node.state(taskID(2))], ['shutdown', 'running']);
    assert.deepEqual([containerOf(2), container.starts], [container.id, 2]);
    assert.equal(readFileSync(container.config.HostConfig.Mounts![0]!.Source!, 'utf8'), 'colour=blue');
  });

  it('waits while the earlier task runs', async () => {
    await assign(2);
    assert.deepEqual([node.state(taskID(2)), container.starts], ['preparing', 1]);
    node.setDesiredState(taskID(1), 'shutdown');
    await clock.advance(1_000);
    assert.deepEqual([node.state(taskID(2)), containerOf(2)], ['running', container.id]);
  });

  it('leaves its removal to the last task that has used it', async () => {
    await crash();
    await assign(2);
    await crash();
    await unassign(2);
    assert.equal(engine.containers.size, 1);
    await unassign(1);
    assert.equal(engine.containers.size, 0);
  });

  it('has it stopped in good order, and removed, with the service', async () => {
    await crash();
    await assign(2);
    node.setDesiredState(taskID(2), 'remove');
    await unassign(1);
    await unassign(2);
    assert.deepEqual([container.exitCode, engine.containers.size], [0, 0]);
  });

  it('gets a new one after a prune, or if it needs another volume', async () => {
    await crash();
    await assign(2, { KeptVolumes: { Mounts: [{ Type: 'volume', Source: 'restored', Target: '/data' }] } });
    engine.prune();
    await assign(3, { Slot: 2 });
    assert.deepEqual([node.state(taskID(2)), node.state(taskID(3))], ['running', 'running']);
    assert.equal(new Set([container.id, containerOf(2), containerOf(3)]).size, 3);
  });

  it('gets a new one if its port is bound to another address than the node now uses', () => {
    const reuse = new ContainerReuse(assignedTask(2, node.id, spec), { filtersByNftables: () => true } as never);
    const stopped = { networks: [], bindings: [], requestedAddresses: new Map([['80/tcp', new Set([''])]]) };
    const suits = (HostIp: string) =>
      reuse.suits(stopped as never, assignedTask(2, node.id, spec), {
        HostConfig: { PortBindings: { '80/tcp': [{ HostIp, HostPort: '80' }] } },
      } as never);
    assert.deepEqual([suits(''), suits('10.0.0.5')], [true, false]);
  });

  it('leaves the container of another service alone', async () => {
    await crash();
    await assign(2, { ServiceID: 'other', ServiceName: 'other' });
    assert.deepEqual([node.state(taskID(2)), container.starts], ['running', 1]);
  });

  it('tries a new one if it does not start, and keeps it for the next task if that does not start either', async () => {
    await crash();
    for (const _ of ['reused', 'new'])
      engine.failNext('start', new ShoalError('internal', 'port is already allocated'));
    await assign(2);
    assert.equal(node.state(taskID(2)), 'failed');
    assert.notEqual(containerOf(2), container.id);
    await assign(3);
    assert.deepEqual([node.state(taskID(3)), containerOf(3)], ['running', container.id]);
  });

  it('goes on with it if the response to the rename is lost', async () => {
    await crash();
    engine.loseNextResponse('rename');
    await assign(2);
    await clock.advance(5_000);
    assert.deepEqual([node.state(taskID(2)), containerOf(2), engine.containers.size], ['running', container.id, 1]);
  });
});
