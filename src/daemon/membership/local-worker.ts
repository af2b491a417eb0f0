import { isIPv4 } from 'node:net';
import * as features from '../../features/daemon.js';
import { serviceClient, serviceDefinition } from '../../model/encoding/rpc.js';
import { buildLabels } from '../../model/feature-level.js';
import { wireGuardPort } from '../../model/network/data-path.js';
import { isLoopback } from '../../model/network/ip.js';
import { sendsEncrypted } from '../../model/network/node-encryption.js';
import { defaultDiskReserve } from '../../model/node/disks.js';
import { type Runtime, runtimeOf } from '../../model/runtime.js';
import type { GenericResource } from '../../model/types.js';
import { dnsPort, gatewayDnsPort } from '../../network/dns/resolv-conf.js';
import { Encryption } from '../../network/encryption/encryption.js';
import { BypassWatch } from '../../network/firewall/bypass-watch.js';
import { HostFirewall } from '../../network/firewall/host-firewall.js';
import { machineAddresses } from '../../network/host/machine-addresses.js';
import { localProxy } from '../../network/http-proxy/source-rules.js';
import { DirectRouting, probePath } from '../../network/ingress/direct-routing/direct-routing.js';
import { KernelDataPlane } from '../../network/ingress/kernel-data-plane.js';
import { KernelNetworks } from '../../network/kernel/kernel-networks.js';
import type { IngressSettings } from '../../network/kernel/kernel-state.js';
import { readHostCounters } from '../../network/reachability/host-counters.js';
import { PeerWatch } from '../../network/reachability/peer-watch.js';
import { sendTcpProbe } from '../../network/reachability/probe.js';
import { type KernelTools, systemTools } from '../../network/tools/kernel-tools.js';
import { NodeTraffic } from '../../network/traffic/node-traffic.js';
import { PortCounters } from '../../network/traffic/port-counters.js';
import type { RequestCounting } from '../../network/traffic/request-rules.js';
import type { Credentials } from '../../security/credentials.js';
import type { ServiceHost } from '../../security/identity.js';
import { publicPortRange } from '../../worker/container/ports.js';
import type { Engine } from '../../worker/engine/engine.js';
import type { EngineAccess } from '../../worker/engine/engine-requests.js';
import { NodeImages, type NodeImagesOptions } from '../../worker/images/node-images.js';
import { openStoredLogs } from '../../worker/logs/stored-logs.js';
import { EngineDns } from '../../worker/networks/engine-dns.js';
import { HostNetwork, hostAddresses, hostNameservers } from '../../worker/networks/host-network.js';
import { cleanUpEngine } from '../../worker/node-cleanup.js';
import { NodeWorker } from '../../worker/node-worker.js';
import type { NodeHost } from '../../worker/tasks/node-feature.js';
import { type NodeUsageOptions, nodeUsageHandlers } from '../../worker/usage/node-usage.js';
import type { NodeWorkerOptions, WorkerEvents } from '../../worker/worker-options.js';
import { dialAddress, type LocalAddresses } from '../addresses/local-addresses.js';
import { splitHostPort } from '../addresses/node-addresses.js';
import type { DaemonFeature, StartedFeature } from '../daemon-feature.js';
import { advertisedAddressObstacle, type EncryptionSupport } from '../host/kernel-features.js';
import { createTmpfsDirectory, removeTmpfsDirectories, tmpfsLocations } from '../host/tmpfs-directory.js';
import type { NodeState } from '../state/state-directory.js';
import { type CallManager, createImageDirectoryClient } from './find-image.js';
import { PortKeeper } from './port-keeper.js';

/** What a cluster member passes to its worker. */
export type LocalWorker = Pick<
  NodeWorker,
  | 'isConnected'
  | 'hasSession'
  | 'managersMoved'
  | 'managerAnnounced'
  | 'taskAdoption'
  | 'hasAppliedRoutes'
  | 'remainingStopGrace_ms'
  | 'saveAllFiles'
  | 'verifyNetworks'
  | 'localStatus'
  | 'unmanagedContainers'
  | 'stop'
