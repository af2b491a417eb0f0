import assert from 'node:assert/strict';
import { ShoalError } from '../../../../src/model/errors.js';
import { reason } from '../../../../src/model/reasons/reasons.js';
import type { ContainerSpecInit } from '../../../../src/model/types.js';
import type { ContainerEvidence } from '../../../../src/worker/engine/container-evidence.js';
import { explainFailedStart } from '../../../../src/worker/tasks/task-end.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';
import { assignedTask, WorkerNode } from '../../../helpers/worker/worker-node.js';

describe('the reasons that a node reports', () => {
  let clock: ManualClock;
  let engine: SimulatedEngine;
  let node: WorkerNode;
  beforeEach(async () => {
    clock = new ManualClock();
    engine = new SimulatedEngine(clock, ['web']);
    node = new WorkerNode(engine, clock);
    node.start();
    node.assignAll();
    await clock.advance(1_000);
  });
  afterEach(() => node.stop());

  async function run(spec: ContainerSpecInit = {}, meanwhile = () => {}) {
    const id = node.assign(assignedTask(node.tasks.size + 1, node.id, spec));
    await clock.advance(1_000);
    meanwhile();
    await clock.advance(10_000);
    return [node.state(id), ...node.status(id).Reasons.flatMap(({ Code, Facts }) => [Code, Facts])];
  }

  it('are none for a task that runs', async () => {
    assert.deepEqual(await run(), ['running']);
  });

  it('name the image that it cannot get', async () => {
    assert.deepEqual(await run({ Image: 'nowhere:1' }), ['rejected', 'image-unavailable', { image: 'nowhere:1' }]);
  });

  it('say that it cannot guard a task that needs a lease, for which it creates no container', async () => {
    const task = assignedTask(1, node.id, {});
    const id = node.assign({ ...task, Spec: { ...task.Spec!, LeaseMilliseconds: 15_000 } });
    await clock.advance(1_000);
    const why = reason('lease-unguarded', { problem: 'it has no tmpfs for the watchdog' });
    assert.deepEqual([node.state(id), node.status(id).Reasons, engine.containers.size], ['rejected', [why], 0]);
  });

  it('name the port that is taken, however the engine says so', async () => {
    for (const text of [
      'Bind for 0.0.0.0:8080 failed: port is already allocated',
      'Error starting userland proxy: listen tcp6 [::]:8080: bind: address already in use',
      'failed to bind host port for 0.0.0.0:8080:172.17.0.2:80/tcp: address already in use',
      'failed to bind host port 0.0.0.0:8080/tcp: address already in use',
    ])
      assert.deepEqual(explainFailedStart(new Error(text)).reasons, [reason('port-in-use', { port: '8080' })], text);
    engine.failNext('start', new ShoalError('internal', 'Bind for 0.0.0.0:81 failed: port is already allocated'));
    assert.deepEqual(await run(), ['failed', 'port-in-use', { port: '81' }]);
  });

  const lastStatus = () => node.status([...node.tasks.keys()].at(-1)!);
  const exitWith = (exitCode: number, evidence: Partial<ContainerEvidence>) => () => {
    const container = engine.running().at(-1)!;
    container.evidence = evidence;
    engine.exit(container.id, exitCode);
  };
  const Healthcheck = { Test: ['CMD', 'check'] };

  it('have a cause only where the engine has evidence of it, whatever the exit code', async () => {
    const imagePlatform = { OS: 'linux', Architecture: 'arm64' };
    for (const [exitCode, evidence, cause] of [
      [137, {}, undefined],
      [127, { log: 'started\nexec x: no such file or directory\n' }, undefined],
      [1, { imagePlatform, log: 'crashed in an emulator\n' }, undefined],
      [1, { wasOutOfMemory: true }, 'out-of-memory'],
      [255, { imagePlatform, log: 'exec /app: exec format error\n' }, 'wrong-platform'],
      [
        1,
        { log: 'standard_init_linux.go:228: exec user process caused: exec format error\n' },
        'command-not-executable',
      ],
      [127, { log: '[FATAL tini (7)] exec app failed: No such file or directory\r\n' }, 'command-missing'],
    ] as const) {
      const [, main, , found] = await run({}, exitWith(exitCode, evidence));
      assert.deepEqual([main, found], ['exited', cause], JSON.stringify(evidence));
    }
  });

  it('come with the last lines as plain text of limited size, without the secrets of the task', async () => {
    const log = `${`${'😀'.repeat(9_000)}\n`.repeat(30)}\x1b[31mred\x1b]0;title\x07\u202e\0text\r\n\nlogin hunter22 db://u:pw@db\n`;
    await run({ Env: ['DB_PASSWORD=hunter22'] }, exitWith(1, { log }));
    assert.deepEqual(lastStatus().Output?.Log, [
      ...Array(4).fill(`${'😀'.repeat(149)}…`),
      'red  text',
      'login ******** db://u:********@db',
    ]);
  });

  it('come with the failed health check from before the container was stopped', async () => {
    await run({ Healthcheck, Command: ['deaf'], StopGracePeriod: 5e9 }, () => {
      const container = engine.running()[0]!;
      container.evidence = { failedCheck: { exitCode: 1, output: 'no reply from db://ann:hunter22@db' } };
      engine.setHealth(container.id, 'unhealthy');
      clock.after(1_000, () => Object.assign(container.evidence, { failedCheck: { exitCode: 1, output: 'stopping' } }));
    });
    const { Reasons, Output, ContainerStatus } = lastStatus();
    assert.deepEqual(
      [Reasons, ContainerStatus?.ExitCode, Output?.HealthCheck],
      [[reason('unhealthy', {})], 137, ['no reply from db://ann:********@db']],
    );
  });

  it("come with the health check's command and its origin, however long its output is", async () => {
    const failedCheck = { exitCode: 1, output: 'no\n'.repeat(20), command: 'ping\n db://ann:hunter22@db' };
    await run({ Healthcheck }, () => Object.assign(engine.running()[0]!.evidence, { failedCheck }));
    assert.deepEqual(lastStatus().Output?.HealthCheck, [
      'command, from the service: ping db://ann:********@db',
      ...Array(19).fill('no'),
    ]);
  });

  it('name the health check while a task starts, and the output of its failed check is there until it is healthy', async () => {
    const failedCheck = { exitCode: 7, output: '' };
    assert.deepEqual(await run({ Healthcheck }, () => Object.assign(engine.running()[0]!.evidence, { failedCheck })), [
      'starting',
      'checks-awaited',
      { checks: 'health' },
    ]);
    assert.deepEqual(lastStatus().Output?.HealthCheck, ['(no output, exit code 7)']);
    engine.setHealth(engine.running()[0]!.id, 'healthy');
    await clock.advance(60_000);
    assert.deepEqual(
      [lastStatus().State, lastStatus().Output, engine.counts.get('evidenceOf')],
      ['running', undefined, 1],
    );
  });

  it('do not wait for a log that the engine does not deliver', async () => {
    engine.latency_ms = (call) => (call === 'evidenceOf' ? 100_000 : 0);
    assert.deepEqual(await run({}, exitWith(3, {})), ['failed', 'exited', { exitCode: '3' }]);
  });

  it('tell an interruption from a refusal in the same words', async () => {
    engine.failNext('create', new ShoalError('internal', 'task: interrupted: its container was removed'));
    assert.deepEqual(await run(), ['rejected', 'create-failed', {}]);
    assert.deepEqual(await run({}, () => engine.shutDown()), ['shutdown', 'interrupted', { cause: 'engine' }]);
  });
});
