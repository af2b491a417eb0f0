/** Followed by the ID of a webhook. The proxy serves it for every hostname. */
export const webhookPath = '/.well-known/shoal/webhooks/';
