import { blocksOf } from '../../features/https/proxy/routing/subnets.js';
import { sourcesOfNode } from '../../features/https/routes/cluster-sources.js';
import { httpRoutesOf } from '../../features/https/routes/http-routes.js';
import { targetServicesOf } from '../../features/https/status/backend-targets.js';
import { tunnelCollision } from '../../manager/ipam/tunnel-collisions.js';
import { type AddressBlock, contains, lastAddress, overlap, parseCIDR } from '../../model/network/ip.js';
import { proxySubnetLabel } from '../../model/network/proxy-subnet.js';
import { knownTunnelSubnets } from '../../model/network/tunnel-subnet.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import type { Service } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { chosenValueOf, formerValueOf } from '../former-settings.js';
import type { Migration } from '../migration.js';

const subnet = proxySubnetLabel.read({});
const addressForm = /(?<![\d.])(?:\d{1,3}\.){3}\d{1,3}(?:\/\d{1,2})?(?!\d)/g;
/** Of the engine's first two bridges, for services that have no task to tell. */
const usualGateways = ['172.17.0.1', '172.18.0.1'];

/** A cluster whose proxies connected from the addresses of nodes gets the proxy subnet, unless requests or trust in the proxy would break. */
export function adoptProxySubnet(migration: Migration): void {
  const { view, stored } = migration;
  const cluster = stored.cluster()!;
  if (chosenValueOf('http-proxy-subnet', cluster) || formerValueOf('http-proxy-subnet', cluster) !== 'off') return;
  const routes = httpRoutesOf(view);
  const keepOff = (reason: string, advice: string): void => {
    migration.setClusterLabel(proxySubnetLabel.name, 'off');
    migration.notes.push(`The setting http-proxy-subnet stays off, because ${reason}. ${advice}`);
  };
  const collision = tunnelCollision(subnet, view);
  const trusting = [...targetServicesOf(view, routes)]
    .flatMap((id) => view.get('Service', id) ?? [])
    .flatMap((service) => (mayTrustPresentSources(view, service) ? service.Spec!.Name : []));
  if (collision !== undefined)
    keepOff(`${subnet} is ${collision}`, 'You can choose a free subnet with --http-proxy-subnet.');
  else if (trusting.length > 0)
    keepOff(
      `these services may trust the HTTP proxy by its present addresses: ${trusting.join(', ')}`,
      `Once they trust ${subnet}, run "shoal swarm update --http-proxy-subnet ${subnet} --confirm http-proxy-subnet".`,
    );
  else if (routes.length > 0)
    migration.notes.push(
      `HTTP requests now reach tasks from ${subnet}. If an application or its firewall has a list of trusted proxies, add that subnet to it.`,
    );
}

/** Each variable, config and secret is judged alone: a wide subnet in one says nothing of a list of proxies in another. */
function mayTrustPresentSources(view: View, service: Service): boolean {
  const {
    Env = [],
    Command = [],
    Args = [],
    Configs = [],
    Secrets = [],
  } = service.Spec!.TaskTemplate?.ContainerSpec ?? {};
  const files = [
    ...Configs.map(({ ConfigID }) => view.get('Config', ConfigID)),
    ...Secrets.map(({ SecretID }) => view.get('Secret', SecretID)),
  ].map((file) => Buffer.from(file?.Spec?.Data ?? []).toString());
  const sources = presentSourcesOf(view, service);
  const next = parseCIDR(subnet)!.block;
  return [...Env, [...Command, ...Args].join(' '), ...files].some((text) => {
    const named = blocksOf(text.match(addressForm) ?? []);
    if (named.some((block) => contains(block, next.first) && contains(block, lastAddress(next)))) return false;
    return named.some((block) => sources.some((source) => overlap(block, source)));
  });
}

/** Without the subnet, a task sees the proxy as a node, as a node's address in the tunnel, or as its own gateway. */
function presentSourcesOf(view: View, { ID, Spec }: Service): AddressBlock[] {
  const ofNetworks = networkAttachmentsOf(Spec!).flatMap(({ Target }) => {
    const network = view.get('Network', Target);
    if ((network?.Spec?.Name ?? Target) === 'host') return '127.0.0.1';
    return network?.IPAMOptions?.Configs.map(({ Gateway }) => Gateway) ?? [];
  });
  const ofTasks = [...view.tasksOfService(ID)]
    .flatMap(({ Status }) => Status?.Addresses ?? [])
    .map(({ ContainerAddress }) => ContainerAddress.replace(/\d+$/, '1'));
  const ofNodes = [...view.list('Node')].flatMap(sourcesOfNode);
  return blocksOf([...ofNodes, ...knownTunnelSubnets(view.cluster()), ...ofNetworks, ...ofTasks, ...usualGateways]);
}
