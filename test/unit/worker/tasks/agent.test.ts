import assert from 'node:assert/strict';
import { taskListing } from '../../../../src/cli/service/output/task-list.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { containerName } from '../../../../src/model/task/task-names.js';
import type { ContainerSpecInit, TaskInit } from '../../../../src/model/types.js';
import { containerConfig } from '../../../../src/worker/container/container-config.js';
import { alertWithoutLogs } from '../../../helpers/alert-without-logs.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, WorkerNode } from '../../../helpers/worker/worker-node.js';

const sleeper: ContainerSpecInit = { Command: ['sleep', '100000'] };

describe('agent', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;

  beforeEach(async () => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    node = new WorkerNode(engine, clock);
    node.start();
    node.assignAll();
    await clock.advance(10);
  });
  afterEach(() => node.stop());

  const assign = (number: number, container: ContainerSpecInit = {}, init: TaskInit = {}) =>
    node.assign(assignedTask(number, node.id, container, init));
  const only = () => {
    assert.equal(engine.containers.size, 1);
    return [...engine.containers.values()][0] as NonNullable<ReturnType<typeof engine.containers.get>>;
  };

  describe('a task', () => {
    it('needs one create, one start and one inspect', async () => {
      engine.latency_ms = () => 400; // longer than intermediate states are delayed
      engine.counts.clear();
      const id = assign(1);
      await clock.advanceUntil(() => node.state(id) === 'running');
      await clock.advance(2_000);
      assert.deepEqual(
        [engine.counts.get('create'), engine.counts.get('start'), engine.counts.get('inspect')],
        [1, 1, 1],
      );
      assert.deepEqual(node.history.get(id), ['preparing', 'starting', 'running']);
      assert.equal(node.status(id).Message, 'started');
      assert.equal(node.status(id).ContainerStatus?.ContainerID, only().id);
      assert.equal(node.status(id).ContainerStatus?.PID, only().pid);
      assert.equal(node.status(id).AppliedBy, node.id);
      assert.equal(only().name, `web.1.${id}`);
    });

    it('is inspected once even if the event of its start arrives late', async () => {
      engine.latency_ms = () => 20;
      for (const delay_ms of [5, 15, 25, 35, 60]) {
        engine.eventDelay_ms = delay_ms;
        engine.counts.clear();
        const id = assign(100 + delay_ms);
        await clock.advance(2_000);
        assert.deepEqual([node.state(id), engine.counts.get('inspect')], ['running', 1], `${delay_ms} ms`);
      }
    });

    it('runs its hooks after the start and before the stop, and fails when the first one does', async () => {
      const OptionLabels = { 'shoal.post-start': 'touch /ready', 'shoal.pre-stop': 'touch /bye' };
      const id = assign(1, { OptionLabels });
      await clock.advanceUntil(() => node.state(id) === 'running');
      const { commands } = only();
      assert.deepEqual(commands, ['touch /ready']);
      node.setDesiredState(id, 'shutdown');
      await clock.advanceUntil(() => node.state(id) === 'shutdown');
      assert.deepEqual(commands, ['touch /ready', 'touch /bye']);

      const failing = assign(2, { OptionLabels: { 'shoal.post-start': 'sh -c "exit 3"' } });
      await clock.advanceUntil(() => node.state(failing) === 'failed');
      assert.match(node.status(failing).Err, /^post-start hook failed \(3\): sh -c exit 3/);
      assert.equal(engine.running().length, 0);

      const Labels = { 'shoal.masked': 'shoal.post-start' };
      const masked = assign(3, { Labels, OptionLabels: { 'shoal.post-start': 'sh -c "exit 3"' } });
      await clock.advanceUntil(() => node.state(masked) === 'failed');
      assert.match(node.status(masked).Err, /^post-start hook failed \(3\): \*+: /);
    });

    it('quotes its failed hooks without secrets and escapes, and not at all in an alert without logs', async () => {
      engine.run = async () => ({ exitCode: 1, output: '\x1b[31mdenied: hunter22 hunter33' });
      const [starting = '', stopping = ''] = ['shoal.post-start', 'shoal.pre-stop'].map((label, at) =>
        assign(at + 1, { Env: ['DB=db://app:hunter22@db'], OptionLabels: { [label]: 'mysql -phunter33' } }),
      );
      await clock.advanceUntil(() => node.state(starting) === 'failed' && node.state(stopping) === 'running');
      node.setDesiredState(stopping, 'shutdown');
      await clock.advanceUntil(() => node.state(stopping) === 'shutdown');
      for (const error of [node.status(starting).Err, node.status(stopping).Warning!]) {
        assert.match(error, /hook failed \(1\): mysql -p\*{8}: denied: \*{8} \*{8}$/);
        assert.match(alertWithoutLogs(error), /hook failed \(1\)/);
        assert.doesNotMatch(alertWithoutLogs(error), /denied/);
      }
    });

    it('ends as its program does, not as the hook that this interrupts', async () => {
      const OptionLabels = { 'shoal.post-start': 'sh -c "sleep 5; exit 137"' };
      const id = assign(1, { Command: ['sh', '-c', 'sleep 2; exit 0'], OptionLabels });
      await clock.advanceUntil(() => node.state(id) === 'complete');
      assert.equal(node.status(id).Err, '');
    });

    it('is stopped although its post-start hook still runs', async () => {
      const id = assign(1, { OptionLabels: { 'shoal.post-start': 'sleep 100000' } });
      await clock.advanceUntil(() => engine.counts.get('run') === 1 && node.state(id) === 'starting');
      node.setDesiredState(id, 'shutdown');
      await clock.advanceUntil(() => node.state(id) === 'shutdown');
      assert.equal(engine.running().length, 0);
    });

    const errorCellOf = (id: string) => {
      const { Warning = '', Err } = node.status(id);
      const row = { task: { Status: { Warning, Err } }, name: '', node: '', now_ms: 0, truncates: false };
      const column = taskListing.columns.find(({ name }) => name === 'Error')!;
      assert.equal(column.value(row), '');
      return column.cell!(row);
    };

    it('shows a failed pre-stop hook in service ps, unless the container has ended during it', async () => {
      const stop = async (number: number, container: ContainerSpecInit) => {
        const id = assign(number, { ...container, OptionLabels: { 'shoal.pre-stop': 'sh -c "sleep 5; exit 3"' } });
        await clock.advanceUntil(() => node.state(id) === 'running');
        node.setDesiredState(id, 'shutdown');
        await clock.advanceUntil(() => node.state(id) === 'shutdown');
        return errorCellOf(id);
      };
      assert.match(await stop(1, {}), /^"pre-stop hook failed \(3\): sh -c sleep 5/);
      assert.equal(await stop(2, { Command: ['sh', '-c', 'sleep 3; exit 0'] }), '');
    });

    it('runs with the old image if a refresh fails, and shows that in service ps', async () => {
      engine.registry = new Set();
      const id = assign(1, { OptionLabels: { 'shoal.pull-policy': 'daily' } });
      await clock.advanceUntil(() => node.state(id) === 'running');
      assert.equal(errorCellOf(id), '"image not refreshed: pull access denied for web"');
    });

    it('says what the engine ignores', async () => {
      engine.warnings = ['Your kernel does not support Block I/O weight. Weight discarded.'];
      const id = assign(1, { OptionLabels: { 'shoal.blkio-config.weight': '300' } });
      await clock.advanceUntil(() => node.state(id) === 'running');
      assert.equal(node.status(id).Message, `started; ${engine.warnings[0]}`);
    });

    it('gets a new image by its pull policy', async () => {
      engine.registry = new Set(['web']);
      const run = async (number: number, policy: string) => {
        const id = assign(number, { OptionLabels: { 'shoal.pull-policy': policy } });
        await clock.advanceUntil(() => node.state(id) === 'running');
        return engine.counts.get('pull') ?? 0;
      };
      assert.deepEqual([await run(1, 'missing'), await run(2, 'always'), await run(3, 'daily')], [0, 1, 1]);
      engine.images.delete('web');
      const never = assign(4, { OptionLabels: { 'shoal.pull-policy': 'never' } });
      await clock.advanceUntil(() => node.state(never) === 'rejected');
      assert.match(node.status(never).Err, /No such image: web/);
      assert.equal(engine.counts.get('pull'), 1);
    });

    it('reports the addresses of its ports', async () => {
      const EndpointPorts = [
        { Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' },
        { Protocol: 'udp', TargetPort: 53, PublishedPort: 5353, PublishMode: 'host' },
      ];
      const id = assign(1, {}, { Spec: { ContainerSpec: { Image: 'web' }, EndpointPorts } });
      await clock.advanceUntil(() => node.state(id) === 'running');
      const { Addresses, PortStatus } = node.status(id);
      const hostPort = only().bindings.find((one) => one.targetPort === 80)?.hostPort;
      assert.deepEqual(Addresses, [
        { Protocol: 'tcp', TargetPort: 80, Host: '10.0.0.1', Port: hostPort, ContainerAddress: '', LocalOnly: false },
      ]);
      assert.deepEqual(
        PortStatus?.Ports.map((port) => [port.Protocol, port.TargetPort, port.PublishedPort]),
        [['udp', 53, 5353]],
      );
      node.setDesiredState(id, 'shutdown');
      await clock.advanceUntil(() => node.state(id) === 'shutdown');
      assert.deepEqual([node.status(id).Addresses, node.status(id).PortStatus], [[], null]);
    });

    describe('whose ports its node is slow to forward', () => {
      let id: string;
      beforeEach(async () => {
        const forwarded: number[] = [];
        node.networks!.forwardTo = (addresses) => {
          forwarded.push(...addresses.map(({ TargetPort }) => TargetPort));
          return new Promise((resolve) => clock.after(10_000, resolve));
        };
        const EndpointPorts = [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' }];
        id = assign(1, {}, { Spec: { EndpointPorts } });
        await clock.advance(1_000);
        assert.deepEqual([forwarded, node.state(id)], [[80], 'starting']);
        node.history.clear();
      });
      const laterReports = async () => {
        await clock.advance(20_000);
        return node.history.get(id);
      };

      it('is reported as running once they are forwarded', async () => {
        assert.deepEqual(await laterReports(), ['running']);
      });

      it('is never reported as running if it is stopped meanwhile', async () => {
        node.setDesiredState(id, 'shutdown');
        assert.deepEqual(await laterReports(), ['shutdown']);
      });

      for (const [when, away_ms] of [
        ['before', 100],
        ['after', 10_000],
      ] as const) {
        it(`is never reported as running if it dies with an engine that is back ${when} they are forwarded`, async () => {
          engine.crash('killed');
          await clock.advance(away_ms);
          engine.restart();
          assert.deepEqual(await laterReports(), ['shutdown']);
        });
      }
    });

    it('reports which ports only its own node can reach, and the addresses of host-mode ports', async () => {
      const local = { Protocol: 'tcp', HostIPs: ['127.0.0.1'] };
      const EndpointPorts = [
        { ...local, TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' },
        { ...local, TargetPort: 80, PublishedPort: 8081, PublishMode: 'host' },
        { ...local, TargetPort: 81, PublishedPort: 0, PublishMode: 'host', HostIPs: ['10.0.0.1', '::1'] },
      ];
      const id = assign(1, {}, { Spec: { ContainerSpec: { Image: 'web' }, EndpointPorts } });
      await clock.advanceUntil(() => node.state(id) === 'running');
      const { Addresses, PortStatus } = node.status(id);
      assert.deepEqual(Addresses, [
        { Protocol: 'tcp', TargetPort: 80, Host: '10.0.0.1', Port: 61_000, ContainerAddress: '', LocalOnly: true },
      ]);
      assert.deepEqual(
        PortStatus?.Ports.map(({ TargetPort, HostIPs }) => [TargetPort, ...HostIPs]),
        [
          [80, '127.0.0.1'],
          [81, '10.0.0.1'],
          [81, '::1'],
        ],
      );
    });

    it('that exits with 0 is complete, otherwise failed with its exit code', async () => {
      const well = assign(1, { Command: ['sh', '-c', 'sleep 1; exit 0'] });
      const ill = assign(2, { Command: ['sh', '-c', 'sleep 1; exit 42'] });
      await clock.advance(2_000);
      assert.deepEqual([node.state(well), node.status(well).Message], ['complete', 'finished']);
      assert.deepEqual(
        [node.state(ill), node.status(ill).Message, node.status(ill).Err, node.status(ill).ContainerStatus?.ExitCode],
        ['failed', 'started', 'task: non-zero exit (42)', 42],
      );
      assert.equal(engine.containers.size, 2, 'their containers stay for logs');
    });

    it('that exits during its start is reported as ended', async () => {
      engine.latency_ms = (call) => (call === 'start' ? 1_000 : 0);
      const id = assign(1, { Command: ['false'] });
      await clock.advance(3_000);
      assert.deepEqual([node.state(id), node.status(id).Err], ['failed', 'task: non-zero exit (1)']);
      assert.equal(engine.counts.get('start'), 1);
    });

    it('with DesiredState ready is prepared but not started', async () => {
      const id = assign(1, {}, { DesiredState: 'ready' });
      await clock.advance(60_000);
      assert.equal(node.state(id), 'ready');
      assert.equal(only().phase, 'created');
      node.setDesiredState(id, 'running');
      await clock.advanceUntil(() => node.state(id) === 'running');
      assert.equal(engine.counts.get('create'), 1);
    });

    it('of a job (DesiredState complete) runs', async () => {
      const id = assign(1, { Command: ['true'] }, { DesiredState: 'complete' });
      await clock.advanceUntil(() => node.state(id) === 'complete');
    });

    it('is stopped within its grace period, and its container kept until the task is removed', async () => {
      const id = assign(1, { ...sleeper, StopGracePeriod: 3e9 });
      await clock.advanceUntil(() => node.state(id) === 'running');
      node.setDesiredState(id, 'shutdown');
      await clock.advance(2_900);
      assert.equal(node.state(id), 'running');
      await clock.advance(200);
      assert.deepEqual([node.state(id), node.status(id).Message], ['shutdown', 'shutdown']);
      assert.equal(node.status(id).ContainerStatus?.ExitCode, 137);
      assert.equal(only().phase, 'exited');
      node.unassign(id);
      await clock.advance(10);
      assert.equal(engine.containers.size, 0);
    });

    it('with DesiredState remove is stopped and its container removed', async () => {
      const id = assign(1);
      await clock.advanceUntil(() => node.state(id) === 'running');
      node.setDesiredState(id, 'remove');
      await clock.advanceUntil(() => node.state(id) === 'shutdown');
      assert.equal(engine.containers.size, 0);
    });

    it('that is stopped before its container exists gets none', async () => {
      const id = assign(1, {}, { DesiredState: 'shutdown' });
      await clock.advance(10);
      assert.equal(node.state(id), 'shutdown');
      assert.equal(engine.counts.get('create'), undefined);
    });

    it('that is stopped while its container is being created leaves nothing running', async () => {
      engine.latency_ms = () => 100;
      const id = assign(1);
      await clock.advance(50);
      node.setDesiredState(id, 'remove');
      await clock.advance(2_000);
      assert.equal(node.state(id), 'shutdown');
      assert.equal(engine.containers.size, 0);
    });

    it('that the managers ended is stopped', async () => {
      const id = assign(1);
      await clock.advanceUntil(() => node.state(id) === 'running');
      const task = assignedTask(1, node.id, {}, { DesiredState: 'shutdown', Status: { State: 'orphaned' } });
      node.assign(task);
      await clock.advance(10);
      assert.equal(only().phase, 'exited');
      assert.equal(node.state(id), 'orphaned');
    });

    it('of another node is ignored', async () => {
      node.assign(assignedTask(1, 'node0000000000000000000002', {}));
      await clock.advance(1_000);
      assert.equal(engine.containers.size, 0);
    });
  });

  describe('an image', () => {
    it('that is on the node is used at once, whatever the state of the registry', async () => {
      engine.registry = undefined;
      const id = assign(1);
      await clock.advance(10);
      assert.equal(node.state(id), 'running');
      assert.equal(engine.counts.get('pull'), undefined);
    });

    it('that is missing is pulled once for all tasks', async () => {
      engine.registry = new Set(['db:2']);
      engine.latency_ms = (call) => (call === 'pull' ? 5_000 : 10);
      const ids = [1, 2, 3].map((number) => assign(number, { Image: 'db:2' }));
      await clock.advance(3_000);
      assert.deepEqual(
        ids.map((id) => node.state(id)),
        ['preparing', 'preparing', 'preparing'],
      );
      await clock.advance(3_000);
      assert.deepEqual(
        ids.map((id) => node.state(id)),
        ['running', 'running', 'running'],
      );
      assert.equal(engine.counts.get('pull'), 1);
    });

    it('that does not exist rejects the task with the engine’s error', async () => {
      const id = assign(1, { Image: 'nobody/has:1' });
      await clock.advance(1_000);
      assert.deepEqual([node.state(id), node.status(id).Message], ['rejected', 'preparing']);
      assert.equal(
        node.status(id).Err,
        'No such image: nobody/has:1 (pull failed: pull access denied for nobody/has:1)',
      );
    });

    it('that cannot be had yet is waited for, and the task says why', async () => {
      engine.registry = new Set(['db:2']);
      const pull = engine.pull.bind(engine);
      engine.pull = async () => {
        throw new ShoalError('unavailable', 'host-a cannot export it');
      };
      const id = assign(1, { Image: 'db:2' });
      await clock.advance(20_000);
      assert.deepEqual(
        [node.state(id), node.status(id).Err],
        ['preparing', 'cannot create its container: host-a cannot export it'],
      );
      engine.pull = pull;
      await clock.advance(40_000);
      assert.deepEqual([node.state(id), node.status(id).Err], ['running', '']);
    });

    it('whose pull hangs does not keep its task from being stopped, nor other tasks from running', async () => {
      engine.registry = undefined;
      const stuck = assign(1, { Image: 'db:2' });
      const other = assign(2);
      await clock.advance(20_000);
      assert.deepEqual([node.state(stuck), node.state(other)], ['preparing', 'running']);
      node.setDesiredState(stuck, 'shutdown');
      await clock.advance(10);
      assert.equal(node.state(stuck), 'shutdown');
    });
  });

  describe('health', () => {
    const check = { Healthcheck: { Test: ['CMD', 'check'] } };

    it('delays the state running', async () => {
      const id = assign(1, check);
      await clock.advance(5_000);
      assert.equal(node.state(id), 'starting');
      assert.ok(node.status(id).ContainerStatus?.PID, 'services that wait for its start need not wait for its health');
      engine.setHealth(only().id, 'healthy');
      await clock.advance(10);
      assert.equal(node.state(id), 'running');
    });

    it('that fails ends the task after its container is stopped', async () => {
      const id = assign(1, { ...check, ...sleeper });
      await clock.advance(10);
      engine.setHealth(only().id, 'healthy');
      await clock.advance(10);
      engine.setHealth(only().id, 'unhealthy');
      await clock.advance(9_000);
      assert.equal(node.state(id), 'running');
      await clock.advance(2_000);
      assert.deepEqual([node.state(id), node.status(id).Err], ['failed', 'task: unhealthy container']);
      assert.equal(only().phase, 'exited');
    });

    it("that has never passed ends a project's task only after its wait, which may be extended", async () => {
      const id = assign(1, check, { HealthWaitMilliseconds: 300_000 });
      await clock.advance(10);
      engine.setHealth(only().id, 'unhealthy');
      await clock.advance(290_000);
      node.assign({ ...node.tasks.get(id)!, HealthWaitMilliseconds: 600_000 });
      await clock.advance(309_000);
      assert.deepEqual([node.state(id), only().phase], ['starting', 'running']);
      await clock.advance(2_000);
      assert.deepEqual([node.state(id), node.status(id).Err], ['failed', 'task: unhealthy container']);
    });

    it("that passes late lets a project's task run, and ends it at once when it fails again", async () => {
      const id = assign(1, check, { HealthWaitMilliseconds: 300_000 });
      await clock.advance(10);
      for (const [health, state] of [
        ['unhealthy', 'starting'],
        ['healthy', 'running'],
        ['unhealthy', 'failed'],
      ] as const) {
        engine.setHealth(only().id, health);
        await clock.advance(5_000);
        assert.equal(node.state(id), state);
      }
    });

    it('that fails takes the task out of load balancing before its container is stopped', async () => {
      const EndpointPorts = [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' }];
      const id = assign(1, {}, { Spec: { ContainerSpec: { Image: 'web', ...check, ...sleeper }, EndpointPorts } });
      await clock.advance(10);
      engine.setHealth(only().id, 'healthy');
      await clock.advance(10);
      assert.equal(node.status(id).Addresses.length, 1);
      engine.setHealth(only().id, 'unhealthy');
      await clock.advance(10);
      assert.deepEqual([only().phase, node.state(id), node.status(id).Addresses], ['running', 'running', []]);
      await clock.advance(20_000);
      assert.deepEqual([node.state(id), node.status(id).Addresses], ['failed', []]);
    });

    it('that changed without an event is noticed at the next full list', async () => {
      const id = assign(1, check);
      await clock.advance(10);
      engine.losesEvents = true;
      engine.setHealth(only().id, 'healthy');
      await clock.advance(60_000);
      assert.equal(node.state(id), 'running');
    });
  });

  describe('an engine that rejects a call', () => {
    it('to create rejects the task with the engine’s error', async () => {
      engine.failNext(
        'create',
        new ShoalError('invalid-argument', 'invalid mount config for type "bind": no such path'),
      );
      const id = assign(1);
      await clock.advance(10);
      assert.deepEqual(
        [node.state(id), node.status(id).Err],
        ['rejected', 'invalid mount config for type "bind": no such path'],
      );
    });

    it('to start fails the task with the engine’s error', async () => {
      engine.failNext('start', new ShoalError('internal', 'exec: "nothing": executable file not found'));
      const id = assign(1);
      await clock.advance(10);
      assert.deepEqual(
        [node.state(id), node.status(id).Err],
        ['failed', 'starting container failed: exec: "nothing": executable file not found'],
      );
    });

    it('to stop or remove is retried', async () => {
      const id = assign(1);
      await clock.advance(10);
      engine.failNext('stop', new ShoalError('internal', 'cannot stop'));
      engine.failNext('remove', new ShoalError('internal', 'device or resource busy'));
      node.setDesiredState(id, 'remove');
      await clock.advance(5_000);
      assert.equal(node.state(id), 'shutdown');
      assert.equal(engine.containers.size, 0);
    });
  });

  describe('an engine that dies', () => {
    it('is reported, and used again when it is back', async () => {
      let told = 0;
      node.agent?.onEngineChange(() => {
        told += 1;
      });
      engine.crash();
      await clock.advance(1_000);
      assert.match(node.agent?.engineError() ?? '', /cannot be reached/);
      const id = assign(1);
      await clock.advance(60_000);
      engine.restart();
      await clock.advance(6_000);
      assert.equal(node.agent?.engineError(), '');
      assert.equal(node.state(id), 'running');
      assert.equal(told, 2);
    });

    it('and keeps its containers running (live restore) fails no task', async () => {
      const id = assign(1);
      await clock.advance(10);
      engine.crash('live');
      await clock.advance(30_000);
      engine.restart();
      await clock.advance(30_000);
      assert.deepEqual(node.history.get(id), ['running']);
      assert.equal(only().phase, 'running');
    });

    it('and kills its containers interrupts their tasks when it is back', async () => {
      const id = assign(1);
      await clock.advance(10);
      engine.crash('killed');
      await clock.advance(30_000);
      assert.equal(node.state(id), 'running', 'nothing is known while it is away');
      engine.restart();
      await clock.advance(6_000);
      assert.equal(node.state(id), 'shutdown');
    });

    it('during a create does not cause a second container', async () => {
      engine.latency_ms = (call) => (call === 'create' ? 1_000 : 0);
      const id = assign(1);
      await clock.advance(700); // it exists, but the response has not arrived
      assert.equal(engine.containers.size, 1);
      engine.crash();
      await clock.advance(1_000);
      engine.restart();
      await clock.advanceUntil(() => node.state(id) === 'running');
      assert.equal(only().phase, 'running');
    });

    it('during a start does not cause a second run', async () => {
      engine.latency_ms = (call) => (call === 'start' ? 1_000 : 0);
      const id = assign(1, { Command: ['true'] });
      await clock.advance(700);
      engine.crash();
      await clock.advance(1_000);
      engine.restart();
      await clock.advance(10_000);
      assert.equal(node.state(id), 'complete');
      assert.equal(engine.counts.get('start'), 1);
    });
  });

  describe('a response', () => {
    it('to a start that is lost does not cause a second run, even if its event is lost too', async () => {
      engine.losesEvents = true;
      engine.loseNextResponse('start');
      const id = assign(1, { Command: ['false'] });
      await clock.advance(5_000);
      assert.deepEqual([node.state(id), only().starts], ['failed', 1]);
    });

    it('to an inspect that is older than an event is ignored', async () => {
      engine.latency_ms = (call) => (call === 'inspect' ? 1_000 : 0);
      const id = assign(1, { Command: ['sh', '-c', 'sleep 0.7; exit 3'] }); // exits while the response to the inspect is on its way
      await clock.advance(4_000);
      assert.equal(node.status(id).Err, 'task: non-zero exit (3)');
    });

    it('that the container already exists counts as its creation', async () => {
      const task = assignedTask(1, node.id, {});
      const made = await engine.create(
        containerName(task),
        containerConfig(task, { address: node.address, description: undefined }, { Mounts: [], Binds: [] }, []),
      );
      node.assign(task);
      await clock.advance(10);
      assert.deepEqual([node.state(task.ID), only().id], ['running', made]);
    });
  });

  describe('an engine that hangs', () => {
    it('is reported within seconds, and used again when it responds', async () => {
      const first = assign(1);
      await clock.advance(10);
      engine.hang();
      const second = assign(2);
      await clock.advance(30_000);
      assert.match(node.agent?.engineError() ?? '', /did not respond|aborted/);
      assert.equal(node.state(first), 'running');
      engine.resume();
      await clock.advance(10_000);
      assert.equal(node.agent?.engineError(), '');
      assert.deepEqual([node.state(first), node.state(second)], ['running', 'running']);
      assert.equal(engine.containers.size, 2);
    });

    it('does not block the agent from stopping', async () => {
      engine.hang();
      assign(1);
      await clock.advance(100);
      await node.stop();
    });
  });

  describe('after changes by another process', () => {
    it('a task fails when its container is removed', async () => {
      const id = assign(1);
      await clock.advance(10);
      engine.removeExternally(only().id);
      await clock.advance(10);
      assert.equal(node.state(id), 'failed');
    });

    it('a container that ended or was removed without an event is noticed at the next full list', async () => {
      const [ended, removed] = [assign(1), assign(2)];
      await clock.advance(10);
      engine.losesEvents = true;
      const [one, two] = [...engine.containers.keys()] as [string, string];
      engine.exit(one, 7);
      engine.removeExternally(two);
      await clock.advance(60_000);
      assert.equal(node.status(ended).Err, 'task: non-zero exit (7)');
      assert.match(node.status(removed).Err, /removed by another process/);
    });

    it('a prepared container that was removed is created again', async () => {
      const id = assign(1, {}, { DesiredState: 'ready' });
      await clock.advance(10);
      engine.removeExternally(only().id);
      node.setDesiredState(id, 'running');
      await clock.advance(10);
      assert.equal(node.state(id), 'running');
    });

    it('a foreign container with the task’s name is left alone, and the task is rejected', async () => {
      const id = assignedTask(1, node.id, {}).ID;
      const foreign = await engine.create(`web.1.${id}`, { Image: 'web', Labels: {}, HostConfig: {} });
      assign(1);
      await clock.advance(10);
      assert.equal(node.state(id), 'rejected');
      assert.match(node.status(id).Err, /already in use/);
      assert.ok(engine.containers.has(foreign));
    });
  });

  describe('after a restart', () => {
    it('adopts running containers without reporting them again', async () => {
      const id = assign(1);
      await clock.advance(10);
      await node.stop();
      assert.equal(only().phase, 'running', 'containers live on');
      engine.counts.clear();
      node.start();
      node.assignAll();
      await clock.advance(1_000);
      assert.deepEqual(node.history.get(id), ['running']);
      assert.equal(engine.counts.get('create'), undefined);
      engine.exit(only().id, 1);
      await clock.advance(10);
      assert.equal(node.state(id), 'failed');
    });

    it('reports what happened while it was down', async () => {
      const id = assign(1);
      await clock.advance(10);
      await node.stop();
      engine.exit(only().id, 9);
      node.start();
      node.assignAll();
      await clock.advance(10);
      assert.equal(node.status(id).Err, 'task: non-zero exit (9)');
    });

    it('removes orphaned containers once it knows its tasks, and no other containers', async () => {
      const [kept, left] = [assign(1), assign(2)];
      await clock.advance(10);
      const foreign = await engine.create('foreign', { Image: 'web', Labels: {}, HostConfig: {} });
      const others = await engine.create('other', {
        Image: 'web',
        Labels: { 'com.docker.swarm.node.id': 'node0000000000000000000002', 'com.docker.swarm.task.id': 'x' },
        HostConfig: {},
      });
      await node.stop();
      node.tasks.delete(left);
      node.start();
      await clock.advance(60_000);
      assert.equal(engine.containers.size, 4, 'nothing is removed before a full assignment');
      node.assignAll();
      await clock.advance(10);
      assert.deepEqual([...engine.containers.values()].map((one) => one.name).sort(), [
        'foreign',
        'other',
        `web.1.${kept}`,
      ]);
      assert.ok(engine.containers.has(foreign) && engine.containers.has(others));
    });

    it('repeats reports that the managers missed', async () => {
      const id = assign(1);
      await clock.advance(10);
      const task = node.tasks.get(id);
      assert.ok(task);
      node.tasks.set(id, { ...task, Status: assignedTask(1, node.id, {}).Status });
      node.assignAll();
      await clock.advance(10);
      assert.equal(node.state(id), 'running');
    });

    it('fails a task whose container was created from another spec', async () => {
      const id = assign(1);
      await clock.advance(10);
      await node.stop();
      const changed = assignedTask(1, node.id, { Env: ['A=1'] }, { Status: node.status(id) });
      node.tasks.set(id, changed);
      node.start();
      node.assignAll();
      await clock.advance(10);
      assert.deepEqual([node.state(id), only().phase], ['failed', 'exited']);
      assert.match(node.status(id).Err, /another spec/);
    });
  });

  it('shares one engine with the agent of another node', async () => {
    const other = new WorkerNode(engine, clock, 'node0000000000000000000002');
    other.start();
    other.assignAll();
    assign(1);
    const theirs = other.assign(assignedTask(2, other.id, {}));
    await clock.advance(60_000);
    node.assignAll();
    other.assignAll();
    await clock.advance(60_000);
    assert.equal(engine.running().length, 2);
    await node.stop();
    other.unassign(theirs);
    await clock.advance(10);
    assert.equal(engine.running().length, 1);
    await other.stop();
  });

  it('describes its node', async () => {
    const description = await node.agent?.description();
    assert.deepEqual(description?.Platform, { Architecture: 'x86_64', OS: 'linux' });
    assert.equal(description?.Resources?.NanoCPUs, 2e9);
    assert.deepEqual(description?.Engine?.Labels, { disk: 'ssd' });
    assert.deepEqual(
      description?.Engine?.Plugins.map(({ Type, Name }) => `${Type}/${Name}`),
      ['Log/json-file', 'Network/bridge', 'Network/host', 'Volume/local'],
    );
  });

  it('limits concurrent creates and starts', async () => {
    let most = 0;
    let now = 0;
    engine.latency_ms = (call) => {
      if (call === 'create' || call === 'start') {
        now += 1;
        most = Math.max(most, now);
        clock.after(99, () => {
          now -= 1;
        });
      }
      return 100;
    };
    for (let number = 1; number <= 64; number++) assign(number);
    await clock.advance(60_000);
    assert.equal(engine.running().length, 64);
    assert.ok(most <= 16, `${most} at once`);
  });

  it('makes no calls per container while nothing happens', async () => {
    for (let number = 1; number <= 5; number++) assign(number);
    await clock.advance(1_000);
    engine.counts.clear();
    await clock.advance(600_000);
    assert.deepEqual([...engine.counts.keys()].sort(), ['list', 'ping']);
  });
});
