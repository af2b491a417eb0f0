import type { DataPathKey } from '../../model/types.js';
import {
  addressInKernel,
  deriveAssociation,
  type IPsecEndpoint,
  type SecurityAssociation,
} from './security-associations.js';

// States and policies of the kernel's IPsec (xfrm). Shoal's have 0x53 as the first byte of `reqid` and priority; no others are touched.

export const ourIDs = 0x53000000;
const ourIDs_mask = 0xff000000;
/** Epochs use the lower 24 bits of `reqid`. */
export const epochs_max = 0x00ffffff;
/** The lower one is evaluated first. */
const priority = { peer: ourIDs + 1, others: ourIDs + 2 } as const;

export const isOurPriority = (value: number) => value === priority.peer || value === priority.others;

export function isOurID(id: number): boolean {
  return (id & ourIDs_mask) >>> 0 === ourIDs;
}

/** A security association in the kernel (`ip xfrm state`). */
export interface XfrmState extends SecurityAssociation {
  reqid: number;
}

/** What happens to UDP packets to the port of the encrypted tunnel (`ip xfrm policy`). */
export interface XfrmPolicy {
  direction: 'in' | 'out';
  from: string;
  to: string;
  port: number;
  priority: number;
  /** Undefined: they are dropped. */
  association: { from: string; to: string; spi: number; reqid: number } | undefined;
}

export interface XfrmConfig {
  states: readonly XfrmState[];
  policies: readonly XfrmPolicy[];
}

export const emptyXfrmConfig: XfrmConfig = { states: [], policies: [] };

/**
 * The configuration of a node that shares encrypted networks with `peers`. `keys` are in order of generation: the last but one encrypts, and those
 * before and after it decrypt as well, so no packet is lost while only some nodes have the keys of a rotation. Without a key, and from or to any
 * other node, everything is dropped.
 */
export function desiredXfrmConfig(
  self: IPsecEndpoint,
  peers: readonly IPsecEndpoint[],
  keys: readonly DataPathKey[],
  port: number,
): XfrmConfig {
  const reqid = ourIDs + self.epoch;
  const own = addressInKernel(self);
  const states: XfrmState[] = [];
  const policies: XfrmPolicy[] = [
    { direction: 'in', from: anyAddress, to: anyAddress, port, priority: priority.others, association: undefined },
    {
      direction: 'out',
      from: single(own),
      to: anyAddress,
      port,
      priority: priority.others,
      association: undefined,
    },
  ];
  const current = keys.at(-2) ?? keys.at(-1);
  if (current === undefined) return { states, policies };
  for (const peer of peers) {
    for (const key of keys) {
      states.push({ ...deriveAssociation(key, peer, self), reqid });
      // The former key is for packets that are being encrypted while keys change.
      if (key.Generation <= current.Generation) states.push({ ...deriveAssociation(key, self, peer), reqid });
    }
    const common = { port, priority: priority.peer };
    const [here, there] = [single(own), single(peer.address)];
    const inward = { from: peer.address, to: own, spi: 0, reqid };
    const outward = { from: own, to: peer.address, spi: deriveAssociation(current, self, peer).spi, reqid };
    policies.push({ ...common, direction: 'in', from: there, to: here, association: inward });
    policies.push({ ...common, direction: 'out', from: here, to: there, association: outward });
  }
  return { states, policies };
}

const anyAddress = '0.0.0.0/0';
const single = (address: string) => `${address}/32`;

const hex = (number: number) => `0x${number.toString(16).padStart(8, '0')}`;
const nameOf = ({ from, to, spi }: SecurityAssociation) => `src ${from} dst ${to} proto esp spi ${hex(spi)}`;
const selectorOf = ({ from, to, port, direction }: XfrmPolicy) =>
  `src ${from} dst ${to} proto udp dport ${port} dir ${direction}`;

/** Packets may arrive this far out of order; older and repeated packet numbers are dropped. */
const replayWindow = 512;

function stateLine(state: XfrmState): string {
  const numbers = `replay-window ${replayWindow} flag esn`; // 64 bits: 32 are used up in an hour at 1.2 million packets a second
  return `xfrm state add ${nameOf(state)} reqid ${state.reqid} mode transport ${numbers} aead rfc4106(gcm(aes)) 0x${state.key} 128`;
}

function policyLine(policy: XfrmPolicy): string {
  const { association } = policy;
  const action =
    association === undefined
      ? 'action block'
      : `action allow tmpl src ${association.from} dst ${association.to} proto esp${association.spi === 0 ? '' : ` spi ${hex(association.spi)}`} reqid ${association.reqid} mode transport`;
  return `xfrm policy update ${selectorOf(policy)} priority ${policy.priority} ${action}`;
}

const isSameState = (a: XfrmState, b: XfrmState) => a.key === b.key && a.reqid === b.reqid && a.from === b.from;

/**
 * Lines for `ip -batch -` that turn `actual` into `desired`. Their order matters: no packet passes unencrypted meanwhile, and none is dropped that both
 * configurations accept.
 */
export function xfrmCommands(desired: XfrmConfig, actual: XfrmConfig): string[] {
  const found = new Map(actual.states.map((state) => [`${state.to} ${state.spi}`, state]));
  const expected = new Map(desired.states.map((state) => [`${state.to} ${state.spi}`, state]));
  const lines: string[] = [];
  for (const [id, state] of expected) {
    const there = found.get(id);
    if (there !== undefined && isSameState(there, state)) continue;
    if (there !== undefined) lines.push(`xfrm state delete ${nameOf(there)}`);
    lines.push(stateLine(state));
  }
  const policies = new Map(actual.policies.map((policy) => [selectorOf(policy), policyLine(policy)]));
  const kept = new Set(desired.policies.map(selectorOf));
  for (const policy of desired.policies) {
    const line = policyLine(policy);
    if (policies.get(selectorOf(policy)) !== line) lines.push(line);
  }
  for (const selector of policies.keys()) if (!kept.has(selector)) lines.push(`xfrm policy delete ${selector}`);
  for (const [id, state] of found) if (!expected.has(id)) lines.push(`xfrm state delete ${nameOf(state)}`);
  return lines;
}

/** For logs and messages. */
export function redactKeys(line: string): string {
  return line.replace(/0x[0-9a-f]{40}/g, '<key>');
}
