import { exponentialDelay } from '../../../model/async/backoff.js';
import type { Delivery, Notification, Receiver } from '../../../model/types.js';
import type { AskWeb } from '../../../model/web-request.js';
import { type SendOutcome, send } from '../formats/send.js';
import { heartbeatInterval_ms_default } from '../receiver-choices.js';

const retry_ms_min = 5_000;
const retry_ms_max = 5 * 60_000;
/** A receiver that asks for more would silence the cluster. */
const retryAfter_ms_max = 3_600_000;

export const isHeartbeat = ({ Spec }: Receiver): boolean => Spec?.Format === 'heartbeat';

interface Attempt {
  /** Undefined: a heartbeat. */
  messageID: string | undefined;
  receiverVersion: number;
  started_ms: number;
  outcome?: SendOutcome;
  /** When a plan first saw the outcome. */
  ended_ms?: number;
}

/** A leader's requests to one receiver, one at a time. Receivers share nothing, so that one which hangs holds up no other. */
export class ReceiverAttempts {
  #last: Attempt | undefined;
  #failures = 0;

  constructor(private readonly askWeb: AskWeb) {}

  get isRunning(): boolean {
    return this.#last !== undefined && this.#last.outcome === undefined;
  }

  /** The delivery with the last outcome. Once that is stored, nothing changes; so a plan that is rejected loses nothing. */
  withOutcome(delivery: Delivery, now_ms: number): Delivery {
    const last = this.#last;
    if (last?.outcome === undefined) return delivery;
    last.ended_ms ??= now_ms;
    if (last.messageID !== delivery.Pending?.ID) return delivery;
    const { failure, retryAfter_ms } = last.outcome;
    const ended = new Date(last.ended_ms).toISOString();
    if (failure === '') {
      const isAsBefore = last.messageID === undefined && delivery.DeliveredAt !== '' && delivery.FailingSince === '';
      if (isAsBefore) return delivery;
      return { ...delivery, Pending: null, DeliveredAt: ended, FailingSince: '', Err: '', NotBefore: '' };
    }
    const wait_ms = Math.min(retryAfter_ms ?? 0, retryAfter_ms_max);
    return {
      ...delivery,
      FailingSince: delivery.FailingSince || ended,
      Err: failure,
      NotBefore: wait_ms > 0 ? new Date(last.ended_ms + wait_ms).toISOString() : '',
      ReceiverVersion: last.receiverVersion,
    };
  }

  /** When the next request may start. A receiver that was changed is tried at once. */
  next_ms(receiver: Receiver, delivery: Delivery, now_ms: number): number {
    const version = receiver.Version?.Index ?? 0;
    const asked_ms = delivery.ReceiverVersion === version ? Date.parse(delivery.NotBefore) : Number.NaN;
    // A later time than any receiver is granted is that of a wrong clock.
    const notBefore_ms = asked_ms <= now_ms + retryAfter_ms_max ? asked_ms : 0;
    const last = this.#last;
    if (last?.receiverVersion !== version) return notBefore_ms;
    const retry_ms = (last.ended_ms ?? now_ms) + exponentialDelay(this.#failures, retry_ms_min, retry_ms_max);
    if (!isHeartbeat(receiver)) return this.#failures > 0 ? Math.max(notBefore_ms, retry_ms) : 0;
    const beat_ms = last.started_ms + ((receiver.Spec?.Interval ?? 0) / 1e6 || heartbeatInterval_ms_default);
    return Math.max(notBefore_ms, this.#failures > 0 ? Math.min(beat_ms, retry_ms) : beat_ms);
  }

  /** `message`: as it is stored; undefined for a heartbeat. */
  start({ Spec, Version }: Receiver, message: Notification | undefined, now_ms: number): void {
    const attempt: Attempt = { messageID: message?.ID, receiverVersion: Version?.Index ?? 0, started_ms: now_ms };
    if (this.#last?.receiverVersion !== attempt.receiverVersion) this.#failures = 0;
    this.#last = attempt;
    void send(this.askWeb, Spec!, message, now_ms).then((outcome) => {
      attempt.outcome = outcome;
      this.#failures = outcome.failure === '' ? 0 : this.#failures + 1;
    });
  }
}
