import assert from 'node:assert/strict';
import type { Service } from '../../../src/model/api-types.js';
import { measureRollout } from '../../../src/model/status/rollout.js';
import { cli } from '../../helpers/cli.js';
import { ErrorResponse, type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';
import { renderTerminal } from '../../helpers/terminal.js';

const states = ['new', 'pending', 'assigned', 'accepted', 'preparing', 'ready', 'starting', 'running'];

describe('service progress', () => {
  let daemon: FakeDaemon;
  let looks = 0;
  let service: Service;
  let tasks: () => object[];

  beforeEach(async () => {
    looks = 0;
    service = {
      Spec: { Name: 'web', TaskTemplate: {}, Mode: { Replicated: { Replicas: 2 } }, UpdateConfig: { Monitor: 1e9 } },
    };
    // Slot 2 is a step behind slot 1; both take a step at every look.
    tasks = () =>
      [1, 2].map((slot) => ({
        ID: `t${slot}`,
        Slot: slot,
        NodeID: 'n1',
        DesiredState: 'running',
        Status: { State: states[Math.max(0, Math.min(7, looks - slot))] },
      }));
    daemon = await startFakeDaemon({
      'POST /services/create': { ID: 'svcid' },
      'POST /services/svcid/update': {},
      'GET /services/*': () => ({ ID: 'svcid', Version: { Index: 1 }, ...service }),
      'GET /shoal/rollouts': () => {
        looks++;
        return [measureRollout({ ID: 'svcid', ...service }, tasks(), (id) => id === 'n1')];
      },
    });
  });
  afterEach(() => daemon.close());

  const create = (world = {}) =>
    cli(daemon, ['service', 'create', '--no-resolve-image', '--replicas', '2', 'x'], world);

  it('is printed as plain lines when it changes', async () => {
    const { code, out } = await create();
    assert.equal(code, 0);
    assert.deepEqual(out.trimEnd().split('\n'), [
      'svcid',
      'overall progress: 0 out of 2 tasks',
      'overall progress: 1 out of 2 tasks',
      'overall progress: 2 out of 2 tasks',
      'verify: Waiting 1 seconds to verify that tasks are stable...',
      'verify: Service svcid converged',
    ]);
  });

  it('is that of the service that was created', async () => {
    await create();
    assert.deepEqual(daemon.requests.find(({ path }) => path === '/shoal/rollouts')?.query, { service: 'svcid' });
  });

  it('is one line per task on a terminal, redrawn in place', async () => {
    const { out } = await create({ columns: 100 });
    assert.match(out, /^svcid\noverall progress: 0 out of 2 tasks\n1\/2: new {7}\[=+> +\]\n2\/2: new/);
    assert.match(out, /1\/2: running {3}\[=+>\]/);
    const { out: unsized } = await create({ columns: 0 });
    assert.match(unsized, /1\/2: running {3}\[=+>\]/, 'a terminal that was never told its size');
    const screen = renderTerminal(out);
    assert.deepEqual(
      screen.map((line) => line.replace(/ *\[=*> *\]/, ' [=>]')),
      [
        'svcid',
        'overall progress: 2 out of 2 tasks',
        '1/2: running [=>]',
        '2/2: running [=>]',
        'verify: Service svcid converged',
      ],
    );
  });

  it('never exceeds the width of the terminal', async () => {
    tasks = () => [
      { ID: 't', Slot: 1, NodeID: 'n1', DesiredState: 'running', Status: { State: 'failed', Err: 'x'.repeat(500) } },
    ];
    let looked = 0;
    let press = () => {};
    const { out } = await create({
      columns: 40,
      interrupt: (call: () => void) => {
        press = call;
      },
      onSleep: () => {
        if (++looked === 3) press();
      },
    });
    for (const line of out.split('\n').slice(0, 3)) assert.ok(line.length < 40, line);
  });

  it('stops at Ctrl-C while the operation continues in the background', async () => {
    const { code, out } = await create({ interrupt: (press: () => void) => press() });
    assert.equal(code, 0);
    assert.match(out, /Operation continuing in background\.\nUse `shoal service ps svcid` to check progress\.\n$/);
  });

  it('is skipped with --detach and hidden with --quiet', async () => {
    assert.equal((await cli(daemon, ['service', 'create', '-d', '--no-resolve-image', 'x'])).out, 'svcid\n');
    assert.equal(looks, 0);
    assert.equal((await cli(daemon, ['service', 'create', '-q', '--no-resolve-image', 'x'])).out, 'svcid\n');
    assert.ok(looks > 8);
  });

  it('says that the operation continues when the daemon becomes unavailable', async () => {
    daemon.routes['GET /shoal/rollouts'] = new ErrorResponse(503, 'The swarm does not have a leader.');
    const { code, out, err } = await create();
    assert.deepEqual([code, out], [1, 'svcid\n']);
    assert.equal(
      err,
      'Error response from daemon: The swarm does not have a leader.\n' +
        'The change is saved and continues in the background. To check it, run on any manager: shoal service ps svcid\n',
    );
    daemon.routes['GET /shoal/rollouts'] = new ErrorResponse(404, 'service svcid not found', 'not-found');
    assert.equal((await create()).err, 'Error response from daemon: service svcid not found\n');
  });

  it('restarts the verification when a task fails', async () => {
    const steady = tasks;
    tasks = () => (looks === 11 ? [] : steady());
    const { out } = await create();
    assert.match(out, /Waiting 1 seconds[^\n]*\n(.*\n)?verify: Detected task failure\n/);
    assert.match(out, /verify: Service svcid converged\n$/);
  });

  it('fails when the update is paused', async () => {
    service.UpdateStatus = { State: 'paused', Message: 'update paused due to failure of task t1' };
    const { code, err } = await create();
    assert.equal(code, 1);
    assert.equal(err, 'service update paused: update paused due to failure of task t1\n');
  });

  it('shows a rollback', async () => {
    service.UpdateStatus = { State: 'rollback_started', Message: 'update rolled back due to failure' };
    const { out } = await cli(daemon, ['service', 'rollback', 'web']);
    assert.match(
      out,
      /^web\nrollback: update rolled back due to failure\noverall progress: rolling back update: 0 out of 2 tasks\n/,
    );
  });

  it('ignores an earlier completed update', async () => {
    service.UpdateStatus = { State: 'completed' };
    const { out } = await cli(daemon, ['service', 'scale', 'web=2']);
    assert.match(out, /^web scaled to 2\noverall progress: 0 out of 2/);
    assert.match(out, /verify: Service svcid converged\n$/);
  });
});
