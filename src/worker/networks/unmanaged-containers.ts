import type { Logger } from 'winston';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import { isPerNode } from '../../model/network/per-node-networks.js';
import type { Network } from '../../model/types.js';
import type { ResolverSettings } from '../../network/dns/resolv-conf.js';
import type { Container, ContainerNetwork } from '../engine/container.js';
import type { Engine } from '../engine/engine.js';
import type { EndpointAddresses } from '../engine/engine-networks.js';
import { type AttachedContainers, isOfTask } from './attached-containers.js';
import { addressesLabel, nameserversLabel, networkLabel } from './network-labels.js';
import type { NetworkBridge, NodeNetworks } from './node-networks.js';
import type { ResolverConfig } from './resolver-config.js';

export interface UnmanagedContainersOptions {
  engine: Engine;
  networks: NodeNetworks;
  attached: AttachedContainers;
  log: Logger;
}

/** Connects containers that are not part of a task to overlay networks, for requests to the engine's API that the daemon forwards. */
export class UnmanagedContainers {
  constructor(private readonly options: UnmanagedContainersOptions) {}

  /** Finds an overlay network by full id or name, among those that the managers have announced to this node. */
  find(reference: string): Network | undefined {
    return this.options.networks.find(reference);
  }

  /**
   * Creates the network's bridges on this node's engine and returns the one for a new container: that of the segment with the requested
   * address, or the first. Throws if the node cannot provide the network.
   */
  async ensureNetwork(
    network: Network,
    { address, address6 }: EndpointAddresses = anyAddresses,
  ): Promise<NetworkBridge> {
    if (network.Spec?.Attachable !== true) {
      const message = `rpc error: code = PermissionDenied desc = network ${network.Spec?.Name} not manually attachable`;
      throw attachError(network, new ShoalError('forbidden', message));
    }
    const bridges = await this.options.networks.ensureNetwork(network);
    return bridges.find(({ containsAddress }) => containsAddress(address || address6)) ?? bridges[0]!;
  }

  /**
   * The DNS settings of a new container on a network with this gateway. `given` and `labels` are those of the request; tools that create a container again
   * copy them from the former one, with what was made of the user's settings.
   */
  async resolverConfig(
    given: ResolverSettings,
    labels: Readonly<Record<string, unknown>>,
    gateway: string,
  ): Promise<ResolverConfig> {
    const { containerResolvers } = this.options.networks;
    const [first = ''] = given.Nameservers;
    const isCopy = containerResolvers.isGateway(first);
    const Nameservers = isCopy ? (String(labels[nameserversLabel] ?? '').match(/\S+/g) ?? []) : given.Nameservers;
    const config = await containerResolvers.configFor({ ...given, Nameservers }, gateway);
    if (Nameservers.length > 0) config.Labels[nameserversLabel] = Nameservers.join(' ');
    return config;
  }

  /**
   * Runs `start` for a container (id or name). If it is on overlay networks, the managers first assign its addresses. Throws Docker's error
   * if there is no address for it.
   */
  async startWithAddresses(reference: string, start: () => Promise<void>): Promise<void> {
    const { engine, networks, attached } = this.options;
    const container = networks.hasAny ? await engine.inspect(reference) : undefined;
    const attachments = container && !isOfTask(container) ? await this.overlayNetworksOf(container) : [];
    if (container === undefined || attachments.length === 0) return start();
    await attached.whileChanging(container.id, async () => {
      try {
        if (container.phase !== 'running') {
          for (const { network, endpoint } of attachments)
            await this.assignAddresses(container, network, endpoint, userRequestedAddresses(container, endpoint));
        }
      } catch (error) {
        // As the engine does when a start fails; `docker run --rm` waits for the removal.
        if (container.autoRemove) await engine.remove(container.id);
        throw error;
      }
      await start();
      await networks.onContainerStarted();
    });
  }

  /** Connects a container to a network. If it is stopped, it gets its address at its next start. Throws Docker's errors. */
  async connect(
    reference: string,
    network: Network,
    requested: EndpointAddresses & { aliases: readonly string[] },
  ): Promise<void> {
    const { engine, networks, attached } = this.options;
    const container = await this.inspect(reference);
    const bridge = await this.ensureNetwork(network, requested);
    if (endpointOn(container, await networks.ensureNetwork(network)) !== undefined) {
      const message = `endpoint with name ${container.name} already exists in network ${network.Spec?.Name}`;
      throw new ShoalError('forbidden', message);
    }
    if (container.phase !== 'running' || isPerNode(network)) {
      return engine.connectNetwork(bridge.id, container.id, requested, requested.aliases);
    }
    const addresses = { requestedAddress: requested.address, requestedAddress6: requested.address6 };
    const endpoint = { name: bridge.name, id: '', address: '', address6: '', ...addresses, aliases: requested.aliases };
    await attached.whileChanging(container.id, async () => {
      await this.assignAddresses(container, network, endpoint, addresses);
      await networks.onContainerStarted();
    });
  }

