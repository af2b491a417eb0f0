import { isDeepStrictEqual } from 'node:util';
import { hostOverlapWarning } from '../../manager/ipam/host-subnets.js';
import { allocateSubnets } from '../../manager/ipam/subnet-allocator.js';
import { isOutOfSequence } from '../../manager/replicated-store/optimistic-updates.js';
import { poll } from '../../model/async/poll.js';
import { ShoalError } from '../../model/errors.js';
import { newID } from '../../model/ids.js';
import { labelWarnings } from '../../model/labels/label-warnings.js';
import { encryptionUnsupportedReason, requestsEncryption } from '../../model/network/encrypted-networks.js';
import { driverOf, isOnNodesLink, isPerNode } from '../../model/network/per-node-networks.js';
import { checkProxyOverlap } from '../../model/network/proxy-subnet.js';
import { checkTunnelOverlap } from '../../model/network/tunnel-subnet.js';
import { tryParseJSON } from '../../model/text.js';
import type { IPAMOptions, Network, NetworkInit, NetworkSpec } from '../../model/types.js';
import { validateNetworkSpec } from '../../model/validate/network.js';
import { type View, wholeView } from '../../store/view.js';
import { networkLabel } from '../../worker/networks/network-labels.js';
import type { ManagerBackend } from '../backend.js';
import { getJSON } from '../engine/engine-request.js';
import { EngineSilence, lookup_ms_max, patience_ms } from '../engine/engine-watch.js';
import { engineRequestTarget, proxyRequest } from '../engine/proxy.js';
import { changeFilter } from '../engine/query-filters.js';
import { type Filters, parseFilters } from '../http/filters.js';
import { readBody } from '../http/request-body.js';
import { type Api, booleanParameter, type RequestContext, requireManager } from '../http/request-context.js';
import { sendEmpty, sendJSON } from '../http/response.js';
import type { Route } from '../http/router.js';
import { propose } from '../objects/propose.js';
import { awaitNetworkRelease } from './await-network-release.js';
import {
  networkSpecFromJSON,
  networkToJSON,
  predefinedNetworkJSON,
  requestsClusterNetwork,
  verboseNetworkJSON,
  withClusterDriver,
} from './network-json.js';
import { isNetworkInUse, pruneNetworks } from './prune.js';

/**
 * Lists the cluster's networks together with those of the node's engine. The engine's bridges for cluster networks, which have our label, are never
 * shown as networks of their own. Callers who are limited to stacks get nothing of the engine's: it does not know whose its networks and containers are.
 */
export const networkRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/networks', access: 'viewers', handle: list },
  { method: 'POST', pattern: '/networks/create', access: 'operators', handle: create },
  { method: 'POST', pattern: '/networks/prune', access: 'admins', handle: pruneNetworks },
  { method: 'GET', pattern: '/networks/{id}', access: 'viewers', handle: inspect },
  { method: 'DELETE', pattern: '/networks/{id}', access: 'operators', handle: remove, freesDisk: true },
  { method: 'GET', pattern: '/shoal/networks/verify', access: 'viewersOfAll', handle: verify }, // not in Docker's API
];

/** How long the answer waits for this node to learn of a new network. It is created either way. */
const announcement_ms_max = 10_000;

interface EngineNetwork {
  Id?: unknown;
  Driver?: unknown;
  Scope?: unknown;
  Labels?: Record<string, string> | null;
  Containers?: unknown;
}

async function create(api: Api, context: RequestContext): Promise<void> {
  const body = await readBody(api, context);
  const request = withClusterDriver(tryParseJSON(body.toString('utf8'))); // the engine rejects what is no JSON, with its own message
  if (!requestsClusterNetwork(request)) return proxyRequest(api, context, api.engines.local, body);
  requireManager(api);
  const spec = networkSpecFromJSON(request);
  const answer = await createClusterNetwork(api, spec);
  if (spec.Attachable) await awaitAttachable(api, answer.Id);
  sendJSON(context, 201, answer);
}

