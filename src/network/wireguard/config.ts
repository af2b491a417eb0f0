import { generateKeyPairSync } from 'node:crypto';
import { wireGuardPort } from '../../model/network/data-path.js';
import type { NetworkPeer } from '../../model/types.js';
import { wireGuardAddress } from '../kernel/identifiers.js';
import { tunnelSourcesOf } from '../overlay/tunnel-filter.js';

/** In base64. */
export interface WireGuardKeys {
  privateKey: string;
  publicKey: string;
}

export interface WireGuardConfig extends WireGuardKeys {
  port: number;
  /** By public key. */
  peers: ReadonlyMap<string, { endpoint: string; allowedIPs: string }>;
}

export function generateKeys(): WireGuardKeys {
  const { privateKey, publicKey } = generateKeyPairSync('x25519', {
    privateKeyEncoding: { type: 'pkcs8', format: 'der' },
    publicKeyEncoding: { type: 'spki', format: 'der' },
  });
  const raw = (der: Buffer) => der.subarray(-32).toString('base64');
  return { privateKey: raw(privateKey), publicKey: raw(publicKey) };
}

/** Parses the output of `wg show INTERFACE dump`. */
export function parseConfig(dump: string): WireGuardConfig {
  const [own = [], ...others] = dump
    .trim()
    .split('\n')
    .map((line) => line.split('\t').map((field) => (field === '(none)' ? '' : field)));
  const [privateKey = '', publicKey = '', port] = own;
  const peers = new Map(
    others.map(([key = '', , endpoint = '', allowed = '']) => [
      key,
      { endpoint, allowedIPs: allowed.split(',').sort().join() },
    ]),
  );
  return { privateKey, publicKey, port: Number(port), peers };
}

export interface ConfigChanges {
  /** For `wg addconf`, which leaves other peers and their sessions alone. May contain the private key. */
  sections: string[];
  /** The peers that have no session afterwards. */
  added: NetworkPeer[];
  removedKeys: string[];
}

/** What `actual` lacks, or has too much, for this node and these peers. Pure. */
export function diffConfig(
  { privateKey, publicKey }: WireGuardKeys,
  self: NetworkPeer,
  others: readonly NetworkPeer[],
  actual: WireGuardConfig,
): ConfigChanges {
  const port = wireGuardPort(self.DataPathPort);
  const isNew = actual.publicKey !== publicKey || actual.port !== port;
  const sections = isNew ? [`[Interface]\nPrivateKey = ${privateKey}\nListenPort = ${port}\n`] : [];
  const added: NetworkPeer[] = [];
  // A machine that has joined again may share the key of its former entry.
  const byKey = Map.groupBy(others, ({ WireGuardKey }) => WireGuardKey ?? '');
  for (const key of ['', publicKey]) byKey.delete(key);
  for (const [key, entries] of byKey) {
    // WireGuard follows a peer that sends from another of its addresses.
    const endpoints = entries.flatMap(tunnelSourcesOf).map((address) => `${address}:${self.DataPathPort}`);
    const allowedIPs = entries
      .map((peer) => `${wireGuardAddress(peer)}/32`)
      .sort()
      .join();
    const found = actual.peers.get(key);
    if (!isNew && found?.allowedIPs === allowedIPs && endpoints.includes(found.endpoint)) continue;
    sections.push(`[Peer]\nPublicKey = ${key}\nEndpoint = ${endpoints[0]}\nAllowedIPs = ${allowedIPs}\n`);
    added.push(...entries);
  }
  return { sections, added, removedKeys: [...actual.peers.keys()].filter((key) => !byKey.has(key)) };
}
