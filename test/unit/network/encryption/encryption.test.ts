import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { createLogger } from 'winston';
import { complete } from '../../../../src/model/encoding/codec.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { seededRandom } from '../../../../src/model/random.js';
import type { DataPathKey, NetworkService } from '../../../../src/model/types.js';
import { encryptingPeers } from '../../../../src/network/encryption/encrypting-peers.js';
import { Encryption, removeXfrmConfig } from '../../../../src/network/encryption/encryption.js';
import { currentEpoch, ipsecUnsupportedReason } from '../../../../src/network/encryption/ipsec-capability.js';
import { observeXfrmConfig } from '../../../../src/network/encryption/observed-xfrm.js';
import { deriveAssociation, type IPsecEndpoint } from '../../../../src/network/encryption/security-associations.js';
import {
  desiredXfrmConfig,
  emptyXfrmConfig,
  redactKeys,
  type XfrmConfig,
  type XfrmPolicy,
  type XfrmState,
  xfrmCommands,
} from '../../../../src/network/encryption/xfrm-config.js';
import { encryptedTunnel, plainTunnel } from '../../../../src/network/kernel/identifiers.js';
import { ipv4Ruleset, ipv6Ruleset } from '../../../../src/network/kernel/nft-rules.js';
import { noTunnel } from '../../../../src/network/kernel/observed-state.js';
import { desiredEncryptedTunnel, desiredTunnel } from '../../../../src/network/overlay/desired-tunnels.js';
import { diffCommands, stateAfter } from '../../../../src/network/overlay/ip-commands.js';
import { tunnelMTU } from '../../../../src/network/overlay/mtu.js';
import type { NetworkTopology } from '../../../../src/network/routes/network-table.js';
import type { KernelTools } from '../../../../src/network/tools/kernel-tools.js';

const key = (Generation: number): DataPathKey => ({ Generation, Key: Buffer.alloc(32, Generation), CreatedAt: 'then' });
const keys = (...generations: number[]) => generations.map(key);
const end = (number: number, epoch = 7): IPsecEndpoint => ({
  ID: `node${number}`,
  Number: number,
  epoch,
  address: `192.168.0.${number}`,
});
const hex = (number: number) => `0x${number.toString(16).padStart(8, '0')}`;

/** The kernel's IPsec, as `ip xfrm` shows and changes it. */
class Machine implements KernelTools {
  states: XfrmState[] = [];
  policies: XfrmPolicy[] = [];
  /** What the kernel says to one that would add a state. */
  refusal = '';
  lines: string[] = [];
  /** As one that is locked down does (kernel_lockdown.7). */
  hidesKeys = false;

  async run(command: string, args: readonly string[], input = ''): Promise<string> {
    assert.equal(command, 'ip');
    if (args.includes('list')) return args.includes('state') ? this.shownStates() : this.shownPolicies();
    assert.ok(!args.join(' ').includes('aead'), 'keys are not among the arguments');
    for (const line of input.split('\n').filter((one) => one !== '')) this.carryOut(line);
    return '';
  }

  private carryOut(line: string): void {
    this.lines.push(line);
    const word = line.split(' ');
    const after = (name: string) => word[word.indexOf(name) + 1] ?? '';
    const [, kind, action] = word;
    const [from, to, spi] = [after('src'), after('dst'), Number(after('spi'))];
    if (kind === 'state') {
      const at = this.states.findIndex((one) => one.to === to && one.spi === spi);
      if (action === 'delete') {
        if (at < 0) throw new ShoalError('unavailable', 'RTNETLINK answers: No such process');
        this.states.splice(at, 1);
        return;
      }
      if (this.refusal !== '') {
        throw new ShoalError('unavailable', `ip -batch -: Error: ${this.refusal}.\nCommand failed -:1: ${line}`);
      }
      assert.ok(at < 0, `${line}: there is one`);
      assert.match(line, / mode transport replay-window 512 flag esn aead rfc4106\(gcm\(aes\)\) 0x[0-9a-f]{40} 128$/);
      this.states.push({ from, to, spi, reqid: Number(after('reqid')), key: after('rfc4106(gcm(aes))').slice(2) });
      return;
    }
    const direction = after('dir') as XfrmPolicy['direction'];
    const port = Number(after('dport'));
    this.policies = this.policies.filter(
      (one) => one.from !== from || one.to !== to || one.direction !== direction || one.port !== port,
    );
    if (action === 'delete') return;
    const template = / tmpl src (\S+) dst (\S+) proto esp(?: spi (\S+))? reqid (\d+) mode transport$/.exec(line);
    const seal = template
      ? { from: template[1]!, to: template[2]!, spi: Number(template[3] ?? 0), reqid: Number(template[4]) }
      : undefined;
    assert.equal(seal === undefined, line.includes('action block'));
    this.policies.push({ direction, from, to, port, priority: Number(after('priority')), association: seal });
  }