export async function createClusterNetwork(api: Api, spec: NetworkSpec): Promise<{ Id: string; Warning: string }> {
  const manager = requireManager(api);
  validateNetworkSpec(spec);
  const ID = newID(api.random);
  // Networks that are created at the same time choose the same subnet. One gets it, and the others try the next.
  for (let refused: IPAMOptions | undefined; ;) {
    const view = wholeView(await manager.read()); // subnets of other stacks are taken, too
    const network = newNetwork(view, ID, spec);
    const { IPAMOptions } = network;
    const Warning = isPerNode({ Spec: spec })
      ? sharedSubnetWarning(spec)
      : hostOverlapWarning(IPAMOptions, view.list('Node'));
    try {
      await propose(api, manager, [{ Action: 'create', ID, Network: network }]);
      return { Id: ID, Warning: [Warning, ...labelWarnings('network', spec.Labels)].filter(Boolean).join('; ') };
    } catch (error) {
      if (!isOutOfSequence(error)) throw error;
      const requested = (spec.IPAMOptions?.Configs ?? []).filter(({ Subnet }) => Subnet !== '');
      if (requested.length === IPAMOptions.Configs.length || isDeepStrictEqual(IPAMOptions, refused))
        throw new ShoalError('forbidden', error.message);
      refused = IPAMOptions;
    }
  }
}

/** Waits until this node knows a new network: the client's next request may be a container on it, as with Compose. */
export async function awaitAttachable(api: Api, id: string): Promise<void> {
  const containers = api.backend.containerNetworks();
  if (containers !== undefined) await poll(api.clock, announcement_ms_max, () => containers.find(id) !== undefined);
}

/** The object of a new network, with its subnets. Throws when the cluster cannot have it. */
export function newNetwork(view: View, ID: string, spec: NetworkSpec): NetworkInit & { IPAMOptions: IPAMOptions } {
  if (view.byName('Network', spec.Name) !== undefined) {
    throw new ShoalError('name-conflict', `network with name ${spec.Name} already exists`);
  }
  checkProxyOverlap(spec.IPAMOptions?.Configs ?? [], view.cluster());
  if (isPerNode({ Spec: spec })) {
    // Its subnets are the nodes' business: the cluster allocates none, and several networks may have the same.
    const DriverState = { Name: driverOf({ Spec: spec }) };
    return { ID, Spec: spec, DriverState, IPAMOptions: { Driver: null, Configs: [] } };
  }
  checkEncryption(spec, view);
  checkTunnelOverlap('IPAM.Config', spec.IPAMOptions?.Configs ?? [], view.cluster());
  const IPAMOptions = allocateSubnets(spec, view);
  if (typeof IPAMOptions === 'number') {
    throw new ShoalError(
      'invalid-argument',
      `could not find an available, non-overlapping IPv${IPAMOptions} address pool among the defaults to assign to the network: overlay networks and the nodes' hosts use all of them; request a subnet with IPAM.Config (--subnet)`,
    );
  }
  return { ID, Spec: spec, DriverState: { Name: 'overlay' }, IPAMOptions };
}

function sharedSubnetWarning(spec: NetworkSpec): string {
  if (!isOnNodesLink({ Spec: spec }) || !spec.IPAMOptions?.Configs.length) return '';
  return 'each node assigns the addresses of this network independently, so tasks on two nodes may get the same IP address: give each node its own range with --config-from';
}

/** Rejects an encrypted network if no node supports it: its tasks would stay pending. */
function checkEncryption(spec: NetworkSpec, view: View): void {
  const obstacle = requestsEncryption(spec) ? encryptionUnsupportedReason(view.list('Node')) : undefined;
  if (obstacle === undefined) return;
  throw new ShoalError('not-supported', `Options.encrypted: no node of the cluster can encrypt (${obstacle})`);
}

async function verify(api: Api, context: RequestContext): Promise<void> {
  const { revision, differences, delays, unreachable } = await api.backend.verifyNetworks();
  sendJSON(context, 200, {
    Revision: revision,
    Differences: differences,
    Delays: { Count: delays.count, Median: Math.round(delays.median_ms), Max: Math.round(delays.max_ms) },
    ...(unreachable.length > 0 && {
      Unreachable: unreachable.map(({ nodeID, address }) => ({ NodeID: nodeID, Addr: address })),
    }),
  });
}

