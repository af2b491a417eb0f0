import type { NodeTunnel } from '../../model/types.js';
import {
  encryptedTunnel,
  peerPairAddresses,
  plainTunnel,
  type TunnelNode,
  tunnelAddresses,
} from '../kernel/identifiers.js';
import type { NetworkTopology } from '../routes/network-table.js';
import { endedPattern } from '../tools/conntrack.js';
import { type KernelTools, unlessMissing } from '../tools/kernel-tools.js';

/** Reports to managers in which tunnel subnets this node's kernel has addresses, and which of them established connections still need. */
export class TunnelSubnetReport {
  /** Nothing is known before the first update. */
  private report: NodeTunnel = { Subnets: [], InUse: [], Absent: false };
  /** Called when `current` has changed. */
  onChange = () => {};

  constructor(
    private readonly nodeID: string,
    private readonly tools: Pick<KernelTools, 'run'>,
  ) {}

  get current(): NodeTunnel {
    return this.report;
  }

  /** Call once the kernel matches this topology. */
  async update({ peers }: Pick<NetworkTopology, 'peers'>): Promise<void> {
    const self = peers.get(this.nodeID);
    if (self === undefined) return;
    const Subnets = [...self.TunnelSubnets];
    const others = Subnets.slice(1);
    const InUse = others.length === 0 ? [] : await subnetsInUse(others, self, peers.values(), this.tools);
    this.set({ Subnets, InUse, Absent: false });
  }

  /** Call if the kernel has no tunnel: no other node needs to wait for this one. */
  setAbsent(): void {
    this.set({ Subnets: [], InUse: [], Absent: true });
  }

  private set(next: NodeTunnel): void {
    if (JSON.stringify(next) === JSON.stringify(this.report)) return;
    this.report = next;
    this.onChange();
  }
}

/** The subnets in which a node's tunnel or pair address has a tracked connection. Other addresses of the same range do not count. */
async function subnetsInUse(
  subnets: readonly string[],
  self: TunnelNode,
  peers: Iterable<TunnelNode>,
  tools: Pick<KernelTools, 'run'>,
): Promise<string[]> {
  const subnetOf = new Map<string, string>();
  const nodes = [...peers];
  for (const subnet of subnets) {
    const here = { Number: self.Number, TunnelSubnets: [subnet] };
    for (const { Number: number } of nodes) {
      const there = { Number: number, TunnelSubnets: [subnet] };
      const onTunnels = [plainTunnel, encryptedTunnel].flatMap((tunnel) => tunnelAddresses(there, tunnel));
      for (const address of [...onTunnels, ...peerPairAddresses(here, there)]) subnetOf.set(address, subnet);
    }
  }
  const found = new Set<string>();
  const search = tools.run('conntrack', ['-L'], undefined, (line) => {
    if (endedPattern.test(line)) return false;
    for (const [, address = ''] of line.matchAll(/ (?:src|dst)=(\S+)/g)) {
      const subnet = subnetOf.get(address);
      if (subnet !== undefined) found.add(subnet);
    }
    return false;
  });
  // Without the command no ports are published by the kernel, and no connection has such an address.
  const isKnown = await unlessMissing(search).then(
    () => true,
    () => false,
  );
  return subnets.filter((subnet) => !isKnown || found.has(subnet));
}
