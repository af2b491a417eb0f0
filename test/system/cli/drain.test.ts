import assert from 'node:assert/strict';
import { cli } from '../../helpers/cli.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';

describe('shoal node drain', () => {
  let daemon: FakeDaemon;
  let left: number;
  beforeEach(async () => {
    left = 2;
    const task = (at: number) => ({
      ID: `t${at}`,
      Name: `web.${at}`,
      ServiceID: 'web',
      NodeID: 'n1',
      Status: { State: 'running' },
    });
    daemon = await startFakeDaemon({
      'GET /nodes/node-1': { ID: 'n1', Version: { Index: 5 }, Spec: { Role: 'worker', Availability: 'active' } },
      'POST /shoal/nodes/node-1/drain': {},
      'GET /tasks': () => [
        ...Array.from({ length: Math.max(0, left--) }, (_, at) => task(at + 1)),
        { ...task(9), Status: { State: 'shutdown' } },
        { ...task(8), ServiceID: '' }, // a container of docker run, which stays
      ],
    });
  });
  afterEach(() => daemon.close());

  it('waits until no task runs there', async () => {
    const { code, out } = await cli(daemon, ['node', 'drain', 'node-1']);
    assert.equal(code, 0);
    assert.deepEqual(out.split('\n'), [
      'node-1',
      'node-1: 2 tasks left: web.1, web.2',
      'node-1: 1 task left: web.1',
      'node-1: drained',
      '',
    ]);
    assert.ok(daemon.requests.some(({ method, path }) => method === 'POST' && path === '/shoal/nodes/node-1/drain'));
  });

  it('fails when tasks are left after the timeout, and names them', async () => {
    left = 1_000;
    const { code, err } = await cli(daemon, ['node', 'drain', '-q', '--timeout', '1ms', 'node-1']);
    assert.equal(code, 1);
    assert.match(err, /after 1ms these tasks still run: web\.1, web\.10, .*, and \d+ more\. The nodes stay drained\./);
  });

  it('fails when the node is made active again meanwhile', async () => {
    left = 100;
    const Spec = () => ({ Availability: left > 97 ? 'drain' : 'active' });
    daemon.routes['GET /nodes/node-1'] = () => ({ ID: 'n1', Version: { Index: 5 }, Spec: Spec() });
    const { code, err } = await cli(daemon, ['node', 'drain', 'node-1']);
    assert.deepEqual([code, err], [1, 'the availability of node-1 was set to active before its tasks had left\n']);
  });

  it('does not wait with --detach', async () => {
    assert.deepEqual((await cli(daemon, ['node', 'drain', '-d', 'node-1'])).out, 'node-1\n');
    assert.ok(daemon.requests.every(({ path }) => path !== '/tasks'));
  });
});
