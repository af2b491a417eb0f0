import type { Clock } from '../../../model/async/clock.js';
import { withTimeLimit } from '../../../model/async/time-limit.js';
import { codeOf, messageOf } from '../../../model/errors.js';
import type { CountedProbes, NetworkPeer, Node, ProbeRun, SentProbes } from '../../../model/types.js';
import { encryptedTunnel, tunnelAddress } from '../../../network/kernel/identifiers.js';
import { tunnelSourcesOf } from '../../../network/overlay/tunnel-filter.js';
import type { DoctorNode } from '../node-client.js';

/** A node in a run, and what was measured of it. */
export interface ProbedNode {
  node: Node;
  name: string;
  clusterAddress: string;
  /** Undefined without an IPv4 address. */
  peer: NetworkPeer | undefined;
  /** Undefined if it cannot be asked. */
  client: DoctorNode | undefined;
  /** Why it did not respond at all. */
  silence?: string;
  /** Why measurements are missing. */
  gap?: { state: 'unknown' | 'skipped'; reason: string };
  clock?: { offset_ms: number; error_ms: number };
  sent?: SentProbes;
  counted?: CountedProbes;
}

export type NodePair = readonly [from: ProbedNode, to: ProbedNode];

/** All nodes take each step at once, so a run lasts at most the sum of these. */
const step_ms_max = { connect: 5_000, start: 4_000, send: 7_000, finish: 4_000 };

/** Fills in the measurements of `nodes`. `pairs` has both directions of each path. Never rejects. */
export async function measurePaths(
  nodes: readonly ProbedNode[],
  pairs: readonly NodePair[],
  run: Pick<ProbeRun, 'ID' | 'DataPathPort'>,
  clock: Clock,
): Promise<void> {
  const counting = new Set<ProbedNode>();
  const runOf = (one: ProbedNode): ProbeRun => ({
    ...run,
    Number: one.node.Number,
    Peers: pairs
      .filter(([from, to]) => from === one && to.clusterAddress !== '')
      .map(([, { node, clusterAddress, peer, gap }]) => ({
        Number: node.Number,
        ClusterAddress: clusterAddress,
        Address: peer && !gap && !one.gap ? peer.Address : '',
        TunnelAddress: peer ? tunnelAddress(peer) : '',
        TunnelSources: peer ? tunnelSourcesOf(peer) : [],
        EncryptedAddress:
          peer?.EncryptionEpoch && one.peer?.EncryptionEpoch ? tunnelAddress(peer, encryptedTunnel) : '',
      })),
  });
  const attempt = <T>(one: ProbedNode, step: keyof typeof step_ms_max, work: Promise<T>) =>
    withTimeLimit(clock, step_ms_max[step], work).catch((error): undefined => {
      const state = codeOf(error) === 'not-supported' ? 'skipped' : 'unknown';
      if (step === 'connect') one.silence = messageOf(error);
      one.gap = { state, reason: one.silence ? `${one.name} does not respond` : `${one.name}: ${messageOf(error)}` };
    });
  const onAll = (work: (one: ProbedNode, client: DoctorNode) => Promise<void>) =>
    Promise.all(nodes.map((one) => one.client && !one.silence && work(one, one.client)));

  await onAll(async (one, client) => {
    one.clock = await attempt(one, 'connect', measureClock(client, clock));
    if (!one.peer) one.gap ??= { state: 'skipped', reason: `${one.name} has no IPv4 address, which tunnels need` };
    if (!one.gap && (await attempt(one, 'start', client.StartCounting(runOf(one))))) counting.add(one);
  });
  await onAll(async (one, client) => {
    one.sent = await attempt(one, 'send', client.SendProbes(runOf(one)));
  });
  await onAll(async (one, client) => {
    if (counting.has(one)) one.counted = await attempt(one, 'finish', client.FinishCounting(runOf(one)));
  });
}

/** As in NTP: the reading with the shortest round trip counts, and is wrong by at most half of that. */
async function measureClock(client: DoctorNode, clock: Clock) {
  let best = { offset_ms: 0, error_ms: Number.POSITIVE_INFINITY };
  for (let reading = 0; reading < 3; reading++) {
    const start_ms = clock.now();
    const { Milliseconds } = await client.ReadClock();
    const error_ms = Math.abs(clock.now() - start_ms) / 2;
    if (error_ms < best.error_ms) best = { offset_ms: Milliseconds - start_ms - error_ms, error_ms };
  }
  return best;
}
