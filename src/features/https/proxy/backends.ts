import type { Clock } from '../../../model/async/clock.js';
import { getOrAdd } from '../../../model/collections.js';
import type { TaskTraffic } from '../../../model/types.js';
import { type HeldClient, ReleaseQueue } from '../../../network/traffic/release-queue.js';
import type { ProxyBackend } from './configuration.js';
import type { ProxyLimits } from './limits.js';
import { RequestBalancer } from './tasks/balancer.js';
import { TaskEndpoint } from './tasks/task-endpoint.js';

/** The tasks of all routes, and those that have left but still have requests. */
export class ProxyBackends {
  private readonly balancers = new Map<string, RequestBalancer>();
  private readonly released = new WeakMap<RequestBalancer, ReleaseQueue>();
  private readonly draining = new Set<TaskEndpoint>();

  constructor(
    private readonly clock: Clock,
    private readonly limits: ProxyLimits,
    private readonly onDrained: () => void,
  ) {}

  get(id: string): RequestBalancer | undefined {
    return this.balancers.get(id);
  }

  configure(backends: ReadonlyMap<string, ProxyBackend>): void {
    for (const [id, balancer] of this.balancers) {
      if (backends.has(id)) continue;
      this.balancers.delete(id);
      this.remove(balancer.set({ ...balancer.backend, Endpoints: [] }));
    }
    for (const [id, backend] of backends) {
      const balancer =
        this.balancers.get(id) ??
        new RequestBalancer(({ TaskID, Host, Port }) => new TaskEndpoint(TaskID, Host, Port, this.clock, this.limits));
      this.balancers.set(id, balancer);
      if (balancer.backend !== backend) this.remove(balancer.set(backend));
    }
  }

  retryInTurn(id: string, request: HeldClient): void {
    const balancer = this.balancers.get(id);
    if (balancer?.endpoints.length) getOrAdd(this.released, balancer, () => new ReleaseQueue(this.clock)).add(request);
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

  private remove(endpoints: readonly TaskEndpoint[]): void {
    for (const endpoint of endpoints) {
      endpoint.isRemoved = true;
      endpoint.closeIdle();
      if (endpoint.open > 0) this.draining.add(endpoint);
    }
  }
}
