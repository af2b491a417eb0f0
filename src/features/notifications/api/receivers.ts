import { readRequiredJSON } from '../../../api/http/request-body.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendEmpty, sendJSON } from '../../../api/http/response.js';
import { isDryRun } from '../../../api/objects/dry-run.js';
import { propose } from '../../../api/objects/propose.js';
import { resolveReference } from '../../../api/objects/resolve-reference.js';
import { retryOnConflict, updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { timestamp } from '../../../model/async/clock.js';
import { fromJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { compareCodeUnits } from '../../../model/text.js';
import type { Receiver, ReceiverResult, ReceiverSettings } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { receiverSpecOf, receiverWarnings } from './receiver-spec.js';
import { presentProblemsFor, receiverInfo, shownTestRequest } from './shown.js';

/** Each stores the problems that it was told of. */
const receivers_max = 20;

export async function listReceivers(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  const receivers = [...view.list('Receiver')].map((receiver) => receiverInfo(view, receiver));
  receivers.sort((a, b) => compareCodeUnits(a.Name, b.Name));
  sendJSON(context, 200, receivers);
}

export async function inspectReceiver(api: Api, context: RequestContext): Promise<void> {
  const view = await requireManager(api).read();
  sendJSON(context, 200, receiverInfo(view, resolveReference(view, 'Receiver', context.params.id!)));
}

export async function createReceiver(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const given = fromJSON('ReceiverSettings', await readRequiredJSON(api, context));
  const view = await manager.read();
  const Spec = receiverSpecOf(given, undefined, api.random);
  if (view.byName('Receiver', Spec.Name)) throw new ShoalError('name-conflict', `receiver ${Spec.Name} already exists`);
  if (view.count('Receiver') >= receivers_max)
    throw new ShoalError('failed-precondition', `a cluster has ${receivers_max} receivers at most: remove one first`);
  const receiver = { ID: newID(api.random), CreatedAt: timestamp(api.clock), Spec };
  if (!isDryRun(context)) await propose(api, manager, [{ Action: 'create', ID: receiver.ID, Receiver: receiver }]);
  const result = await resultOf(api, context, view, receiver, { ...given, SigningKey: given.SigningKey ?? '' });
  sendJSON(context, isDryRun(context) ? 200 : 201, result);
}

export async function updateReceiver(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const given = fromJSON('ReceiverSettings', await readRequiredJSON(api, context));
  const result = await retryOnConflict(async () => {
    const view = await manager.read();
    const before = resolveReference(view, 'Receiver', context.params.id!);
    const receiver = { ...before, Spec: receiverSpecOf(given, before.Spec!, api.random) };
    if (!isDryRun(context)) await propose(api, manager, [updateIfUnchanged('Receiver', receiver)]);
    return resultOf(api, context, view, receiver, given);
  });
  sendJSON(context, 200, result);
}

/** The leader then removes what the receiver was told. */
export async function removeReceiver(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const view = await manager.read();
  const receiver = resolveReference(view, 'Receiver', context.params.id!);
  if (isDryRun(context)) return sendJSON(context, 200, { Receiver: receiverInfo(view, receiver) });
  await propose(api, manager, [{ Action: 'remove', Kind: 'Receiver', ID: receiver.ID, ToTrash: true }]);
  sendEmpty(context, 204);
}

/** The only answer with a secret: a key that nobody has yet. */
async function resultOf(
  api: Api,
  context: RequestContext,
  view: View,
  receiver: Pick<Receiver, 'ID' | 'CreatedAt' | 'Spec'>,
  given: ReceiverSettings,
): Promise<ReceiverResult> {
  const spec = receiver.Spec!;
  return {
    Receiver: receiverInfo(view, receiver),
    SigningKey: given.SigningKey === '' && !isDryRun(context) ? spec.SigningKey : '',
    Warnings: receiverWarnings(spec),
    Request: isDryRun(context) ? shownTestRequest(api, view, spec) : null,
    Problems: isDryRun(context) ? await presentProblemsFor(api, view, spec) : [],
  };
}
