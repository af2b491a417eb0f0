import { JSONBody, readRequiredJSON } from '../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../api/http/request-context.js';
import { sendEmpty, sendJSON } from '../../api/http/response.js';
import type { Route } from '../../api/http/router.js';
import { propose } from '../../api/objects/propose.js';
import { retryOnConflict } from '../../manager/replicated-store/optimistic-updates.js';
import { ShoalError } from '../../model/errors.js';
import { featureLevelOf, shoalVersionOf, supportedLevelOf } from '../../model/feature-level.js';
import { valuesOf } from '../../model/generated/unions.js';
import { nodeDisplayName, nodeNameByID } from '../../model/node/node-names.js';
import type { OperationInit, UpgradeState } from '../../model/types.js';
import { checkNoControlCharacters, checkOneOf, fail } from '../../model/validate/check.js';
import type { View } from '../../store/view.js';
import {
  isRunAlive,
  type KnownNode,
  runLife_ms,
  type UpgradeOverview,
  upgradeID,
  versionsOfNodes,
} from './run/stored-run.js';

export const upgradeRunRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/upgrade', access: 'admins', handle: showOverview },
  { method: 'POST', pattern: '/shoal/upgrade/runs/{id}', access: 'admins', handle: recordRun },
  { method: 'DELETE', pattern: '/shoal/upgrade/runs/{id}', access: 'admins', handle: removeRun },
];

const word_max = 64;
const cause_max = 2_000;
const count_max = 2 ** 32 - 1;

async function showOverview(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read();
  const members = manager.managers();
  // The entry that a machine has left behind when it joined again is no node, unless it still counts for the quorum or the feature level.
  const nodes = [...view.list('Node')].filter(
    ({ ID, SuccessorID, Spec }) => !SuccessorID || members.has(ID) || Spec?.Role === 'manager',
  );
  const runID = context.query.get('run') ?? '';
  const run = view.get('ClusterUpgrade', upgradeID);
  const overview: UpgradeOverview = {
    NodeID: api.backend.local().nodeID,
    FeatureLevel: featureLevelOf(view.cluster()),
    Nodes: nodes.map((node): KnownNode => {
      const member = members.get(node.ID);
      return {
        ID: node.ID,
        Name: nodeDisplayName(node),
        IsManager: node.Spec?.Role === 'manager',
        IsLeader: member?.leader ?? false,
        Vote: member === undefined ? 'none' : member.reachable ? 'reachable' : 'unreachable',
        IsDown: node.Status?.State === 'down',
        Version: shoalVersionOf(node),
        FeatureLevel: supportedLevelOf(node),
      };
    }),
    Busy: otherRun(view, runID, api.clock.now()) ?? '',
    ...(run && run.RunID !== runID && { Stopped: { ToVersion: run.ToVersion, NodeID: run.NodeID } }),
  };
  sendJSON(context, 200, overview);
}

/** Why the run with this id must not go on. */
function otherRun(view: View, runID: string, now_ms: number): string | undefined {
  const run = view.get('ClusterUpgrade', upgradeID);
  if (run === undefined || run.RunID === runID || !isRunAlive(run, now_ms)) return undefined;
  const seconds = Math.ceil((Date.parse(run.ExpiresAt) - now_ms) / 1000);
  return `an upgrade to ${run.ToVersion} is already running, from ${nodeNameByID(view, run.FromNodeID)}: wait for it to finish. If that command was killed, repeat this one in ${seconds} s`;
}

/** Begins a run, renews it, or says how it has stopped. */
async function recordRun(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = new JSONBody(await readRequiredJSON(api, context));
  const told = {
    RunID: checkedWord('the id of the run', context.params.id!),
    ToVersion: checkedWord('ToVersion', body.string('ToVersion')),
    State: body.string('State') as UpgradeState,
    NodeID: body.string('NodeID') && checkedWord('NodeID', body.string('NodeID')),
    Cause: body.string('Cause').slice(-cause_max),
    NodesDone: body.integer('NodesDone', 0, count_max),
    Nodes: body.integer('Nodes', 0, count_max),
  };
  checkOneOf('State', told.State, valuesOf.UpgradeState);
  await retryOnConflict(async () => {
    const view = await manager.read();
    const now_ms = api.clock.now();
    const refusal = otherRun(view, told.RunID, now_ms);
    if (refusal !== undefined) throw new ShoalError('conflict', refusal);
    const ExpiresAt = told.State === 'running' ? new Date(now_ms + runLife_ms).toISOString() : '';
    const Versions = versionsOfNodes(view.list('Node'));
    const ClusterUpgrade = { ...told, ID: upgradeID, FromNodeID: api.backend.local().nodeID, ExpiresAt, Versions };
    const stored = view.get('ClusterUpgrade', upgradeID);
    const operation: OperationInit = stored
      ? { Action: 'update', ID: upgradeID, ExpectedVersion: stored.Version?.Index ?? 0, ClusterUpgrade }
      : { Action: 'create', ClusterUpgrade };
    await propose(api, manager, [operation]);
  });
  sendEmpty(context, 204);
}

function checkedWord(where: string, word: string): string {
  if (word === '' || word.length > word_max) fail(where, `must have 1 to ${word_max} characters`);
  checkNoControlCharacters(where, word);
  return word;
}

/** The run has come to its end. That of another command stays. */
async function removeRun(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  await retryOnConflict(async () => {
    const run = (await manager.read()).get('ClusterUpgrade', upgradeID);
    if (run === undefined || run.RunID !== context.params.id) return;
    const ExpectedVersion = run.Version?.Index ?? 0;
    await propose(api, manager, [{ Action: 'remove', Kind: 'ClusterUpgrade', ID: upgradeID, ExpectedVersion }]);
  });
  sendEmpty(context, 204);
}