async function list(api: Api, context: RequestContext): Promise<void> {
  const filters = parseFilters(context, ['dangling', 'driver', 'id', 'label', 'name', 'scope', 'type']);
  const manager = api.backend.manager();
  if (manager !== undefined && context.caller.stack !== '') {
    return sendJSON(context, 200, await listClusterNetworks(manager, filters, context));
  }
  const listed = await listEngineNetworks(api, context, manager !== undefined);
  if (listed === undefined) return sendJSON(context, 200, await listClusterNetworks(manager!, filters, context));
  const { response, body } = listed;
  if (response.statusCode !== 200 || !Array.isArray(body)) {
    return sendJSON(context, response.statusCode ?? 502, body);
  }
  if (manager === undefined) return sendJSON(context, 200, shownOnWorker(api, body, filters, context));
  // Those of the engine's own Swarm, which may run beside this cluster, cannot be used here, and may have the same names.
  const local = (body as EngineNetwork[]).filter(
    (network) => clusterNetworkID(network) === undefined && network.Scope !== 'swarm',
  );
  sendJSON(context, 200, [...local, ...(await listClusterNetworks(manager, filters, context))]);
}

/** The engine's answer. On a manager, which has an answer without it, undefined if it hangs: the response gets a warning. */
async function listEngineNetworks(api: Api, context: RequestContext, isManager: boolean) {
  const { version, keepAlive, watch } = api.engines.local;
  const ask = async () => {
    let target = await engineRequestTarget(context, version);
    // To the engine, a network of the cluster has another ID, driver and scope.
    for (const name of isManager ? [] : ['id', 'driver', 'scope']) target = await changeFilter(target, name, () => []);
    return getJSON(keepAlive, target, lookup_ms_max);
  };
  try {
    return await watch.waitFor(ask(), isManager ? patience_ms.partial : patience_ms.usual);
  } catch (thrown) {
    if (!isManager || !(thrown instanceof EngineSilence)) throw thrown;
    context.response.setHeader('Warning', `199 - "local networks are missing: ${thrown.message}"`);
    return undefined;
  }
}

/** The engine's networks, with those of the cluster in place of their bridges. */
function shownOnWorker(
  api: Api,
  networks: EngineNetwork[],
  filters: Filters,
  { minor }: RequestContext,
): EngineNetwork[] {
  const shown = networks.map((network): EngineNetwork => {
    const ofCluster = api.backend.containerNetworks()?.find(clusterNetworkID(network) ?? '');
    return ofCluster === undefined ? network : networkToJSON(ofCluster, minor);
  });
  return shown.filter(
    ({ Id, Driver, Scope }, at) =>
      shown.findIndex((one) => one.Id === Id) === at && // it has a bridge for each of its segments
      filters.matchesSubstring('id', String(Id)) &&
      filters.matches('driver', String(Driver)) &&
      filters.matches('scope', String(Scope)),
  );
}

async function listClusterNetworks(
  manager: ManagerBackend,
  filters: Filters,
  { minor }: RequestContext,
): Promise<Record<string, unknown>[]> {
  const view = await manager.read();
  const all = wholeView(view); // a network that only other stacks use is in use
  const found = [...view.list('Network')].filter((network) => matches(network, filters, all));
  return found.map((network) => networkToJSON(network, minor));
}

/** The cluster's id for an engine network that is the bridge of a cluster network. */
function clusterNetworkID({ Labels }: EngineNetwork): string | undefined {
  return Labels?.[networkLabel];
}

function matches(network: Network, filters: Filters, view: View): boolean {
  const [dangling] = filters.get('dangling');
  return (
    filters.matchesSubstring('name', network.Spec?.Name ?? '') &&
    filters.matchesSubstring('id', network.ID) &&
    filters.matches('driver', driverOf(network)) &&
    filters.matches('scope', 'swarm') &&
    filters.matches('type', 'custom') &&
    filters.matchesAttributes('label', network.Spec?.Labels ?? {}) &&
    (dangling === undefined || /^(1|t|true)$/i.test(dangling) === !isNetworkInUse(network, view))
  );
}

