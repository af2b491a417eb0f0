import { isDeepStrictEqual } from 'node:util';
import { SerialQueue } from '../../../model/async/serial-queue.js';
import { installedBuild } from '../../../model/build.js';
import { messageOf } from '../../../model/errors.js';
import { formerTasks, restartWindow_ms } from '../../../model/node/restart-window.js';
import type { HttpSettings, NodeHttp, Route } from '../../../model/types.js';
import type { BlockedPort } from '../../../network/firewall/cluster-ports.js';
import type { DesiredHttp, HostEntrance, HostEntranceOptions } from '../../../network/http-entrance.js';
import type { RecentTraffic } from '../../../network/traffic/node-traffic.js';
import { type ControlReport, type EntranceIdentity, portsOfIdentity } from '../process/control-messages.js';
import { type HostTraffic, type ProxyConfiguration, proxyLimitationCodes } from '../proxy/configuration.js';
import { EntranceProcesses } from './entrance-processes.js';
import { EntranceLog, portProblem } from './entrance-reports.js';
import { FailingHosts, failureWindow_ms } from './failing-hosts.js';
import { HostMetrics } from './host-metrics.js';
import { LatestRequests } from './latest-requests.js';
import { ResolvedBackends } from './resolved-backends.js';
import { UnreadTraffic } from './unread-traffic.js';

export interface ProcessEntranceOptions extends HostEntranceOptions {
  /** A process of another build is replaced. By default the installed one. */
  build?: string;
  limits?: Partial<typeof defaultLimits>;
}

const defaultLimits = {
  /** Between checks whether the processes answer, and whether a busy port has become free. */
  check_ms: 2_000,
  answer_ms: 20_000,
  window_ms: restartWindow_ms,
};
const checksOfWindow = failureWindow_ms / defaultLimits.check_ms;
/** For requests in progress when the node leaves or shuts down. */
const closing_ms = 3_000;

const turnedOff: DesiredHttp = {
  settings: {
    Role: 'off',
    PlainPort: 0,
    SecurePort: 0,
    TrustedProxies: [],
    LogsAccess: false,
    TicketKey: Buffer.alloc(0),
    ForwardingKey: Buffer.alloc(0),
    Proxies: [],
    Challenges: [],
  },
  routes: new Map(),
  certificates: new Map(),
};

/** The daemon's side of process/entrance-program.ts, which runs only while the cluster has a route. */
export class ProcessEntrance implements HostEntrance {
  state: NodeHttp | null = null;
  onStateChange = () => {};
  onWebhook = (_id: string) => {};
  /** Undefined until the managers have said: an adopted process serves on with what it has. */
  #desired: { http: DesiredHttp; backends: readonly Route[] } | undefined;
  #draining: readonly string[] = [];
  #cancelCheck: (() => void) | undefined;
  #closedPorts: readonly BlockedPort[] = [];
  #isClosed = false;
  #controlFailure = '';
  readonly #build: string;
  readonly #limits: typeof defaultLimits;
  readonly #processes: EntranceProcesses;
  readonly #backends: ResolvedBackends;
  readonly #log: EntranceLog;
  readonly #hostMetrics: HostMetrics;
  readonly #traffic = new UnreadTraffic();
  readonly #latest = new LatestRequests();
  readonly #failing = new FailingHosts();
  #checks = 0;
  readonly #changes = new SerialQueue();
  readonly #readings = new SerialQueue();
  readonly #drainListeners = new Set<() => void>();

