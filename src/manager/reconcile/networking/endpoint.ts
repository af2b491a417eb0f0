import { isDeepStrictEqual } from 'node:util';
import { looksLikeIPv6 } from '../../../model/network/ip.js';
import { hasIPv6 } from '../../../model/network/subnets.js';
import {
  ingressPortKeys,
  isIngressPort,
  isPublishedInIngress,
  publishedPortKey,
} from '../../../model/service/published-ports.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Endpoint, EndpointSpec, EndpointVirtualIP, PortConfig, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { ClaimOwners } from '../../access/claims.js';
import type { IPAllocator } from './ip-allocator.js';
import { overlayAttachments } from './network-attachments.js';

// Docker's range for published ports that are allocated automatically.
const firstPort = 30_000;
const lastPort = 32_767;

/** Published ports in use in the cluster, and those that this plan allocates. They are read only when the first one is needed. */
export class PublishedPorts {
  readonly #view: View;
  /** By stack. */
  readonly #reservedByOthers = new Map<string, Set<string>>();
  #used: Set<string> | undefined;
  #next = firstPort;

  constructor(view: View) {
    this.#view = view;
  }

  /** Whether another service publishes one of the ports that `spec` requests. */
  conflict(serviceID: string, spec: EndpointSpec | null): boolean {
    const requested = new Set((spec?.Ports ?? []).filter(isPublishedInIngress).map(publishedPortKey));
    if (requested.size === 0) return false;
    for (const service of this.#view.list('Service')) {
      if (service.ID !== serviceID && ingressPortKeys(service).some((port) => requested.has(port))) return true;
    }
    return false;
  }

  /** A free port for the protocol; 0 when all are in use. Those that other stacks have reserved come last. */
  allocate(protocol: string, stack: string): number {
    const reserved = this.#reservedByOthers.getOrInsertComputed(
      stack,
      () => new Set(ClaimOwners.of(this.#view).reserved('port', (owner) => owner !== stack)),
    );
    return this.#take(protocol, reserved) || this.#take(protocol);
  }

  #take(protocol: string, except?: ReadonlySet<string>): number {
    this.#used ??= new Set([...this.#view.list('Service')].flatMap(ingressPortKeys));
    for (let tried = firstPort; tried <= lastPort; tried++) {
      const port = this.#next;
      this.#next = port === lastPort ? firstPort : port + 1;
      const key = `${protocol}/${port}`;
      if (this.#used.has(key) || except?.has(key)) continue;
      this.#used.add(key);
      return port;
    }
    return 0;
  }
}

export interface EndpointParts {
  view: View;
  ports: PublishedPorts;
  addresses: IPAllocator;
}

/**
 * The service's endpoint: its published ports and virtual IPs. Allocated ones are kept for as long as the spec has them. Undefined when the
 * endpoint is up to date.
 */
export function endpointFor(service: Service, { ports, addresses, view }: EndpointParts): Endpoint | undefined {
  const spec = service.Spec?.EndpointSpec ?? null;
  const before: Endpoint = service.Endpoint ?? { Spec: null, Ports: [], VirtualIPs: [] };
  const Ports = resolvePorts(spec?.Ports ?? [], before.Ports, ports, stackOf(service));
  const VirtualIPs = allocateVirtualIPs(service, before.VirtualIPs, addresses, view);
  // A service that publishes nothing and is on no network needs no endpoint written: that would cost it a version.
  const isBare = [Ports, VirtualIPs, before.Ports, before.VirtualIPs].every((list) => list.length === 0);
  const after: Endpoint = { Spec: spec, Ports, VirtualIPs };
  return isBare || isDeepStrictEqual(before, after) ? undefined : after;
}

/** One virtual IP of each family on each overlay network of the service, IPv4 first; none with the endpoint mode dnsrr. */
function allocateVirtualIPs(
  service: Service,
  before: readonly EndpointVirtualIP[],
  addresses: IPAllocator,
  view: View,
): EndpointVirtualIP[] {
  if (service.Spec?.EndpointSpec?.Mode === 'dnsrr') return [];
  return overlayAttachments(service.Spec, view).flatMap(({ Target: NetworkID }) => {
    const families = hasIPv6(view.get('Network', NetworkID)!) ? ([4, 6] as const) : ([4] as const);
    return families.flatMap((family) => {
      const known = before.find((one) => one.NetworkID === NetworkID && looksLikeIPv6(one.Addr) === (family === 6));
      if (known !== undefined) return known;
      const Addr = addresses.allocateForService(NetworkID, family);
      return Addr === undefined ? [] : { NetworkID, Addr };
    });
  });
}

function resolvePorts(
  configured: readonly PortConfig[],
  before: readonly PortConfig[],
  ports: PublishedPorts,
  stack: string,
): PortConfig[] {
  const requested = new Set(configured.filter((port) => port.PublishedPort > 0).map(publishedPortKey));
  // An allocated port stays with its target port, unless its number is requested now.
  const kept = before.filter((port) => isPublishedInIngress(port) && !requested.has(publishedPortKey(port)));
  return configured.map((port) => {
    const full = { ...port, Protocol: port.Protocol || 'tcp', PublishMode: port.PublishMode || 'ingress' };
    if (!isIngressPort(full) || full.PublishedPort > 0) return full;
    const at = kept.findIndex((old) => old.Protocol === full.Protocol && old.TargetPort === full.TargetPort);
    const old = at < 0 ? undefined : kept.splice(at, 1)[0];
    return { ...full, PublishedPort: old?.PublishedPort ?? ports.allocate(full.Protocol, stack) };
  });
}
