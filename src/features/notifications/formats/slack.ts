import type { Notification } from '../../../model/types.js';
import type { MessageContent } from './content.js';
import { clusterTitle, notificationSummary, notificationText } from './plain-text.js';

/** With the headline it stays below Discord's 2,000 characters, the lowest limit of these chats. */
const problems_bytes_max = 1_700;
const zeroWidthSpace = '\u200b';

/**
 * Slack, Mattermost, Rocket.Chat and Discord read the same JSON with four dialects of Markdown, and share no way to escape a character. What they do
 * share is code, so all text of users stands in that.
 */
export function slackContent(notification: Notification): MessageContent {
  const headline = `Shoal \`${asCode(clusterTitle(notification)) || '?'}\`: ${notificationSummary(notification)}`;
  const text = `${headline}\n\`\`\`\n${notificationText(notification, problems_bytes_max, asCode)}\n\`\`\``;
  return {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    // Slack would find addresses and names even in code.
    body: JSON.stringify({ text, parse: 'none', link_names: false, unfurl_links: false, unfurl_media: false }),
  };
}

/**
 * Takes away what counts even in code: its end, `<!channel>` and `<address|words>`, which servers replace before they read Markdown, and `@name`.
 * `&lt;` would not do for `<`: only Slack turns it back in code. An image's digest stays fit for copying.
 */
function asCode(text: string): string {
  return text
    .replaceAll('`', "'")
    .replaceAll('<', '‹')
    .replaceAll('>', '›')
    .replace(/@(?!sha256:)|&(?=#?\w+;)|:(?=\/\/)/g, `$&${zeroWidthSpace}`);
}
