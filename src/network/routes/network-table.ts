import { isDeepStrictEqual } from 'node:util';
import { isPreviousNode, previousNodesMatchTaskPort } from '../../migrations/task-port-match.js';
import { clusterSetting } from '../../model/labels/cluster-setting.js';
import { trafficOptions } from '../../model/labels/label-table.js';
import { dataPathAddressOf, dataPathPortOf } from '../../model/network/data-path.js';
import { addressPart, looksLikeIPv6, parseIPv4 } from '../../model/network/ip.js';
import { wireGuardKeyOf } from '../../model/network/node-encryption.js';
import { proxySubnetLabel } from '../../model/network/proxy-subnet.js';
import { knownTunnelSubnets } from '../../model/network/tunnel-subnet.js';
import { externalLinksOf } from '../../model/service/external-links.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import { isSticky, keepsHttpUntouched } from '../../model/service/shoal-labels.js';
import { stackLabel } from '../../model/service/stack-label.js';
import { isRestarting } from '../../model/task/local-restarts.js';
import { isPortWithheld } from '../../model/task/readiness.js';
import { isFinal } from '../../model/task/task-states.js';
import type {
  Cluster,
  InternalHost,
  Network,
  NetworkEndpoint,
  NetworkPeer,
  NetworkService,
  Node,
  Service,
  Task,
  TaskAddress,
} from '../../model/types.js';
import type { Commit, View } from '../../store/view.js';
import { expandHostname } from '../../template/index.js';
import { canaryShareOf } from './canary-share.js';
import type { HoldLimits } from './hold-limits.js';
import { type NetworkServiceChanges, NetworkServiceTable } from './network-service-table.js';

/** The overlay networks with their nodes and services, as the data path of every node needs them; by id. */
export interface NetworkTopology {
  peers: ReadonlyMap<string, NetworkPeer>;
  networks: ReadonlyMap<string, Network>;
  services: ReadonlyMap<string, NetworkService>;
  /** See NonPeerAddresses. Replaced, never changed. */
  nonPeerAddresses?: readonly string[] | undefined;
  /** Added by each node, from its `HttpUpdate`s. Replaced, never changed. */
  internalHosts?: readonly InternalHost[] | undefined;
  /** Added by each node: its machine's own address behind that of its peer, which differs behind NAT. */
  localAddress?: string | undefined;
}

/** Nodes and networks that a commit changed, by id; undefined for removed ones. */
export interface NetworkChanges {
  peers: Map<string, NetworkPeer | undefined>;
  networks: Map<string, Network | undefined>;
}

export const otherPeers = ({ peers }: Pick<NetworkTopology, 'peers'>, nodeID: string): NetworkPeer[] =>
  [...peers.values()].filter(({ ID }) => ID !== nodeID);

/** Protocol of a TaskAddress that is the task's own address on an overlay network. */
export const directAddressProtocol = 'ip';

/** A task's or a container's own address on an overlay network, as its node reports it. */
export function directTaskAddress(Host: string): TaskAddress {
  return { Protocol: directAddressProtocol, TargetPort: 0, Host, Port: 0, ContainerAddress: '', LocalOnly: false };
}

/** What a task on a network belongs to: a service, or an unmanaged container. */
interface Owner {
  /** Undefined for a removed service whose tasks have not all ended, and for a container. */
  service: Service | undefined;
  /** Kept after the service is removed. */
  name: string;
  /** Of one-off tasks, which have no name, but resolve names as their service does. */
  labels?: Task['ServiceLabels'];
  networkIDs: Set<string>;
}

/** Keeps the `NetworkTopology` of the replicated state up to date with each commit, at the cost of what the commit changed. */
export class NetworkTable implements NetworkTopology {
  readonly peers = new Map<string, NetworkPeer>();
  readonly networks = new Map<string, Network>();
  nonPeerAddresses: readonly string[] | undefined;
  private readonly nonPeers = new Map<string, string[]>();
  /** Nodes learn each phase of node encryption from their peers, even without services. It stays true, so that they also learn of its end. */
  hasUsedEncryption = false;
  /** Such a node may need its peer entry, even without services, to learn what its firewall rules have matched. */
  readonly previousNodeIDs = new Set<string>();
  private readonly serviceTable = new NetworkServiceTable();
  private readonly owners = new Map<string, Owner>();

