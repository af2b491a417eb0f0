import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chooseEndpoint } from '../../../src/cli/base/client/choose-endpoint.js';
import * as contexts from '../../../src/cli/base/client/docker-contexts.js';
import { defaultHost } from '../../../src/cli/base/client/host-address.js';
import { destinationArguments, parseSSHAddress } from '../../../src/cli/base/client/ssh/ssh-address.js';
import { FlagValues } from '../../../src/cli/base/command-line/flag.js';

describe('the daemon of a command', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-endpoint-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const useContext = (Host: string | undefined) => {
    writeFileSync(join(folder, 'config.json'), '{"currentContext":"mine"}');
    if (Host === undefined) return;
    const meta = join(folder, 'contexts', 'meta', createHash('sha256').update('mine').digest('hex'));
    mkdirSync(meta, { recursive: true });
    writeFileSync(join(meta, 'meta.json'), JSON.stringify({ Name: 'mine', Endpoints: { docker: { Host } } }));
  };
  const hostOn = (machine: 'node' | 'laptop', env = {}) =>
    chooseEndpoint(undefined, new FlagValues(), { DOCKER_CONFIG: folder, ...env }, () => machine === 'node').host;

  it('is this machine’s without a configuration, or with a damaged one', () => {
    assert.equal(hostOn('laptop'), defaultHost);
    writeFileSync(join(folder, 'config.json'), '{');
    assert.equal(hostOn('laptop'), defaultHost);
  });

  it('is that of SHOAL_HOST before DOCKER_HOST and any context', () => {
    useContext('ssh://prod');
    assert.equal(hostOn('node', { SHOAL_HOST: 'tcp://a', DOCKER_HOST: 'tcp://b', DOCKER_CONTEXT: 'mine' }), 'tcp://a');
    assert.equal(hostOn('node'), 'ssh://prod');
  });

  it('stays the node’s own when the current context is missing, or another engine of that machine', () => {
    useContext(undefined);
    assert.equal(hostOn('node'), defaultHost);
    assert.throws(() => hostOn('laptop'), /context "mine" not found/);
    const rootless = 'unix:///run/user/1000/docker.sock';
    useContext(rootless);
    assert.equal(hostOn('node'), defaultHost);
    assert.equal(hostOn('node', { DOCKER_CONTEXT: 'mine' }), rootless);
    assert.equal(hostOn('laptop'), rootless);
  });

  it("is that of Shoal's own context before Docker's, but after the variables", () => {
    useContext('ssh://prod');
    const env = { DOCKER_CONFIG: folder };
    contexts.useContext(env, contexts.saveContext(env, { name: 'own', host: 'ssh://own', description: '' }));
    assert.equal(hostOn('laptop'), 'ssh://own');
    assert.equal(hostOn('laptop', { DOCKER_CONTEXT: 'mine' }), 'ssh://prod');
    assert.equal(hostOn('laptop', { DOCKER_HOST: 'tcp://b' }), 'tcp://b');
    contexts.removeContext(env, 'own');
    assert.equal(hostOn('laptop'), defaultHost);
  });

  it('comes with advice on a laptop that has no context, or that of Docker Desktop', () => {
    const advice = (isNode: boolean) =>
      chooseEndpoint(undefined, new FlagValues(), { DOCKER_CONFIG: folder }, () => isNode).advice?.();
    assert.equal(advice(true), undefined);
    assert.match(advice(false)!, /shoal swarm init ssh:/);
    useContext('unix:///Users/me/.docker/run/docker.sock');
    assert.match(advice(false)!, /shoal swarm init ssh:/);
    useContext('npipe:////./pipe/dockerDesktopLinuxEngine');
    assert.throws(() => advice(false), /shoal swarm init ssh:/);
    useContext('ssh://prod');
    assert.equal(advice(false), undefined);
  });

  it('is not guessed for a context without an endpoint', () => {
    useContext('');
    assert.throws(() => hostOn('laptop'), /context "mine": .*meta.json names no Docker endpoint/);
  });
});

describe('an ssh:// address', () => {
  it('has a user, a port and a socket if it says so', () => {
    const destination = (url: string) => destinationArguments(parseSSHAddress(url)).join(' ');
    assert.equal(destination('ssh://host'), '-- host');
    assert.equal(destination('ssh://me@example.com@[::1]:22/'), '-l me@example.com -p 22 -- ::1');
    assert.equal(parseSSHAddress('ssh://host/run/a.sock').remoteSocket, '/run/a.sock');
  });

  it('has nothing that could be taken for an option or a command', () => {
    for (const rest of ['-oProxyCommand=x', 'a b', 'host/$(x)', '-l@host', '', 'host:0', 'host?a=b'])
      assert.throws(() => parseSSHAddress(`ssh://${rest}`), /unable to parse docker host/);
  });

  it('is refused with a password, which is not shown', () => {
    assert.throws(
      () => parseSSHAddress('ssh://me:canary@host'),
      ({ message }: Error) => message.includes('cannot contain a password') && !message.includes('canary'),
    );
  });
});
