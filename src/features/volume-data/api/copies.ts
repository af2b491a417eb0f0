import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendJSON, sendWarnings } from '../../../api/http/response.js';
import { propose } from '../../../api/objects/propose.js';
import { describeCopy } from '../../../api/volumes/volume-copies.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { nodeNameByID } from '../../../model/node/node-names.js';

export async function listCopies(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  const Copies = [...view.list('VolumeCopy')].map((copy) => describeCopy(view, copy));
  sendJSON(context, 200, toJSON('VolumeCopyList', { Copies }));
}

/** Has its node remove an old copy, with all volumes in it. */
export async function discardCopy(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const id = context.params.id!;
  await retryOnConflict(async () => {
    const view = await manager.read();
    const copy = view.get('VolumeCopy', id);
    if (copy === undefined) throw new ShoalError('not-found', `copy ${id} not found`);
    if (copy.Purpose === 'incoming' && !copy.IsDiscarded) {
      throw new ShoalError(
        'failed-precondition',
        `a move is filling this copy: end it by "shoal volume move --cancel ${copy.Volumes[0]?.Name}"`,
      );
    }
    if (!copy.IsDiscarded)
      await propose(api, manager, [updateIfUnchanged('VolumeCopy', { ...copy, IsDiscarded: true })]);
    const node = nodeNameByID(view, copy.NodeID);
    const isUp = view.get('Node', copy.NodeID)?.Status?.State === 'ready';
    sendWarnings(context, [
      ...(isUp ? [] : [`${node} is down, and removes the copy when it is back`]),
      ...(copy.Error === '' ? [] : [`${node} cannot remove the copy until this is mended: ${copy.Error}`]),
    ]);
  });
}
