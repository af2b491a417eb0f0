import { connect } from 'node:net';
import { exponentialDelay } from '../../../model/async/backoff.js';
import type { Clock } from '../../../model/async/clock.js';
import { sendsEncrypted } from '../../../model/network/node-encryption.js';
import type { Runtime } from '../../../model/runtime.js';
import type { NetworkPeer, Route } from '../../../model/types.js';
import { peerPairAddress, probePort, tunnelAddress } from '../../kernel/identifiers.js';
import { type DirectPeers, directRouteTo, type SharedLink } from './layer2-peers.js';

export interface DirectRoutingOptions extends Runtime {
  /** Whether a packet between these addresses is answered outside the tunnel. Never rejects. */
  probePath: (from: string, to: string) => Promise<boolean>;
}

/** How often a node is probed. */
const probeInterval_ms = 5_000;
/** Without an answer the interval doubles, up to this: most such links never let the probes pass. */
const probeInterval_ms_max = 60_000;
/** Minimum time between two probes from this node, on average, however many peers there are. */
const spacing_ms = 50;
/** Probes that are due within this time go out together, so that they wake the process once. */
const batch_ms = 1_000;

interface ProbedPeer {
  peer: NetworkPeer;
  /** The direct route, as `directRouteTo` formats it. */
  route: string;
  isReachable: boolean;
  /** Consecutive ones. */
  failures: number;
  /** Cancels the next probe; undefined before the first. */
  cancel: (() => void) | undefined;
}

/**
 * Finds out which nodes on the same link can be reached outside the tunnel. Many switches and clouds drop packets whose source is not the
 * sender's own address, so a path counts only while probes are answered on it. Only nodes that published ports lead to are probed.
 */
export class DirectRouting {
  private readonly probed = new Map<string, ProbedPeer>();
  private planned: DirectPeers | undefined;
  /** Called when the set of directly reachable nodes changes. */
  onChange = () => {};

  constructor(private readonly options: DirectRoutingOptions) {}

  /** The result of the last `plan`; undefined without a shared link. */
  get current(): DirectPeers | undefined {
    return this.planned;
  }

  /**
   * Call before the kernel is configured for this link and these routes. `existing`: the direct routes that the kernel has. Those of a former
   * agent are kept until the first probe, so that connections on them are not cut needlessly.
   */
  plan(link: SharedLink | undefined, routes: readonly Route[], existing: ReadonlySet<string> = new Set()): void {
    const desired = new Map<string, { peer: NetworkPeer; route: string }>();
    // A firewall that is open for published ports alone would then pass the probes, and drop the traffic.
    const isProbePublished = routes.some(({ ID }) => ID === `tcp/${probePort}`);
    for (const { Endpoints } of link === undefined || isProbePublished || sendsEncrypted(link.self) ? [] : routes) {
      for (const { NodeID, ContainerAddress } of Endpoints) {
        const peer = link?.peers.get(NodeID);
        if (peer === undefined || ContainerAddress === '' || desired.has(NodeID)) continue;
        desired.set(NodeID, { peer, route: directRouteTo(peer, link!) });
      }
    }
    for (const [id, { route, cancel }] of this.probed) {
      // The result for one device and address does not hold for others.
      if (desired.get(id)?.route === route) continue;
      cancel?.();
      this.probed.delete(id);
    }
    for (const [id, one] of desired) {
      if (!this.probed.has(id))
        this.probed.set(id, { ...one, isReachable: existing.has(one.route), failures: 0, cancel: undefined });
    }
    const open = new Set([...this.probed].filter(([, { isReachable }]) => isReachable).map(([id]) => id));
    this.planned = link && { link, reachable: open };
  }

  /** Call once the plan is applied, and its routes exist: starts probing. */
  startProbing(): void {
    for (const [id, probed] of this.probed) {
      if (probed.cancel === undefined)
        this.scheduleProbe(this.options.random.below(this.probed.size * spacing_ms), id, probed);
    }
  }

  /** Stops probing until the next plan. */
  close(): void {
    this.plan(undefined, []);
  }

  private scheduleProbe(pause_ms: number, id: string, probed: ProbedPeer): void {
    probed.cancel = this.options.clock.after(pause_ms, () => void this.probe(id, probed));
  }

  private async probe(id: string, probed: ProbedPeer): Promise<void> {
    const { probePath, clock, log } = this.options;
    const { self } = this.planned!.link;
    const { Address: address } = probed.peer;
    const isOpen = await probePath(tunnelAddress(self), peerPairAddress(self, probed.peer, 'probe'));
    if (this.probed.get(id) !== probed) return; // no longer planned
    probed.failures = isOpen ? 0 : probed.failures + 1;
    const again = exponentialDelay(probed.failures, probeInterval_ms, probeInterval_ms_max);
    const pause_ms = Math.max(again, this.probed.size * spacing_ms);
    this.scheduleProbe(pause_ms - (clock.monotonic() % batch_ms), id, probed);
    if (isOpen === probed.isReachable) return;
    probed.isReachable = isOpen;
    log.info(`published ports: direct routing to node ${isOpen ? 'enabled' : 'disabled'}`, { node: id, address });
    this.onChange();
  }
}

/** The kernel repeats the SYN after one second: one packet may be lost. */
const probeTimeout_ms = 1_500;

/** Whether a packet from `from`, an address of this machine, to `to` is answered, if only by a refusal. Never rejects. */
export function probePath(from: string, to: string, clock: Clock): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: to, port: probePort, localAddress: from });
    const end = (is: boolean) => {
      cancel();
      socket.destroy();
      resolve(is);
    };
    // An answer that arrived while this process was busy is handled first.
    const cancel = clock.after(probeTimeout_ms, () => setImmediate(end, false));
    socket.on('connect', () => end(true));
    socket.on('error', (error: NodeJS.ErrnoException) => end(error.code === 'ECONNREFUSED'));
  });
}