  private shownStates(): string {
    const shown = this.states.map(
      ({ from, to, spi, reqid, key: digits }) =>
        `src ${from} dst ${to}\n\tproto esp spi ${hex(spi)} reqid ${reqid} mode transport\n\treplay-window 0 flag esn\n\taead rfc4106(gcm(aes)) 0x${this.hidesKeys ? digits.replace(/./g, '0') : digits} 128\n\tanti-replay esn context:\n\t seq-hi 0x0, seq 0x0, oseq-hi 0x0, oseq 0x1\n\tsel src 0.0.0.0/0 dst 0.0.0.0/0 \n`,
    );
    const other =
      'src 10.0.0.1 dst 10.0.0.2\n\tproto esp spi 0x00001000 reqid 7 mode tunnel\n\tauth-trunc hmac(sha256) 0x00 128\n';
    return [...shown, other].join('');
  }

  private shownPolicies(): string {
    const shown = this.policies.map(({ direction, from, to, port, priority, association }) => {
      const head = `src ${from} dst ${to} proto udp dport ${port} \n\tdir ${direction} `;
      if (association === undefined) return `${head}action block priority ${priority} ptype main \n`;
      const spi = association.spi === 0 ? '' : `spi ${hex(association.spi)} `;
      return `${head}priority ${priority} ptype main \n\ttmpl src ${association.from} dst ${association.to}\n\t\tproto esp ${spi}reqid ${association.reqid} mode transport\n`;
    });
    return [...shown, 'src 10.0.0.1/32 dst 10.0.0.2/32 \n\tdir out priority 9 ptype main \n'].join('');
  }

  async setSysctl(): Promise<void> {}
  sysctl = () => undefined;
  hasDevice = () => false;
  legacyTables = () => [];
}

const selector = ({ direction, from, to }: XfrmPolicy) => `${direction} ${from} ${to}`;
const sorted = ({ states, policies }: XfrmConfig) => ({
  states: [...states].sort((a, b) => a.to.localeCompare(b.to) || a.spi - b.spi),
  policies: [...policies].sort((a, b) => selector(a).localeCompare(selector(b))),
});

