import { createHmac } from 'node:crypto';
import { isSameSecret } from '../../../model/same-secret.js';
import type { Reply } from './reply.js';

// A webhook only says that something may have changed, so its body is signed and discarded, never parsed.

/** Pushes with thousands of commits are larger, and are then found by polling. */
const body_bytes_max = 5 * 1024 ** 2;
const body_ms_max = 10_000;
/** Requests with a wrong signature count only against their sender. */
const rates = { client: { interval_ms: 1_000, burst: 30 }, webhook: { interval_ms: 2_000, burst: 10 } };

/** Checks the signatures of GitHub, Bitbucket, Forgejo, Gitea and GitLab. `fields`: the headers, by lower-case name. */
export class WebhookSignature {
  readonly #ofBody;
  /** Standard Webhooks, which GitLab uses with a signing token. */
  readonly #ofMessage;

  constructor(
    private readonly secret: string,
    private readonly fields: NodeJS.Dict<string | string[]>,
  ) {
    this.#ofBody = createHmac('sha256', secret);
    this.#ofMessage = createHmac('sha256', Buffer.from(secret.replace(/^whsec_/, ''), 'base64'));
    this.#ofMessage.update(`${fields['webhook-id']}.${fields['webhook-timestamp']}.`);
  }

  add(chunk: Buffer): void {
    this.#ofBody.update(chunk);
    this.#ofMessage.update(chunk);
  }

  /** Call it once, after the whole body. */
  verify(): boolean {
    const { fields } = this;
    const [hex, base64] = [this.#ofBody.digest('hex'), this.#ofMessage.digest('base64')];
    return (
      isSameSecret(fields['x-hub-signature-256'], `sha256=${hex}`) ||
      isSameSecret(fields['x-hub-signature'], `sha256=${hex}`) ||
      isSameSecret(fields['x-forgejo-signature'], hex) ||
      isSameSecret(fields['x-gitea-signature'], hex) ||
      isSameSecret(fields['x-gitlab-token'], this.secret) ||
      `${fields['webhook-signature']}`.split(' ', 10).some((one) => isSameSecret(one, `v1,${base64}`))
    );
  }
}

export function serveWebhook(reply: Reply, id: string, secret: string): void {
  const { state, request, connection, began_ms } = reply;
  const { body, fields } = request;
  const refuse = (status: number, text?: string) => {
    connection.isSpoiled ||= request.version !== '2.0'; // the rest of the body is not awaited
    reply.say(status, text);
  };
  const isTooFrequent = (kind: keyof typeof rates, source: string) => {
    const { interval_ms, burst } = rates[kind];
    return state.buckets.take(`webhook ${kind}`, source, interval_ms, burst, state.options.clock.monotonic()) > 0;
  };
  if (isTooFrequent('client', reply.clientAddress)) refuse(429);
  else if (request.method !== 'POST') refuse(405, 'this webhook takes only POST requests\n');
  else if (Number(fields['content-length']) > body_bytes_max) refuse(413);
  if (reply.status !== 0) return;

  const signature = new WebhookSignature(secret, fields);
  const finish = () => {
    if (reply.isOver || reply.status !== 0) return;
    if (!signature.verify()) return reply.say(401, 'wrong signature: "shoal git inspect STACK" shows the secret\n');
    if (isTooFrequent('webhook', id)) return reply.say(429);
    state.options.onWebhook?.(id);
    reply.say(202);
  };
  if (body === undefined) {
    finish();
    return;
  }
  let received_bytes = 0;
  const check = (now_ms: number) => reply.status === 0 && now_ms - began_ms > body_ms_max && refuse(408);
  reply.source = { pause() {}, resume() {}, cancel() {}, reconsider() {}, check };
  if (fields.expect !== undefined && request.version !== '1.0') request.invite();
  body.on('end', finish).on('data', (chunk: Buffer) => {
    received_bytes += chunk.length;
    if (received_bytes <= body_bytes_max) signature.add(chunk);
    else if (reply.status === 0) refuse(413);
  });
}
