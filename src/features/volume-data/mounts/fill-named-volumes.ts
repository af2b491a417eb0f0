import { pause } from '../../../model/async/pause.js';
import type { Explanation } from '../../../model/reasons/reasons.js';
import type { Task } from '../../../model/types.js';
import { copierLabel } from '../../../model/volume/copies.js';
import { cleanPath } from '../../../model/volume/directories.js';
import { copiedKeptVolumes } from '../../../model/volume/kept-volumes.js';
import { heldBackFor } from '../../../model/volume/overlap.js';
import { labelNames } from '../../../worker/container/labels.js';
import type { NodeContext } from '../../../worker/tasks/node-feature.js';
import type { VolumeMachine } from '../machine/volume-machine.js';

const poll_ms = 500;

/**
 * Copies anonymous volumes into the named ones that replace them, before the task starts. The originals stay, for a rollback. Resolves with false
 * while a container still runs on one.
 */
export async function fillNamedVolumes(
  { engine, clock }: NodeContext,
  machine: VolumeMachine,
  task: Task,
  signal: AbortSignal,
  onWait: (why: Explanation) => void,
): Promise<boolean> {
  for (const { Source, Target } of copiedKeptVolumes(task)) {
    const mounts = await engine.volumes.mounts({});
    const own = mounts.find(
      ({ labels, target }) => labels[labelNames.taskID] === task.ID && cleanPath(target) === Target,
    );
    // Managers may not know yet that a container has run with the named volume.
    const users = mounts.filter(({ name, labels }) => name === own?.name && !labels[copierLabel]);
    if (!own || users.some(({ container }) => container?.phase !== 'created')) continue;
    const writer = (await machine.users([Source])).find(({ isRunning }) => isRunning);
    if (writer) {
      onWait(heldBackFor(writer.name, Source));
      await pause(clock, poll_ms, signal);
      return false;
    }
    await machine.copyVolume?.(Source, own.name);
  }
  return true;
}
