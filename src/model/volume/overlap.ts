import { scheduleLabels } from '../../features/schedules/labels.js';
import type { Task } from '../types.js';
import { checkOneOf } from '../validate/check.js';

// Two tasks of one slot never run on a volume of their node that either writes to: a database would lose data. The leader plans for that
// (manager/volumes/overlap.ts), and nodes check it before they start a container (worker/volumes/overlap-guard.ts).

export const volumeOverlapLabel = 'shoal.volume.overlap';
export const volumeOverlaps = ['never', 'allow'] as const;

/** A schedule that lets runs overlap has asked for it as well. */
export function allowsOverlap(labels: Readonly<Record<string, string>>): boolean {
  return labels[volumeOverlapLabel] === 'allow' || labels[scheduleLabels.overlap] === 'allow';
}

/** Throws `invalid-argument` on an unknown value. */
export function validateVolumeOverlap(where: string, labels: Readonly<Record<string, string>>): void {
  const overlap = labels[volumeOverlapLabel];
  if (overlap !== undefined) checkOneOf(`${where}["${volumeOverlapLabel}"]`, overlap, volumeOverlaps);
}

/** What a node reports of a task that it holds back, as its `Status.Err`. */
export function waitingText(container: string, volume: string): string {
  return `waits for the container ${container} to stop, which has the volume ${volume}`;
}

/** What the task's node holds it back for; undefined if it does not. */
export function awaitedContainerOf({ Status }: Task): { container: string; volume: string } | undefined {
  if (Status?.State !== 'starting' || Status.Err === '') return undefined;
  const [, container, volume] =
    /^waits for the container (\S+) to stop, which has the volume (.+)$/.exec(Status.Err) ?? [];
  return container === undefined || volume === undefined ? undefined : { container, volume };
}
