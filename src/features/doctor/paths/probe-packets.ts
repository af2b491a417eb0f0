// A probe is a datagram that the receiver's kernel counts and drops. So it needs neither a tunnel nor a listener, and tests one direction.
// Its payload is a VXLAN header, the ID of the run, and its key: the number of the sender and the kind.
import type { ProbeRun } from '../../../model/types.js';
import { ourIDs } from '../../../network/encryption/xfrm-config.js';
import { vxlanDatagram } from '../../../network/overlay/vxlan-datagram.js';

/** `port`, `esp` and `fullSize` go to the peer's own address, the others through a tunnel. Each of `probeSizes` is a kind too. */
export const probeKinds = { port: 1, esp: 2, tunnel: 3, encrypted: 4, fullSize: 5 } as const;
/** Counted like a kind: a `port` probe whose source is no address of its sender. */
export const unknownSource = 6;
/** Common MTUs in bytes, of Ethernet, PPPoE, clouds and VPNs. They tell how much passes when the full size does not. */
export const probeSizes = [1500, 1492, 1476, 1460, 1450, 1420, 1400, 1380, 1350, 1280, 1200, 1000];

/** Of probes inside a tunnel or ESP (RFC 863). */
export const discardPort = 9;
export const probeTablePrefix = 'shoal_doctor_';
/** Used by no tunnel of Shoal or Docker. */
const vni = 4093;

export const probeKey = (sender: number, kind: number) => sender * 0x10000 + kind;

/** An ESP probe is not decrypted, so this identifies it. Those of encrypted networks have bit 31 set. */
const probeSPI = (run: number, sender: number) => 2 ** 30 + ((run + sender) % 2 ** 30);

/** Lines for `ip -batch` that have the kernel send one socket's datagrams to `peers` as ESP, and that undo this. It also expires by itself. */
export function espProbeCommands(
  { ID, Number: self }: ProbeRun,
  from: { address: string; port: number },
  peers: readonly string[],
) {
  const state = (to: string) => `src ${from.address} dst ${to} proto esp spi ${probeSPI(ID, self)}`;
  const selector = (to: string) =>
    `src ${from.address} dst ${to} proto udp sport ${from.port} dport ${discardPort} dir out`;
  // Just outside the range that the daemon keeps in sync. The key protects nothing.
  const [id, key, expiry] = [ourIDs - 1, '5a'.repeat(20), 'limit time-hard 30'];
  return {
    add: peers.flatMap((to) => [
      `xfrm state add ${state(to)} reqid ${id} mode transport aead rfc4106(gcm(aes)) 0x${key} 128 ${expiry}`,
      `xfrm policy add ${selector(to)} priority ${id} ${expiry} tmpl ${state(to)} reqid ${id} mode transport`,
    ]),
    remove: peers.flatMap((to) => [`xfrm policy delete ${selector(to)}`, `xfrm state delete ${state(to)}`]),
  };
}

/** The UDP payload of a probe whose IP packet has `size_bytes`. */
export function probePayload({ ID, Number: sender }: ProbeRun, kind: number, size_bytes = 100): Buffer {
  return vxlanDatagram(vni, size_bytes, ID, probeKey(sender, kind));
}

/** The nftables table that counts the probes of a run, before and after all firewall rules. It matches no other traffic. */
export function probeTable({ ID, Number: self, Peers }: ProbeRun): string {
  const { port, esp, tunnel, encrypted, fullSize } = probeKinds;
  const isOfRun = `@th,128,32 ${ID}`;
  const count = (chain: string, kinds: readonly number[], verdict: string) =>
    Peers.flatMap((peer) => kinds.map((kind) => probeKey(peer.Number, kind)))
      .map((key) => `@th,160,32 ${key} counter ${verdict} comment "${chain} ${key}"`)
      .join('\n');
  const countESP = (chain: string, verdict: string) =>
    Peers.map(
      (peer) =>
        `@th,0,32 ${probeSPI(ID, peer.Number)} counter ${verdict} comment "${chain} ${probeKey(peer.Number, esp)}"`,
    ).join('\n');
  const countUnknown = Peers.filter(({ TunnelSources }) => TunnelSources.length > 0).map(
    (peer) =>
      `@th,160,32 ${probeKey(peer.Number, port)} ip saddr != { ${peer.TunnelSources} } counter comment "arrived ${probeKey(peer.Number, unknownSource)}"`,
  );
  const dispatch = (chain: string) => `ip protocol 17 ${isOfRun} jump ${chain}; ip protocol 50 jump ${chain}_esp`;
  const chains = {
    arrived: [...countUnknown, count('arrived', [port], 'accept'), count('arrived', [tunnel, encrypted], 'drop')].join(
      '\n',
    ),
    arrived_esp: countESP('arrived', 'accept'),
    accepted: count('accepted', [port, fullSize, ...probeSizes], 'drop'),
    accepted_esp: countESP('accepted', 'drop'),
    before_firewall: `type filter hook prerouting priority -350; ${dispatch('arrived')}`,
    after_firewall: `type filter hook input priority 100000; ${dispatch('accepted')}`,
    // Tracked ESP would open this node's firewall for the probes of its peers.
    sending: `type filter hook output priority -350; ip protocol 50 @th,0,32 ${probeSPI(ID, self)} notrack`,
  };
  const body = Object.entries(chains).map(([name, rules]) => `chain ${name} {\n${rules}\n}\n`);
  return `table ip ${probeTablePrefix}${ID} {\n${body.join('')}}\n`;
}

/** The keys that a chain has counted, from nft's listing of the table. */
export function parseCountedKeys(listing: string, chain: 'arrived' | 'accepted'): number[] {
  const counted = listing.matchAll(new RegExp(`counter packets [1-9].* comment "${chain} (\\d+)"`, 'g'));
  return Array.from(counted, ([, key]) => Number(key));
}
