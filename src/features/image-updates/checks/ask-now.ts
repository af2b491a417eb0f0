import type { OutsideAccess } from '../../../manager/controllers/controller.js';
import { Limiter } from '../../../model/async/limiter.js';
import { complete } from '../../../model/encoding/codec.js';
import type { ImageCheck, Service } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { pauseMessage } from '../registry/session.js';
import { attemptCheck, registryReachOf } from './attempt.js';
import { findingsIn, type ImageFindings } from './findings.js';
import { checkNeedsOf } from './needs.js';
import { questionOf } from './question.js';
import { checkAfter, failingCheck, registryPauses } from './record.js';

const registriesAtATime = 8;
/** Somebody waits for the answer, so no check begins after this time. */
const patience_ms = 60_000;

export interface AskNowInputs {
  view: View;
  outside: OutsideAccess | undefined;
  /** The time of the findings, in milliseconds since 1970. */
  now_ms: number;
  /** Without it, only each request has a time limit. */
  monotonic_ms?: () => number;
}

/**
 * What the registries have at this moment, by the ID of each service that follows an image of one. Nothing is stored, so that a dry run starts no
 * update. Stored ages count, and a registry that has asked for a pause gets no request. Never rejects.
 */
export async function askRegistriesNow(
  { view, outside, now_ms, monotonic_ms: now = () => 0 }: AskNowInputs,
  services: readonly Service[],
): Promise<Map<string, ImageFindings>> {
  const stored = view.all ?? view;
  const reach = registryReachOf(outside ?? {});
  const pauses = registryPauses(stored.list('ImageCheck'), now_ms);
  const checks = new Map<string, ImageCheck>();
  const limiter = new Limiter(registriesAtATime);
  const end_ms = now() + patience_ms;
  const byRegistry = Map.groupBy(checkNeedsOf(services).values(), ({ registry }) => registry);
  await Promise.all(
    Array.from(byRegistry, ([registry, needs]) =>
      limiter.run(async () => {
        let whyNotAsked = pauses.has(registry) ? pauseMessage(registry) : '';
        for (const need of needs) {
          const check = stored.get('ImageCheck', need.id) ?? complete('ImageCheck', { ID: need.id });
          if (now() > end_ms) whyNotAsked ||= 'other images have taken too long: check fewer services at a time';
          if (whyNotAsked !== '') checks.set(need.id, failingCheck(check, whyNotAsked, now_ms));
          else if (reach === undefined) checks.set(need.id, check);
          else {
            const outcome = await attemptCheck(need, check.Images, { reach, memory: {}, now });
            if ('failure' in outcome && (outcome.pause || outcome.isUnreachable)) whyNotAsked = outcome.failure;
            checks.set(need.id, checkAfter(check, outcome, now_ms));
          }
        }
      }),
    ),
  );
  const findings = new Map<string, ImageFindings>();
  for (const service of services) {
    const question = questionOf(service);
    if (question !== undefined) findings.set(service.ID, findingsIn(checks.get(question.id), question));
  }
  return findings;
}
