import { stringifyJSON } from '../../model/encoding/exact-json.js';
import type { RequestContext } from '../http/request-context.js';
import type { ClusterBridges } from './cluster-bridges.js';
import { tryParseExactJSON } from './engine-request.js';
import { changeFilter } from './query-filters.js';

// An engine knows an overlay network as a bridge with an ID of its own. Clients compare what a container names with what /networks lists, so the
// list of containers and their inspection name the cluster's network, as in Docker.

interface ShownContainer {
  HostConfig?: { NetworkMode?: unknown } | null;
  NetworkSettings?: { Networks?: Record<string, { NetworkID?: unknown } | null> | null } | null;
}

const engineID = /^[0-9a-f]{64}$/;

export function showsContainers({ request, path }: RequestContext): boolean {
  return request.method === 'GET' && /^\/containers\/(?:[^/]+\/)?json$/.test(path);
}

/** The target of such a request, whose filter `network` also names the bridges of the networks that it means. */
export function withBridgeFilter(target: string, bridges: ClusterBridges): Promise<string> {
  return changeFilter(target, 'network', async (values) => {
    const meant = (await bridges.list()).filter(({ network }) =>
      values.some((value) => value === network.name || (value !== '' && network.id.startsWith(value))),
    );
    return [...values, ...meant.map(({ id }) => id)];
  });
}

/** The body of the engine's answer with the cluster's networks in place of bridges; the same bytes if it names none. */
export async function withClusterNetworks(body: Buffer, bridges: ClusterBridges): Promise<Buffer> {
  const answer = tryParseExactJSON(body.toString('utf8'));
  if (answer === undefined) return body; // the client says what is wrong with it
  const containers: ShownContainer[] = (Array.isArray(answer) ? answer : [answer]).filter(Boolean);
  const ids = [...new Set(containers.flatMap(networkIDsOf))];
  await bridges.learn(ids).catch(() => {}); // the answer is still of use; the next request asks again
  if (!ids.some((id) => bridges.get(id))) return body;
  for (const container of containers) replaceBridges(container, bridges);
  return Buffer.from(`${stringifyJSON(answer)}\n`);
}

/** Before its first start a container has an endpoint under the name or ID that it was created with, and may have no `NetworkID`. */
function networkIDsOf({ HostConfig, NetworkSettings }: ShownContainer): string[] {
  const endpoints = Object.entries(NetworkSettings?.Networks ?? {});
  const references = [HostConfig?.NetworkMode, ...endpoints.flatMap(([key, endpoint]) => [key, endpoint?.NetworkID])];
  return references.filter((one): one is string => typeof one === 'string' && engineID.test(one));
}

function replaceBridges(
  { HostConfig: host, NetworkSettings: settings }: ShownContainer,
  bridges: ClusterBridges,
): void {
  if (host) host.NetworkMode = bridges.get(host.NetworkMode)?.network.id ?? host.NetworkMode;
  if (!settings?.Networks) return;
  const endpoints = Object.entries(settings.Networks).map(([key, endpoint]) => {
    const bridge = bridges.get(endpoint?.NetworkID) ?? bridges.get(key);
    if (bridge === undefined) return [key, endpoint];
    if (host?.NetworkMode === bridge.name) host.NetworkMode = bridge.network.name;
    return [bridge.network.name, { ...endpoint, NetworkID: bridge.network.id }];
  });
  settings.Networks = Object.fromEntries(endpoints);
}
