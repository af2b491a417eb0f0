import type { Controller, ControllerPlan, FeatureController } from '../../../manager/controllers/controller.js';
import { RunningSteps } from '../../../manager/controllers/running-steps.js';
import { imageFallbackOf, type PinDecision } from '../../../manager/images/decide-pin.js';
import { earliestOf } from '../../../manager/reconcile/plan/plan.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { asBackgroundWrite } from '../../../model/service/background-writes.js';
import { followsImage, isRolledBackDigest } from '../../../model/service/image-following.js';
import type { ImageFallback, Service } from '../../../model/types.js';
import type { Change, View } from '../../../store/view.js';
import { createLeaderLookups, type LeaderLookups } from './leader-lookups.js';

/** Between these, each wait is as long as all before it. */
const retry_ms = { min: 10_000, max: 3_600_000 };
/** A cluster without internet access never gets a response, and must not have a problem for ever. */
const giveUp_ms = 24 * 3_600_000;

export const createImageFallbackController: FeatureController = (inputs) => {
  const lookups = createLeaderLookups(inputs);
  return lookups && new ImageFallbackController(lookups);
};

/** Finds out whether images that were pinned without their registry are its current ones. It updates no service: nobody would be watching. */
class ImageFallbackController implements Controller {
  readonly name = 'image-fallbacks';
  readonly isPeriodic = true;
  /** By service. */
  readonly #checked_ms = new Map<string, number>();

  constructor(private readonly lookups: LeaderLookups) {}

  concerns({ kind, after }: Change): boolean {
    return kind === 'Service' && !!(after as Service | undefined)?.ImageFallback;
  }

  plan(view: View, now: number): ControllerPlan {
    for (const id of this.#checked_ms.keys()) if (!view.get('Service', id)?.ImageFallback) this.#checked_ms.delete(id);
    const wakeTimes: number[] = [];
    for (const service of view.list('Service')) {
      if (!service.ImageFallback) continue;
      const next = this.#check(view, service, now);
      if (typeof next === 'number') {
        wakeTimes.push(next);
        continue;
      }
      const Time = new Date(now).toISOString();
      const Operations = [updateIfUnchanged('Service', asBackgroundWrite({ ...service, ImageFallback: next }, Time))];
      return { transactions: [{ Origin: 'reconcile', Time, Operations }], wakeAt: now };
    }
    return { transactions: [], wakeAt: earliestOf(wakeTimes) };
  }

  /** What to store, or when to check again. */
  #check(view: View, service: Service, now: number): ImageFallback | undefined | number {
    const fallback = imageFallbackOf(service);
    const since_ms = Date.parse(fallback?.At ?? '');
    // Without the fallback, a node's image counts as built, and is never followed.
    const awaitsFollowing = followsImage(service.Spec?.Labels) && !service.Spec?.TaskTemplate?.ImagePin?.Digest;
    if (!fallback || (!fallback.IsOutdated && !awaitsFollowing && now - since_ms >= giveUp_ms)) return undefined;
    const dueAfter = (last_ms: number) => last_ms + Math.min(Math.max(last_ms - since_ms, retry_ms.min), retry_ms.max);
    const due_ms = dueAfter(Math.max(since_ms, this.#checked_ms.get(service.ID) ?? 0));
    if (due_ms > now) return due_ms;
    const decision = this.lookups.poll(view, service, now);
    if (decision === undefined) return now + RunningSteps.poll_ms;
    this.#checked_ms.set(service.ID, now);
    if (decision.fallback) return dueAfter(now);
    if (!needsNewPin(service, decision)) return undefined;
    return fallback.IsOutdated ? dueAfter(now) : { ...fallback, IsOutdated: true };
  }
}

function needsNewPin(service: Service, { pin }: PinDecision): boolean {
  if (pin?.Images.length || isRolledBackDigest(service, pin?.Digest)) return false;
  const { Digest, Images } = service.Spec!.TaskTemplate!.ImagePin!;
  // While it is pinned to a node's image, even the same one, it neither follows its registry nor pulls periodically.
  if (pin === null || (Images.length > 0 && followsImage(service.Spec?.Labels))) return true;
  return pin.Digest !== (Digest || Images[0]?.Digest);
}
