import { isDeepStrictEqual } from 'node:util';
import { type LabelledPorts, routeSettingsOf, servicesWithOtherUrlPorts } from '../../model/service/http-backends.js';
import { compareCodeUnits } from '../../model/text.js';
import type { Cluster, Route, RouteChange, Service, Task } from '../../model/types.js';
import type { Commit, View } from '../../store/view.js';
import type { HoldLimits } from './hold-limits.js';
import { buildRoute, endpointOf, isServing, portsByRouteID, type RoutedPort } from './published-routes.js';

/** Changes of the routes since they were last taken. */
export interface RouteChanges {
  /** New, or changed in more than their endpoints: complete, in order of id. */
  changed: Route[];
  /** The changed endpoints of routes that have not changed otherwise, in order of id. */
  endpointChanges: RouteChange[];
  /** Ids of removed routes, in order. */
  removed: string[];
}

/** A service with its ingress ports by route id. */
interface PublishedService {
  service: Service;
  ports: Map<string, RoutedPort>;
  httpPorts: LabelledPorts | undefined;
}

/**
 * A route for each ingress port and each HTTP backend of each service, kept up to date commit by commit; of two services that claim one port, that with the lower id gets it.
 * `takeChanges` costs as much as what has changed, however many endpoints a route has;
 * a commit that affects no route, such as most status reports, costs only a check of each of its changes.
 */
export class RouteTable {
  private readonly services = new Map<string, PublishedService>();
  /** Serving tasks by service. Tasks may be added before their service, and remain after it. */
  private readonly serving = new Map<string, Map<string, Task>>();
  /** Ids of the services that claim a route; more than one only while a plan lags. */
  private readonly claimants = new Map<string, Set<string>>();
  /** The routes as of the last `takeChanges`, without their endpoints. */
  private readonly lastTaken = new Map<string, Route>();
  /** Since the last `takeChanges`: routes that may have changed, and changed tasks by service. */
  private readonly changedRoutes = new Set<string>();
  private readonly changedTasks = new Map<string, Set<string>>();
  /** Whether `routes` was called since changes were last taken: its caller may know routes that are not in `lastTaken`. */
  private wasRead = false;

  /** Starts as of `view`; the first commit to apply is the one after `view.index`. */
  constructor(
    private readonly view: View,
    private readonly httpPortsOf?: (service: Service, cluster: Cluster | undefined) => LabelledPorts,
    private readonly holds?: HoldLimits,
  ) {
    for (const task of view.list('Task')) this.taskChanged(undefined, task);
    for (const service of view.list('Service')) this.serviceChanged(service.ID, service);
    this.takeChanges();
  }

  /** All current routes, in order of id. Callers get later changes from `takeChanges`. */
  routes(): Route[] {
    this.wasRead = true;
    return [...this.claimants.keys()].sort(compareCodeUnits).flatMap((id) => this.currentRoute(id, true) ?? []);
  }

  get size(): number {
    return this.claimants.size;
  }

  /** Applies a commit; call it for each exactly once, in order. */
  applyCommit(commit: Commit): void {
    for (const { kind, id, before, after } of commit.changes) {
      if (kind === 'Task') this.taskChanged(before as Task | undefined, after as Task | undefined);
      else if (kind === 'Service') this.serviceChanged(id, after as Service | undefined);
      else if (kind === 'Cluster') this.clusterChanged(before as Cluster | undefined, after as Cluster | undefined);
    }
  }

  /** The changes since the last call, or since the start. */
  takeChanges(): RouteChanges {
    const changes: RouteChanges = { changed: [], endpointChanges: [], removed: [] };
    const whole = new Set<string>();
    for (const id of [...this.changedRoutes].sort(compareCodeUnits)) {
      const head = this.currentRoute(id, false);
      if (head === undefined) {
        if (this.lastTaken.delete(id) || this.wasRead) changes.removed.push(id);
      } else if (this.wasRead || !isDeepStrictEqual(head, this.lastTaken.get(id))) {
        this.lastTaken.set(id, head);
        whole.add(id);
        changes.changed.push(this.currentRoute(id, true)!);
      }
    }
    for (const [serviceID, taskIDs] of this.changedTasks) {
      for (const [id, port] of this.services.get(serviceID)?.ports ?? []) {
        const head = this.lastTaken.get(id);
        if (head?.ServiceID === serviceID && !whole.has(id))
          changes.endpointChanges.push(this.endpointChange(head, port, taskIDs));
      }
    }
    changes.endpointChanges.sort((a, b) => compareCodeUnits(a.ID, b.ID));
    this.changedRoutes.clear();
    this.changedTasks.clear();
    this.wasRead = false;
    return changes;
  }

