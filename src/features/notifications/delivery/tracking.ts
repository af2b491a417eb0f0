import { compareCodeUnits } from '../../../model/text.js';
import type { Delivery, Receiver, TrackedProblem } from '../../../model/types.js';
import { notifiedProblem, withoutAdvice } from './notified-problem.js';
import { shareID, toldServices, untoldShares } from './shared-problems.js';
import { type Outlook, quiet_ms, type Sighting, settle_ms, sightingOf } from './sightings.js';

/** A problem that comes back later than this after its end is a new one. */
const memory_ms = 2 * 3_600_000;
/** Of problems that are over. Those that last are as many as the cluster has. */
const ended_max = 500;

export interface Tracking extends Pick<Delivery, 'Problems' | 'MoreOver'> {
  /** Another problem is about to begin or to be over, and could share the next message. */
  isMoreComing: boolean;
}

/** Whether the next message has to name it. */
export function isUntold({ Problem, Told, HasSpread }: TrackedProblem): boolean {
  if (Problem?.Until) return Told !== 'over';
  return Told === '' || HasSpread || (Told === 'warning' && Problem?.Severity === 'error');
}

/**
 * The receiver's problems, after what the leader has seen. A label or the receiver's severity only keeps a problem from beginning: of one that it was
 * told of, it learns the end.
 */
export function trackProblems(delivery: Delivery, receiver: Receiver, outlook: Outlook, now_ms: number): Tracking {
  const tracked = new Map(delivery.Problems.map((one) => [one.Problem!.ID, one]));
  let isMoreComing = false;

  const { all, errors } = outlook;
  for (const sighting of [...errors.present(), ...(receiver.Spec?.Severity === 'error' ? [] : all.present())]) {
    const { problem, present_ms } = sighting;
    // Its own failure would reach it only once that is over.
    if (problem.Facts.receiverID === receiver.ID || outlook.isMuted(problem)) continue;
    const known = tracked.get(problem.ID);
    const isOpen = known !== undefined && !known.Problem?.Until;
    const hasWorsened = known?.Problem?.Severity !== 'error' && sighting === errors.get(problem.ID);
    if (isOpen && !hasWorsened) continue;
    // A second writer may corrupt data in a moment, and then exit.
    if (present_ms < settle_ms && problem.Code !== 'second-writer') isMoreComing = true;
    else tracked.set(problem.ID, begun(sighting, known, all.get(problem.ID)!.since_ms));
  }

  for (const [id, one] of tracked) {
    const untold = untoldShares(one, outlook);
    const HasSpread = untold.some(({ present_ms }) => present_ms >= settle_ms);
    if (untold.length > 0 && !HasSpread) isMoreComing = true;
    tracked.set(id, { ...one, Services: toldServices(one, outlook), HasSpread });
  }

  for (const [id, one] of tracked) {
    const problem = one.Problem!;
    const away_ms = relief_ms(one, outlook);
    // The label may have come while it waited for a message, which then has neither its beginning nor that it has worsened.
    const isMuted = isUntold(one) && outlook.isMuted(sightingOf(outlook, problem)?.problem ?? problem);
    if (isMuted && one.Told === '') tracked.delete(id);
    else if (isMuted && problem.Until === '') tracked.set(id, { ...one, Problem: { ...problem, Severity: 'warning' } });
    else if (problem.Until !== '') {
      if (one.Told === 'over' && now_ms - Date.parse(problem.Until) > memory_ms) tracked.delete(id);
      // Its end, which no message has yet, is no longer true.
      else if (one.Told !== 'over' && away_ms === 0)
        tracked.set(id, { ...one, Problem: { ...problem, Until: '' }, Returns: one.Returns + 1 });
    } else if (away_ms >= quiet_ms(one.Returns))
      tracked.set(id, { ...one, Problem: { ...problem, Until: new Date(now_ms - away_ms).toISOString() } });
    else if (away_ms > 0 && away_ms + settle_ms >= quiet_ms(one.Returns)) isMoreComing = true;
  }

  const dropped = surplusOf([...tracked.values()]);
  for (const { Problem } of dropped) tracked.delete(Problem!.ID);
  const MoreOver = delivery.MoreOver + dropped.filter(isUntold).length;
  return { Problems: [...tracked.values()], MoreOver, isMoreComing };
}

/** It is new, has come back, or has become an error. */
function begun({ problem }: Sighting, known: TrackedProblem | undefined, since_ms: number): TrackedProblem {
  const goesOn = known !== undefined && known.Told !== 'over';
  const Since = goesOn ? known.Problem!.Since : new Date(since_ms).toISOString();
  return {
    Problem: withoutAdvice(notifiedProblem(problem, Since)),
    Told: goesOn ? known.Told : '',
    Returns: (known?.Returns ?? 0) + (known?.Problem?.Until ? 1 : 0),
    Services: goesOn ? known.Services : [],
    HasSpread: false,
  };
}

/** Those whose end was told go first, and of each sort the oldest. */
function surplusOf(tracked: readonly TrackedProblem[]): TrackedProblem[] {
  const ended = tracked.filter(({ Problem }) => Problem?.Until);
  if (ended.length <= ended_max) return [];
  return ended
    .sort((a, b) => Number(isUntold(a)) - Number(isUntold(b)) || compareCodeUnits(a.Problem!.Until, b.Problem!.Until))
    .slice(0, -ended_max);
}

/** By code: the problems of the same subject that take its place in `shoal status`, although nothing has become better. */
const successors: Readonly<Record<string, readonly string[]>> = {
  'replicas-missing': ['tasks-retrying', 'tasks-failing', 'service-failed', 'run-failed'],
  'tasks-retrying': ['tasks-failing', 'service-failed', 'run-failed'],
  'tasks-failing': ['service-failed', 'run-failed'],
  'service-failed': ['tasks-failing', 'run-failed'],
  'update-stalled': ['update-paused', 'update-rolled-back', 'tasks-retrying'],
  'update-rolled-back': ['update-paused', 'image-rolled-back', 'image-pull-failed'],
  'node-flaps': ['node-down'],
  'node-certificate-ends': ['node-down'],
  'certificate-not-renewed': ['certificate-ends', 'certificate-missing'],
  'volume-copy-old': ['volume-copy-failing'],
  'volume-retention-failed': ['volume-backup-failed'],
};

/** For how long neither the problem nor a successor has been there. A shared one goes on while all its services have it for another reason. */
function relief_ms({ Problem, Services }: TrackedProblem, { all, shares }: Outlook): number {
  const { ID, Code } = Problem!;
  const subject = ID.slice(Code.length);
  const ofSuccessors = (successors[Code] ?? []).map((code) => all.away_ms(code + subject));
  if (Services.length > 0) ofSuccessors.push(Math.max(...Services.map((name) => shares.away_ms(shareID(Code, name)))));
  return Math.min(all.away_ms(ID), ...ofSuccessors);
}
