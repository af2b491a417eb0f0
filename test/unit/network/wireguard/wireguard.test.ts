import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { createLogger } from 'winston';
import { complete } from '../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { dnatTargets } from '../../../../src/network/ingress/dnat-targets.js';
import { computeDesiredState } from '../../../../src/network/kernel/desired-state.js';
import { wireGuardAddress } from '../../../../src/network/kernel/identifiers.js';
import { noTunnel, observeKernel } from '../../../../src/network/kernel/observed-state.js';
import { diffCommands, stateAfter } from '../../../../src/network/overlay/ip-commands.js';
import { peerOf } from '../../../../src/network/routes/network-table.js';
import type { KernelTools } from '../../../../src/network/tools/kernel-tools.js';
import { renderChange } from '../../../../src/network/tools/nft-ruleset.js';
import { validateEndpoints } from '../../../../src/network/user-space/validated-route.js';
import { WireGuard } from '../../../../src/network/wireguard/wireguard.js';
import { route } from '../../../helpers/kernels/topology.js';
import { newClusterFields } from '../../../helpers/new-cluster.js';

const keyOf = (number: number) => createHash('sha256').update(`${number}`).digest('base64');
const cluster = complete('Cluster', { ...newClusterFields(), NodeEncryption: 'on' });
const peer = (number: number, PublicKey = keyOf(number)) =>
  peerOf(
    complete('Node', {
      ID: `node${number}`,
      Number: number,
      Status: { Addr: `10.1.${number >> 8}.${number & 255}` },
      Description: { WireGuard: { PublicKey } },
    }),
    cluster,
  )!;
const peersUpTo = (count: number) => new Map(Array.from({ length: count }, (_, at) => [`node${at + 1}`, peer(at + 1)]));

/** Node 1, whose interface a former daemon has configured for `count` nodes; without a count, `wg` is missing. */
function startNode(count?: number) {
  const changes: string[] = [];
  const known = [...peersUpTo(count ?? 0).values()].slice(1);
  const dump = [
    [keyOf(0), keyOf(1), 4791, 'off'],
    ...known.map((one) => [one.WireGuardKey, '(none)', `${one.Address}:4789`, `${wireGuardAddress(one)}/32`]),
  ];
  const tools = {
    hasDevice: () => count !== undefined,
    async run(command, args, input = '') {
      if (args[0] === '-j') return '';
      if (count === undefined) throw new ShoalError('not-found', 'no wg');
      if (args[0] !== 'show') changes.push([command, ...args, input].join(' ').trim());
      return dump.map((fields) => fields.join('\t')).join('\n');
    },
  } as Partial<KernelTools> as KernelTools;
  const wireGuard = new WireGuard({
    nodeID: 'node1',
    tools,
    log: createLogger({ silent: true }),
    sendDatagram: async () => {},
  });
  async function apply(nodes: number) {
    const topology = { peers: peersUpTo(nodes), networks: new Map(), services: new Map() };
    const observed = {
      ...(await observeKernel(tools)),
      ...(count && { wireGuard: { mtu: 1440, isUp: true, addresses: ['246.194.0.1/16'] } }),
    };
    const published = {
      routes: [route(80, [2]), { ...route(81, [2]), HostIPs: ['10.1.0.1'] }],
      ingress: {
        publishAddress: '10.1.0.1',
        otherRoutes: [route(82, [2])],
        localDnat: new Map(),
        starting: new Set<string>(),
        ending: new Set<string>(),
      },
      hasPublishedPorts: true,
      usesEncryption: false,
      supportsIPv6: false,
    };
    const { tunnel, rules } = computeDesiredState({ topology, nodeID: 'node1', ...published }, observed);
    await wireGuard.apply({ topology, observed, tunnel });
    wireGuard.reportApplied(topology);
    return { rules: rules.ipv4, tunnel: wireGuard.carry({ topology, tunnel }) };
  }
  return { wireGuard, changes, apply };
}

describe('WireGuard on a node', () => {
  it('adds one peer when a node joins a cluster of 1,000, and rewrites nothing', async () => {
    const { apply, changes } = startNode(1_000);
    const [before, after] = [await apply(1_000), await apply(1_001)];
    assert.deepEqual(changes, [
      `wg addconf shw0 /dev/stdin [Peer]\nPublicKey = ${keyOf(1_001)}\nEndpoint = 10.1.3.233:4789\nAllowedIPs = 246.194.3.233/32`,
    ]);
    const { ip, bridge } = diffCommands(after.tunnel, stateAfter(before.tunnel, noTunnel));
    for (const line of [...ip, ...bridge]) assert.match(line, /\.3\.233\b|0x530003e9/);
    for (const line of renderChange(before.rules, after.rules).trim().split('\n'))
      assert.match(line, /^add element .*\{ (([\d.]+\.3\.233|[\w:]+:03:e9 : (0x530003e9|1001))[ ,:]+)+\}$/);
  });

  it("redirects neither a port that is published only at its own address, nor peers to another program's port", async () => {
    const { sets } = (await startNode(2).apply(2)).rules;
    assert.deepEqual([...sets.get('peer_ports')!.elements.keys()], ['tcp . 80', 'tcp . 82']);
    assert.deepEqual([...sets.get('bound_ports')!.elements.keys()], ['tcp . 80', 'tcp . 81']);
  });

  it("adopts a former daemon's key, and reports only the public one", async () => {
    const { wireGuard, apply, changes } = startNode(3);
    await apply(2);
    assert.deepEqual(await wireGuard.describe(), { PublicKey: keyOf(1), Phase: 'on', Problem: '', HeardFrom: [] });
    assert.deepEqual(changes, [`wg set shw0 peer ${keyOf(3)} remove`]);
  });

  it('sends to no peer while it has no interface, and reports why', async () => {
    const { wireGuard, apply } = startNode();
    assert.equal(stateAfter((await apply(3)).tunnel, noTunnel).forwarding.size, 0);
    assert.equal((await wireGuard.describe()).Problem, 'no wg');
  });

  it('gets no malformed key from another node', () => {
    assert.equal(peer(2, `${keyOf(2)}\nAllowedIPs = 0.0.0.0/0`).WireGuardKey, '');
  });

  it("never falls back to another node's own address", () => {
    assert.deepEqual(dnatTargets(route(80, [3]), { nodeID: 'node1', peers: peersUpTo(2) }), []);
    const hostWith = (isRequired: boolean) =>
      validateEndpoints(route(80, [3]), { nodeID: 'node1', requiresTunnel: () => isRequired }).endpoints[0]!.host();
    assert.deepEqual([hostWith(false), hostWith(true)], ['192.0.2.3', undefined]);
  });
});
