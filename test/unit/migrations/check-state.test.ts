import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { refusalOfState } from '../../../src/migrations/check/check-state.js';
import { confirmUpgrade } from '../../../src/migrations/check/check-upgrade.js';
import { ReconcileHarness } from '../../helpers/manager/reconcile-harness.js';

describe('the check of the state, by a manager that was started without the upgrade', () => {
  let world: ReconcileHarness;
  let directory: string;
  const setDefaults = (Version: string) =>
    world.commit([{ Action: 'update', Cluster: { ...world.store.cluster(), Defaults: { Version } } }]);
  const addNode = (name: string, Addr: string, own: string) =>
    world.addNode(name, { Status: { Addr }, Description: { HostNetwork: { Addresses: [own] } } });
  const addRoute = (name: string, labels: Record<string, string>) =>
    world.create(name, 1, {
      Labels: { 'shoal.http.host': `${name}.example.com`, ...labels },
      TaskTemplate: { ContainerSpec: { Image: 'web:1' } },
    });
  const proxy = { https_proxy: 'http://user:secret@proxy.test:3128' };
  const check = (environment = {}) => refusalOfState(world.store, directory, environment)?.message ?? '';
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-check-state-'));
    world = new ReconcileHarness();
    addNode('node1', '192.168.5.1', '192.168.5.1');
    setDefaults('0.3');
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  const risks: Record<string, [arrange: () => void, expected: RegExp]> = {
    'a node behind NAT': [() => addNode('node2', '203.0.113.2', '10.0.0.2'), /drop the packets of node2,/],
    'a wide allow list': [
      () => addRoute('admin', { 'shoal.http.allow': '192.168.0.0/16', 'shoal.http.certificate': 'off' }),
      /allow lists of admin /,
    ],
    'a proxy that the daemon would begin to use': [
      () => world.commit([{ Action: 'create', Receiver: { ID: 'hook' } }]),
      /^(?!.*secret).*HTTPS_PROXY/s,
    ],
    'a proxy in front of a git repository': [
      () => world.commit([{ Action: 'create', GitSource: { ID: 'shop', Settings: { URL: 'https://git.test/shop' } } }]),
      /git repositories/,
    ],
  };
  for (const [risk, [arrange, expected]] of Object.entries(risks)) {
    it(`refuses for ${risk}, unless the cluster behaves as a new one already`, () => {
      arrange();
      assert.match(check(proxy), expected);
      setDefaults('0.5');
      assert.equal(check(proxy), '');
    });
  }

  it('passes if nothing depends on the old behaviour', () => {
    addNode('node2', '127.0.0.2', '10.0.0.2');
    addRoute('admin', { 'shoal.http.allow': '192.168.5.1', 'shoal.http.certificate': 'off' });
    assert.equal(check(proxy), '');
    world.commit([{ Action: 'create', Receiver: { ID: 'hook' } }]);
    assert.equal(check(), '');
  });

  it('passes after an upgrade that has examined the settings, and not after one that left them to another manager', async () => {
    addNode('node2', '203.0.113.2', '10.0.0.2');
    await confirmUpgrade(directory, { running: '0.5.0', obstacles: [], changes: [] });
    assert.match(check(), /\$ touch \S+cluster-checked/);
    await confirmUpgrade(directory, { running: '0.5.0', obstacles: [], changes: ['tunnel-sources'] });
    assert.equal(check(), '');
  });
});
