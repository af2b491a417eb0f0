import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { allRegistryLogins } from '../../../src/cli/base/client/registry-auth.js';
import type { CommandContext } from '../../../src/cli/base/context.js';
import { cli } from '../../helpers/cli.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';
import { credentialsIn, loginCases, loginRegistry, prepareLogins } from '../../helpers/registry-logins.js';

// test/real-programs/login-lookup.test.ts shows that Docker's client sends the same in these cases.
describe('the registry login of a command', () => {
  let daemon: FakeDaemon;
  let folder: string;
  beforeEach(async () => {
    daemon = await startFakeDaemon({ 'POST /services/create': { ID: 'id' } });
    folder = mkdtempSync(join(tmpdir(), 'shoal-logins-'));
  });
  afterEach(async () => {
    await daemon.close();
    rmSync(folder, { recursive: true });
  });
  const create = async (env: Record<string, string>, image = `${loginRegistry}/web`) => {
    const args = ['service', 'create', '-d', '--no-resolve-image', '--with-registry-auth', image];
    const { code, err } = await cli(daemon, args, { env, folder });
    assert.equal(code, 0, err);
    const request = daemon.requests.findLast(({ method }) => method === 'POST');
    return { sent: credentialsIn(request?.headers['x-registry-auth']), err };
  };

  for (const one of loginCases) {
    it(`is ${one.sent === undefined ? 'not ' : ''}found with ${one.name}`, async () => {
      assert.deepEqual(await create(prepareLogins(folder, one), one.image), { sent: one.sent, err: '' });
    });
  }

  it('is found in the file of older clients when there is no config.json', async () => {
    writeFileSync(join(folder, '.dockercfg'), JSON.stringify({ [loginRegistry]: { auth: btoa('me:old') } }));
    assert.deepEqual((await create({ HOME: folder, DOCKER_CONFIG: '' })).sent, { username: 'me', password: 'old' });
  });

  it('is missed with a warning when a helper fails or a configuration is damaged', async () => {
    const warning = async (config: object) => (await create(prepareLogins(folder, { config }))).err;
    assert.match(
      await warning({ credsStore: 'locked' }),
      /docker-credential-locked for registry.*: the keychain is locked/,
    );
    assert.match(await warning({ credsStore: 'absent' }), /docker-credential-absent .*: it is not on the PATH/);
    assert.match(await warning({ credsStore: '../one' }), /must not be a path/);
    writeFileSync(join(folder, 'config.json'), '{"auths": canary');
    const { err } = await create({ DOCKER_CONFIG: folder, DOCKER_AUTH_CONFIG: 'canary' });
    assert.match(err, /config.json is not valid JSON\n.*DOCKER_AUTH_CONFIG is not valid JSON\n$/);
    assert.doesNotMatch(err, /canary/);
  });

  it('is one of all that a builder gets: those of the store, of each helper and of the environment', async () => {
    const config = { credsStore: 'one', credHelpers: { 'a.example.com': 'two', 'b.example.com': 'empty' } };
    const env = prepareLogins(folder, { config, authConfig: { auths: { 'c.example.com': { auth: btoa('me:x') } } } });
    const context = { env, readFile, err: process.stderr } as unknown as CommandContext;
    const logins: object = JSON.parse(Buffer.from(await allRegistryLogins(context), 'base64').toString());
    assert.deepEqual(
      Object.entries(logins).map(([key, { username }]) => `${key} ${username}`),
      ['listed.example.com one', 'a.example.com two', 'c.example.com me'],
    );
  });
});