describe('IPsec states and policies of encrypted networks', () => {
  it('match at both ends of each direction, and nowhere else', () => {
    const [one, two] = [
      desiredXfrmConfig(end(1), [end(2), end(3)], keys(1, 2, 3), 4790),
      desiredXfrmConfig(end(2), [end(1), end(3)], keys(1, 2, 3), 4790),
    ];
    const ways = ({ states }: XfrmConfig, from: number, to: number) =>
      states.filter((state) => state.from === end(from).address && state.to === end(to).address);
    assert.deepEqual([ways(one, 1, 2).length, ways(two, 1, 2).length], [2, 3], 'sent with two, taken with three');
    for (const { spi, key: digits } of ways(one, 1, 2)) {
      assert.ok(ways(two, 1, 2).some((state) => state.spi === spi && state.key === digits));
    }
    const all = [...one.states, ...desiredXfrmConfig(end(3), [end(1), end(2)], keys(1, 2, 3), 4790).states];
    const used = new Map<string, string>();
    for (const { key: digits, from, to } of all) {
      assert.equal(used.get(digits) ?? `${from} ${to}`, `${from} ${to}`, 'a key has one sender and one receiver');
      used.set(digits, `${from} ${to}`);
    }
  });

  it('are distinguishable for the receiver, for every sender and each of three keys', async () => {
    const numbers = fc.uniqueArray(fc.integer({ min: 1, max: 65_000 }), { minLength: 2, maxLength: 20 });
    await fc.assert(
      fc.property(numbers, fc.nat(1_000), fc.nat(0xffffff), ([receiver, ...senders], generation, epoch) => {
        const three = keys(generation + 1, generation + 2, generation + 3);
        const self = end(receiver!, epoch + 1);
        const { states } = desiredXfrmConfig(
          self,
          senders.map((one) => end(one, epoch + 1)),
          three,
          4790,
        );
        const inward = states.filter(({ to }) => to === self.address);
        assert.equal(new Set(inward.map(({ spi }) => spi)).size, senders.length * 3);
        assert.ok(inward.every(({ spi }) => spi > 255 && spi <= 0xffffffff && Number.isInteger(spi)));
      }),
    );
  });

  it('have new keys after either kernel has restarted', () => {
    const seen = new Set(
      [end(2, 7), end(2, 8)].flatMap((two) =>
        [end(1, 7), end(1, 8)].map((one) => deriveAssociation(key(1), one, two).key),
      ),
    );
    assert.equal(seen.size, 4);
  });

  it('can decrypt what any node sends, however far it is in a key rotation', () => {
    const at = [keys(1, 2), keys(1, 2, 3), keys(2, 3, 4)];
    for (const [from, theirs] of at.entries()) {
      for (const ours of [at[from]!, at[from + 1] ?? theirs, at[from - 1] ?? theirs]) {
        const sender = desiredXfrmConfig(end(1), [end(2)], theirs, 4790);
        const receiver = desiredXfrmConfig(end(2), [end(1)], ours, 4790);
        const { spi } = sender.policies.find(({ direction, association }) => direction === 'out' && association)!
          .association!;
        const sent = sender.states.find((state) => state.spi === spi && state.to === end(2).address);
        assert.ok(sent && receiver.states.some((state) => state.spi === spi && state.key === sent.key));
      }
    }
  });

  it('drop everything without keys, and from or to other nodes', () => {
    for (const program of [
      desiredXfrmConfig(end(1), [end(2)], [], 4790),
      desiredXfrmConfig(end(1), [], keys(1, 2), 4790),
    ]) {
      assert.deepEqual(
        [program.states, program.policies.map(({ association }) => association)],
        [[], [undefined, undefined]],
      );
    }
    const { policies } = desiredXfrmConfig(end(1), [end(2)], keys(1, 2), 4790);
    const [open, shut] = [
      policies.filter(({ association }) => association),
      policies.filter(({ association }) => !association),
    ];
    assert.ok(open.every((one) => shut.every((other) => one.priority < other.priority)));
  });

  it('are applied from any state, without a command when they are complete', async () => {
    const program = fc
      .tuple(
        fc.uniqueArray(fc.integer({ min: 2, max: 5 })),
        fc.integer({ min: 1, max: 3 }),
        fc.integer({ min: 0, max: 4 }),
      )
      .map(([peers, epoch, generation]) =>
        desiredXfrmConfig(
          end(1, epoch),
          peers.map((one) => end(one)),
          generation === 0 ? [] : keys(generation, generation + 1),
          4790,
        ),
      );
    await fc.assert(
      fc.property(
        fc.oneof(program, fc.constant(emptyXfrmConfig)),
        fc.oneof(program, fc.constant(emptyXfrmConfig)),
        async (before, after) => {
          const machine = new Machine();
          for (const [to, from] of [
            [before, emptyXfrmConfig],
            [after, before],
          ] as const) {
            await machine.run('ip', ['-batch', '-'], xfrmCommands(to, from).join('\n'));
          }
          const found = await observeXfrmConfig(machine);
          assert.deepEqual(sorted(found), sorted(after));
          assert.deepEqual(xfrmCommands(after, found), []);
        },
      ),
    );
  });

  it('are shown without their keys', () => {
    const lines = xfrmCommands(desiredXfrmConfig(end(1), [end(2)], keys(1, 2), 4790), emptyXfrmConfig);
    assert.match(lines.join(), /0x[0-9a-f]{40}/);
    assert.doesNotMatch(lines.map(redactKeys).join(), /[0-9a-f]{40}/);
  });
});