  /** Starts as of `view`; the first commit to apply is the one after `view.index`. Later, cluster-wide settings are read from `view` again. */
  constructor(
    private readonly view: View,
    private readonly holds?: HoldLimits,
  ) {
    const changes: NetworkChanges = { peers: new Map(), networks: new Map() };
    for (const node of view.list('Node')) this.setPeer(node.ID, node, changes);
    for (const network of view.list('Network')) this.setNetwork(network.ID, network, changes);
    for (const service of view.list('Service')) this.serviceChanged(service.ID, service);
    for (const task of view.list('Task')) this.taskChanged(undefined, task);
    this.serviceTable.takeChanges();
  }

  /** By id: `<network>/<service>`, or `<network>/<task>` for an unmanaged container. Callers get later changes from `takeServiceChanges`. */
  get services(): ReadonlyMap<string, NetworkService> {
    return this.serviceTable.services();
  }

  get serviceCount(): number {
    return this.serviceTable.size;
  }

  /** Applies a commit; call it for each exactly once, in order. Fetch service changes with `takeServiceChanges`. */
  applyCommit(commit: Commit): NetworkChanges {
    const changes: NetworkChanges = { peers: new Map(), networks: new Map() };
    // Networks first: services of the same commit may be on them.
    for (const { kind, id, after } of commit.changes) {
      if (kind === 'Network') this.setNetwork(id, after as Network | undefined, changes);
    }
    for (const { kind, id, before, after } of commit.changes) {
      if (kind === 'Cluster') this.clusterChanged(before as Cluster | undefined, after as Cluster | undefined, changes);
      else if (kind === 'Node') this.setPeer(id, after as Node | undefined, changes);
      else if (kind === 'Service') this.serviceChanged(id, after as Service | undefined);
      else if (kind === 'Task') this.taskChanged(before as Task | undefined, after as Task | undefined);
    }
    return changes;
  }

  /** The changes of services since the last call, or since the start. */
  takeServiceChanges(): NetworkServiceChanges {
    return this.serviceTable.takeChanges();
  }

  private setPeer(id: string, node: Node | undefined, changes: NetworkChanges): void {
    put(this.peers, id, node && peerOf(node, this.view.cluster()), changes.peers);
    this.hasUsedEncryption ||= Boolean(this.view.cluster()?.NodeEncryption);
    if (node && isPreviousNode(node)) this.previousNodeIDs.add(id);
    else this.previousNodeIDs.delete(id);
    const reported = this.peers.has(id) ? [] : (node?.Description?.HostNetwork?.Addresses ?? []);
    const addresses = reported.filter((address) => parseIPv4(address) !== undefined);
    if (isDeepStrictEqual(addresses, this.nonPeers.get(id) ?? [])) return;
    if (addresses.length > 0) this.nonPeers.set(id, addresses);
    else this.nonPeers.delete(id);
    this.nonPeerAddresses = [...this.nonPeers.values()].flat();
  }

  /** The tunnel subnets and some settings change every peer. */
  private clusterChanged(before: Cluster | undefined, after: Cluster | undefined, changes: NetworkChanges): void {
    const settings = (one: Cluster | undefined) => [
      knownTunnelSubnets(one),
      clusterSetting(proxySubnetLabel, one),
      one?.NodeEncryption,
      previousNodesMatchTaskPort(one),
    ];
    if (isDeepStrictEqual(settings(before), settings(after))) return;
    for (const node of this.view.list('Node')) this.setPeer(node.ID, node, changes);
  }

  private setNetwork(id: string, network: Network | undefined, changes: NetworkChanges): void {
    // Released addresses matter to the planner alone.
    put(this.networks, id, network && { ...network, Released: [], Version: null, UpdatedAt: '' }, changes.networks);
  }

  serviceChanged(id: string, service: Service | undefined): void {
    const owner = this.ownerOf(id, service?.Spec?.Name ?? '');
    owner.service = service;
    for (const { NetworkID } of service?.Endpoint?.VirtualIPs ?? []) owner.networkIDs.add(NetworkID);
    for (const networkID of this.networksOf(service)) owner.networkIDs.add(networkID);
    for (const networkID of owner.networkIDs) this.updateService(id, owner, networkID);
    this.deleteOwnerIfUnused(id, owner);
  }

  private taskChanged(before: Task | undefined, after: Task | undefined): void {
    const task = after ?? before;
    if (task === undefined) return;
    const networkIDs = new Set<string>();
    for (const one of [before, after]) {
      for (const { Network: network } of one?.NetworksAttachments ?? []) if (network) networkIDs.add(network.ID);
    }
    if (networkIDs.size === 0) return;
    const id = ownerIDOf(task);
    const owner = this.ownerOf(id, task.OneOff ? '' : task.ServiceName);
    if (task.OneOff) owner.labels = task.ServiceLabels;
    for (const networkID of networkIDs) {
      const endpoint = after && endpointOn(after, networkID, this.view);
      if (endpoint !== undefined && !owner.networkIDs.has(networkID)) {
        owner.networkIDs.add(networkID);
        this.serviceTable.setService(this.headOf(networkID, id, owner));
      }
      this.serviceTable.setEndpoint(`${networkID}/${id}`, task.ID, endpoint);
      if (endpoint === undefined) this.updateService(id, owner, networkID);
    }
  }

