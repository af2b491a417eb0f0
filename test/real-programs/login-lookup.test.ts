import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../src/lab/run.js';
import { type FakeDaemon, startFakeDaemon } from '../helpers/fake-daemon.js';
import { credentialsIn, loginCases, loginRegistry, prepareLogins } from '../helpers/registry-logins.js';

describe('Docker’s client', () => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-logins-'));
  let daemon: FakeDaemon;
  before(async () => {
    daemon = await startFakeDaemon({ 'HEAD /_ping': '', 'POST /services/create': { ID: 'id' } });
  });
  after(async () => {
    await daemon.close();
    rmSync(folder, { recursive: true });
  });

  it('sends the logins that the tests of shoal expect', async () => {
    // Clients read DOCKER_AUTH_CONFIG from version 28.3 on.
    for (const one of loginCases.filter(({ authConfig }) => authConfig === undefined)) {
      const create = ['service', 'create', '-d', '--no-resolve-image', '--with-registry-auth'];
      const env = prepareLogins(folder, one);
      await run('docker', ['-H', daemon.host, ...create, one.image ?? `${loginRegistry}/web`], { env });
      assert.deepEqual(credentialsIn(daemon.requests.at(-1)?.headers['x-registry-auth']), one.sent, one.name);
    }
  });
});