describe('the test whether the kernel supports encryption', () => {
  it('creates a real state, reports the kernel’s own error, and leaves nothing behind', async () => {
    const machine = new Machine();
    assert.equal(await ipsecUnsupportedReason(machine), undefined);
    assert.deepEqual(machine.states, []);
    machine.refusal = 'Requested AEAD algorithm not found';
    const obstacle = await ipsecUnsupportedReason(machine);
    assert.match(obstacle!, /^the kernel has no .*CONFIG_INET_ESP.*: Error: Requested AEAD algorithm not found\.$/);
  });

  it('fails where the kernel hides keys, since they could not be verified', async () => {
    const machine = new Machine();
    machine.hidesKeys = true;
    assert.match((await ipsecUnsupportedReason(machine))!, /hides IPsec keys.*lockdown/);
    assert.deepEqual(machine.states, []);
  });

  it('finds the epoch of existing states', async () => {
    const machine = new Machine();
    const fresh = await currentEpoch(machine, seededRandom(1));
    assert.ok(fresh > 0 && fresh <= 0xffffff);
    await machine.run(
      'ip',
      [],
      xfrmCommands(desiredXfrmConfig(end(1, 77), [end(2)], keys(1, 2), 4790), emptyXfrmConfig).join('\n'),
    );
    assert.equal(await currentEpoch(machine, seededRandom(1)), 77);
  });
});

const network = (number: number, Options: Record<string, string>) =>
  complete('Network', {
    ID: `net${number}`,
    Number: number,
    Spec: { Name: `net${number}`, DriverConfiguration: { Options } },
    IPAMOptions: { Configs: [{ Subnet: `10.0.${number}.0/24`, Gateway: `10.0.${number}.1` }] },
  });
const service = (on: number, nodes: number[]) =>
  ({
    ID: `net${on}/web`,
    NetworkID: `net${on}`,
    ServiceID: 'web',
    VirtualIP: `10.0.${on}.254`,
    Endpoints: nodes.map((at) => ({
      TaskID: `t${at}`,
      NodeID: `node${at}`,
      Address: `10.0.${on}.${at + 1}`,
      Serving: true,
    })),
  }) as unknown as NetworkService;
const items = (epochs: Record<number, number> = { 1: 7, 2: 7, 3: 7, 4: 0 }): NetworkTopology => ({
  peers: new Map(
    Object.entries(epochs).map(([at, EncryptionEpoch]) => [
      `node${at}`,
      {
        ID: `node${at}`,
        Number: Number(at),
        Address: `192.168.0.${at}`,
        DataPathPort: 4789,
        EncryptionEpoch,
        OtherAddresses: [],
        TunnelSubnets: ['100.96.0.0/14'],
      },
    ]),
  ),
  networks: new Map([network(1, {}), network(2, { encrypted: '' })].map((one) => [one.ID, one])),
  services: new Map([service(1, [1, 2, 3]), service(2, [1, 2, 4])].map((one) => [one.ID, one])),
});

