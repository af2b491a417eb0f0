import type { Notification, ReceiverSpec } from '../../../model/types.js';
import type { WebRequest } from '../../../model/web-request.js';
import type { MessageContent } from './content.js';
import { ntfyContent } from './ntfy.js';
import { slackContent } from './slack.js';
import { webhookContent } from './webhook.js';
import { withoutLogs } from './without-logs.js';

/** Standard Webhooks recommends 15 to 30 s. */
export const attempt_ms_max = 15_000;
/** Nobody needs the answer, but a receiver that sends a whole page has still taken the message. */
const answer_bytes_max = 1 << 20;

/** One attempt's request. Without a notification it is a heartbeat's. */
export function receiverRequest(
  spec: ReceiverSpec,
  notification: Notification | undefined,
  now_ms: number,
): WebRequest {
  const content = contentOf(spec, notification, now_ms);
  return {
    ...content,
    url: spec.URL,
    headers: { ...content.headers, ...(spec.Token !== '' && { authorization: `Bearer ${spec.Token}` }) },
    rootsPEM: spec.RootsPEM === '' ? [] : [spec.RootsPEM],
    timeout_ms: attempt_ms_max,
    answer_bytes_max,
  };
}

function contentOf(spec: ReceiverSpec, notification: Notification | undefined, now_ms: number): MessageContent {
  // A cache on the way must not answer for the monitor.
  if (!notification || spec.Format === 'heartbeat') return { method: 'GET', headers: { 'cache-control': 'no-cache' } };
  // Logs may have been switched off while the message waited.
  const message = spec.IncludesLogs ? notification : withoutLogs(notification);
  if (spec.Format === 'slack') return slackContent(message);
  if (spec.Format === 'ntfy') return ntfyContent(message);
  return webhookContent(message, spec.SigningKey, now_ms);
}
