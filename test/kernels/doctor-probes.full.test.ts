import assert from 'node:assert/strict';
import {
  discardPort,
  espProbeCommands,
  parseCountedKeys,
  probeKey,
  probeKinds,
  probePayload,
  probeTable,
} from '../../src/features/doctor/paths/probe-packets.js';
import { complete } from '../../src/model/encoding/codec.js';
import { Machine } from '../helpers/kernels/machine.js';

const from = { address: '192.0.2.1', port: 40_000 };
const to = '192.0.2.2';
const runOf = (node: number) => complete('ProbeRun', { ID: 2 ** 31, Number: node, Peers: [{ Number: 3 - node }] });

for (const suite of ['bookworm', 'trixie']) {
  describe(`the probes of shoal doctor on the kernel of Debian ${suite}`, function () {
    this.timeout(480_000); // the first run downloads the kernel
    let machine: Machine;
    after(() => machine?.stop());

    it('tell ESP that a firewall drops from ESP and VXLAN that it accepts, and leave no IPsec state', async () => {
      machine = await Machine.debian(suite);
      await machine.ip('', 'netns add n1', 'netns add n2', 'link add eth0 netns n1 type veth peer name eth0 netns n2');
      for (const node of [1, 2]) {
        await machine.ip(`n${node}`, `addr add 192.0.2.${node}/24 dev eth0`, 'link set eth0 up');
        await machine.run(`n${node}`, 'nft -f -', probeTable(runOf(node)));
      }
      const { port, esp } = probeKinds;
      const { add, remove } = espProbeCommands(runOf(1), from, [to]);
      const send = (kind: number, at: number) =>
        `s.sendto(bytes.fromhex('${probePayload(runOf(1), kind).toString('hex')}'), ('${to}', ${at}))`;
      const probe = async () => {
        await machine.ip('n1', ...add);
        const open = `import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(('${from.address}', ${from.port}))`;
        await machine.run('n1', 'python3 -', open, send(port, 4789), send(esp, discardPort));
        await machine.ip('n1', ...remove);
        const listing = await machine.run('n2', 'nft list ruleset');
        return [parseCountedKeys(listing, 'arrived'), parseCountedKeys(listing, 'accepted')];
      };
      const both = [probeKey(1, port), probeKey(1, esp)];
      await machine.run(
        'n2',
        'nft -f -',
        'table ip own { chain rules { type filter hook input priority 0; ip protocol 50 drop; }; }',
      );
      assert.deepEqual(await probe(), [both, [probeKey(1, port)]]);
      await machine.run('n2', 'nft delete table ip own');
      assert.deepEqual(await probe(), [both, both]);
      assert.equal(await machine.ip('n1', 'xfrm state', 'xfrm policy'), '');
    });
  });
}
