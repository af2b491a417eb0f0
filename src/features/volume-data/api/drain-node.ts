import { JSONBody, readJSON } from '../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendJSON } from '../../../api/http/response.js';
import { isDryRun } from '../../../api/objects/dry-run.js';
import { propose } from '../../../api/objects/propose.js';
import { resolveReference } from '../../../api/objects/resolve-reference.js';
import { reviewChange } from '../../../api/objects/review-change.js';
import { copyWarningsOfDrain } from '../../../api/volumes/copy-warnings.js';
import { previewChange, previewNodesOf } from '../../../manager/dry-run/preview.js';
import { specChanges } from '../../../manager/dry-run/spec-changes.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { changesUnderWay, isUnderWay } from '../../../manager/volumes/changes.js';
import { withHostPaths } from '../../../manager/volumes/shown-text.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { nodeDisplayName, nodeNameByID, nodeReference } from '../../../model/node/node-names.js';
import type { KeptVolumes, Node, OperationInit, PreviewTask, VolumeChange } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import type { View } from '../../../store/view.js';
import { replicaName } from '../changes/group.js';
import { planDrain } from '../changes/plan-move.js';
import { creationOfChange } from '../changes/steps.js';
import { projectHostPaths } from '../mounts/project-directories.js';
import { wordsOf } from '../move-words.js';
import { describeMove } from './describe-move.js';
import { rateOfRequest, withSizes } from './move-requests.js';

interface DrainPlan {
  /** All that take volumes away from the node. */
  changes: VolumeChange[];
  kept: KeptVolumes[];
  operations: OperationInit[];
}

/** Drains a node and begins its moves in one transaction: a drain alone would stop the tasks with volumes at once. */
export async function drainWithVolumes(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = new JSONBody((await readJSON(api, context)) ?? {});
  const [keepsData, rate, avoid] = [body.boolean('KeepData'), rateOfRequest(body), body.strings('Avoid')];
  const plan = async () => {
    const view = await manager.read();
    const node = resolveReference(view, 'Node', context.params.id!);
    const Spec = { ...node.Spec!, Availability: 'drain' as const };
    const drain = updateIfUnchanged('Node', { ...node, Spec });
    const found = keepsData ? planKeeping(view, node) : planMoving(api, view, node, rate, avoid);
    const review = reviewChange(api, context, view, [drain, ...found.operations], { movesVolumes: !keepsData });
    return { view, node, Spec, drain, review, ...found };
  };
  let planned = await plan();
  const { view, node, Spec, drain, operations } = planned;
  const Warnings = [...planned.review.warnings, ...copyWarningsOfDrain(view, node)];
  // Without the moves: no node of the simulation would do their work.
  const found = await previewChange(view, [drain, ...(keepsData ? operations : [])], api.clock.now(), api.random);
  if (!isDryRun(context)) {
    await retryOnConflict(async () => {
      planned = await plan();
      await propose(api, manager, planned.review.operations);
    });
  }
  const Tasks = found.Tasks.map((task) => withMove(view, task, planned.changes));
  const Preview = {
    ...found,
    Changes: specChanges('NodeSpec', node.Spec, Spec),
    Tasks,
    Nodes: previewNodesOf(Tasks),
    Warnings: [...Warnings, ...found.Warnings],
  };
  const moves = planned.changes.map((change) => describeMove(view, change));
  const Moves = isDryRun(context) ? await withSizes(api, context, view, moves) : moves;
  sendJSON(context, 200, toJSON('NodeDrain', { Moves, Kept: planned.kept, Preview }));
}

const changesFrom = (view: View, { ID }: Node) =>
  [...view.list('VolumeChange')].filter(({ FromNodeID }) => FromNodeID === ID);

/** Volumes that cannot leave stay, and their tasks wait. But it throws rather than stop one that a failed move has left running. */
function planMoving(api: Api, view: View, node: Node, rate: number, avoid: readonly string[]): DrainPlan {
  const avoided = avoid.map((reference) => resolveReference(view, 'Node', reference).ID);
  const { moves, refused } = planDrain(view, node, rate, api.clock.now(), api.random, avoided);
  const name = nodeDisplayName(node);
  const deferred = changesFrom(view, node).flatMap((change) => (change.DefersDrain ? volumeNamesOf(change) : []));
  const obstacles = refused.filter(({ volumes }) => volumes.some((one) => deferred.includes(one)));
  const running = changesFrom(view, node).filter(isUnderWay);
  const arriving = changesUnderWay(view).find((one) => one.Kind !== 'move' && one.ToNodeID === node.ID);
  if (arriving !== undefined) {
    const what = `${wordsOf(arriving).noun} of ${volumeNamesOf(arriving).join(', ')}`;
    throw new ShoalError('conflict', `a ${what} on ${name} is in progress: wait for it to finish, or cancel it`);
  }
  if (running.some(({ IsCancelled }) => IsCancelled))
    throw new ShoalError('conflict', `a move from ${name} is still being cancelled: try again in a moment`);
  if (obstacles.length > 0) {
    const lines = obstacles.map(({ volumes, reason }) => `\n  ${volumes.join(', ')}: ${reason}`);
    throw new ShoalError(
      'failed-precondition',
      `these volumes still cannot leave ${name}, and their tasks keep running:${lines.join('')}\nTo stop them, and let them wait for the node: shoal node drain --keep-data ${nodeReference(view, node)}`,
    );
  }
  return {
    changes: [...running, ...moves],
    kept: refused.map(({ volumes, reason }) => ({
      Volumes: volumes,
      HostPaths: projectHostPaths(view, volumes),
      Reason: reason,
    })),
    operations: moves.flatMap((change) => creationOfChange(view, change)),
  };
}

/** Cancels the moves whose tasks would run on, and lets those of failed ones stop. */
function planKeeping(view: View, node: Node): DrainPlan {
  const ended = changesFrom(view, node)
    .filter(({ DefersDrain }) => DefersDrain)
    .map((change) => ({
      ...change,
      DefersDrain: false,
      IsCancelled: change.IsCancelled || (change.Kind === 'move' && isUnderWay(change)),
    }));
  return { changes: [], kept: [], operations: ended.map((change) => updateIfUnchanged('VolumeChange', change)) };
}

/** The row of a task that would wait for its node, if it goes along with its volumes instead. */
function withMove(view: View, task: PreviewTask, changes: readonly VolumeChange[]): PreviewTask {
  const change = changes.find(({ Uses }) => Uses.some((use) => task.Name === replicaName(use)));
  if (change === undefined) return task;
  const { FromNodeID, ToNodeID } = change;
  return {
    ...task,
    Action: 'replace',
    FromNodeID,
    FromNode: nodeNameByID(view, FromNodeID),
    ToNodeID,
    ToNode: nodeNameByID(view, ToNodeID),
    Order: 'stop-first',
    Reason: `with ${withHostPaths(view, volumeNamesOf(change).join(', '))}`,
    Reasons: [],
  };
}