  private ownerOf(id: string, name: string): Owner {
    const owner = this.owners.getOrInsertComputed(id, () => ({ service: undefined, name, networkIDs: new Set() }));
    if (name !== '') owner.name = name;
    return owner;
  }

  /** The overlay networks that a service's specification names. */
  private networksOf(service: Service | undefined): string[] {
    const targets = networkAttachmentsOf(service?.Spec ?? null).map(({ Target }) => Target);
    return targets.filter((id) => this.networks.has(id));
  }

  /** A service is on a network while its specification says so, or it has a virtual IP or a task there. */
  private updateService(id: string, owner: Owner, networkID: string): void {
    const head = this.headOf(networkID, id, owner);
    const hasVirtualIP = head.VirtualIP !== '' || head.VirtualIP6 !== '';
    if (hasVirtualIP || this.networksOf(owner.service).includes(networkID) || this.serviceTable.hasEndpoints(head.ID)) {
      this.serviceTable.setService(head);
      return;
    }
    this.serviceTable.remove(head.ID);
    owner.networkIDs.delete(networkID);
    this.deleteOwnerIfUnused(id, owner);
  }

  private headOf(networkID: string, id: string, owner: Owner): NetworkService {
    return { ...serviceWithoutEndpoints(networkID, id, owner), ...this.holds?.of(id) };
  }

  private deleteOwnerIfUnused(id: string, { service, networkIDs }: Owner): void {
    if (service === undefined && networkIDs.size === 0) this.owners.delete(id);
  }
}

function put<T>(items: Map<string, T>, id: string, item: T | undefined, changed: Map<string, T | undefined>): void {
  if (isDeepStrictEqual(items.get(id), item)) return;
  if (item === undefined) items.delete(id);
  else items.set(id, item);
  changed.set(id, item);
}

/** Undefined for a node without a known IPv4 address. */
export function peerOf(
  { ID, Number: number, Status, Description }: Node,
  cluster: Cluster | undefined,
): NetworkPeer | undefined {
  const Address = dataPathAddressOf({ Status });
  if (number === 0 || parseIPv4(Address) === undefined) return undefined;
  const EncryptionEpoch = Description?.Encryption?.Epoch ?? 0;
  const DataPathPort = dataPathPortOf(cluster);
  // They become part of other nodes' rules, so only valid addresses may pass.
  const OtherAddresses = (Description?.HostNetwork?.Addresses ?? []).filter(
    (address) => address !== Address && parseIPv4(address) !== undefined,
  );
  const ProxySubnet = clusterSetting(proxySubnetLabel, cluster);
  const unpublished = Description?.Limitations.find(({ Code }) => Code === 'published-port-unavailable');
  return {
    ID,
    Number: number,
    Address,
    DataPathPort,
    EncryptionEpoch,
    TunnelSubnets: knownTunnelSubnets(cluster),
    OtherAddresses,
    // Managers of the previous release may say otherwise.
    FirewallMatchesPublishedPort: !previousNodesMatchTaskPort(cluster),
    AcceptsOnlyNodes: true,
    ...(cluster?.NodeEncryption && {
      NodeEncryption: cluster.NodeEncryption,
      WireGuardKey: wireGuardKeyOf({ Description }) ?? '',
      ...(Description?.WireGuard?.PublishesElsewhere && { PublishesElsewhere: true }),
      ...(Description?.Http?.Ports.includes(80) && { ServesPlainHttp: true }),
      ...(unpublished && { UnpublishedServices: { IDs: unpublished.Subjects } }),
    }),
    ...(ProxySubnet !== 'off' && { ProxySubnet }),
    ...(Status?.ClusterAddr && { ClusterAddress: Status.ClusterAddr }),
  };
}

/** The task's service, or the task itself if it holds an address for an unmanaged container. */
function ownerIDOf(task: Task): string {
  return task.ServiceID || task.ID;
}

