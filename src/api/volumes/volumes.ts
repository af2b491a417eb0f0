import { removedNodes } from '../../manager/volumes/removed-nodes.js';
import { Limiter } from '../../model/async/limiter.js';
import { toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { abbreviatedNodeList, nodeDisplayName } from '../../model/node/node-names.js';
import type { Node, Volume, VolumeList } from '../../model/types.js';
import { nameOfVolume } from '../../model/volume/storage.js';
import { type View, wholeView } from '../../store/view.js';
import { type Filters, parseFilters } from '../http/filters.js';
import { type Api, booleanParameter, type RequestContext, requireManager } from '../http/request-context.js';
import { sendJSON } from '../http/response.js';
import type { Route } from '../http/router.js';
import { resolveReference } from '../objects/resolve-reference.js';
import { type EngineUsage, readEngineUsage } from './engine-usage.js';
import { listedVolumesOf } from './volume-copies.js';
import { ClusterMounts, VolumesOfNode, volumeStates } from './volume-details.js';

// The volumes of all nodes. `/volumes` is the engine's own, and has those of this node.

export const volumeRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/volumes', access: 'viewers', handle: list },
  { method: 'GET', pattern: '/shoal/volumes/{id}', access: 'viewers', handle: inspect },
];

const concurrentEngines_max = 32;

async function list(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const filters = parseFilters(context, [
    'driver',
    'id',
    'label',
    'name',
    'names',
    'node',
    'service',
    'stack',
    'state',
  ]);
  filters.checkOneOf('state', [...volumeStates, 'differs']);
  const view = await manager.read();
  const nodes = filters.has('node')
    ? new Set(filters.get('node').map((reference) => resolveReference(view, 'Node', reference)))
    : new Set(view.list('Node'));
  const removed = filters.has('node') ? [] : removedNodes(view.list('Volume'));
  const found = [...nodes, ...removed]
    .flatMap(({ ID }) => listedVolumesOf(view, ID))
    .filter((one) => matches(filters, one));
  const { Volumes, Warnings } = await describe(api, context, view, found);
  const shown = Volumes.filter(
    ({ State, DiffersFor, Services }) =>
      (filters.matches('state', State) || (DiffersFor.length > 0 && filters.matches('state', 'differs'))) &&
      (!filters.has('service') || Services.some((name) => filters.matches('service', name))),
  );
  sendJSON(context, 200, toJSON('VolumeList', { Volumes: shown, Warnings }));
}

function matches(filters: Filters, { ID, Description, Owner }: Volume): boolean {
  const { Name = '', Driver = '', Labels = {} } = Description ?? {};
  return (
    filters.matchesPrefix('id', ID) &&
    filters.matchesSubstring('name', Name) &&
    filters.matches('names', Name) &&
    filters.matches('driver', Driver) &&
    filters.matches('stack', Owner?.Stack ?? '') &&
    filters.matchesLabels('label', Labels)
  );
}

async function inspect(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  const node = context.query.get('node') ? resolveReference(view, 'Node', context.query.get('node')!) : undefined;
  const { Volumes } = await describe(api, context, view, [resolveVolume(view, context.params.id!, node)]);
  sendJSON(context, 200, toJSON('VolumeDetails', Volumes[0]!));
}

/** By ID, else by name, else by the beginning of an ID. Throws `not-found`, or `invalid-argument` if that leaves several. */
export function resolveVolume(view: View, reference: string, node: Node | undefined): Volume {
  const nodeIDs = node ? [node.ID] : [...new Set([...wholeView(view).list('Volume')].map(({ NodeID }) => NodeID))];
  const all = nodeIDs.flatMap((id) => listedVolumesOf(view, id));
  const candidates = [
    all.filter(({ ID }) => ID === reference),
    all.filter((volume) => nameOfVolume(volume) === reference),
    all.filter(({ ID }) => ID.startsWith(reference)),
  ].find((some) => some.length > 0);
  if (candidates === undefined)
    throw new ShoalError('not-found', `volume ${reference} not found${node ? ` on ${nodeDisplayName(node)}` : ''}`);
  if (candidates.length === 1) return candidates[0]!;
  const nodes = abbreviatedNodeList(candidates.flatMap(({ NodeID }) => view.get('Node', NodeID) ?? []));
  throw new ShoalError(
    'invalid-argument',
    `volume ${reference} is ambiguous (${candidates.length} matches found, on ${nodes}): give its node or its ID`,
  );
}

/** Asks only the engines that have one of the volumes, and only with `?usage=true`. */
async function describe(api: Api, context: RequestContext, view: View, volumes: Volume[]): Promise<VolumeList> {
  const nodeIDs = new Set(volumes.map(({ NodeID }) => NodeID));
  const nodes = booleanParameter(context, 'usage') ? [...nodeIDs].flatMap((id) => view.get('Node', id) ?? []) : [];
  const usages = await usagesOf(api, context, nodes);
  const mounts = new ClusterMounts(wholeView(view));
  const describers = new Map(
    [...nodeIDs].map((id) => [id, new VolumesOfNode(view, context.caller, id, usages.get(id) ?? {}, mounts)]),
  );
  const failed = new Map<string, Node[]>();
  for (const node of nodes) {
    const failure = usages.get(node.ID)?.failure;
    if (failure !== undefined) failed.getOrInsert(failure, []).push(node);
  }
  return {
    Volumes: volumes.map((volume) => describers.get(volume.NodeID)!.describe(volume)),
    Warnings: [...failed].map(([failure, some]) => `sizes on ${abbreviatedNodeList(some)} are not known: ${failure}`),
  };
}

export async function usagesOf(
  api: Api,
  { closed }: RequestContext,
  nodes: readonly Node[],
): Promise<Map<string, EngineUsage>> {
  const manager = requireManager(api);
  const end_ms = api.clock.monotonic() + api.limits.volumeUsage_ms;
  const limiter = new Limiter(concurrentEngines_max);
  const usageOf = async (node: Node): Promise<EngineUsage> => {
    if (node.Status?.State !== 'ready') return { failure: 'the node is down' };
    const isLocal = node.ID === api.backend.local().nodeID;
    const connect = isLocal ? api.engines.local.connect : () => manager.nodes.connectEngineOf(node);
    return limiter.run(() => readEngineUsage(connect, api.clock, end_ms, closed));
  };
  return new Map(await Promise.all(nodes.map(async (node) => [node.ID, await usageOf(node)] as const)));
}