  /** Disconnects a container and releases its address. Throws Docker's errors. */
  async disconnect(reference: string, network: Network): Promise<void> {
    const { engine, networks, attached } = this.options;
    const container = await this.inspect(reference);
    const endpoint = endpointOn(container, await networks.ensureNetwork(network));
    if (endpoint === undefined) {
      const message = `container ${container.id} is not connected to network ${network.Spec?.Name}`;
      throw new ShoalError('forbidden', message);
    }
    await engine.disconnectNetwork(endpoint.name, container.id);
    await attached.refresh(container.id);
  }

  /** Disconnects all unmanaged containers from overlay networks when the node leaves the cluster. They keep running. Never rejects. */
  async disconnectAll(): Promise<void> {
    const { engine, networks, attached, log } = this.options;
    if (!networks.hasAny) return;
    try {
      const bridges = new Set((await engine.networks(networkLabel)).map(({ id }) => id));
      for (const container of await engine.list({})) {
        const endpoints = isOfTask(container) ? [] : container.networks.filter(({ id }) => bridges.has(id));
        for (const { id } of endpoints) await engine.disconnectNetwork(id, container.id);
        if (endpoints.length > 0) await attached.refresh(container.id);
      }
    } catch (error) {
      log.warn('could not disconnect containers from overlay networks', { reason: messageOf(error) });
    }
  }

  private async inspect(reference: string): Promise<Container> {
    const container = await this.options.engine.inspect(reference);
    if (container === undefined) throw new ShoalError('not-found', `No such container: ${reference}`);
    return container;
  }

  /**
   * Gives the container exactly the addresses that the managers assign. Its previous addresses are kept if they are free; `requested` are
   * those that the user insists on.
   */
  private async assignAddresses(
    container: Container,
    network: Network,
    endpoint: ContainerNetwork,
    requested: RequestedAddresses,
  ): Promise<void> {
    const { engine, networks, attached } = this.options;
    try {
      const task = await attached.taskFor(container, network, endpoint).catch((error) => {
        const isTaken = codeOf(error) === 'failed-precondition';
        if (
          !isTaken ||
          (endpoint.requestedAddress === requested.requestedAddress &&
            endpoint.requestedAddress6 === requested.requestedAddress6)
        )
          throw error;
        return attached.taskFor(container, network, { ...endpoint, ...requested });
      });
      const [assigned] = await networks.attach(task);
      if (assigned === undefined) throw new ShoalError('internal', `task ${task.ID} is on no network`);
      networks.containerResolvers.expect(container.id, container.labels, [assigned.address]);
      if (
        endpoint.requestedAddress === assigned.address &&
        endpoint.requestedAddress6 === assigned.address6 &&
        endpoint.id === assigned.network
      )
        return;
      await engine.disconnectNetwork(endpoint.name, container.id);
      await engine.connectNetwork(assigned.network, container.id, assigned, endpoint.aliases);
    } catch (error) {
      throw attachError(network, error);
    }
  }

  private async overlayNetworksOf(container: Container): Promise<{ network: Network; endpoint: ContainerNetwork }[]> {
    const { engine, networks } = this.options;
    const bridges = await engine.networks(networkLabel);
    return container.networks.flatMap((endpoint) => {
      const bridge = bridges.find(({ id, name }) => id === endpoint.id || name === endpoint.name);
      const network = bridge && networks.find(bridge.labels[networkLabel] ?? '');
      return network === undefined || isPerNode(network) ? [] : [{ network, endpoint }];
    });
  }
}

const anyAddresses: EndpointAddresses = { address: '', address6: '' };

type RequestedAddresses = Pick<ContainerNetwork, 'requestedAddress' | 'requestedAddress6'>;

/** The addresses that the user chose, as opposed to those assigned for a previous run. */
function userRequestedAddresses(
  { started, labels }: Container,
  { requestedAddress, requestedAddress6 }: ContainerNetwork,
): RequestedAddresses {
  const chosen = (labels[addressesLabel] ?? '').split(' ');
  const unlessAssigned = (address: string) => (!started || chosen.includes(address) ? address : '');
  return { requestedAddress: unlessAssigned(requestedAddress), requestedAddress6: unlessAssigned(requestedAddress6) };
}

function endpointOn({ networks }: Container, bridges: readonly NetworkBridge[]): ContainerNetwork | undefined {
  return networks.find(({ id, name }) => bridges.some((bridge) => id === bridge.id || name === bridge.name));
}

function attachError(network: Network, error: unknown): ShoalError {
  return new ShoalError(codeOf(error), `Could not attach to network ${network.Spec?.Name}: ${messageOf(error)}`);
}
