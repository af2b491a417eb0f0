import { exponentialDelay } from '../../../model/async/backoff.js';
import { registryOf } from '../../../model/service/image-name.js';
import type { ImageCheck } from '../../../model/types.js';
import type { CheckOutcome } from './attempt.js';
import { isAnsweredFor } from './findings.js';
import type { CheckNeed } from './needs.js';

// What an `ImageCheck` keeps of attempts, and when the next one is due. Times are in milliseconds since 1970.

const firstRetry_ms = 30_000;
/** For a registry that does not say how long it wants to be left alone. */
const guessedPause = { first_ms: 60_000, max_ms: 3_600_000 };
const pause_ms_min = 1_000;
/** Docker Hub's limits last six hours. A wrong header must not end the checks for weeks. */
export const pause_ms_max = 86_400_000;
/** An attempt that lies further in the future was made by a clock that has been set back since. */
const clockError_ms_max = 60_000;

const stamp = (time_ms: number) => new Date(time_ms).toISOString();

/** A failure leaves the last answer as it is. */
export function checkAfter(check: ImageCheck, outcome: CheckOutcome, now_ms: number): ImageCheck {
  const AttemptedAt = stamp(now_ms);
  if ('failure' in outcome) {
    const Failures = check.Failures + 1;
    const asked_ms = outcome.pause?.wait_ms ?? exponentialDelay(Failures, guessedPause.first_ms, guessedPause.max_ms);
    const HeldUntil = outcome.pause ? stamp(now_ms + Math.min(Math.max(asked_ms, pause_ms_min), pause_ms_max)) : '';
    return { ...failingCheck(check, outcome.failure, now_ms), AttemptedAt, Failures, HeldUntil };
  }
  const Images = outcome.images.map(
    ({ tag, digest }) =>
      check.Images.find(({ Tag, Digest }) => Tag === tag && Digest === digest) ?? {
        Tag: tag,
        Digest: digest,
        FirstSeenAt: AttemptedAt,
      },
  );
  const answer = { Images, AnsweredFor: outcome.answeredFor, AnsweredAt: AttemptedAt };
  return { ...check, ...answer, AttemptedAt, Err: '', FailingSince: '', Failures: 0, HeldUntil: '' };
}

export function failingCheck(check: ImageCheck, Err: string, now_ms: number): ImageCheck {
  return { ...check, Err, FailingSince: check.FailingSince || stamp(now_ms) };
}

/** Without regard to a pause of its registry. */
export function checkDue_ms(check: ImageCheck, { presents, interval_ms }: CheckNeed, now_ms: number): number {
  const attempted_ms = Date.parse(check.AttemptedAt) || 0;
  if (attempted_ms > now_ms + clockError_ms_max) return now_ms;
  if (check.Failures > 0) return attempted_ms + exponentialDelay(check.Failures, firstRetry_ms, interval_ms);
  const isCurrent = check.Err === '' && [...presents.values()].every((present) => isAnsweredFor(check, present));
  return isCurrent ? attempted_ms + interval_ms : Math.min(attempted_ms, now_ms);
}

/** Until when each registry that has asked for a pause gets no request. */
export function registryPauses(checks: Iterable<ImageCheck>, now_ms: number): Map<string, number> {
  const pauses = new Map<string, number>();
  for (const { HeldUntil, Repository } of checks) {
    const until_ms = Date.parse(HeldUntil);
    if (!(until_ms > now_ms && until_ms <= now_ms + pause_ms_max + clockError_ms_max)) continue;
    const registry = registryOf(Repository);
    pauses.set(registry, Math.max(until_ms, pauses.get(registry) ?? 0));
  }
  return pauses;
}