>;

export interface WorkerMembership extends Pick<NodeWorkerOptions, 'raftSilence_ms'> {
  state: NodeState;
  local: LocalAddresses;
  credentials: Credentials;
  events: WorkerEvents;
  /** The node's cluster port. */
  clusterPort: ServiceHost;
  callManager: CallManager;
  ports?: PortKeeper | undefined;
}

export interface WorkerDependencies
  extends Runtime,
    Pick<NodeHost, 'backUpState' | 'isInRegistry'>,
    Pick<NodeUsageOptions, 'usageFromEngine'>,
    Pick<NodeWorkerOptions, 'sockets' | 'descriptorLimit' | 'disks' | 'portProbe' | 'rulesCheck'> {
  engine: Engine;
  /** See NodeHost. */
  engineAccess?: EngineAccess | undefined;
  /** The engine's images, and a directory for those on their way. Undefined: images come from registries only. */
  images?: Pick<NodeImagesOptions, 'store' | 'directory' | 'retention_ms'> | undefined;
  startedFeatures?: readonly StartedFeature[];
  hostname: string;
  /** Added to the engine's own. */
  labels: Readonly<Record<string, string>>;
  genericResources: readonly GenericResource[];
  /** Address that published ports listen on; '' is all of the node's. */
  publishAddress: string;
  /** TCP ports at which this daemon serves its API. */
  apiPorts: readonly number[];
  /** Undefined: this process may not change the kernel's networking. */
  kernelTools: KernelTools | undefined;
  /** How the kernel balances published ports; undefined: it does not. */
  kernelPlane: IngressSettings | undefined;
  requestCounting?: RequestCounting;
  /** Why the kernel cannot lead other nodes to tasks here; undefined if it can. */
  tunnelUnsupportedReason?: string | undefined;
  encryption: EncryptionSupport;
  /** The same set for every worker of the process; see PeerWatchOptions. */
  unreachablePeers?: Set<string>;
}

