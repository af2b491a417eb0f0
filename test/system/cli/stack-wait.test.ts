import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { measureRollout } from '../../../src/model/status/rollout.js';
import { cli } from '../../helpers/cli.js';
import { type FakeDaemon, type Recorded, startFakeDaemon } from '../../helpers/fake-daemon.js';
import { stackRoutes } from '../../unit/cli/golden/stacks.js';

interface FakeTask {
  ID: string;
  State: string;
  Err?: string;
  DesiredState?: string;
  Slot?: number;
}

/** Without a release. What one adds is in test/system/api/system/status.test.ts. */
describe('stack deploy waits', () => {
  let daemon: FakeDaemon;
  /** The tasks of the service by the number of earlier looks at them. */
  let tasksAt: (look: number) => FakeTask[];
  let update: object | undefined;
  let spec: object;
  beforeEach(async () => {
    let looks = 0;
    update = undefined;
    spec = {};
    const service = () => ({ ID: 'web', Spec: { Name: 's_web', ...spec }, UpdateStatus: update });
    const tasks = (): object[] =>
      tasksAt(looks++).map(({ ID, State, Err, DesiredState = 'running', Slot = 1 }, at) => ({
        ID,
        ServiceID: 'web',
        NodeID: State === 'pending' ? '' : 'node',
        Slot,
        CreatedAt: `2026-05-04T12:00:0${at}Z`,
        DesiredState,
        Status: { State, Err, Timestamp: ID },
      }));
    const isCreated = () => daemon.requests.some(({ path }) => path.endsWith('/deploy'));
    daemon = await startFakeDaemon({
      ...stackRoutes,
      'GET /services': () => (isCreated() ? [service()] : []),
      'GET /shoal/rollouts': () => [measureRollout(service(), tasks(), (id) => id === 'node')],
      'GET /tasks/*': (_: Recorded, response: ServerResponse) => {
        const line = Buffer.from('no database\n');
        const header = Buffer.from([2, 0, 0, 0, 0, 0, 0, line.length]);
        response.end(Buffer.concat([header, line]));
      },
    });
  });
  afterEach(() => daemon.close());

  const deploy = async (...args: string[]) => {
    let waited_ms = 0;
    const onSleep = (delay_ms: number) => {
      waited_ms += delay_ms;
    };
    const line = ['stack', 'deploy', '--resolve-image=never', '-c', '-', ...args, 's'];
    const result = await cli(daemon, line, { input: 'services: {web: {image: web}}', onSleep });
    return { ...result, waited_ms };
  };
  const failedTasks = (count: number): FakeTask[] =>
    Array.from({ length: count }, (_, at) => ({
      ID: `t${at}`,
      State: 'failed',
      Err: `exit ${at}`,
      DesiredState: 'shutdown',
    }));

  it('until the services have run for their monitoring period', async () => {
    tasksAt = (look) => [{ ID: 't', State: look < 3 ? 'starting' : 'running' }];
    const { code, out, err, waited_ms } = await deploy();
    assert.deepEqual([code, err], [0, '']);
    assert.match(out, /s_web: 0 out of 1 tasks\ns_web: 1 out of 1 tasks\n$/);
    assert.ok(waited_ms >= 5_000);
    const detached = await deploy('--detach');
    assert.deepEqual([detached.code, detached.waited_ms], [0, 0]);
  });

  it('no longer once a task keeps failing, and prints its last lines', async () => {
    const kept = 4; // with the task that follows them, as many as a cluster keeps by default
    tasksAt = (look) => [...failedTasks(look).slice(-kept), { ID: 'next', State: 'starting' }];
    const { code, out, err } = await deploy();
    assert.equal(code, 1);
    assert.match(err, /Last lines of s_web\.1:\n {2}no database\n\ns_web: 0 out of 1 tasks: exit 4\n/);
    assert.equal(out.match(/exit/g)?.length, 1, 'an error that differs in numbers only is shown once');
  });

  it('no longer once a service was removed', async () => {
    tasksAt = (look) => {
      if (look === 2) daemon.routes['GET /shoal/rollouts'] = [];
      return [{ ID: 't', State: 'starting' }];
    };
    const { code, err } = await deploy();
    assert.deepEqual([code, err], [1, 'service s_web was removed during the deployment\n']);
  });

  it('no longer once the update was rolled back', async () => {
    tasksAt = () => [{ ID: 't', State: 'running' }];
    update = { State: 'rollback_completed', Message: 'rollback completed' };
    const { code, err } = await deploy();
    assert.equal(code, 1);
    assert.match(err, /^s_web: rolled back: rollback completed\n/);
  });

  it('for nodes only a while', async () => {
    tasksAt = () => [{ ID: 't', State: 'pending', Err: 'no suitable node' }];
    const { code, err, waited_ms } = await deploy();
    assert.equal(code, 1);
    assert.match(err, /^No node can run s_web now\.\ns_web: .*no suitable node/);
    assert.ok(waited_ms >= 30_000);
  });

  it('for the node of a global job only a while', async () => {
    spec = { Mode: { GlobalJob: {} } };
    tasksAt = () => [{ ID: 't', State: 'shutdown', DesiredState: 'shutdown' }];
    const { code, out, err } = await deploy();
    assert.deepEqual([code, err], [0, '']);
    assert.match(out, /waits for node node, which is down or not accepting tasks/);
  });

  it('at most for the given time', async () => {
    tasksAt = () => [{ ID: 't', State: 'preparing' }];
    const { code, err, waited_ms } = await deploy('--wait-timeout', '20s');
    assert.equal(code, 1);
    assert.match(err, /^not running after 20 seconds: s_web\n/);
    assert.ok(waited_ms < 21_000);
    assert.match((await deploy()).err, /^not running after 600 seconds/);
  });

  it('beyond ten minutes while replicas become ready one after another, unless a time is given', async () => {
    spec = { Mode: { Replicated: { Replicas: 3 } } };
    const startEach = (looks: number) => (look: number) =>
      [1, 2, 3].map((Slot) => ({ ID: `t${Slot}`, Slot, State: look > Slot * looks ? 'running' : 'starting' }));
    tasksAt = startEach(220);
    const { code, waited_ms } = await deploy();
    assert.deepEqual([code, waited_ms > 600_000], [0, true]);
    const first = daemon.requests.filter(({ path }) => path === '/shoal/rollouts').length;
    tasksAt = (look) => startEach(220)(look - first);
    assert.match((await deploy('--wait-timeout', '10m')).err, /^not running after 60\d seconds/);
  });

  it('for the end of a service that runs once', async () => {
    spec = { TaskTemplate: { RestartPolicy: { Condition: 'none' } } };
    tasksAt = (look) => [{ ID: 't', State: look < 2 ? 'running' : 'complete', DesiredState: 'shutdown' }];
    assert.equal((await deploy()).code, 0);
  });
});
