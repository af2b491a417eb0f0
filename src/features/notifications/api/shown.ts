// What the API says of receivers. Nothing here may give away an address, a token or a key.
import { type Api, requireManager } from '../../../api/http/request-context.js';
import { filledBoard, managerFacts } from '../../../api/system/status.js';
import { complete } from '../../../model/encoding/codec.js';
import type { Notification, Receiver, ReceiverInfo, ReceiverSpec, ShownRequest } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { newMessageHeader } from '../delivery/next-message.js';
import { flattened } from '../formats/plain-text.js';
import { receiverRequest } from '../formats/request.js';
import { isMuted } from '../muted.js';

export function receiverInfo(view: View, receiver: Pick<Receiver, 'ID' | 'CreatedAt' | 'Spec'>): ReceiverInfo {
  const { Name, Format, URL: address, Token, RootsPEM, Severity, Interval, IncludesLogs } = receiver.Spec!;
  const { DeliveredAt, FailingSince, Err, Pending, Problems } =
    view.get('Delivery', receiver.ID) ?? complete('Delivery', {});
  return {
    ID: receiver.ID,
    CreatedAt: receiver.CreatedAt,
    Name,
    Format,
    Server: new URL(address).origin,
    HasToken: Token !== '',
    RootsPEM,
    Severity,
    Interval,
    IncludesLogs,
    IncludesDeployments: receiver.Spec!.IncludesDeployments,
    IncludesImageUpdates: receiver.Spec!.IncludesImageUpdates,
    State: FailingSince ? 'failing' : Pending ? 'sending' : DeliveredAt ? 'ok' : 'new',
    DeliveredAt,
    FailingSince,
    Err,
    OpenProblems: Problems.filter(({ Problem }) => !Problem?.Until).length,
  };
}

export function testNotification({ clock, random }: Api, view: View): Notification {
  return complete('Notification', { ...newMessageHeader(view, clock.now(), random), IsTest: true });
}

/** The request of a test message, for a dry run. */
export function shownTestRequest(api: Api, view: View, spec: ReceiverSpec): ShownRequest {
  const { method, headers, body = '' } = receiverRequest(spec, testNotification(api, view), api.clock.now());
  const Headers = { ...headers };
  if (Headers.authorization) Headers.authorization = 'Bearer …';
  if (Headers['webhook-signature']) Headers['webhook-signature'] = 'v1,…';
  return { Method: method, URL: `${new URL(spec.URL).origin}/…`, Headers, Body: body };
}

/** What a new receiver with these settings would be told of, if it lasts. */
export async function presentProblemsFor(api: Api, view: View, { Format, Severity }: ReceiverSpec): Promise<string[]> {
  if (Format === 'heartbeat') return [];
  const now_ms = api.clock.now();
  const board = await filledBoard(view, now_ms);
  return board
    .report(managerFacts(api.backend, requireManager(api), now_ms), now_ms)
    .Problems.filter((problem) => [Severity, 'error'].includes(problem.Severity) && !isMuted(view, problem))
    .map((problem) => `${problem.Severity.toUpperCase()}: ${flattened(problem.Message)}`);
}
