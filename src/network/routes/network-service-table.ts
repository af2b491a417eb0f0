import { isDeepStrictEqual } from 'node:util';
import { compareCodeUnits } from '../../model/text.js';
import type { NetworkEndpoint, NetworkService, NetworkServiceChange } from '../../model/types.js';

/** Changes of services on networks since they were last taken. */
export interface NetworkServiceChanges {
  /** New, or changed in more than their endpoints: complete. */
  changed: NetworkService[];
  /** The changed tasks of services that have not changed otherwise. */
  endpointChanges: NetworkServiceChange[];
  /** Ids of removed services. */
  removed: string[];
}

interface ServiceEntry {
  /** Without its tasks. */
  withoutEndpoints: NetworkService;
  endpoints: Map<string, NetworkEndpoint>;
  /** Cached result of `serviceWithEndpoints`; undefined after a change. */
  withEndpoints: NetworkService | undefined;
}

/** Services on networks with their endpoints. A change is as small as what changed, however many endpoints a service has. */
export class NetworkServiceTable {
  private readonly entries = new Map<string, ServiceEntry>();
  /** The services as of the last `takeChanges`, without their tasks. */
  private readonly lastTaken = new Map<string, NetworkService>();
  /** Since the last `takeChanges`: services that may have been added, changed or removed, and changed tasks by service. */
  private readonly changedServices = new Set<string>();
  private readonly changedTasks = new Map<string, Set<string>>();
  /** Whether `services` was called since changes were last taken: its caller may know services that are not in `lastTaken`. */
  private wasRead = false;

  /** All services with their endpoints in order of task id. What has not changed is the same object as before. */
  services(): Map<string, NetworkService> {
    this.wasRead = true;
    return new Map([...this.entries].map(([id, item]) => [id, serviceWithEndpoints(item)]));
  }

  get size(): number {
    return this.entries.size;
  }

  hasEndpoints(id: string): boolean {
    return (this.entries.get(id)?.endpoints.size ?? 0) > 0;
  }

  /** Adds or updates a service, except for its tasks. */
  setService(head: NetworkService): void {
    const item = this.entries.get(head.ID);
    if (item === undefined)
      this.entries.set(head.ID, { withoutEndpoints: head, endpoints: new Map(), withEndpoints: undefined });
    else if (isDeepStrictEqual(item.withoutEndpoints, head)) return;
    else {
      item.withoutEndpoints = head;
      item.withEndpoints = undefined;
    }
    this.changedServices.add(head.ID);
  }

  remove(id: string): void {
    if (this.entries.delete(id)) this.changedServices.add(id);
  }

  /** Sets the endpoint of a task of a known service; undefined if it has no address on the network any more. */
  setEndpoint(id: string, taskID: string, endpoint: NetworkEndpoint | undefined): void {
    const item = this.entries.get(id);
    if (item === undefined || isDeepStrictEqual(item.endpoints.get(taskID), endpoint)) return;
    if (endpoint === undefined) item.endpoints.delete(taskID);
    else item.endpoints.set(taskID, endpoint);
    item.withEndpoints = undefined;
    this.changedTasks.getOrInsertComputed(id, () => new Set()).add(taskID);
  }

  /** The changes since the last call. */
  takeChanges(): NetworkServiceChanges {
    const changes: NetworkServiceChanges = { changed: [], endpointChanges: [], removed: [] };
    const whole = new Set<string>();
    for (const id of this.changedServices) {
      const item = this.entries.get(id);
      if (item === undefined) {
        if (this.lastTaken.delete(id) || this.wasRead) changes.removed.push(id);
      } else if (this.wasRead || !isDeepStrictEqual(item.withoutEndpoints, this.lastTaken.get(id))) {
        this.lastTaken.set(id, item.withoutEndpoints);
        whole.add(id);
        changes.changed.push(serviceWithEndpoints(item));
      }
    }
    for (const [id, taskIDs] of this.changedTasks) {
      const item = this.entries.get(id);
      if (item !== undefined && !whole.has(id)) changes.endpointChanges.push(endpointChange(id, item, taskIDs));
    }
    this.changedServices.clear();
    this.changedTasks.clear();
    this.wasRead = false;
    return changes;
  }
}

function serviceWithEndpoints(item: ServiceEntry): NetworkService {
  item.withEndpoints ??= {
    ...item.withoutEndpoints,
    Endpoints: [...item.endpoints.values()].sort((a, b) => compareCodeUnits(a.TaskID, b.TaskID)),
  };
  return item.withEndpoints;
}

function endpointChange(ID: string, { endpoints }: ServiceEntry, taskIDs: ReadonlySet<string>): NetworkServiceChange {
  const change: NetworkServiceChange = { ID, Endpoints: [], RemovedTaskIDs: [] };
  for (const taskID of [...taskIDs].sort(compareCodeUnits)) {
    const endpoint = endpoints.get(taskID);
    if (endpoint === undefined) change.RemovedTaskIDs.push(taskID);
    else change.Endpoints.push(endpoint);
  }
  return change;
}
