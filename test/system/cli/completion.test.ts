import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { cli } from '../../helpers/cli.js';
import { ErrorResponse, type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';

describe('shoal completion', () => {
  let daemon: FakeDaemon;
  beforeEach(async () => {
    daemon = await startFakeDaemon();
  });
  afterEach(() => daemon.close());

  for (const shell of ['bash', 'zsh', 'fish']) {
    it(`prints a script for ${shell}, without asking the daemon`, async () => {
      const { code, out, err } = await cli(daemon, ['completion', shell]);
      assert.deepEqual([code, err, daemon.requests], [0, '', []]);
      for (const word of ['rollback', 'replicas-max-per-node', 'on-failure', 'publish-add']) {
        assert.ok(out.includes(word), word);
      }
    });
  }

  it('refuses other shells', async () => {
    const { code, err } = await cli(daemon, ['completion', 'tcsh']);
    assert.deepEqual([code, err], [1, 'unknown shell "tcsh": use bash, zsh, fish\n']);
    assert.equal((await cli(daemon, ['completion'])).code, 1);
  });
});

describe('shoal __names, for completion scripts', () => {
  let daemon: FakeDaemon;
  beforeEach(async () => {
    daemon = await startFakeDaemon();
  });
  afterEach(() => daemon.close());

  it('prints the names of objects, each once', async () => {
    const stack = { 'com.docker.stack.namespace': 'shop' };
    daemon.routes['GET /services'] = [
      { Spec: { Name: 'web' } },
      { Spec: { Name: 'shop_db', Labels: stack } },
      { Spec: { Name: 'shop_cart', Labels: stack } },
    ];
    assert.deepEqual(await cli(daemon, ['__names', 'service']), { code: 0, out: 'shop_cart\nshop_db\nweb\n', err: '' });
    assert.deepEqual(await cli(daemon, ['__names', 'stack']), { code: 0, out: 'shop\n', err: '' });
  });

  it('leaves out names with control characters', async () => {
    daemon.routes['GET /networks'] = [{ Name: 'a\nb' }, { Name: 'c\x1b[31m' }, { Name: 'two words' }];
    assert.equal((await cli(daemon, ['__names', 'network'])).out, 'two words\n');
  });

  it('prints nothing when the daemon refuses, is down, or does not answer', async () => {
    const nothing = { code: 0, out: '', err: '' };
    daemon.routes['GET /nodes'] = new ErrorResponse(503, 'This node is not a swarm manager.');
    assert.deepEqual(await cli(daemon, ['__names', 'node']), nothing);
    assert.deepEqual(await cli(daemon, ['-H', 'unix:///nonexistent/shoal.sock', '__names', 'node']), nothing);
    daemon.routes['GET /secrets'] = (_request: unknown, response: ServerResponse) => response.flushHeaders();
    assert.deepEqual(await cli(daemon, ['__names', 'secret']), nothing);
  });

  it('is not in the help', async () => {
    assert.doesNotMatch((await cli(daemon, ['--help'])).out, /__names/);
  });
});