  private taskChanged(before: Task | undefined, after: Task | undefined): void {
    const served = isServing(before);
    const serves = isServing(after);
    if (!served && !serves) return;
    if (served && !(serves && after.ServiceID === before.ServiceID)) {
      const tasks = this.serving.get(before.ServiceID);
      tasks?.delete(before.ID);
      if (tasks?.size === 0) this.serving.delete(before.ServiceID);
      this.markTaskChanged(before);
    }
    if (!serves) return;
    const tasks = this.serving.getOrInsertComputed(after.ServiceID, () => new Map());
    const known = tasks.get(after.ID);
    tasks.set(after.ID, after);
    const same = known?.NodeID === after.NodeID && isDeepStrictEqual(known.Status?.Addresses, after.Status.Addresses);
    const portsOf = ({ Http, Status }: Task) => [Http, Status?.Listening, Status?.ImagePorts];
    if (!same || !isDeepStrictEqual(portsOf(known), portsOf(after))) this.markTaskChanged(after);
  }

  private markTaskChanged({ ServiceID, ID }: Task): void {
    this.changedTasks.getOrInsertComputed(ServiceID, () => new Set()).add(ID);
  }

  private clusterChanged(before: Cluster | undefined, after: Cluster | undefined): void {
    for (const id of servicesWithOtherUrlPorts(before, after)) this.serviceChanged(id, this.view.get('Service', id));
    if (isDeepStrictEqual(routeSettingsOf(before), routeSettingsOf(after))) return;
    for (const service of this.view.list('Service')) this.serviceChanged(service.ID, service);
  }

  serviceChanged(id: string, after: Service | undefined): void {
    const former = this.services.get(id);
    for (const route of former?.ports.keys() ?? []) {
      this.changedRoutes.add(route);
      const claims = this.claimants.get(route);
      claims?.delete(id);
      if (claims?.size === 0) this.claimants.delete(route);
    }
    this.services.delete(id);
    if (after === undefined) return;
    const httpPorts = this.httpPortsOf?.(after, this.view.cluster());
    const ports = portsByRouteID(after, httpPorts);
    if (ports.size === 0) return;
    this.services.set(id, { service: after, ports, httpPorts });
    if (former?.httpPorts?.size && !isDeepStrictEqual(former.ports, ports))
      for (const task of this.serving.get(id)?.values() ?? []) this.markTaskChanged(task);
    for (const route of ports.keys()) {
      this.changedRoutes.add(route);
      this.claimants.getOrInsertComputed(route, () => new Set()).add(id);
    }
  }

  /** Undefined if no service claims the route; includes endpoints only if `whole`. */
  private currentRoute(id: string, whole: boolean): Route | undefined {
    const owner = [...(this.claimants.get(id) ?? [])].sort(compareCodeUnits)[0];
    const entry = owner === undefined ? undefined : this.services.get(owner);
    if (owner === undefined || entry === undefined) return undefined;
    const tasks = whole ? [...(this.serving.get(owner)?.values() ?? [])] : [];
    tasks.sort((a, b) => compareCodeUnits(a.ID, b.ID));
    return { ...buildRoute(entry.service, id, entry.ports.get(id)!, tasks), ...this.holds?.of(owner) };
  }

  private endpointChange({ ID, ServiceID }: Route, port: RoutedPort, taskIDs: ReadonlySet<string>): RouteChange {
    const change: RouteChange = { ID, Endpoints: [], RemovedTaskIDs: [] };
    for (const taskID of [...taskIDs].sort(compareCodeUnits)) {
      const task = this.serving.get(ServiceID)?.get(taskID);
      const endpoint = task && endpointOf(task, port);
      if (endpoint === undefined) change.RemovedTaskIDs.push(taskID);
      else change.Endpoints.push(endpoint);
    }
    return change;
  }
}
