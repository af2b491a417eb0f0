import { toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { isActive, isSchedulable } from '../../model/node/availability.js';
import { builderLabel } from '../../model/node/builders.js';
import { constraintMatcher } from '../../model/node/constraints.js';
import { abbreviatedList, nodeDisplayName } from '../../model/node/node-names.js';
import { architectureOf } from '../../model/node/platforms.js';
import { tryParseJSON } from '../../model/text.js';
import type { Builder, Node } from '../../model/types.js';
import { fail } from '../../model/validate/check.js';
import type { View } from '../../store/view.js';
import type { EngineConnections } from '../engine/engine-router.js';
import { type Api, type RequestContext, requireManager } from '../http/request-context.js';
import { sendJSON } from '../http/response.js';
import type { Route } from '../http/router.js';

export const builderRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/builders', access: 'operators', handle: listBuilders },
];

/** Without its variant, which nodes do not report. */
const architectureIn = (platform: string) =>
  architectureOf(platform.split('/')[1] ?? platform).replace(/^armv.*/, 'arm');
const platformOf = ({ Description }: Node) => `linux/${architectureIn(Description?.Platform?.Architecture ?? '')}`;
const areAlike = (one: string, other: string) => architectureIn(one) === architectureIn(other);

/**
 * One node for each architecture: among those with the label, or else among all that take tasks. This node comes first, then managers, and the same
 * node is chosen each time, because it has the cache.
 */
function buildersOf(view: View, localID: string): Node[] {
  const nodes = [...view.list('Node')];
  const labelled = nodes.filter(({ Spec }) => builderLabel.read(Spec?.Labels));
  const candidates =
    labelled.length > 0
      ? labelled.filter(({ Status }) => Status?.State === 'ready')
      : nodes.filter((node) => node.ID === localID || isSchedulable(node));
  if (candidates.length === 0) {
    const names = labelled.map(nodeDisplayName);
    const command = `shoal node update --label-rm ${builderLabel.name} ${names[0]}`;
    throw new ShoalError(
      'unavailable',
      `the nodes that run builds are down: ${abbreviatedList(names)}. To build elsewhere, remove their label: ${command}`,
    );
  }
  const rank = ({ ID, Spec }: Node) => `${Number(ID !== localID)}${Number(Spec?.Role !== 'manager')}${ID}`;
  candidates.sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
  return Array.from(Map.groupBy(candidates, platformOf).values(), ([first]) => first!);
}

/** The engine of a builder; without `nodeID`, of the first. Throws `forbidden` for another node. */
export async function engineOfBuilder(api: Api, nodeID: string | undefined): Promise<EngineConnections> {
  const builder = buildersOf(requireManager(api).view, api.backend.local().nodeID).find(
    ({ ID }) => ID === (nodeID ?? ID),
  );
  if (builder === undefined) throw new ShoalError('forbidden', `node ${nodeID} does not run builds`);
  return api.engines.engineOf(builder.ID);
}

/** A builder for each platform on which a service can run. Only if none has such a platform, the first one must emulate it. */
async function listBuilders(api: Api, context: RequestContext): Promise<void> {
  const [view, localID] = [await requireManager(api).read(), api.backend.local().nodeID];
  const asked = context.query.get('platforms')?.split(',').filter(Boolean) ?? [];
  const constraints = tryParseJSON(context.query.get('constraints') ?? '[]');
  if (!Array.isArray(constraints)) return fail('constraints', 'must be a JSON array');
  const running = [...view.list('Node')]
    .filter(isActive)
    .filter(constraintMatcher(constraints.map(String)))
    .map(platformOf);
  const wanted = asked.length > 0 ? asked.filter((one) => running.some((other) => areAlike(one, other))) : running;
  const builders = buildersOf(view, localID);
  const describe = (node: Node, Platform: string): Builder => ({
    NodeID: node.ID,
    Name: nodeDisplayName(node),
    IsLocal: node.ID === localID,
    Platform,
  });
  const native = builders.flatMap((node) => {
    const platform = wanted.find((one) => areAlike(one, platformOf(node)));
    return platform ? describe(node, asked.length > 0 ? platform : '') : [];
  });
  const chosen = native.length > 0 ? native : [describe(builders[0]!, wanted[0] ?? asked[0] ?? '')];
  sendJSON(
    context,
    200,
    chosen.map((one) => toJSON('Builder', one)),
  );
}
