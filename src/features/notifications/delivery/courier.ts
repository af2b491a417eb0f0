import { isDeepStrictEqual } from 'node:util';
import { RunningSteps } from '../../../manager/controllers/running-steps.js';
import type { Random } from '../../../model/random.js';
import type { Delivery, Receiver } from '../../../model/types.js';
import type { AskWeb } from '../../../model/web-request.js';
import type { View } from '../../../store/view.js';
import { isHeartbeat, ReceiverAttempts } from './attempts.js';
import { advanceFeed, withDeploymentMessage } from './deployment-feed.js';
import { hasNews, newMessageHeader, withNextMessage } from './next-message.js';
import { type Outlook, settle_ms } from './sightings.js';
import { trackProblems } from './tracking.js';

/** Between two messages to one receiver. */
const spacing_ms = 30_000;

/** What one plan works with. */
export interface DeliveryRound {
  view: View;
  now_ms: number;
  random: Random;
  /** Undefined between two looks at the cluster. */
  outlook: Outlook | undefined;
}

/** Serves one receiver while this manager leads. */
export class Courier {
  readonly #attempts: ReceiverAttempts;
  #newsSince_ms: number | undefined;

  constructor(askWeb: AskWeb) {
    this.#attempts = new ReceiverAttempts(askWeb);
  }

  /** What to store, or else when to plan again. A request starts only from what is stored, so nothing is sent that the next leader would not know. */
  plan(receiver: Receiver, stored: Delivery, round: DeliveryRound): { changed?: Delivery; wakeAt?: number } {
    const { now_ms, outlook } = round;
    const attempts = this.#attempts;
    let delivery = attempts.withOutcome(stored, now_ms);
    if (outlook && !isHeartbeat(receiver)) delivery = this.#withNews(receiver, delivery, outlook, round);
    if (outlook) delivery = withDeployments(receiver, delivery, round);
    if (!isDeepStrictEqual(delivery, stored)) return { changed: delivery };

    if (!attempts.isRunning) {
      if (!stored.Pending && !isHeartbeat(receiver)) return {};
      const wakeAt = attempts.next_ms(receiver, stored, now_ms);
      if (wakeAt > now_ms) return { wakeAt };
      attempts.start(receiver, stored.Pending ?? undefined, now_ms);
    }
    return { wakeAt: now_ms + RunningSteps.poll_ms };
  }

  #withNews(receiver: Receiver, before: Delivery, outlook: Outlook, { view, now_ms, random }: DeliveryRound): Delivery {
    const { isMoreComing, ...tracked } = trackProblems(before, receiver, outlook, now_ms);
    const delivery = { ...before, ...tracked };
    this.#newsSince_ms = hasNews(delivery) ? (this.#newsSince_ms ?? now_ms) : undefined;
    if (this.#newsSince_ms === undefined || delivery.Pending) return delivery;
    if (isMoreComing && now_ms - this.#newsSince_ms < settle_ms) return delivery;
    if (isTooSoon(delivery, now_ms)) return delivery;
    this.#newsSince_ms = undefined;
    return withNextMessage(delivery, outlook, newMessageHeader(view, now_ms, random), receiver.Spec!.IncludesLogs);
  }
}

const isTooSoon = ({ DeliveredAt }: Delivery, now_ms: number) =>
  Math.abs(now_ms - Date.parse(DeliveredAt)) < spacing_ms;

/** Problems go first. */
function withDeployments(receiver: Receiver, before: Delivery, { view, now_ms, random }: DeliveryRound): Delivery {
  const delivery = { ...before, Feed: advanceFeed(view, receiver, before.Feed, now_ms) };
  if (!delivery.Feed?.Queued.length || delivery.Pending || hasNews(delivery) || isTooSoon(delivery, now_ms))
    return delivery;
  return withDeploymentMessage(delivery, newMessageHeader(view, now_ms, random));
}