  constructor(private readonly options: ProcessEntranceOptions) {
    this.#build = options.build ?? [...Object.values(installedBuild()), process.version].join(' ');
    this.#limits = { ...defaultLimits, ...options.limits };
    this.#backends = new ResolvedBackends(options.loopbackAccess);
    this.#log = new EntranceLog(options.log, options.clock, options.accessLog);
    this.#hostMetrics = new HostMetrics(options.metrics?.child('http'));
    options.metrics?.onRead('http', () => this.#collectMetrics());
    this.#processes = new EntranceProcesses({
      ...options,
      ...this.#limits,
      onReport: (report) => this.#receive(report),
      onEnd: () => void this.#change(() => this.#converge()),
    });
    void this.#change(() => this.#processes.adopt());
  }

  apply(desired: DesiredHttp | undefined, backends: readonly Route[]): Promise<void> {
    const isOn = desired !== undefined && ['proxy', 'forward'].includes(desired.settings.Role);
    this.#desired = isOn ? { http: desired, backends } : { http: turnedOff, backends: [] };
    return this.#change(() => this.#converge());
  }

  /** Those that the host's firewall closes to clients. */
  setClosedPorts(ports: readonly BlockedPort[]): void {
    if (isDeepStrictEqual(ports, this.#closedPorts)) return;
    for (const about of ports)
      this.options.log.warn('a firewall of this node drops requests for HTTP routes', { ...about });
    this.#closedPorts = ports;
    this.#updateState();
  }

  drainingTasks(): readonly string[] {
    return this.#draining;
  }

  onDrained(call: () => void): () => void {
    this.#drainListeners.add(call);
    return () => this.#drainListeners.delete(call);
  }

  takeTraffic(): Promise<RecentTraffic> {
    return this.#readings.run(async () => {
      if (!(await this.#askForTraffic())) throw new Error('the HTTP proxy did not report its requests');
      return { ...this.#traffic.take(), latest: this.#latest.list() };
    });
  }

  async close({ isRestart } = { isRestart: false }): Promise<void> {
    this.#isClosed = true;
    this.#cancelCheck?.();
    await this.#changes.whenIdle();
    if (isRestart) for (const one of this.#processes.all) one.release();
    else await this.#processes.end(closing_ms);
  }

  #change(work: () => Promise<void>): Promise<void> {
    const { log, limitations } = this.options;
    const isAdoption = this.#desired === undefined;
    return this.#changes.run(async () => {
      if (this.#isClosed && !isAdoption) return;
      try {
        await work();
        this.#controlFailure = '';
      } catch (error) {
        log.error('could not control the process of HTTP routes', { reason: messageOf(error) });
        this.#controlFailure = `the routes could not be applied: ${messageOf(error)}`;
      }
      for (const code of proxyLimitationCodes) {
        const limitation = this.#processes.current?.status.limitations?.[code];
        limitations?.set(code, limitation?.reason, limitation?.subjects);
      }
      this.#updateDraining();
      this.#updateState();
      this.#scheduleCheck();
    });
  }

  async #converge(): Promise<void> {
    if (this.#desired === undefined) return;
    const { http, backends } = this.#desired;
    const configuration: ProxyConfiguration = { ...http, backends: this.#backends.resolve(backends) };
    await this.#processes.converge(this.#identityFor(http.settings), configuration);
  }

  #identityFor(settings: HttpSettings): EntranceIdentity | undefined {
    const { Role: role, PlainPort: plainPort, SecurePort: securePort } = settings;
    if (plainPort === 0 && securePort === 0) return undefined;
    return { build: this.#build, role, address: this.options.publishAddress, plainPort, securePort };
  }

  #scheduleCheck(): void {
    const isIdle = this.#processes.all.size === 0 && this.state === null;
    if (isIdle || this.#isClosed || this.#cancelCheck !== undefined) return;
    this.#cancelCheck = this.options.clock.after(this.#limits.check_ms, async () => {
      await Promise.allSettled([...this.#processes.all].map((one) => one.request({ kind: 'status' })));
      if (++this.#checks % checksOfWindow === 0) {
        await this.#readings.run(() => this.#askForTraffic());
        this.#failing.closeWindow();
      }
      this.#cancelCheck = undefined;
      await this.#change(() => this.#converge());
    });
  }

  /** What is not for metrics is kept for `takeTraffic`. */
  async #collectMetrics(): Promise<void> {
    await this.#readings.run(() => this.#askForTraffic());
    this.#countHosts([]); // the series of the last route go too, though no process is left to report
  }

  #countHosts(hosts: readonly HostTraffic[]): void {
    const { routes } = this.#desired?.http ?? turnedOff;
    this.#hostMetrics.add(hosts, routes);
    this.#traffic.addResponses(hosts, routes);
  }

  /** Resolves with whether all proxies that still run have responded. */
  async #askForTraffic(): Promise<boolean> {
    const proxies = [...this.#processes.all].filter(({ status }) => status.identity?.role === 'proxy');
    const counted = (this.#desired?.backends ?? []).filter(({ CountsTraffic }) => CountsTraffic);
    const taskIDs = new Set(counted.flatMap(({ Endpoints }) => Endpoints.map(({ TaskID }) => TaskID)));
    this.#traffic.beginReading((id) => taskIDs.has(id));
    const results = await Promise.allSettled(proxies.map((one) => one.request({ kind: 'traffic' })));
    return results.every(({ status }, at) => status === 'fulfilled' || !this.#processes.all.has(proxies[at]!));
  }

  #receive({ status, traffic, log, webhookID }: ControlReport): void {
    if (webhookID) this.onWebhook(webhookID);
    if (log) this.#log.write(log);
    if (status) this.#updateDraining();
    if (!traffic) return;
    this.#traffic.add(traffic);
    this.#latest.add(traffic.tasks, this.options.clock.monotonic());
    this.#failing.add(traffic.hosts);
    this.#countHosts(traffic.hosts);
  }

  #updateDraining(): void {
    const isForwarding = this.#desired?.http.settings.Role === 'forward';
    const tasks = new Set(
      [...this.#processes.all].flatMap(({ status, configuration }) => {
        if (!isForwarding || status.identity?.role !== 'proxy') return status.drainingTasks;
        // A proxy on a node that forwards now hears of no changes, so any of its tasks may get a request.
        if (configuration === undefined) return [formerTasks];
        const endpoints = [...configuration.backends.values()].flatMap(({ Endpoints }) => Endpoints);
        return [...status.drainingTasks, ...endpoints.map(({ TaskID }) => TaskID)];
      }),
    );
    const isShorter = this.#draining.some((id) => !tasks.has(id));
    this.#draining = [...tasks];
    if (isShorter) for (const call of this.#drainListeners) call();
  }

  #updateState(): void {
    const state = this.#currentState();
    if (isDeepStrictEqual(state, this.state)) return;
    if (state?.Problem && state.Problem !== this.state?.Problem) {
      this.options.log.warn('this node does not serve HTTP routes as it should', { reason: state.Problem });
    }
    this.state = state;
    this.onStateChange();
  }

  #currentState(): NodeHttp | null {
    const { current, failure } = this.#processes;
    const { identity, failedPorts = [] } = current?.status ?? {};
    const role = this.#desired?.http.settings.Role ?? identity?.role ?? 'off';
    if (role === 'off') return null;
    const problems = [
      failure,
      this.#controlFailure,
      ...failedPorts.map((failed) => portProblem(failed, this.options.publishAddress)),
    ];
    const failing = this.#failing.list();
    const [closed] = this.#closedPorts;
    return {
      Role: identity?.role ?? role,
      Ports: identity ? portsOfIdentity(identity).filter((own) => !failedPorts.some(({ port }) => port === own)) : [],
      ...(this.options.publishAddress !== '' && { Address: this.options.publishAddress }),
      Problem: problems.filter(Boolean).join('; '),
      ...(closed && {
        Firewall: { Rule: closed.rule, Command: this.#closedPorts.map(({ remedy }) => remedy).join(' && ') },
      }),
      ...(failing.length > 0 && { Failing: { Hosts: failing } }),
      ChallengeTokens: current?.configuration?.settings.Challenges.map(({ Token }) => Token) ?? [],
    };
  }
}
