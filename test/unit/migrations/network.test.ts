import assert from 'node:assert/strict';
import { Migration } from '../../../src/migrations/migration.js';
import { networkSteps } from '../../../src/migrations/steps/network.js';
import type { ClusterInit } from '../../../src/model/types.js';
import type { View } from '../../../src/store/view.js';
import { LocalProposer } from '../../helpers/local-proposer.js';

function stateWith(cluster: ClusterInit, Addr = '10.0.0.1'): View {
  const proposer = new LocalProposer();
  proposer.commit({
    Operations: [
      { Action: 'create', Cluster: { ID: 'cluster', ...cluster } },
      { Action: 'create', Node: { ID: 'node', Status: { Addr } } },
    ],
  });
  return proposer.store;
}

function migrate(view: View): Migration {
  const migration = new Migration(view, '2030-01-01T00:00:00Z');
  for (const step of networkSteps) step(migration);
  return migration;
}

describe('the migration of networking', () => {
  it('stores the tunnel subnet that a cluster without one has always used, once', () => {
    const { view } = migrate(stateWith({}));
    assert.equal(view.cluster()!.TunnelSubnet, '100.96.0.0/14');
    assert.deepEqual(migrate(view).operations, []);
  });

  it('changes and notes nothing in a new cluster of 0.5.0', () => {
    const state = stateWith({ TunnelSubnet: '246.196.0.0/14', Defaults: { Version: '0.5' } }, '203.0.113.1');
    const { operations, notes } = migrate(state);
    assert.deepEqual([operations, notes], [[], []]);
  });

  it('notes what changes for a cluster with old defaults', () => {
    const notesOf = (Version: string) => migrate(stateWith({ Defaults: { Version } })).notes.join('\n');
    assert.match(notesOf('0.3'), /published ports.*DOCKER-USER.*VXLAN.*HTTP_PROXY.*--log-archive off/s);
    assert.match(notesOf('0.4'), /^The VXLAN.*\n.*--log-archive off[^\n]*$/);
  });

  it('announces encryption between public addresses, unless the owner has turned it off', () => {
    const announces = (address: string, Labels = {}) =>
      /WireGuard/.test(migrate(stateWith({ Defaults: { Version: '0.4' }, Spec: { Labels } }, address)).notes.join());
    const off = { 'shoal.node-encryption': 'off' };
    assert.deepEqual(
      [announces('203.0.113.1'), announces('10.0.0.1'), announces('203.0.113.1', off)],
      [true, false, false],
    );
  });
});
