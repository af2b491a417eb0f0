import type { TrackedProblem } from '../../../model/types.js';
import { shareID } from './shared-problems.js';
import type { Outlook } from './sightings.js';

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
export function relief_ms({ Problem, Services }: TrackedProblem, { all, shares }: Outlook): number {
  const { ID, Code } = Problem!;
  const subject = ID.slice(Code.length);
  const ofSuccessors = (successors[Code] ?? []).map((code) => all.away_ms(code + subject));
  if (Services.length > 0) ofSuccessors.push(Math.max(...Services.map((name) => shares.away_ms(shareID(Code, name)))));
  return Math.min(all.away_ms(ID), ...ofSuccessors);
}
