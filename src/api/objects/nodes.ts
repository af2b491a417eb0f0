import { specChanges } from '../../manager/dry-run/spec-changes.js';
import { imagesOfDrain } from '../../manager/images/spare-nodes.js';
import { waitsOnLoss } from '../../manager/volumes/lost-data.js';
import { complete } from '../../model/encoding/codec.js';
import { fromJSON, toJSON } from '../../model/encoding/message-json.js';
import { valuesOf } from '../../model/generated/unions.js';
import { labelWarnings } from '../../model/labels/label-warnings.js';
import { flappingOf } from '../../model/node/probation.js';
import type { Node, OperationInit } from '../../model/types.js';
import { validateNodeSpec } from '../../model/validate/node.js';
import type { View } from '../../store/view.js';
import type { ManagerBackend } from '../backend.js';
import { parseFilters } from '../http/filters.js';
import { readRequiredJSON } from '../http/request-body.js';
import {
  type Api,
  booleanParameter,
  type RequestContext,
  requireManager,
  versionParameter,
} from '../http/request-context.js';
import { sendJSON, sendJSONList, sendWarnings } from '../http/response.js';
import type { Route } from '../http/router.js';
import { copyWarningsOfDrain, copyWarningsOfRemoval, requireNoStandbyToPromote } from '../volumes/copy-warnings.js';
import { isDryRun, sendDryRun } from './dry-run.js';
import { outOfSequenceError, propose } from './propose.js';
import { resolveReference } from './resolve-reference.js';
import { reviewChange } from './review-change.js';

export const nodeRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/nodes', access: 'viewers', handle: list },
  { method: 'GET', pattern: '/nodes/{id}', access: 'viewers', handle: inspect },
  {
    method: 'POST',
    pattern: '/nodes/{id}/update',
    access: 'operatorsOfAll',
    handle: update,
    supportsDryRun: true,
    freesDisk: true,
  },
  { method: 'DELETE', pattern: '/nodes/{id}', access: 'admins', handle: remove },
];

async function list(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const filters = parseFilters(context, ['name', 'id', 'label', 'node.label', 'role', 'membership']);
  filters.checkOneOf('role', valuesOf.NodeRole);
  filters.checkOneOf('membership', ['accepted', 'pending']);
  const view = await manager.read();
  const found: Node[] = [];
  for (const node of view.list('Node')) {
    const hostname = node.Description?.Hostname ?? '';
    if (!filters.matchesPrefix('name', node.Spec?.Name || hostname) && !filters.matchesPrefix('name', hostname))
      continue;
    if (!filters.matchesPrefix('id', node.ID) || !filters.matches('role', node.Spec?.Role ?? '')) continue;
    if (!filters.matchesLabels('label', node.Description?.Engine?.Labels ?? {})) continue;
    if (!filters.matchesLabels('node.label', node.Spec?.Labels ?? {})) continue;
    if (!filters.matches('membership', 'accepted')) continue; // a node has its certificate or is not in the store
    found.push(node);
  }
  const managers = manager.managers();
  await sendJSONList(context, found, (node) => nodeToJSON(view, managers, node, api.clock.now()));
}

async function inspect(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read();
  const node = resolveReference(view, 'Node', context.params.id!);
  sendJSON(context, 200, nodeToJSON(view, manager.managers(), node, api.clock.now()));
}

/** A node with its place among the managers, which is Raft's to know. */
function nodeToJSON(
  view: View,
  managers: ReturnType<ManagerBackend['managers']>,
  node: Node,
  now_ms: number,
): Record<string, unknown> {
  const status = managers.get(node.ID);
  const ManagerStatus =
    status === undefined
      ? null
      : {
          Leader: status.leader,
          Reachability: status.reachable ? ('reachable' as const) : ('unreachable' as const),
          Addr: status.address,
        };
  const notes = [flappingOf(node, now_ms), imagesOfDrain(view, node)].filter((note) => note !== undefined);
  const Status = notes[0] && {
    ...node.Status!,
    Message: [node.Status!.Message, ...notes.map(({ text }) => text)].filter((text) => text !== '').join('; '),
    Reasons: [...node.Status!.Reasons, ...notes.flatMap(({ reasons }) => reasons)],
  };
  return toJSON('Node', { ...node, Status: Status ?? node.Status, ManagerStatus });
}

async function update(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = await readRequiredJSON(api, context);
  const given = fromJSON('NodeSpec', body, 'Spec');
  const spec = {
    ...given,
    Role: given.Role.toLowerCase(),
    Availability: given.Availability.toLowerCase(),
  } as typeof given; // Docker takes any case
  const version = versionParameter(context, 'node');
  validateNodeSpec(spec);
  const view = await manager.read();
  const node = resolveReference(view, 'Node', context.params.id!);
  if (node.Version?.Index !== version) throw outOfSequenceError();
  manager.checkRoleChange(node, spec.Role);
  if (spec.Role === 'worker' && !isDryRun(context)) await manager.uploads?.prepareDemotion(node);
  const after = complete('Node', { ...node, Spec: spec });
  const operation: OperationInit = { Action: 'update', ID: node.ID, ExpectedVersion: version, Node: after };
  const { operations, ...review } = reviewChange(api, context, view, [operation]);
  const warnings = [...labelWarnings('node', spec.Labels), ...review.warnings];
  if (isDryRun(context)) {
    if (spec.Availability === 'drain') warnings.push(...copyWarningsOfDrain(view, node));
    return sendDryRun(api, context, manager, [operation], specChanges('NodeSpec', node.Spec, spec), warnings);
  }
  await propose(api, manager, operations);
  sendWarnings(context, warnings);
}

async function remove(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read();
  const node = resolveReference(view, 'Node', context.params.id!);
  const isForced = booleanParameter(context, 'force');
  if (!isForced && node.Status?.State !== 'ready' && !waitsOnLoss(view)) requireNoStandbyToPromote(view, node);
  const { operations, warnings } = reviewChange(api, context, view, [{ Action: 'remove', Kind: 'Node', ID: node.ID }]);
  const Warnings = [...warnings, ...copyWarningsOfRemoval(view, node)];
  await manager.removeNode(node, isForced);
  // The removal is a transaction of its own, and has succeeded whatever becomes of this one.
  if (operations.length > 1)
    await propose(api, manager, operations.slice(1)).catch((error) =>
      api.log.warn('the data of a removed node was not recorded as lost', { node: node.ID, error }),
    );
  sendWarnings(context, Warnings);
}