/** The service on a network, without its tasks. For an unmanaged container, the service has no name. */
function serviceWithoutEndpoints(
  NetworkID: string,
  ServiceID: string,
  { service, name, labels = service?.Spec?.Labels ?? {} }: Owner,
): NetworkService {
  const virtual = (service?.Endpoint?.VirtualIPs ?? []).filter((one) => one.NetworkID === NetworkID);
  const traffic = trafficOptions(service?.Spec?.Labels ?? {});
  const attachment = networkAttachmentsOf(service?.Spec ?? null).find(({ Target }) => Target === NetworkID);
  const links = externalLinksOf(labels);
  const Stack = labels[stackLabel];
  return {
    ID: `${NetworkID}/${ServiceID}`,
    NetworkID,
    ServiceID,
    ServiceName: name,
    VirtualIP: addressPart(virtual.findLast(({ Addr }) => !looksLikeIPv6(Addr))?.Addr ?? ''),
    VirtualIP6: addressPart(virtual.findLast(({ Addr }) => looksLikeIPv6(Addr))?.Addr ?? ''),
    Endpoints: [],
    ...canaryShareOf(service),
    Sticky: isSticky(service?.Spec?.Labels ?? {}),
    KeepsHttpUntouched: keepsHttpUntouched(service?.Spec?.Labels ?? {}),
    ...traffic,
    ...(attachment !== undefined && attachment.Aliases.length > 0 && { Aliases: { Names: attachment.Aliases } }),
    ...(Stack && { Stack }),
    ...(service?.PrivateAlias?.NetworkIDs.includes(NetworkID) && { PrivateAlias: service.PrivateAlias.Name }),
    ...(Object.keys(links).length > 0 && { Links: { Names: links } }),
  };
}

/** Undefined for a task that has no address on the network, or has ended. */
function endpointOn(task: Task, networkID: string, view: View): NetworkEndpoint | undefined {
  if (task.NodeID === '' || isFinal(task.Status?.State ?? '')) return undefined;
  const attachment = task.NetworksAttachments.find(({ Network: network }) => network?.ID === networkID);
  return attachment && endpointOf(task, networkID, attachment.Addresses, view);
}

function endpointOf(task: Task, networkID: string, cidrs: readonly string[], view: View): NetworkEndpoint | undefined {
  const Address = addressPart(cidrs.find((cidr) => !looksLikeIPv6(cidr)) ?? '');
  if (Address === '') return undefined;
  const { Spec, Status, DesiredState } = task;
  const attached = Spec?.NetworkAttachmentSpec;
  const reaches =
    Status?.Addresses.some((one) => one.Protocol === directAddressProtocol && one.Host === Address) ?? false;
  // A task with a process is still starting only while its health check has not passed, or its ports are closed.
  const isStarting = Status?.State === 'starting' || isRestarting(task) || isPortWithheld(task);
  const awaitsHealth = DesiredState === 'running' && isStarting && (Status?.ContainerStatus?.PID ?? 0) > 0;
  return {
    TaskID: task.ID,
    NodeID: task.NodeID,
    Address,
    Address6: addressPart(cidrs.find(looksLikeIPv6) ?? ''),
    Serving: reaches && DesiredState === 'running' && Status?.State === 'running' && !isStarting,
    ...(awaitsHealth && { AwaitsHealth: true }),
    Hostname: attached?.Hostname ?? hostnameOf(task, view),
    Aliases: Spec?.Networks.find(({ Target }) => Target === networkID)?.Aliases ?? [],
    Nameservers: attached?.Nameservers ?? Spec?.ContainerSpec?.DNSConfig?.Nameservers ?? [],
    Name: attached ? task.Name : `${task.Name}.${task.ID}`,
    ContainerID: attached?.ContainerID ?? Status?.ContainerStatus?.ContainerID ?? '',
  };
}

/** The container's host name, with its template expanded; '' if the engine chooses it, or the template is invalid. */
function hostnameOf(task: Task, view: View): string {
  const hostname = task.Spec?.ContainerSpec?.Hostname ?? '';
  if (!hostname.includes('{{')) return hostname;
  try {
    return expandHostname(task, hostname, view.get('Node', task.NodeID)?.Description ?? undefined);
  } catch {
    return '';
  }
}

/** Whether nothing has changed: items are never changed, but replaced. */
export function isSameTopology(before: NetworkTopology, after: NetworkTopology): boolean {
  const same = <T>(a: ReadonlyMap<string, T>, b: ReadonlyMap<string, T>) =>
    a === b || (a.size === b.size && [...b].every(([id, item]) => a.get(id) === item));
  return (
    before.nonPeerAddresses === after.nonPeerAddresses &&
    before.internalHosts === after.internalHosts &&
    same(before.peers, after.peers) &&
    same(before.networks, after.networks) &&
    same(before.services, after.services)
  );
}

/** Identifies a container across its networks: it may be on them through one task, or through a task for each. */
export function containerKey({ ContainerID, TaskID }: NetworkEndpoint): string {
  return ContainerID || TaskID;
}
