import type { Notification } from '../../../model/types.js';
import type { MessageContent } from './content.js';
import { clusterTitle, notificationSummary, notificationText } from './plain-text.js';

/** ntfy makes an attachment of 4,096 bytes or more, and the push services of phones cut off sooner. */
const message_bytes_max = 3_000;

/** The address names the topic. The message is plain text, since it does not ask for Markdown. */
export function ntfyContent(notification: Notification): MessageContent {
  const { ID, IsTest, Begun, Deployments } = notification;
  const title = `Shoal ${clusterTitle(notification)}: ${notificationSummary(notification)}`;
  const hasError =
    Begun.some(({ Severity }) => Severity === 'error') || Deployments.some(({ State }) => State === 'failed');
  const hasWarning = Begun.length > 0 || Deployments.some(({ State }) => State !== 'succeeded');
  const emoji = hasError ? 'rotating_light' : hasWarning ? 'warning' : IsTest ? 'bell' : 'white_check_mark';
  return {
    method: 'POST',
    headers: {
      'content-type': 'text/plain; charset=utf-8',
      'x-title': asHeader(title),
      'x-priority': hasError ? 'high' : 'default',
      'x-tags': emoji,
      'x-sequence-id': ID, // a message that is repeated replaces its first copy
    },
    body: notificationText(notification, message_bytes_max),
  };
}

/** RFC 2047, also for what ntfy would take for that and decode, which could give a line break. */
function asHeader(text: string): string {
  return /[^ -~]|=\?/.test(text) ? `=?UTF-8?B?${Buffer.from(text).toString('base64')}?=` : text;
}
