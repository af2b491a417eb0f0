import { networkInterfaces } from 'node:os';
import type { Runtime } from '../../model/runtime.js';
import type { Route } from '../../model/types.js';
import { isShoalDevice } from '../host/host-routes.js';
import { isEngineBridge } from '../kernel/identifiers.js';
import { Iptables } from '../tools/iptables.js';
import type { KernelTools } from '../tools/kernel-tools.js';
import type { FirewallMatch } from './docker-user-rules.js';
import { type Bypass, findBypasses, type ServedPort, type ServingNode } from './find-bypasses.js';
import { joinReasons, listFirewall } from './host-firewall.js';

export interface BypassWatchOptions extends Pick<Runtime, 'limitations'> {
  /** Used read-only. */
  tools: KernelTools;
  nodeID: string;
  /** '' is all of the node's addresses. */
  publishAddress: string;
  balancesInKernel: boolean;
  routes(): readonly Route[];
  httpPorts(): readonly number[];
  match(): FirewallMatch;
}

/** Reports the ports whose clients bypass an administrator's rules in DOCKER-USER. */
export class BypassWatch {
  private readonly variants: readonly Iptables[];

  constructor(private readonly options: BypassWatchOptions) {
    this.variants = (['ip', 'ip6'] as const).flatMap((family) =>
      (['legacy', 'nft'] as const).map((variant) => new Iptables(family, variant, options.tools)),
    );
  }

  /** Never rejects. If the rules cannot be listed, which `HostFirewall` reports, the last result stays. */
  async check(): Promise<void> {
    const bypasses = await this.find().catch(() => undefined);
    if (bypasses === undefined) return;
    const reasons = [...new Set(bypasses.map(({ reason }) => reason))];
    const owners = [...new Set(bypasses.map(({ owner }) => owner))];
    this.options.limitations?.set('docker-user-bypassed', joinReasons(reasons), owners);
  }

  private async find(): Promise<Bypass[]> {
    const { tools, match } = this.options;
    const ports = this.servedPorts();
    if (ports.length === 0 || !(await this.hasUserRules())) return [];
    const node = { ports, interfaces: outerInterfaces(), match: match() };
    return findBypasses(await listFirewall(tools), node);
  }

  private async hasUserRules(): Promise<boolean> {
    for (const variant of this.variants) if (await variant.hasUserRules()) return true;
    return false;
  }

  private servedPorts(): ServedPort[] {
    const { nodeID, publishAddress, balancesInKernel, routes, httpPorts } = this.options;
    const addresses = publishAddress === '' ? [] : [publishAddress];
    const published = routes().flatMap((route) => {
      const { ServiceID, Protocol, PublishedPort, TargetPort, HostIPs, Endpoints } = route;
      const listener = {
        owner: ServiceID,
        protocol: Protocol,
        port: PublishedPort,
        addresses: HostIPs.length > 0 ? HostIPs : addresses,
      };
      if (!balancesInKernel) return [listener];
      const hasRemoteTasks = Endpoints.some(({ NodeID }) => NodeID !== nodeID);
      const forwarded = { ...listener, forwarding: { targetPort: TargetPort, hasRemoteTasks } };
      // The daemon itself accepts the clients that wake a service from zero.
      return route.StartsOnDemand ? [forwarded, listener] : [forwarded];
    });
    return [...published, ...httpPorts().map((port) => ({ owner: 'http', protocol: 'tcp', port, addresses }))];
  }
}

/** Without link-local addresses, which every interface has. */
function outerInterfaces(): ServingNode['interfaces'] {
  return Object.entries(networkInterfaces())
    .filter(([device]) => !isShoalDevice(device) && !isEngineBridge(device))
    .flatMap(([label, all = []]) =>
      all
        .filter(({ internal, scopeid }) => !internal && !scopeid)
        .map(({ address }) => ({ device: label.replace(/:.*/, ''), address })),
    );
}
