import { type Api, booleanParameter, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendJSON, sendWarnings } from '../../../api/http/response.js';
import { propose } from '../../../api/objects/propose.js';
import { describeCopy, hasLostSource } from '../../../api/volumes/volume-copies.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { changesUnderWay } from '../../../manager/volumes/changes.js';
import { shownText } from '../../../manager/volumes/shown-text.js';
import { isPromotable, isStandby } from '../../../manager/volumes/standby.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { joinedNames } from '../../../model/text.js';
import type { VolumeCopy } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { type View, wholeView } from '../../../store/view.js';
import { groupOfVolume } from '../changes/group.js';
import { awaitsNextTask, isOnReadyNode, mayBeTheLast } from '../changes/old-copies.js';
import { volumeDataLabels } from '../labels.js';
import { usersOfLeftover } from '../mounts/retire-volumes.js';
import { isBeyondCancelling, wordsOf } from '../move-words.js';
import { standbySettings } from '../standby/settings.js';
import { cancelCommand } from './cancel-command.js';

export async function listCopies(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  const Copies = [...view.list('VolumeCopy')].map((copy) => describeCopy(view, copy));
  sendJSON(context, 200, toJSON('VolumeCopyList', { Copies }));
}

/** Has its node remove a copy, with all volumes in it. One that may be all that is left of them needs `?force=true`. */
export async function discardCopy(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const [id, isForced] = [context.params.id!, booleanParameter(context, 'force')];
  await retryOnConflict(async () => {
    const view = await manager.read();
    const copy = view.get('VolumeCopy', id);
    if (copy === undefined) throw new ShoalError('not-found', `copy ${id} not found`);
    if (!copy.IsDiscarded) {
      const refusal = discardObstacle(wholeView(view), copy, isForced);
      if (refusal !== undefined) throw new ShoalError('failed-precondition', refusal);
      await propose(api, manager, [updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true })]);
    }
    sendWarnings(context, warningsOfDiscard(view, copy));
  });
}

/** Why the copy is needed now, or may be all that is left of data that nobody has removed. */
export function discardObstacle(view: View, copy: VolumeCopy, isForced = false): string | undefined {
  const change = changesUnderWay(view).find((one) => one.CopyID === copy.ID);
  if (change !== undefined) {
    const { noun } = wordsOf(change);
    if (isBeyondCancelling(change)) return `a ${noun} is putting this copy in place`;
    return `a ${noun} uses this copy: cancel it with "${cancelCommand(view, change, volumeNamesOf(change)[0]!)}"`;
  }
  if (copy.Purpose === 'staged') return 'a backup reads this copy, and removes it when it ends';
  const names = volumeNamesOf(copy);
  const [heir] = copy.Retired?.IsHeld ? usersOfLeftover(view, copy.NodeID, names[0]!) : [];
  if (heir) return `the next task of ${heir.ServiceName} is about to start with it`;
  if (!isForced && copy.Retired?.IsHeld && awaitsNextTask(view, copy))
    return `the next task of ${copy.Retired.ServiceName} on this node gets it back. To remove it anyway: shoal volume discard --force ${copy.ID}`;
  // Another replica may have a volume of the same name, which is no substitute.
  const isLost =
    copy.Purpose === 'standby'
      ? hasLostSource(view, copy)
      : mayBeTheLast(view, copy) || names.some((name) => view.volumeOn(copy.SourceNodeID, name)?.IsMissing);
  if (isForced || !isLost || !(isPromotable(copy) || copy.IsInPlace)) return undefined;
  return `this copy may be all that is left of ${joinedNames(names, 'and')}, as no node that is up has the current data. To continue from it: "shoal volume promote --copy ${copy.ID} ${names[0]}"; to remove it anyway: shoal volume discard --force ${copy.ID}`;
}

function isAskedFor(view: View, copy: VolumeCopy): boolean {
  const { uses } = groupOfVolume(view, copy.SourceNodeID, volumeNamesOf(copy)[0]!);
  return !hasLostSource(view, copy) && standbySettings(view, uses).copies > 0;
}

export function warningsOfDiscard(view: View, copy: VolumeCopy): string[] {
  const node = nodeNameByID(view, copy.NodeID);
  const isUp = isOnReadyNode(view, copy);
  const isFed = isStandby(copy);
  const error = isFed ? '' : shownText(view, copy.Error, copy);
  return [
    ...(isUp ? [] : [`${node} is down, and removes the copy when it is back`]),
    ...(error === '' ? [] : [`${node} cannot remove the copy until this error is fixed: ${error}`]),
    ...(isFed && isAskedFor(wholeView(view), copy)
      ? [
          `the standby copy will be created again, because the label ${volumeDataLabels.copies} of its service requires it`,
        ]
      : []),
  ];
}
