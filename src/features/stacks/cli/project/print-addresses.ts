import { isIP, isIPv6 } from 'node:net';
import { encodeFilters } from '../../../../cli/base/client/filter.js';
import { parseHost } from '../../../../cli/base/client/host-address.js';
import { resolveSSHAlias } from '../../../../cli/base/client/ssh/shared-login.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { stackFilter } from '../../../../compose/names.js';
import type { Node, Service, Task } from '../../../../model/api-types.js';
import { isLoopback } from '../../../../model/network/ip.js';
import { abbreviatedList } from '../../../../model/node/node-names.js';
import { cleanPath } from '../../../../model/volume/directories.js';
import { ownPlaceOf, projectPathOf } from '../../../../model/volume/project-mounts.js';
import { isPrivate } from '../../../https/address-ranges.js';
import type { RouteRow } from '../../../https/api/answers.js';
import { describeSites, type HostLookup, lookUpHost } from '../../../https/cli/sites.js';
import { getStackServices } from '../apply/stack-objects.js';

/** Nothing says which protocol a published port speaks. These container ports usually serve the web. */
const webPorts = [80, 3000, 4000, 5000, 8000, 8080];
const anyNode = 'NODE-ADDRESS';

/** Prints where a stack keeps its project's data, and where it is reached: its published ports, then its routes. `waits`: for certificates that are being ordered. */
export async function printAddresses(
  context: CommandContext,
  stack: string,
  routes: readonly RouteRow[],
  {
    waits,
    lookUp = lookUpHost,
    server = serverNameOf(context.client.host),
  }: { waits: boolean; lookUp?: HostLookup; server?: string },
): Promise<void> {
  const { client, out } = context;
  const nodes = await client.get<Node[]>('/nodes');
  const addresses = await findClusterAddresses(server, nodes, lookUp);
  const [address = anyNode] = addresses;
  const filters = encodeFilters([stackFilter(stack), ['desired-state', 'running']]);
  const tasks = await client.get<Task[]>('/tasks', { query: { filters } });
  const addressOfTask = ({ NodeID }: Task) =>
    nodes.length === 1 ? address : nodes.find(({ ID }) => ID === NodeID)?.Status?.Addr || anyNode;
  const services = await getStackServices(context, stack);
  const tasksOf = ({ ID }: Service) => tasks.filter(({ ServiceID }) => ServiceID === ID);
  const nodesOf = (service: Service) => nodes.filter(({ ID }) => tasksOf(service).some(({ NodeID }) => NodeID === ID));
  const data = services.flatMap((service) => describeData(stack, service, nodesOf(service)));
  const conflicts = services.flatMap(describePortConflict);
  const ports = services.flatMap((service) => describePorts(service, address, tasksOf(service).map(addressOfTask)));
  const sites = await describeSites(context, routes, {
    waits,
    lookUp,
    addresses: addresses.length > 0 ? addresses : [anyNode],
    hasPortConflict: conflicts.length > 0,
  });
  const hint = 'To serve a service over HTTPS, add this to its deploy.labels: shoal.http.host: YOUR-DOMAIN';
  const published = new Set(ports.sort());
  const lines = sites.length === 0 ? [hint, ...conflicts, ...published] : [...published, ...sites, ...conflicts];
  out.write(`\n${[...data.sort(), ...lines].join('\n')}\n`);
}

/** With Compose, what a service writes to `./data` appears beside the Compose file. */
function describeData(stack: string, { Spec }: Service, nodes: readonly Node[]): string[] {
  const where = abbreviatedList(nodes.flatMap(({ Description }) => Description?.Hostname ?? [])) || 'its node';
  return (Spec?.TaskTemplate?.ContainerSpec?.Mounts ?? []).flatMap(({ Source = '', Target = '', ReadOnly }) => {
    const path = projectPathOf(Spec?.Labels ?? {}, cleanPath(Target));
    const isData = path && !ReadOnly && ownPlaceOf(stack, Source) === 'checkout';
    return isData ? `${Spec?.Name} keeps ${path} at ${Source} on ${where}` : [];
  });
}

/** A service that publishes port 80 or 443 keeps the HTTP proxy from listening there. */
function describePortConflict({ Spec }: Service): string[] {
  const ports = (Spec?.EndpointSpec?.Ports ?? []).filter(({ Protocol = 'tcp' }) => Protocol === 'tcp');
  const taken = [80, 443].flatMap((port) => ports.find(({ PublishedPort }) => PublishedPort === port) ?? []);
  if (taken.length === 0) return [];
  const names = taken.map(({ PublishedPort }) => `port ${PublishedPort}`).join(' and ');
  return [
    `${Spec?.Name} publishes ${names}, which Shoal's HTTP proxy needs.`,
    `  To use the proxy, remove ${names} from "ports:" in the Compose file, and name the container's port in deploy.labels: shoal.http.port: "${taken[0]!.TargetPort}"`,
  ];
}

/** '' for a socket. An SSH host may be an alias. */
export function serverNameOf(host: string): string {
  const target = parseHost(host);
  if ('ssh' in target) return resolveSSHAlias(target.ssh);
  return 'host' in target ? target.host : '';
}

/** Public addresses come first, then IPv4. Nodes may advertise a private network, so the address that the client connects to counts too. */
export async function findClusterAddresses(
  server: string,
  nodes: readonly Node[],
  lookUp: HostLookup,
): Promise<string[]> {
  const dialled = (server && (await lookUp(server))) || [];
  const advertised = nodes.flatMap(({ Status }) => (Status?.State === 'ready' && Status.Addr) || []);
  const rank = (address: string) => (isLoopback(address) ? 4 : isPrivate(address) ? 2 : 0) + Number(isIPv6(address));
  return [...dialled, ...advertised].filter(isIP).sort((a, b) => rank(a) - rank(b));
}

function describePorts({ Spec, Endpoint }: Service, address: string, taskAddresses: readonly string[]): string[] {
  return (Endpoint?.Ports ?? []).flatMap(
    ({ Protocol = 'tcp', TargetPort = 0, PublishedPort, PublishMode, HostIPs = [] }) => {
      if (!PublishedPort) return [];
      const scheme =
        Protocol !== 'tcp' ? Protocol : TargetPort === 443 ? 'https' : webPorts.includes(TargetPort) ? 'http' : 'tcp';
      const bound = HostIPs.filter((one) => isIP(one) && !['0.0.0.0', '::'].includes(one));
      const hosts = bound.length > 0 ? bound : PublishMode === 'host' ? taskAddresses : [address];
      return hosts.map((host) => {
        const note = bound.includes(host) && isLoopback(host) ? ' (only from the nodes themselves)' : '';
        return `${Spec?.Name}: ${scheme}://${isIPv6(host) ? `[${host}]` : host}:${PublishedPort}${note}`;
      });
    },
  );
}
