import { JSONBody, readJSON } from '../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendJSON } from '../../../api/http/response.js';
import { isDryRun } from '../../../api/objects/dry-run.js';
import { propose } from '../../../api/objects/propose.js';
import { resolveVolume } from '../../../api/volumes/volumes.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { changesUnderWay, isUnderWay } from '../../../manager/volumes/changes.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import type { Node, Volume, VolumeChange } from '../../../model/types.js';
import { copyLabel, volumeNamesOf } from '../../../model/volume/copies.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { currentVolumes } from '../backups/api/requests.js';
import { planMove } from '../changes/plan-move.js';
import { creationOfChange } from '../changes/steps.js';
import { volumeNameFor } from '../mounts/resolve-names.js';
import { isBeyondCancelling, wordsOf } from '../move-words.js';
import { cancelCommand } from './cancel-command.js';
import { describeMove } from './describe-move.js';
import { rateOfRequest, withSizes } from './move-requests.js';
import { authorizeCancellation, planWithinStacks } from './move-rights.js';
import { resolveSource, resolveTarget } from './resolve-nodes.js';

/** Answers 201 with a new move, and 200 with one that is under way already: so a request whose answer was lost can be sent again. */
export async function startMove(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = new JSONBody((await readJSON(api, context)) ?? {});
  const [target, rate] = [body.string('Node'), rateOfRequest(body)];
  await retryOnConflict(async () => {
    const view = await manager.read();
    const [from, to] = [
      resolveSource(view, context.query.get('node'), context.params.id!),
      resolveTarget(view, target),
    ];
    const volume = volumeToMove(view, volumeNameFor(view, context.params.id!), from);
    if (volume.Description?.Labels[copyLabel] !== undefined)
      throw new ShoalError('failed-precondition', `${nameOfVolume(volume)} is part of a copy, which cannot be moved`);
    const running = moveUnderWay(view, volume, to);
    const change =
      running ??
      planWithinStacks(context.caller, view, volume, (all) =>
        planMove(all, { volume, to, rate }, api.clock.now(), api.random),
      );
    const isNew = running === undefined && !isDryRun(context);
    if (isNew) await propose(api, manager, creationOfChange(view, change));
    const move = describeMove(view, change);
    const [shown] = isDryRun(context) ? await withSizes(api, context, view, [move]) : [move];
    sendJSON(context, isNew ? 201 : 200, toJSON('VolumeMove', shown!));
  });
}

/** Of several with the name, those do not count that are known to have no current data, such as the one that a move has created. */
function volumeToMove(view: View, reference: string, from: Node | undefined): Volume {
  const current = from === undefined ? currentVolumes(view, reference).filter(({ IsMissing }) => !IsMissing) : [];
  return current.length === 1 ? current[0]! : resolveVolume(view, reference, from);
}

/** Throws `conflict` if it goes to another node, is being cancelled, or is no move. */
function moveUnderWay(view: View, volume: Volume, to: Node | undefined): VolumeChange | undefined {
  const reference = nameOfVolume(volume);
  const change = changesUnderWay(view).find(
    (one) => one.FromNodeID === volume.NodeID && volumeNamesOf(one).includes(reference),
  );
  if (change === undefined) return undefined;
  const { noun } = wordsOf(change);
  if (change.IsCancelled) throw new ShoalError('conflict', `the last ${noun} of ${reference} is still being cancelled`);
  if (change.Kind === 'move' && (to === undefined || to.ID === change.ToNodeID)) return change;
  const target = nodeNameByID(view, change.ToNodeID);
  const state =
    change.Kind === 'move'
      ? `${reference} is already moving to ${target}`
      : `a ${noun} of ${reference} on ${target} is in progress`;
  throw new ShoalError(
    'conflict',
    `${state}: wait for it to finish, or cancel it with "${cancelCommand(view, change, reference)}"`,
  );
}

export async function listMoves(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  const Moves = [...view.list('VolumeChange')].map((change) => describeMove(view, change));
  sendJSON(context, 200, toJSON('VolumeMoveList', { Moves }));
}

export async function inspectMove(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  sendJSON(context, 200, toJSON('VolumeMove', describeMove(view, changeByID(view, context.params.id!))));
}

/** Answers with the move, which may have ended before, and may still end as `done`. */
export async function cancelMove(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  await retryOnConflict(async () => {
    const view = await manager.read();
    const change = changeByID(view, context.params.id!);
    const cancelled = isUnderWay(change) && !change.IsCancelled ? { ...change, IsCancelled: true } : undefined;
    if (cancelled && isBeyondCancelling(change)) {
      const what = `${wordsOf(change).noun} of ${volumeNamesOf(change).join(', ')}`;
      throw new ShoalError(
        'failed-precondition',
        `it is too late to cancel the ${what}: the data is being put in place`,
      );
    }
    if (cancelled) authorizeCancellation(context.caller, view, change);
    if (cancelled) await propose(api, manager, [updateIfUnchanged('VolumeChange', cancelled)]);
    sendJSON(context, 200, toJSON('VolumeMove', describeMove(view, cancelled ?? change)));
  });
}

function changeByID(view: View, id: string): VolumeChange {
  const change = view.get('VolumeChange', id);
  if (change === undefined) throw new ShoalError('not-found', `move ${id} not found`);
  return change;
}
