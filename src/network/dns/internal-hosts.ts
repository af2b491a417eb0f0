import { isIPv4 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import packet from 'dns-packet';
import type { Clock } from '../../model/async/clock.js';
import { Limiter } from '../../model/async/limiter.js';
import { waitAtMost } from '../../model/async/pause.js';
import type { InternalHost } from '../../model/types.js';
import type { Forwarder } from './forwarder.js';

// The host names of HTTP routes, as containers resolve them. Each has a virtual IP, whose ports 80 and 443 lead to the node's proxy, and whose other
// ports lead to the name's external address (http-proxy/host-rules.ts). So the node looks each name up outside the cluster.

export interface InternalHostsOptions {
  forwarder: Pick<Forwarder, 'forward'>;
  clock: Clock;
  machineAddresses(): readonly string[];
}

/** A container that asks for a name. */
export interface HostClient {
  address: string;
  stack: string;
  networkIDs: readonly string[];
  /** Whether it has external access, and that through an overlay network. Other containers resolve only aliases. */
  isRoutedByNode: boolean;
}

const refresh_ms_min = 60_000;
/** With many names, a node sends five queries a second on average. */
const refreshPerName_ms = 200;
const lookups_max = 16;
/** Responses are reported together: each report has all names processed again. */
const noticeDelay_ms = 100;
/** Half of what the engine's resolver waits. */
const wait_ms = 2_000;
/** Stands for the star: some resolvers refuse that in a query. */
const wildcardProbe = 'shoal-wildcard-probe';

/** What external name servers say of a name. */
interface ExternalRecord {
  /** Undefined while none has responded. */
  addresses?: readonly string[];
  isRefreshing?: boolean;
  /** Undefined once it has ended. */
  firstLookup?: Promise<void> | undefined;
}

export class InternalHosts {
  #hosts: readonly InternalHost[] | undefined;
  #byName: ReadonlyMap<string, readonly InternalHost[]> = new Map();
  readonly #records = new Map<string, ExternalRecord>();
  readonly #limiter = new Limiter(lookups_max);
  #cancelNotice: (() => void) | undefined;
  #cancelRefresh: (() => void) | undefined;
  /** Called when `externalAddresses` or `entriesFor` may have another result. */
  onChange: () => void = () => {};

  constructor(private readonly options: InternalHostsOptions) {}

  /** Replaces the names. The same list means no change. */
  update(hosts: readonly InternalHost[] | undefined): void {
    if (hosts === this.#hosts) return;
    this.#hosts = hosts;
    this.#byName = Map.groupBy(hosts ?? [], ({ Name }) => Name);
    const names = new Set(this.#ofRoutes.map(({ Name }) => Name));
    for (const name of this.#records.keys()) if (!names.has(name)) this.#records.delete(name);
    for (const name of names) {
      if (this.#records.has(name)) continue;
      const record: ExternalRecord = {};
      this.#records.set(name, record);
      record.firstLookup = this.#refresh(name, record);
    }
    this.#scheduleRefresh();
    this.onChange();
  }

  close(): void {
    this.onChange = () => {};
    this.update(undefined);
    this.#cancelRefresh?.();
    this.#cancelNotice?.();
  }

  /** Where ports other than 80 and 443 lead, by virtual IP. */
  get externalAddresses(): ReadonlyMap<string, string> {
    const found = new Map<string, string>();
    for (const { Name, VirtualIP } of this.#ofRoutes) {
      const address = this.#records.get(Name)?.addresses?.[0];
      if (address !== undefined) found.set(VirtualIP, address);
    }
    return found;
  }

  /** The virtual IP of a name; undefined if the client is to get the external records. */
  async resolve(given: string, client: HostClient): Promise<string | undefined> {
    const name = given.toLowerCase();
    const candidates = [name, name.replace(/^[^.]+\./, '*.')].flatMap((one) => this.#byName.get(one) ?? []);
    const alias = candidates.find(({ NetworkID }) => client.networkIDs.includes(NetworkID));
    if (alias !== undefined || !client.isRoutedByNode) return alias?.VirtualIP;
    const host = candidates.find(({ IsShared, Stack }) => IsShared || (Stack !== '' && Stack === client.stack));
    if (host === undefined) return undefined;
    await this.#awaitLookups([host]);
    const record = this.#records.get(host.Name);
    const external = record?.addresses;
    if (record && !external && !record.isRefreshing) void this.#refresh(host.Name, record);
    if (!this.#replacesExternal(host)) return undefined;
    if (host.Name === name || external === undefined) return host.VirtualIP;
    // A name with a record of its own, such as that of a mail server, is not meant by a wildcard.
    const own = (await this.#inTime(this.#lookUp(name, client.address))) ?? [];
    return own.length === 0 || own.some((address) => external.includes(address)) ? host.VirtualIP : undefined;
  }

  /** For the hosts file of a task: virtual IP by name. A stack must not learn the names of others, so it gets only its own. */
  async entriesFor(stack: string): Promise<Map<string, string>> {
    const hosts = this.#ofRoutes.filter(
      ({ Name, IsShared, Stack }) => !Name.startsWith('*') && (stack === '' ? IsShared : Stack === stack),
    );
    await this.#awaitLookups(hosts);
    const local = hosts.length > 0 ? this.options.machineAddresses() : [];
    return new Map(
      hosts.filter((host) => this.#replacesExternal(host, local)).map((host) => [host.Name, host.VirtualIP]),
    );
  }

  get #ofRoutes(): InternalHost[] {
    return this.#hosts?.filter(({ NetworkID }) => NetworkID === '') ?? [];
  }

  /** A name that points to this machine stays as it is: its published ports would not take a connection that was redirected once already. */
  #replacesExternal({ Name, OverridesDNS }: InternalHost, local?: readonly string[]): boolean {
    const external = this.#records.get(Name)?.addresses ?? [];
    if (external.length === 0) return true;
    return OverridesDNS && !(local ?? this.options.machineAddresses()).some((address) => external.includes(address));
  }

  async #awaitLookups(hosts: readonly InternalHost[]): Promise<void> {
    const pending = hosts.flatMap(({ Name }) => this.#records.get(Name)?.firstLookup ?? []);
    if (pending.length > 0) await this.#inTime(Promise.all(pending));
  }

  async #inTime<T>(work: Promise<T>): Promise<T | undefined> {
    let result: T | undefined;
    await waitAtMost(this.options.clock, wait_ms, async (end) => {
      result = await work;
      end();
    });
    return result;
  }

  #scheduleRefresh(): void {
    if (this.#records.size === 0) return;
    const delay_ms = Math.max(refresh_ms_min, this.#records.size * refreshPerName_ms);
    this.#cancelRefresh ??= this.options.clock.after(delay_ms, async () => {
      await Promise.all([...this.#records].map(([name, record]) => this.#refresh(name, record)));
      this.#cancelRefresh = undefined;
      this.#scheduleRefresh();
      this.onChange(); // the machine's addresses may have changed
    });
  }

  /** Keeps the former addresses if no server responds. */
  async #refresh(name: string, record: ExternalRecord): Promise<void> {
    record.isRefreshing = true;
    const addresses = await this.#limiter.run(async () =>
      this.#records.has(name) ? this.#lookUp(name.replace('*', wildcardProbe), '') : undefined,
    );
    record.firstLookup = undefined;
    record.isRefreshing = false;
    if (addresses === undefined || isDeepStrictEqual(addresses, record.addresses)) return;
    record.addresses = addresses;
    this.#cancelNotice ??= this.options.clock.after(noticeDelay_ms, () => {
      this.#cancelNotice = undefined;
      this.onChange();
    });
  }

  /** The name's IPv4 addresses, sorted, without those that lead to no machine. Undefined if no server could tell. Never rejects. */
  async #lookUp(name: string, client: string): Promise<string[] | undefined> {
    try {
      const query = packet.encode({ type: 'query', flags: packet.RECURSION_DESIRED, questions: [{ type: 'A', name }] });
      const options = { client, nameservers: [], excluded: new Set<string>(), protocol: 'udp' } as const;
      const response = await this.options.forwarder.forward(query, options);
      if (response === undefined) return undefined;
      const { answers = [], rcode } = packet.decode(response) as packet.DecodedPacket & { rcode: string };
      if (rcode !== 'NOERROR' && rcode !== 'NXDOMAIN') return undefined;
      const addresses = answers.flatMap((answer) => (answer.type === 'A' ? answer.data : []));
      return addresses.filter((address) => isIPv4(address) && !/^(?:0|127)\./.test(address)).sort();
    } catch {
      return undefined; // malformed
    }
  }
}