describe('encrypted networks in the kernel', () => {
  const localNetworks = [...items().networks.values()];

  it('connect the nodes that support encryption and have a task on one', () => {
    assert.deepEqual(
      encryptingPeers(items(), 'node1').map(({ ID }) => ID),
      ['node2'],
    );
  });

  it('have their own tunnel and port, which unencrypted networks never use', () => {
    const peers = encryptingPeers(items(), 'node1');
    const encrypted = desiredEncryptedTunnel(items(), 'node1', localNetworks, 1416, {
      peers,
      port: 4790,
      supportsIPv6: true,
    });
    const plain = desiredTunnel(items(), 'node1', localNetworks, 1450, false, true);
    assert.deepEqual([encrypted.tunnel?.port, encrypted.tunnel?.address], [4790, '100.97.0.1']);
    assert.deepEqual([...plain.remoteAddresses.keys()], ['10.0.1.3', '10.0.1.4']);
    assert.deepEqual(
      [...encrypted.remoteAddresses],
      [
        ['10.0.2.3', '100.97.0.2'],
        ['10.0.2.5', '100.97.0.4'],
      ],
    );
    assert.deepEqual([[...plain.virtualIPs], [...encrypted.virtualIPs]], [['10.0.1.254'], ['10.0.2.254']]);
    assert.equal(
      desiredEncryptedTunnel(items(), 'node1', localNetworks, 1416, { peers, port: undefined, supportsIPv6: true })
        .tunnel,
      undefined,
    );
  });

  it('send no UDP checksums, which a NAT could not correct, also where a former version made the tunnel', () => {
    const how = { peers: [], port: 4790, supportsIPv6: false };
    const desired = desiredEncryptedTunnel(items(), 'node1', localNetworks, 1416, how);
    const applied = stateAfter(desired, noTunnel);
    assert.deepEqual(diffCommands(desired, applied).ip, []);
    const { ip } = diffCommands(desired, { ...applied, tunnel: { ...applied.tunnel!, omitsChecksum: false } });
    assert.match(ip.join('\n'), /^link del shv1\nlink add shv1 .* noudpcsum\n/);
  });

  it('have IPv6 over that tunnel alone', () => {
    const Configs = [...network(2, {}).IPAMOptions!.Configs, { Subnet: 'fd00:2::/64', Gateway: 'fd00:2::1' }];
    const secret = network(2, { encrypted: '' });
    const dual = complete('Network', {
      ...secret,
      Spec: { ...secret.Spec, IPv6Enabled: true },
      IPAMOptions: { Configs },
    });
    const web = service(2, [1, 2]);
    const Endpoints = web.Endpoints.map((one, at) => ({ ...one, Address6: `fd00:2::${at + 2}` }));
    const all: NetworkTopology = {
      ...items(),
      networks: new Map([network(1, {}), dual].map((one) => [one.ID, one])),
      services: new Map([[web.ID, { ...web, VirtualIP6: 'fd00:2::ff', Endpoints }]]),
    };
    const peers = encryptingPeers(all, 'node1');
    const encrypted = desiredEncryptedTunnel(all, 'node1', [dual], 1416, { peers, port: 4790, supportsIPv6: true });
    const plain = desiredTunnel(all, 'node1', [dual], 1450, false, true);
    assert.deepEqual([encrypted.tunnel?.address6, plain.tunnel?.address6], ['fd53:686f:616c::1:1', '']);
    assert.equal(encrypted.remoteAddresses.get('fd00:2::3'), 'fd53:686f:616c::1:2');
    assert.equal(plain.remoteAddresses.size, 0);
    assert.deepEqual([...plain.neighbourProxies].sort(), ['fd00:2::3 dev shl2', 'fd00:2::ff dev shl2']);
    const rules = ipv6Ruleset(all, 'node1', [dual], undefined)!;
    assert.deepEqual([...rules.sets.get('encrypted')!.elements.keys()], ['"shl2"']);
    assert.ok(![...rules.sets.get('within')!.elements.keys()].some((way) => way.includes('shv0')));
  });

  it('carry packets that fit the wire with all that is added, and no smaller ones than need be', () => {
    assert.deepEqual([tunnelMTU(plainTunnel), tunnelMTU(encryptedTunnel)], [1450, 1416]);
    for (let mtu = 1_200; mtu < 1_300; mtu++) {
      const onWire = (inner: number) => 20 + 16 + Math.ceil((inner + 30 + 2) / 4) * 4 + 16;
      const fits = tunnelMTU(encryptedTunnel, mtu);
      assert.ok(onWire(fits) <= mtu && onWire(fits + 1) > mtu, `${fits} of ${mtu}`);
    }
  });

  it('drop unencrypted packets by nftables rules as well', () => {
    const { chains, sets } = ipv4Ruleset(items(), 'node1', localNetworks, undefined, true);
    assert.deepEqual([...sets.get('encrypted')!.elements.keys()], ['"shl2"']);
    const within = [...sets.get('within')!.elements.keys()];
    assert.ok(within.includes('"shv1" . "shl2"') && within.includes('"shv0" . "shl1"'));
    assert.ok(!within.includes('"shv0" . "shl2"') && !within.includes('"shv1" . "shl1"'));
    assert.deepEqual(chains.get('sealed_arriving')?.rules, ['udp dport 4790 meta ipsec missing drop']);
    assert.deepEqual(chains.get('sealed_leaving')?.rules, ['udp dport 4790 rt ipsec missing drop']);
    const forward = chains.get('forward')!.rules;
    const refused = forward.indexOf('iifname "shv0" oifname @encrypted drop');
    assert.ok(refused > 0 && forward.findIndex((rule) => rule.startsWith('ct direction reply')) > refused);
    assert.equal(ipv4Ruleset(items(), 'node1', localNetworks, undefined).chains.has('sealed_arriving'), false);
  });

  describe('as one node keeps them', () => {
    let machine: Machine;
    let encryption: Encryption;
    let told: number[];
    beforeEach(() => {
      machine = new Machine();
      told = [];
      const log = createLogger({ silent: true });
      encryption = new Encryption({ nodeID: 'node1', tools: machine, epoch: 7, random: seededRandom(3), log });
      encryption.onEpoch = () => told.push(encryption.epoch);
    });

    it('are not touched while the node has no keys', async () => {
      await encryption.apply(items(), true);
      assert.deepEqual(machine.lines, []);
      encryption.setKeys(keys(1, 2));
      await encryption.apply(items(), true);
      assert.deepEqual([machine.states.length, machine.policies.length], [3, 4]);
      encryption.setKeys([]);
      await encryption.apply(items(), false);
      assert.deepEqual([machine.states, machine.policies], [[], []]);
    });

    it('get other keys when the kernel has forgotten how far it had counted, and only then', async () => {
      encryption.setKeys(keys(1, 2));
      await encryption.apply(items(), true);
      machine.policies.splice(0, 2);
      assert.equal((await encryption.differences(items())).length, 2);
      await encryption.apply(items(), true);
      assert.deepEqual([told, machine.policies.length], [[], 4]);
      const before = machine.states.map((state) => state.key);
      machine.states.pop();
      await encryption.apply(items(), true);
      assert.deepEqual([told, told[0] !== 7], [[encryption.epoch], true]);
      assert.ok(machine.states.length === 3 && machine.states.every((state) => !before.includes(state.key)));
      await encryption.apply(items(), true);
      assert.equal(told.length, 1);
    });

    it('go on counting with a node whose tasks come and go', async () => {
      const without = { ...items(), services: new Map() };
      encryption.setKeys(keys(1, 2));
      await encryption.apply(items(), true);
      const before = machine.states.map((state) => state.key);
      for (const [now, isResync] of [
        [without, false],
        [items(), true],
        [without, true],
      ] as const) {
        await encryption.apply(now, isResync);
        assert.deepEqual(
          machine.states.map((state) => state.key),
          before,
        );
      }
      const gone = { ...without, peers: new Map([...items().peers].filter(([id]) => id === 'node1')) };
      await encryption.apply(gone, false);
      assert.deepEqual(machine.states, []);
      assert.deepEqual(told, []);
    });

    it('get other keys when the node takes part again, having removed all', async () => {
      encryption.setKeys(keys(1, 2));
      await encryption.apply(items(), true);
      const before = machine.states.map((state) => state.key);
      encryption.setKeys([]);
      await encryption.apply(items(), false);
      assert.deepEqual([machine.states, told.length], [[], 1]);
      encryption.setKeys(keys(1, 2));
      await encryption.apply(items(), false);
      assert.ok(machine.states.length === 3 && machine.states.every((state) => !before.includes(state.key)));
      assert.equal(told.length, 1);
    });

    it('get other keys when all was removed for want of networks', async () => {
      encryption.setKeys(keys(1, 2));
      await encryption.apply(items(), true);
      const before = machine.states.map((state) => state.key);
      encryption.markRemoved(await removeXfrmConfig(machine));
      assert.deepEqual([machine.states, told], [[], []]);
      await encryption.apply(items(), true);
      assert.ok(machine.states.length === 3 && machine.states.every((state) => !before.includes(state.key)));
      assert.deepEqual(told, [encryption.epoch]);
      await encryption.apply(items(), true);
      assert.equal(told.length, 1);
    });

    it('never get a key again that was counted with at another address of either end', async () => {
      encryption.setKeys(keys(1, 2));
      const used = new Map<string, string>();
      const at = async (own: string, other: string) => {
        const moved = items();
        const place = (id: string, Address: string) => ({ ...moved.peers.get(id)!, Address });
        const peers = new Map(moved.peers).set('node1', place('node1', own)).set('node2', place('node2', other));
        await encryption.apply({ ...moved, peers }, true);
        assert.equal(machine.states.length, 3);
        for (const { key: digits, from, to } of machine.states) {
          assert.equal(used.get(digits) ?? `${from} ${to} ${encryption.epoch}`, `${from} ${to} ${encryption.epoch}`);
          used.set(digits, `${from} ${to} ${encryption.epoch}`);
        }
      };
      await at('192.168.0.1', '192.168.0.2');
      await at('192.168.0.1', '192.168.0.22');
      assert.deepEqual(told, [], 'the other end moved, and says so itself');
      await at('192.168.0.11', '192.168.0.22');
      await at('192.168.0.1', '192.168.0.22');
      assert.deepEqual([told.length, used.size], [2, 12]);
    });

    it('have the private address behind NAT, and keys of the public one, which are new when that comes back', async () => {
      let epoch = 7;
      const random = seededRandom(5);
      const startAt = async (Address: string) => {
        const log = createLogger({ silent: true });
        const next = new Encryption({ nodeID: 'node1', tools: machine, epoch, random, log });
        const { peers, ...rest } = items();
        next.setKeys(keys(1, 2));
        const moved = new Map(peers).set('node1', { ...peers.get('node1')!, Address });
        await next.apply({ ...rest, peers: moved, localAddress: '10.98.1.2' }, true);
        epoch = next.epoch;
        return machine.states.find(({ from }) => from === '10.98.1.2')!.key;
      };
      const first = await startAt('192.168.0.1');
      assert.equal(first, deriveAssociation(key(1), end(1), end(2)).key);
      assert.equal(await startAt('192.168.0.1'), first);
      await startAt('192.168.0.11');
      assert.notEqual(await startAt('192.168.0.1'), first);
    });

    it('are left as an agent before has made them, until the managers have said whether there are any', async () => {
      encryption.setKeys(keys(1, 2));
      await encryption.apply(items(), true);
      const before = [...machine.states];
      const log = createLogger({ silent: true });
      const next = new Encryption({ nodeID: 'node1', tools: machine, epoch: 7, random: seededRandom(4), log });
      await next.apply(items(), true);
      next.setKeys(keys(1, 2));
      await next.apply(items(), true);
      assert.deepEqual([machine.states, next.epoch], [before, 7]);
      const last = new Encryption({ nodeID: 'node1', tools: machine, epoch: 7, random: seededRandom(4), log });
      last.setKeys([]);
      await last.apply(items(), true);
      assert.deepEqual([machine.states, machine.policies, last.epoch === 7], [[], [], false]);
    });

    it('say what went wrong without a key', async () => {
      encryption.setKeys(keys(1, 2));
      machine.refusal = 'No buffer space available';
      const failure: unknown = await encryption.apply(items(), true).catch((error) => error);
      assert.match(String(failure), /No buffer space/);
      assert.doesNotMatch(String(failure), /[0-9a-f]{40}/);
      assert.doesNotMatch((await encryption.differences(items())).join(), /[0-9a-f]{40}/);
    });
  });
});