/** Starts the worker's side of a node on this machine: over mutual TLS, with published ports in the kernel or in user space. */
export function startLocalWorker(
  {
    state,
    local,
    credentials,
    events,
    clusterPort,
    callManager,
    raftSilence_ms,
    ports = new PortKeeper(),
  }: WorkerMembership,
  parts: WorkerDependencies,
): LocalWorker {
  const { engine, hostname, labels, genericResources, publishAddress, clock, random, log, limitations } = parts;
  const { host, port } = splitHostPort(state.advertiseAddress, 0, '');
  const { kernelTools: tools, kernelPlane } = parts;
  const { nodeID } = state;
  const { port: listenPort } = splitHostPort(state.listenAddress, port, '');
  const ownPorts = [port, listenPort, ...parts.apiPorts];
  const networksLog = log.child({ part: 'networks' });
  const encryption =
    'unsupportedReason' in parts.encryption
      ? parts.encryption
      : new Encryption({ ...parts.encryption, nodeID, random, log: networksLog });
  const noTunnelReason = advertisedAddressObstacle(host) ?? parts.tunnelUnsupportedReason;
  // No other machine reaches a node at a loopback address.
  if (noTunnelReason && !isLoopback(host)) {
    networksLog.warn('this node has no VXLAN tunnel', { reason: noTunnelReason });
    limitations?.set('tunnel-unavailable', noTunnelReason);
  }
  const hasTunnel = tools !== undefined && (kernelPlane !== undefined || (!noTunnelReason && !isLoopback(host)));
  const peers = new PeerWatch({
    nodeID,
    hasTunnel,
    send: sendTcpProbe,
    connect: (peerID, address) => serviceClient('PeerTasks', address, credentials.credentials({ nodeID: peerID })),
    counters: readHostCounters,
    remembered: parts.unreachablePeers,
    ...runtimeOf(parts, 'networks'),
  });
  const proxy = Object.values<DaemonFeature>(features).find((one) => one.createHttpEntrance);
  const userID = hasTunnel ? proxy?.httpProxyUser?.() : undefined;
  const kernel =
    tools &&
    new KernelNetworks({
      nodeID,
      tools,
      ingress: kernelPlane,
      requestCounting: parts.requestCounting,
      taskPorts: hasTunnel
        ? { localAddress: local.address, ...(isIPv4(publishAddress) && { publishAddress }) }
        : undefined,
      httpProxy: userID === undefined ? undefined : localProxy(userID, publishAddress, local.address),
      ...('epoch' in encryption && { encryption }),
      directRouting: new DirectRouting({
        probePath: (from, to) => probePath(from, to, clock),
        clock,
        random,
        log: networksLog,
      }),
      clock,
      log: networksLog,
      limitations,
    });
  if (kernel !== undefined && parts.metrics !== undefined) {
    const counters = new PortCounters(tools!, parts.metrics, kernel.traffic);
    parts.metrics.onRead('port', () => counters.collect());
  }
  const ownRoutes = () => {
    const tunnelPort = kernel?.underlay.dataPathPort;
    const udpPorts = [gatewayDnsPort, ...(tunnelPort === undefined ? [] : [tunnelPort])];
    if (tunnelPort !== undefined && requiresTunnel()) udpPorts.push(wireGuardPort(tunnelPort));
    return [...[...ownPorts, gatewayDnsPort].map((own) => `tcp/${own}`), ...udpPorts.map((own) => `udp/${own}`)];
  };
  const isInKernel = kernelPlane !== undefined && kernel !== undefined;
  const requiresTunnel = (): boolean => sendsEncrypted(worker.peers.values().next().value);
  const loopbackAccess = {
    nodeID,
    requiresTunnel,
    ...(local.address !== host && { behindNat: { advertised: host, local: local.address } }),
    ...(hasTunnel &&
      kernel && {
        tunnelAddressOf: (other: string) => kernel.tunnelAddressOf(other),
        hasTunnelTo: (other: string) => kernel.hasTunnelTo(other) && (!peers.isFailing(other) || requiresTunnel()),
      }),
  };
  const userSpace = ports.open({
    ...runtimeOf(parts, 'plane'),
    loopbackAccess,
    isBehindKernel: isInKernel,
    ...(publishAddress === ''
      ? { separateAddresses: (port) => (port === dnsPort || port === gatewayDnsPort ? machineAddresses() : undefined) }
      : { addresses: [publishAddress] }),
  });
  const tmpfsDirectory = createTmpfsDirectory(state.nodeID, tmpfsLocations(process.env), log, limitations);
  const logs = parts.engineAccess && parts.disks && openStoredLogs({ ...parts.disks, clock, limitations });
  const httpEntrance = proxy?.createHttpEntrance?.({
    directory: tmpfsDirectory && `${tmpfsDirectory}.http`,
    publishAddress,
    loopbackAccess,
    accessLog: logs?.access,
    ...runtimeOf(parts, 'http'),
  });
  const engineDns = new EngineDns();
  const firewall =
    kernel &&
    new HostFirewall({
      tools: systemTools,
      tunnelSubnets: () => kernel.tunnel.current.Subnets,
      bridge: () => kernel.bridge,
      clusterPorts: () => {
        const { peers, dataPathPort } = kernel.underlay;
        const ports = [`${listenPort}/tcp`, ...(dataPathPort === undefined ? [] : [`${dataPathPort}/udp`])];
        return { address: local.address, peers, ports };
      },
      http: {
        ports: () => httpEntrance?.state?.Ports ?? [],
        onClosed: (closed) => httpEntrance?.setClosedPorts(closed),
      },
      changes: () => kernel.changes,
      clock,
      log: networksLog,
      limitations,
    });
  const bypasses = new BypassWatch({
    tools: systemTools,
    nodeID,
    publishAddress,
    balancesInKernel: isInKernel,
    routes: () => userSpace.routes,
    httpPorts: () => httpEntrance?.state?.Ports ?? [],
    match: () => kernel?.firewallMatch ?? 'published-port',
    limitations,
  });
  const diskReserve = parts.disks?.reserve ?? defaultDiskReserve;
  const images =
    parts.images &&
    new NodeImages({
      ...parts.images,
      diskReserve,
      dialer: credentials,
      identityOf: clusterPort.identityOf,
      ...createImageDirectoryClient(callManager, credentials),
      ...runtimeOf(parts, 'images'),
    });
  const traffic = new NodeTraffic([userSpace, httpEntrance ?? [], kernel?.traffic ?? []].flat(), clock);
  const engineDisk = () => worker.engineDisk;
  clusterPort.addService(serviceDefinition('NodeUsage'), nodeUsageHandlers({ ...parts, traffic, engineDisk }));
  if (images !== undefined) clusterPort.addService(serviceDefinition('ImageSource'), images.handlers());
  for (const feature of parts.startedFeatures ?? []) feature.serve?.(clusterPort, { dialer: credentials, local });
  const worker = new NodeWorker({
    node: {
      id: state.nodeID,
      hostname,
      address: host,
      clusterAddress: state.advertiseAddress,
      dataPathAddress: state.dataPathAddress,
      localAddress: local.address,
      localDataPathAddress: local.dataPathAddress,
    },
    labels: { ...labels, ...buildLabels() },
    rulesCheck: parts.rulesCheck,
    genericResources,
    managers: state.managers,
    connect: (manager) =>
      serviceClient('Dispatcher', dialAddress(manager, state, local), credentials.credentials({ role: 'manager' })),
    raftSilence_ms,
    engine,
    images,
    imageReporter: images?.reporter,
    host: { ...parts, logs, diskReserve, tmpfsDirectory, clusterPort, dialer: credentials, callManager },
    dataPlane:
      hasTunnel && kernel
        ? new KernelDataPlane({ userSpace, kernel, ownRoutes, isReceiveOnly: !isInKernel })
        : userSpace,
    httpEntrance,
    kernel,
    peers,
    encryption,
    hostNetwork: new HostNetwork({
      tools: systemTools,
      nameservers: hostNameservers,
      dnsDefaults: () => engineDns.defaults(),
      addresses: hostAddresses,
      ...(firewall && { filteredSubnets: () => bypasses.check().then(() => firewall.filteredSubnets()) }),
      ...(kernel && { changes: () => (firewall?.isSettled ? kernel.changes : undefined) }),
      clock,
      log: networksLog,
      limitations,
    }),
    acceptsTunnelTraffic: hasTunnel,
    noTunnelReason,
    balancesInKernel: isInKernel,
    publishAddress,
    publicPorts: publicPortRange(systemTools.sysctl('net/ipv4/ip_local_port_range')),
    sockets: parts.sockets,
    descriptorLimit: parts.descriptorLimit,
    disks: parts.disks,
    portProbe: parts.portProbe,
    tmpfsDirectory,
    tlsInfo: () => credentials.tlsInfo,
    onTLSChange: (call) => credentials.onSwap(call),
    events,
    clock,
    random,
    log,
    limitations,
  });
  clusterPort.addService(serviceDefinition('PeerTasks'), worker.peerTasksHandlers());
  return worker;
}

/**
 * Removes what a node that leaves its cluster has of it besides its state directory, whether its worker's side ran or could not (a
 * manager that is locked): containers, networks, secrets and configs in memory. Never rejects; what is left is logged.
 */
export async function removeNodeResources(
  nodeID: string,
  { engine, kernelTools, clock, log }: Pick<WorkerDependencies, 'engine' | 'kernelTools' | 'clock' | 'log'>,
): Promise<void> {
  if (kernelTools !== undefined)
    await new KernelNetworks({
      nodeID,
      tools: kernelTools,
      ingress: undefined,
      clock,
      log,
    }).close();
  await cleanUpEngine(engine, nodeID, log);
  removeTmpfsDirectories(nodeID, tmpfsLocations(process.env), log);
}
