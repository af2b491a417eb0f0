import { encodeOnce } from '../../../model/encoding/rpc.js';
import { isHttpBackend } from '../../../model/service/http-backends.js';
import type { BackendUpdate, RoutesInit, ToNodeInit } from '../../../model/types.js';
import { HoldLimits } from '../../../network/routes/hold-limits.js';
import { NetworkTable } from '../../../network/routes/network-table.js';
import { RouteTable } from '../../../network/routes/route-table.js';
import type { Commit, View } from '../../../store/view.js';
import { routedPortsOf } from '../../reconcile/routed-ports.js';

/** Collects changes of routes and networks for the nodes. */
export class RoutePublisher {
  private readonly holds: HoldLimits;
  private readonly routes: RouteTable;
  private readonly networks: NetworkTable;
  private readonly changed = {
    peers: new ChangedObjects(),
    networks: new ChangedObjects(),
  } as const;
  /** Whether the nodes were sent each other's addresses. */
  private peersPublished: boolean;
  private nonPeersTaken: readonly string[] | undefined;

  constructor(private readonly store: View) {
    this.holds = new HoldLimits(store);
    this.routes = new RouteTable(store, routedPortsOf, this.holds);
    this.networks = new NetworkTable(store, this.holds);
    this.peersPublished = this.needsPeers;
  }

  /**
   * Whether tasks have traffic between nodes. Until then nodes are not sent each other's addresses: each node that joins would cause a
   * message to every other one, and an answer.
   */
  private get needsPeers(): boolean {
    const { networks, hasUsedEncryption, previousNodeIDs } = this.networks;
    return this.routes.size > 0 || networks.size > 0 || hasUsedEncryption || previousNodeIDs.size > 0;
  }

  /** The entries of each node's tables. */
  get size(): number {
    return this.routes.size + this.networks.serviceCount;
  }

  private get nonPeers(): RoutesInit {
    const addresses = this.networks.nonPeerAddresses;
    return addresses ? { NonPeers: { Addresses: [...addresses] } } : {};
  }

  all(): RoutesInit {
    return {
      ...withBackendsApart({ Routes: this.routes.routes() }),
      Peers: this.peersPublished ? [...this.networks.peers.values()] : [],
      ...this.nonPeers,
      Networks: [...this.networks.networks.values()],
      NetworkServices: [...this.networks.services.values()],
    };
  }

  /** Must be called for every commit, in order. */
  recordCommit(commit: Commit): void {
    const withNewLimits = this.holds.applyCommit(commit);
    this.routes.applyCommit(commit);
    const { peers, networks } = this.networks.applyCommit(commit);
    for (const id of withNewLimits)
      for (const table of [this.routes, this.networks]) table.serviceChanged(id, this.store.get('Service', id));
    const isFirst = this.needsPeers && !this.peersPublished;
    this.peersPublished = this.needsPeers;
    if (isFirst) for (const [id, peer] of this.networks.peers) this.changed.peers.set(id, peer);
    // A removed node is always published: nodes may know it from an earlier session.
    for (const [id, peer] of peers) if (this.peersPublished || peer === undefined) this.changed.peers.set(id, peer);
    for (const [id, network] of networks) this.changed.networks.set(id, network);
  }

  /** The changes since the last call; undefined when there are none. */
  takeChanges(): RoutesInit | undefined {
    const { changed, endpointChanges, removed } = this.routes.takeChanges();
    const services = this.networks.takeServiceChanges();
    const { peers, networks } = this.changed;
    const lists = [changed, endpointChanges, removed, services.changed, services.endpointChanges, services.removed];
    const hasNewNonPeers = this.peersPublished && this.nonPeersTaken !== this.networks.nonPeerAddresses;
    if (hasNewNonPeers) this.nonPeersTaken = this.networks.nonPeerAddresses;
    if (!hasNewNonPeers && lists.every(({ length }) => length === 0) && peers.size + networks.size === 0)
      return undefined;
    const [p, n] = [peers.take(), networks.take()];
    return {
      ...withBackendsApart({ Routes: changed, RouteChanges: endpointChanges, RemovedRouteIDs: removed }),
      Peers: p.changed,
      RemovedPeerIDs: p.removed,
      ...(hasNewNonPeers && this.nonPeers),
      Networks: n.changed,
      RemovedNetworkIDs: n.removed,
      NetworkServices: services.changed,
      NetworkServiceChanges: services.endpointChanges,
      RemovedNetworkServiceIDs: services.removed,
    } as RoutesInit;
  }
}

function withBackendsApart(all: Partial<BackendUpdate>): RoutesInit {
  const part = (isBackend: boolean) => ({
    Routes: all.Routes?.filter((route) => isHttpBackend(route) === isBackend),
    RouteChanges: all.RouteChanges?.filter((change) => isHttpBackend(change) === isBackend),
    RemovedRouteIDs: all.RemovedRouteIDs?.filter((ID) => isHttpBackend({ ID }) === isBackend),
  });
  const HttpBackends = part(true);
  return Object.values(HttpBackends).some((list) => list?.length) ? { ...part(false), HttpBackends } : all;
}

/** By id; undefined for removed objects. */
class ChangedObjects extends Map<string, object | undefined> {
  take(): { changed: object[]; removed: string[] } {
    const changed: object[] = [];
    const removed: string[] = [];
    for (const [id, thing] of this) {
      if (thing === undefined) removed.push(id);
      else changed.push(thing);
    }
    this.clear();
    return { changed, removed };
  }
}

/** The message with the changes for all nodes and the features' parts for one node; undefined without either. Nodes with the same share one encoding. */
export function routeMessages(Revision: number, changes: RoutesInit | undefined) {
  const messages = new Map<string, ToNodeInit>();
  const partIDs = new Map<RoutesInit | undefined, number>();
  return (parts: readonly (RoutesInit | undefined)[]): ToNodeInit | undefined => {
    if (changes === undefined && !parts.some(Boolean)) return undefined;
    const key = parts.map((part) => partIDs.getOrInsertComputed(part, () => partIDs.size)).join();
    return messages.getOrInsertComputed(key, () =>
      encodeOnce({ Routes: Object.assign({ Full: false, Revision }, changes, ...parts) }),
    );
  };
}
