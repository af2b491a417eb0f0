import type { Network, TaskTraffic } from '../../model/types.js';
import type { Destinations } from '../ingress/dnat-targets.js';
import type { NetworkTopology } from '../routes/network-table.js';
import { listConnections } from '../tools/conntrack.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { NftCounters } from '../tools/nft-counters.js';
import type { Rulesets } from '../tools/nft-tables.js';
import { type CountedTraffic, trafficCounters, withCountingRules } from './counting-rules.js';
import type { RecentTraffic, TrafficSource } from './node-traffic.js';

/** The traffic that the kernel balances, to published ports and virtual IPs: decides what its rules count, and reads that. */
export class KernelTraffic implements TrafficSource {
  private counted: CountedTraffic;
  private hasIPv6Table = false;
  private readonly ipv4: NftCounters;
  private readonly ipv6: NftCounters;

  constructor(
    private readonly tools: KernelTools,
    readsPayload: boolean,
  ) {
    this.counted = { destinations: new Map(), awaited: [], readsPayload };
    this.ipv4 = new NftCounters(tools, 'ip');
    this.ipv6 = new NftCounters(tools, 'ip6');
  }

  /** Call before the rules for these destinations are made. */
  plan(destinations: Destinations, { services }: NetworkTopology, localNetworks: readonly Network[]): void {
    this.counted = {
      ...this.counted,
      destinations: new Map([...destinations].filter(([, { countedFor }]) => countedFor !== undefined)),
      awaited: [...services.values()].filter(
        ({ StartsOnDemand, NetworkID, Endpoints }) =>
          StartsOnDemand &&
          localNetworks.some(({ ID }) => ID === NetworkID) &&
          !Endpoints.some(({ Serving }) => Serving),
      ),
    };
  }

  /** Call once the rules are removed. */
  clear(): void {
    this.counted = { ...this.counted, destinations: new Map(), awaited: [] };
  }

  addRules({ ipv4, ipv6 }: Rulesets): Rulesets {
    this.hasIPv6Table = ipv6 !== undefined;
    return { ipv4: withCountingRules(ipv4, this.counted), ipv6: ipv6 && withCountingRules(ipv6, this.counted) };
  }

  /** Throws what the tools throw. */
  async takeTraffic(openConnectionsOf: ReadonlySet<string>): Promise<RecentTraffic> {
    if (this.counted.destinations.size + this.counted.awaited.length === 0) return { tasks: [], awaited: [] };
    const open = await this.openConnections(openConnectionsOf);
    const ipv6 = this.hasIPv6Table ? await this.ipv6.increases() : undefined;
    const ipv4 = await this.ipv4.increases();
    const count = (name: string) => (ipv4.get(name) ?? 0) + (ipv6?.get(name) ?? 0);
    const tasks = new Map<string, TaskTraffic>();
    for (const { taskID, countedFor = '' } of this.counted.destinations.values()) {
      tasks.set(taskID, {
        ServiceID: countedFor,
        TaskID: taskID,
        Requests: count(trafficCounters.requests(taskID)),
        Failed: count(trafficCounters.failed(taskID)),
        OpenConnections: open.get(taskID) ?? 0,
      });
    }
    const awaited = this.counted.awaited.map(({ ServiceID }) => ServiceID);
    return { tasks: [...tasks.values()], awaited: awaited.filter((id) => count(trafficCounters.waiting(id)) > 0) };
  }

  /** By task. */
  private async openConnections(serviceIDs: ReadonlySet<string>): Promise<Map<string, number>> {
    const wanted = new Map(
      [...this.counted.destinations].filter(([, { countedFor = '' }]) => serviceIDs.has(countedFor)),
    );
    const addresses = new Set([...wanted.keys()].map((destination) => destination.split(' ')[1] ?? destination));
    const open = new Map<string, number>();
    for (const { protocol, state, address, port, selector } of await listConnections(this.tools, addresses)) {
      // One with a zone came through another node, which counts it.
      if (selector.includes('--orig-zone') || state.startsWith('SYN')) continue;
      const taskID = (wanted.get(`${protocol} ${address} ${port}`) ?? wanted.get(address))?.taskID;
      if (taskID !== undefined) open.set(taskID, (open.get(taskID) ?? 0) + 1);
    }
    return open;
  }
}
