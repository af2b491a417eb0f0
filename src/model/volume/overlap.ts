import { labelRow } from '../labels/label-row.js';
import { oneOf } from '../labels/label-values.js';
import { type Explanation, explained, hasReason, reason } from '../reasons/reasons.js';
import { scheduleLabels } from '../service/schedule-labels.js';
import type { Reason, Task } from '../types.js';
import { isPathWithin } from './directories.js';

// Two tasks of one slot never run on a volume or host directory that either writes to: a database would lose data. The leader plans for that
// (manager/volumes/overlap.ts), and nodes check it before they start a container (features/overlap-guard/).

export const volumeOverlapLabel = labelRow('shoal.volume.overlap', oneOf('never', 'allow'), {
  flag: 'volume-overlap',
  help: 'Whether a new task may start while the previous task may still be using the same writable volume ("never", "allow")',
  default: 'never',
  guide: 'volumes.md#update-a-service-that-uses-a-volume',
});

/** A schedule that lets runs overlap has asked for it as well. */
export function allowsOverlap(labels: Readonly<Record<string, string>>): boolean {
  return volumeOverlapLabel.read(labels) === 'allow' || scheduleLabels.overlap.read(labels) === 'allow';
}

/** Without the registry, the namespace and the version. */
export const baseNameOf = (image: string): string => image.replace(/^.*\//, '').replace(/[:@].*/, '');

/** Whether one service may be the other under a new name, by their images. A built image is named after its service, and so is renamed with it. */
export function haveSameImage(...both: { image: string; serviceName: string }[]): boolean {
  const lettersOf = (name: string) => name.toLowerCase().replace(/[^a-z\d]/g, '');
  return (
    new Set(both.map(({ image }) => baseNameOf(image))).size === 1 ||
    both.every(({ image, serviceName }) => lettersOf(baseNameOf(image)) === lettersOf(serviceName))
  );
}

const isHostPath = (source: string) => source.startsWith('/');

/** `source`: a volume's name, or a host path. */
export const describeSource = (source: string): string => `${isHostPath(source) ? 'path' : 'volume'} ${source}`;

/** Whether two mounts have data in common that one of them can write. */
export function mountsConflict<Mount extends { source: string; isReadOnly: boolean }>(a: Mount, b: Mount): boolean {
  if (a.isReadOnly && b.isReadOnly) return false;
  if (!isHostPath(a.source) || !isHostPath(b.source)) return a.source === b.source;
  return isPathWithin(a.source, b.source) || isPathWithin(b.source, a.source);
}

/** What a node reports of a task that it holds back. `details`: further reasons. */
export function heldBackFor(container: string, volume: string, ...details: Reason[]): Explanation {
  return explained(
    `waits for the container ${container} to stop, which has the ${describeSource(volume)}`,
    reason('volume-in-use', { container, volume }),
    ...details,
  );
}

/** Whether the task's node holds it back. Where reasons are not stored yet, any error of a starting task counts: it hardly waits for anything else. */
export function isHeldBack({ Status }: Task): boolean {
  if (Status?.State !== 'starting' || Status.Err === '') return false;
  return Status.Reasons.length === 0 || hasReason(Status, 'volume-in-use');
}

/** An unmanaged container on the data of a running task. Nodes report each as a subject of the limitation `second-writer`. */
export interface SecondWriter {
  taskID: string;
  container: string;
  volume: string;
}

export const formatSecondWriter = ({ taskID, container, volume }: SecondWriter): string =>
  `${taskID} ${container} ${volume}`;

export function parseSecondWriter(subject: string): SecondWriter {
  const [taskID = '', container = '', ...volume] = subject.split(' ');
  return { taskID, container, volume: volume.join(' ') };
}
