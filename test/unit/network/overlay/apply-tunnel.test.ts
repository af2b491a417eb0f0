import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import { noTunnel } from '../../../../src/network/kernel/observed-state.js';
import { applyTunnel } from '../../../../src/network/overlay/apply-tunnel.js';
import { type DesiredTunnel, desiredTunnel } from '../../../../src/network/overlay/desired-tunnels.js';
import { stateAfter } from '../../../../src/network/overlay/ip-commands.js';

/** The tunnel of the first of two nodes, with one network. */
function tunnelWith(TunnelSubnets: string[], IPv6Enabled = false): DesiredTunnel {
  const Configs = [{ Subnet: '10.0.1.0/24' }, ...(IPv6Enabled ? [{ Subnet: 'fd00::/64' }] : [])];
  const network = complete('Network', { ID: 'net', Number: 1, Spec: { IPv6Enabled }, IPAMOptions: { Configs } });
  const peers = [1, 2].map((at) =>
    complete('NetworkPeer', { ID: `node${at}`, Number: at, Address: `192.168.0.${at}`, TunnelSubnets }),
  );
  const topology = {
    peers: new Map(peers.map((peer) => [peer.ID, peer])),
    networks: new Map([[network.ID, network]]),
    services: new Map(),
  };
  return desiredTunnel(topology, 'node1', [network], 1450, false, true);
}

/** The commands that a resync runs, and the settings that it makes. */
async function change(before: DesiredTunnel, after: DesiredTunnel) {
  const commands: string[] = [];
  const settings = new Map<string, string>();
  await applyTunnel(
    after,
    stateAfter(before, noTunnel),
    { isResync: true, balancesPorts: false },
    {
      run: async (_command, _args, input = '') => {
        commands.push(...input.trim().split('\n'));
        return '';
      },
      setSysctl: async (path, value) => void settings.set(path, value),
      sysctl: () => undefined,
      hasDevice: () => true,
      legacyTables: () => [],
    },
  );
  return { commands, settings };
}

describe('a tunnel that loses an address', () => {
  const [former, next] = ['100.96.0.0/14', '246.196.0.0/14'];

  it('leaves its IPv6 entries to the kernel, which deletes them when IPv6 is disabled', async () => {
    const { commands, settings } = await change(tunnelWith([former], true), tunnelWith([former]));
    assert.equal(settings.get('net/ipv6/conf/shv0/disable_ipv6'), '1');
    assert.deepEqual(commands, ['route replace 100.96.0.2/32 dev shv0']);
  });

  it('deletes or replaces all routes first, because the kernel deletes those whose source it is', async () => {
    const { commands } = await change(tunnelWith([next, former]), tunnelWith([next]));
    assert.deepEqual(commands, [
      'neigh del 100.96.0.2 dev shv0',
      'route del 100.96.0.2/32 dev shv0',
      'route replace 246.196.0.2/32 dev shv0',
      'addr del 100.96.0.1/32 dev shv0',
    ]);
  });
});
