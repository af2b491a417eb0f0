import type { Clock } from '../../../model/async/clock.js';
import type { HttpBackend, TaskTraffic } from '../../../model/types.js';
import { type HeldClient, ReleaseQueue } from '../../../network/traffic/release-queue.js';
import type { ProxyBackend, ProxyConfiguration } from './configuration.js';
import type { ProxyLimits } from './limits.js';
import { RequestBalancer } from './tasks/balancer.js';
import { TaskEndpoint } from './tasks/task-endpoint.js';
import { proxyBackendOf, urlBackendsOf } from './url-backends.js';

/** It includes a DNS lookup, and round trips to a server that may be far away. */
const externalConnect_ms = 6000;

/** The tasks of all routes, and those that have left but still have requests. */
export class ProxyBackends {
  private readonly balancers = new Map<string, RequestBalancer>();
  private readonly released = new WeakMap<RequestBalancer, ReleaseQueue>();
  private readonly draining = new Set<TaskEndpoint>();
  private routes: ProxyConfiguration['routes'] | undefined;
  private urlBackends: readonly HttpBackend[] = [];

  constructor(
    private readonly clock: Clock,
    private readonly limits: ProxyLimits,
    private readonly onDrained: () => void,
  ) {}

  get(id: string): RequestBalancer | undefined {
    return this.balancers.get(id);
  }

  configure(ofServices: ProxyConfiguration['backends'], routes: ProxyConfiguration['routes']): void {
    if (routes !== this.routes) this.urlBackends = urlBackendsOf(routes);
    this.routes = routes;
    const backends = new Map(ofServices);
    for (const backend of this.urlBackends) backends.set(backend.RouteID, proxyBackendOf(backend, ofServices));
    for (const [id, balancer] of this.balancers) {
      if (backends.has(id)) continue;
      this.balancers.delete(id);
      this.remove(balancer.set({ ...balancer.backend, Endpoints: [] }));
    }
    for (const [id, backend] of backends) {
      const balancer = this.balancers.get(id) ?? new RequestBalancer((address) => this.createEndpoint(address));
      this.balancers.set(id, balancer);
      if (balancer.backend !== backend) this.remove(balancer.set(backend));
    }
  }

  retryInTurn(id: string, request: HeldClient): void {
    const balancer = this.balancers.get(id);
    if (balancer?.endpoints.length)
      this.released.getOrInsertComputed(balancer, () => new ReleaseQueue(this.clock)).add(request);
    else request.retry();
  }

  /** A request of the endpoint has ended. */
  release(endpoint: TaskEndpoint): void {
    endpoint.open -= 1;
    if (endpoint.open > 0 || !endpoint.isRemoved) return;
    endpoint.closeIdle();
    if (this.draining.delete(endpoint)) this.onDrained();
  }

  drainingTasks(): string[] {
    return [...new Set([...this.draining].map(({ taskID }) => taskID))];
  }

  /** The external servers to which the last connection has failed, each as `ID ERROR_CODE`. */
  unreachableServers(): string[] {
    return this.urlBackends
      .flatMap(({ RouteID }) => this.balancers.get(RouteID)!.endpoints)
      .flatMap(({ taskID, connectError }) => (connectError ? `${taskID} ${connectError}` : []));
  }

  takeTraffic(): TaskTraffic[] {
    const tasks: TaskTraffic[] = [];
    for (const { backend, endpoints } of this.balancers.values()) {
      for (const endpoint of endpoints) {
        const { taskID: TaskID, requests: Requests, failed: Failed, open: OpenConnections } = endpoint;
        if (backend.CountsTraffic)
          tasks.push({ ServiceID: backend.ServiceID, TaskID, Requests, Failed, OpenConnections });
        endpoint.requests = endpoint.failed = 0;
      }
    }
    return tasks;
  }

  /** As `TaskEndpoint.closeIdle`. */
  closeIdle(now_ms?: number): void {
    for (const { endpoints } of this.balancers.values()) for (const endpoint of endpoints) endpoint.closeIdle(now_ms);
  }

  private createEndpoint({ TaskID, Host, Port, Server }: ProxyBackend['Endpoints'][number]): TaskEndpoint {
    const limits = Server ? { ...this.limits, connect_ms: externalConnect_ms } : this.limits;
    return new TaskEndpoint(TaskID, Host, Port, this.clock, limits, Server);
  }

  private remove(endpoints: readonly TaskEndpoint[]): void {
    for (const endpoint of endpoints) {
      endpoint.isRemoved = true;
      endpoint.removedAt_ms = this.clock.monotonic();
      endpoint.closeIdle();
      if (endpoint.open > 0 && !endpoint.server) this.draining.add(endpoint);
    }
  }
}
