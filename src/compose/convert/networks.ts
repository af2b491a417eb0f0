import type { NetworkAttachmentConfig } from '../../model/api-types.js';
import { encryptedOption } from '../../model/network/encrypted-networks.js';
import { errorAt } from '../document.js';
import { isExternal, objectName, stackLabels } from '../names.js';
import { noteDifference, type Project } from '../project.js';
import type { ComposeNetwork } from '../schema.js';
import type { ComposeNetworkAttachment, ComposeService } from '../schema-service.js';
import { referencesOf } from './references.js';
import { sharesNetwork } from './shared-namespaces.js';

/** Body of POST /networks/create. */
export interface NetworkRequest {
  Name: string;
  Driver: string;
  Labels: Record<string, string>;
  Options?: Record<string, string>;
  IPAM?: { Driver?: string; Config?: Record<string, unknown>[]; Options?: Record<string, string> };
  Internal?: boolean;
  Attachable?: boolean;
  EnableIPv4?: boolean;
  EnableIPv6?: boolean;
}

/** Used by services that name no network. */
const defaultNetwork = 'default';
/** The node's own networks, which have no DNS aliases. */
const nodeNetworks = ['host', 'bridge', 'none', 'default'];

/** The networks of a service by key; none when `network_mode` selects a network of the node, or that of another service's task. */
function networksOfService(service: ComposeService): ReadonlyMap<string, ComposeNetworkAttachment> {
  const networks = service.networks ?? new Map<string, ComposeNetworkAttachment>();
  if (nodeNetwork(service) !== undefined || sharesNetwork(service)) return new Map();
  return networks.size > 0 ? networks : new Map([[defaultNetwork, undefined]]);
}

function nodeNetwork({ network_mode: mode = '' }: ComposeService): string | undefined {
  return ['host', 'none'].includes(mode) ? mode : undefined;
}

function declared(project: Project, name: string, key: string): ComposeNetwork {
  const network = project.networks.get(key);
  if (network === undefined && key !== defaultNetwork) {
    throw errorAt(
      project.documents,
      ['services', name, 'networks', key],
      `service ${name}: undefined network ${JSON.stringify(key)}`,
    );
  }
  return network ?? {};
}

/** The networks that the services use: `own` ones to create, and the names of `external` ones that must exist. */
export function convertNetworks(stack: string, project: Project): { own: NetworkRequest[]; external: string[] } {
  const used = new Set([...project.services.values()].flatMap((service) => [...networksOfService(service).keys()]));
  const own: NetworkRequest[] = [];
  const external: string[] = [];
  for (const key of used) {
    const network = project.networks.get(key) ?? {};
    if (isExternal(network)) external.push(objectName(stack, key, network));
    else
      own.push(
        createNetworkRequest(
          objectName(stack, key, network),
          stack,
          withClusterDriver(project, key, withEncryption(project, key, network)),
        ),
      );
  }
  return { own, external };
}

/** The cluster knows `false`, but not the other words that YAML has for it. */
function withEncryption(project: Project, key: string, network: ComposeNetwork): ComposeNetwork {
  const value = network.driver_opts?.get(encryptedOption) ?? '';
  if (!/^(?:n|no|off)$/i.test(value)) return network;
  const text = `encrypted: ${value} leaves the network unencrypted; write "false", which Docker's client can send too`;
  noteDifference(project, ['networks', key, 'driver_opts', encryptedOption], text);
  return { ...network, driver_opts: new Map(network.driver_opts).set(encryptedOption, 'false') };
}

/** A bridge reaches the containers of one node only. Its options are about the node's interface. */
function withClusterDriver(project: Project, key: string, network: ComposeNetwork): ComposeNetwork {
  const { driver = '', driver_opts: options } = network;
  if (!['', 'default', 'bridge'].includes(driver)) return network;
  if (driver === 'bridge') {
    const place = ['networks', key, 'driver'];
    noteDifference(project, place, 'the bridge becomes an overlay network, which reaches the services on all nodes');
  }
  const kept = [...(options ?? [])].filter(([name]) => !name.startsWith(bridgeOptions));
  if (kept.length < (options?.size ?? 0)) {
    const place = ['networks', key, 'driver_opts'];
    noteDifference(project, place, `options ${bridgeOptions}… have no effect on an overlay network`);
  }
  return {
    ...withUsedSubnets(project, key, network),
    driver: 'overlay',
    driver_opts: kept.length > 0 || options?.size === 0 ? new Map(kept) : undefined,
  };
}

