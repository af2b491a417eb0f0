import type { Runtime } from '../../model/runtime.js';
import type { Network, NetworkService, TaskTraffic } from '../../model/types.js';
import type { Destinations } from '../ingress/dnat-targets.js';
import type { NetworkTopology } from '../routes/network-table.js';
import { listConnections } from '../tools/conntrack.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import { NftCounters } from '../tools/nft-counters.js';
import type { Rulesets } from '../tools/nft-tables.js';
import type { RecentTraffic, TrafficSource } from './node-traffic.js';
import { type CountedTraffic, type RequestCounting, requestRuleset, taskCounters } from './request-rules.js';
import { RequestTable } from './request-table.js';
import { waitingCounter, withWaitingRules } from './waiting-rules.js';

/** The traffic that the kernel balances, to published ports and virtual IPs: decides what its rules count, and reads that. */
export class KernelTraffic implements TrafficSource {
  private counted: CountedTraffic;
  /** Virtual IPs without a task, whose clients are to wait for one. */
  private awaited: readonly NetworkService[] = [];
  private hasRules = false;
  private hasIPv6Table = false;
  private readonly requests: Record<4 | 6, RequestTable>;
  private readonly waiting: Record<4 | 6, NftCounters>;

  constructor(
    private readonly options: { tools: KernelTools } & Pick<Runtime, 'log' | 'limitations'>,
    supported: RequestCounting = { readsPayload: true, measuresPorts: true },
  ) {
    this.counted = { destinations: new Map(), countsPorts: false, ...supported };
    const report = () =>
      options.limitations?.set('request-rules-failed', this.requests[4].failure ?? this.requests[6].failure);
    this.requests = { 4: new RequestTable('ip', options, report), 6: new RequestTable('ip6', options, report) };
    this.waiting = { 4: new NftCounters(options.tools, 'ip'), 6: new NftCounters(options.tools, 'ip6') };
  }

  /** Await it before the rules for these destinations are applied, so that their first requests count. Never rejects. */
  plan(destinations: Destinations, { services }: NetworkTopology, localNetworks: readonly Network[]): Promise<void> {
    this.hasRules = true;
    this.awaited = [...services.values()].filter(
      ({ StartsOnDemand, HoldsClients, NetworkID, Endpoints }) =>
        (StartsOnDemand || HoldsClients) &&
        localNetworks.some(({ ID }) => ID === NetworkID) &&
        !Endpoints.some(({ Serving }) => Serving),
    );
    return this.count({ destinations: new Map([...destinations].filter(([, to]) => to.countedFor !== undefined)) });
  }

  /** Call when the rules are removed. Never rejects. */
  clear(): Promise<void> {
    this.hasRules = false;
    this.awaited = [];
    return this.count({ destinations: new Map(), countsPorts: false });
  }

  withWaitingRules({ ipv4, ipv6 }: Rulesets): Rulesets {
    this.hasIPv6Table = ipv6 !== undefined;
    return { ipv4: withWaitingRules(ipv4, this.awaited), ipv6: ipv6 && withWaitingRules(ipv6, this.awaited) };
  }

  /** See RequestTable. Ports are counted from the first call on, so that a node that nobody watches spends nothing on them. */
  async takePortCounts(): Promise<Map<string, number>> {
    if (this.hasRules && !this.counted.countsPorts) await this.count({ countsPorts: true });
    return this.requests[4].takePortCounts();
  }

  /** Throws what the tools throw. */
  async takeTraffic(openConnectionsOf: ReadonlySet<string>): Promise<RecentTraffic> {
    const awaited = await this.takeAwaited();
    if (this.counted.destinations.size === 0) return { tasks: [], awaited };
    const { readsPayload, destinations } = this.counted;
    // Where requests are not recognised, any open connection may carry some.
    const allServices = () => new Set([...destinations.values()].map(({ countedFor = '' }) => countedFor));
    const open = await this.openConnections(readsPayload ? openConnectionsOf : allServices());
    const ipv6 = await this.requests[6].takeTaskCounts();
    const ipv4 = await this.requests[4].takeTaskCounts();
    const count = (name: string) => (ipv4.get(name) ?? 0) + (ipv6.get(name) ?? 0);
    const tasks = new Map<string, TaskTraffic>();
    for (const { taskID, countedFor = '' } of this.counted.destinations.values()) {
      tasks.set(taskID, {
        ServiceID: countedFor,
        TaskID: taskID,
        Requests: count(taskCounters.requests(taskID)),
        Failed: count(taskCounters.failed(taskID)),
        OpenConnections: open.get(taskID) ?? 0,
        ...(!readsPayload && { IsConnectionsOnly: true }),
      });
    }
    return { tasks: [...tasks.values()], awaited };
  }

  private async count(change: Partial<CountedTraffic>): Promise<void> {
    const counted = { ...this.counted, ...change };
    this.counted = counted;
    await Promise.all(([4, 6] as const).map((family) => this.requests[family].apply(requestRuleset(counted, family))));
  }

  private async takeAwaited(): Promise<string[]> {
    const onDemand = this.awaited.filter(({ StartsOnDemand }) => StartsOnDemand);
    if (onDemand.length === 0) return [];
    const ipv6 = this.hasIPv6Table ? await this.waiting[6].increases() : undefined;
    const ipv4 = await this.waiting[4].increases();
    const isAwaited = (id: string) => [ipv4, ipv6].some((packets) => packets?.get(waitingCounter(id)));
    return onDemand.map(({ ServiceID }) => ServiceID).filter(isAwaited);
  }

  /** By task. */
  private async openConnections(serviceIDs: ReadonlySet<string>): Promise<Map<string, number>> {
    const wanted = new Map(
      [...this.counted.destinations].filter(([, { countedFor = '' }]) => serviceIDs.has(countedFor)),
    );
    const addresses = new Set([...wanted.keys()].map((destination) => destination.split(' ')[1] ?? destination));
    const open = new Map<string, number>();
    for (const { protocol, state, address, port, selector } of await listConnections(this.options.tools, addresses)) {
      // One with a zone came through another node, which counts it.
      if (selector.includes('--orig-zone') || state.startsWith('SYN')) continue;
      const taskID = (wanted.get(`${protocol} ${address} ${port}`) ?? wanted.get(address))?.taskID;
      if (taskID !== undefined) open.set(taskID, (open.get(taskID) ?? 0) + 1);
    }
    return open;
  }
}
