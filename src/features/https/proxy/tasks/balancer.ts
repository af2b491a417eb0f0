import { systemRandom } from '../../../../model/random.js';
import { groupByShare } from '../../../../network/routes/canary-share.js';
import type { ProxyBackend } from '../configuration.js';
import type { TaskEndpoint } from './task-endpoint.js';

type Address = ProxyBackend['Endpoints'][number];

/** Chooses among the tasks of one backend, for each request. */
export class RequestBalancer {
  backend!: ProxyBackend;
  endpoints: readonly TaskEndpoint[] = [];
  private byAddress = new Map<string, TaskEndpoint>();
  private byCookie = new Map<string, TaskEndpoint>();
  private readonly others = new Turns();
  private readonly canaries = new Turns();
  private canaryPercent = 0;
  /** Grows by the share with each request; the canaries get one for each hundred, so their share is exact. */
  private canaryCredit = systemRandom.below(100);

  constructor(private readonly create: (address: Address) => TaskEndpoint) {}

  /** Returns the endpoints that have left. */
  set(backend: ProxyBackend): TaskEndpoint[] {
    const before = this.byAddress;
    this.byAddress = new Map();
    const groups = groupByShare(backend.Endpoints, backend.Canaries, ({ TaskID }) => TaskID).reverse();
    const [others = [], canaries = []] = groups.map(({ endpoints }) =>
      endpoints.map((address) => {
        const key = `${address.TaskID} ${address.Host} ${address.Port}`;
        const endpoint = before.get(key) ?? this.create(address);
        before.delete(key);
        this.byAddress.set(key, endpoint);
        return endpoint;
      }),
    );
    this.backend = backend;
    this.endpoints = [...others, ...canaries];
    this.byCookie = new Map(this.endpoints.map((endpoint) => [endpoint.cookie, endpoint]));
    this.others.endpoints = others;
    this.canaries.endpoints = canaries;
    this.canaryPercent = groups[1]?.percent ?? 0;
    return [...before.values()];
  }

  /** One that is not in `tried`; one that is avoided only as a last resort. */
  select(now_ms: number, tried: readonly TaskEndpoint[], cookie: string | undefined): TaskEndpoint | undefined {
    const own = cookie === undefined ? undefined : this.byCookie.get(cookie);
    if (own && own.avoidedUntil_ms <= now_ms && !tried.includes(own)) return own;
    if (tried.length === 0) this.canaryCredit += this.canaryPercent;
    const isCanary = this.canaryCredit >= 100;
    if (isCanary) this.canaryCredit -= 100;
    const first = isCanary ? this.canaries : this.others;
    const second = isCanary ? this.others : this.canaries;
    // A canary that takes no connections is not spared its turn: its failures are what the verdict needs.
    return (
      first.next(now_ms, tried) ??
      (isCanary ? first.next(Number.POSITIVE_INFINITY, tried) : undefined) ??
      second.next(now_ms, tried) ??
      this.endpoints.find((endpoint) => !tried.includes(endpoint))
    );
  }
}

class Turns {
  endpoints: readonly TaskEndpoint[] = [];
  /** Random at first, or every node would send its first request to the same task. */
  private turn = systemRandom.below(1 << 16);

  next(now_ms: number, tried: readonly TaskEndpoint[]): TaskEndpoint | undefined {
    const { endpoints } = this;
    for (let step = 0; step < endpoints.length; step++) {
      this.turn = (this.turn + 1) % endpoints.length;
      const endpoint = endpoints[this.turn]!;
      if (endpoint.avoidedUntil_ms <= now_ms && !tried.includes(endpoint)) return endpoint;
    }
    return undefined;
  }
}
