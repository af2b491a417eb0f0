import type { Clock } from '../../../model/async/clock.js';
import type { AddressBlock } from '../../../model/network/ip.js';
import { ProxyBackends } from './backends.js';
import { ProxyShare } from './clients/shares.js';
import type { HostTraffic, ProxyConfiguration } from './configuration.js';
import type { ProxyLimits } from './limits.js';
import { TokenBuckets } from './middlewares/token-buckets.js';

export interface ProxyOptions {
  clock: Clock;
  /** `line` returns a JSON object without a line break. It is called at once, or not at all if there are too many. */
  logAccess(line: () => string): void;
  log(message: string): void;
  /** Whether the process could not bind one of the node's HTTP ports. */
  hasFailedPorts?(): boolean;
  /** A request with the right signature has arrived. */
  onWebhook?(id: string): void;
  limits?: Partial<ProxyLimits>;
}

const repeatAfter_ms = 60_000;

/** What the requests of one proxy share. */
export class ProxyState {
  routes: ProxyConfiguration['routes'] = new Map();
  readonly backends: ProxyBackends;
  readonly total = new ProxyShare();
  readonly buckets = new TokenBuckets();
  /** Requests in progress, by in-flight limit and source. */
  readonly inFlight = new Map<string, number>();
  /** Services for which a request has found no task. */
  readonly awaited = new Set<string>();
  isTrusted: (address: string) => boolean = () => false;
  /** As in `HttpSettings`. */
  clusterSources: readonly AddressBlock[] = [];
  /** Key authorizations by token. */
  challenges = new Map<string, string>();
  /** Secrets by ID. */
  webhooks = new Map<string, string>();
  logsAccess = false;
  /** Nobody waits for these tasks, so they keep their streams. */
  movedTaskIDs: readonly string[] = [];
  retiredAt_ms: number | undefined;
  /** By service, then by host. */
  private readonly hosts = new Map<string, Map<string, HostTraffic>>();
  private readonly warned = new Set<string>();
  private warnedSince_ms = 0;

  constructor(
    readonly options: ProxyOptions,
    readonly limits: ProxyLimits,
    onDrained: () => void,
  ) {
    this.backends = new ProxyBackends(options.clock, limits, onDrained);
  }

  countAnswer(serviceID: string, host: string, status: number, duration_ms: number): void {
    const ofService = this.hosts.getOrInsertComputed(serviceID, () => new Map<string, HostTraffic>());
    const traffic = ofService.getOrInsertComputed(host, () => ({
      host,
      serviceID,
      answers: [0, 0, 0, 0, 0],
      duration_s: 0,
    }));
    traffic.answers[Math.min(Math.floor(status / 100), 5) - 1]! += 1;
    traffic.duration_s += duration_ms / 1000;
  }

  takeHosts(): HostTraffic[] {
    const taken = [...this.hosts.values()].flatMap((ofService) => [...ofService.values()]);
    this.hosts.clear();
    return taken;
  }

  /** Once a minute for each `subject`, so that clients cannot fill the log. */
  warn(subject: string, message: string): void {
    const now_ms = this.options.clock.monotonic();
    if (now_ms - this.warnedSince_ms > repeatAfter_ms) {
      this.warned.clear();
      this.warnedSince_ms = now_ms;
    }
    if (!this.warned.has(subject)) this.options.log(message);
    this.warned.add(subject);
  }
}