/** An engine ignores the IPv6 subnets of a bridge without IPv6. */
function withUsedSubnets(project: Project, key: string, network: ComposeNetwork): ComposeNetwork {
  const { config = [] } = network.ipam ?? {};
  const used = config.filter(({ subnet }) => network.enable_ipv6 || !subnet?.includes(':'));
  if (used.length === config.length) return network;
  noteDifference(project, ['networks', key, 'ipam'], 'an IPv6 subnet has no effect without enable_ipv6: true');
  return { ...network, ipam: { ...network.ipam, config: used } };
}

const bridgeOptions = 'com.docker.network.bridge.';

function createNetworkRequest(Name: string, stack: string, network: ComposeNetwork): NetworkRequest {
  const request: NetworkRequest = {
    Name,
    Driver: network.driver ?? 'overlay',
    Labels: stackLabels(stack, network.labels),
  };
  if (network.driver_opts) request.Options = Object.fromEntries(network.driver_opts);
  if (network.internal) request.Internal = true;
  if (network.attachable) request.Attachable = true;
  if (network.enable_ipv4 === false) request.EnableIPv4 = false;
  if (network.enable_ipv6) request.EnableIPv6 = true;
  if (network.ipam) {
    const { driver, config = [], options } = network.ipam;
    request.IPAM = {
      ...(driver === undefined ? {} : { Driver: driver }),
      Config: config.map((pool) => ({
        ...(pool.subnet ? { Subnet: pool.subnet } : {}),
        ...(pool.ip_range ? { IPRange: pool.ip_range } : {}),
        ...(pool.gateway ? { Gateway: pool.gateway } : {}),
        ...(pool.aux_addresses ? { AuxiliaryAddresses: Object.fromEntries(pool.aux_addresses) } : {}),
      })),
      ...(options ? { Options: Object.fromEntries(options) } : {}),
    };
  }
  return request;
}

/**
 * Other names by which the containers of one machine find a service: `container_name`, and the aliases that the `links` of others give it.
 * A name that is another service's stays with that one.
 */
function furtherAliases(project: Project, name: string, { container_name: containerName }: ComposeService): string[] {
  const linked = referencesOf(project).linkAliases.get(name) ?? [];
  // Sorted: the order of the services in the file means nothing.
  return [...(containerName ? [containerName] : []), ...linked.toSorted()].filter(
    (alias) => !project.services.has(alias),
  );
}

/** The service's networks sorted by name. On each of them the service's key is an alias, unless the file turns that off. */
export function convertAttachments(
  stack: string,
  project: Project,
  name: string,
  service: ComposeService,
): NetworkAttachmentConfig[] {
  const nodeNetworkName = nodeNetwork(service);
  const networks = networksOfService(service);
  if (networks.size === 0 && service.networks?.size) {
    const keys = ['services', name, 'network_mode'];
    const text = `network_mode ${service.network_mode} and networks cannot be used together`;
    throw errorAt(project.documents, keys, `service ${name}: ${text}`);
  }
  if (nodeNetworkName !== undefined) return [{ Target: nodeNetworkName }];
  const further = furtherAliases(project, name, service);
  const found = [...networks].map(([key, attachment]): NetworkAttachmentConfig => {
    const Target = objectName(stack, key, declared(project, name, key));
    const own = attachment?.use_service_name_alias === false ? [] : [name];
    return {
      Target,
      ...(nodeNetworks.includes(Target)
        ? {}
        : { Aliases: [...new Set([...(attachment?.aliases ?? []), ...own, ...further])] }),
      ...(attachment?.driver_opts ? { DriverOpts: Object.fromEntries(attachment.driver_opts) } : {}),
    };
  });
  return found.sort((a, b) => (a.Target! < b.Target! ? -1 : 1));
}