async function inspect(api: Api, context: RequestContext): Promise<void> {
  const scope = context.query.get('scope');
  const predefined = scope === 'swarm' && api.backend.manager() && predefinedNetworkJSON(context.params.id!);
  if (predefined) return sendJSON(context, 200, predefined);
  const found = scope === 'local' ? undefined : await findClusterNetwork(api, context);
  if (found === undefined) return inspectLocal(api, context);
  const { network, view } = found;
  const local = context.caller.stack === '' ? await localFieldsOf(api, network) : undefined;
  const shown = { ...networkToJSON(network, context.minor), ...local };
  if (booleanParameter(context, 'verbose'))
    return sendJSON(context, 200, { ...shown, ...verboseNetworkJSON(network, view) });
  // As Docker: a node that has the network knows who else does. Clients that only look whether there is one ask for the scope.
  const isHere = local !== undefined && scope !== 'swarm' && !isPerNode(network);
  sendJSON(context, 200, isHere ? { ...shown, Peers: verboseNetworkJSON(network, view).Peers } : shown);
}

/** A network as a node knows it that is no manager: one of the cluster while it is there, and all that are the engine's own. */
async function inspectLocal(api: Api, context: RequestContext): Promise<void> {
  const network = api.backend.manager() ? undefined : api.backend.containerNetworks()?.find(context.params.id!);
  const local = network && (await localFieldsOf(api, network));
  if (network === undefined || local === undefined) return proxyRequest(api, context, api.engines.local);
  sendJSON(context, 200, { ...networkToJSON(network, context.minor), ...local });
}

/**
 * What this node's engine knows of the network: its containers there, and the settings that a per-node network has on this node. Undefined if the engine
 * does not have the network or does not respond.
 */
async function localFieldsOf(api: Api, network: Network): Promise<object | undefined> {
  try {
    const { keepAlive: kept, watch } = api.engines.local;
    const filters = encodeURIComponent(JSON.stringify({ label: [`${networkLabel}=${network.ID}`] }));
    const { body } = await watch.waitFor(getJSON(kept, `/networks?filters=${filters}`), patience_ms.partial);
    const ids = (Array.isArray(body) ? (body as EngineNetwork[]) : []).map(({ Id }) => Id);
    const bridges = ids.filter((id) => typeof id === 'string'); // one a segment
    const answers = await Promise.all(bridges.map((id) => getJSON(kept, `/networks/${encodeURIComponent(id)}`)));
    const shown = answers.flatMap((answer) => (answer.body as EngineNetwork).Containers ?? []);
    if (shown.length === 0) return undefined;
    const { EnableIPv6, IPAM, Options } = answers[0]!.body as Record<string, unknown>;
    return { Containers: Object.assign({}, ...shown), ...(isPerNode(network) && { EnableIPv6, IPAM, Options }) };
  } catch {
    return undefined;
  }
}

async function remove(api: Api, context: RequestContext): Promise<void> {
  const found = await findClusterNetwork(api, context);
  if (found === undefined) return proxyRequest(api, context, api.engines.local);
  await awaitNetworkRelease(api, found.manager, found.network, context);
  await propose(api, found.manager, [{ Action: 'remove', Kind: 'Network', ID: found.network.ID }]);
  sendEmpty(context, 204);
}

/** Finds a cluster network as Docker does: by full id, name, or id prefix. Undefined if the reference is for the engine. */
async function findClusterNetwork(
  api: Api,
  context: RequestContext,
): Promise<{ manager: ManagerBackend; view: View; network: Network } | undefined> {
  const manager = api.backend.manager();
  if (manager === undefined) return undefined;
  const view = await manager.read();
  const reference = context.params.id!;
  const exact = view.get('Network', reference) ?? view.byName('Network', reference);
  if (exact !== undefined) return { manager, view, network: exact };
  const [network, another] = [...view.list('Network')].filter(({ ID }) => ID.startsWith(reference));
  return network === undefined || another !== undefined ? undefined : { manager, view, network };
}
