import { pause } from '../../../model/async/pause.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { type Explanation, explained, reason } from '../../../model/reasons/reasons.js';
import type { Task } from '../../../model/types.js';
import type { NodeContext } from '../../../worker/tasks/node-feature.js';
import type { VolumeMachine } from '../machine/volume-machine.js';

/** Each check starts a container. */
const checkInterval_ms = 10_000;

/** Whether none of the task's `VolumesWithData` is empty. Asked before its container is created: the engine then fills empty volumes from the image. */
export async function hasItsData(
  { clock }: Pick<NodeContext, 'clock'>,
  machine: Pick<VolumeMachine, 'findEmpty'>,
  { ID, VolumesWithData }: Task,
  signal: AbortSignal,
  onWait: (why: Explanation) => void,
): Promise<boolean> {
  if (!VolumesWithData) return true;
  const empty = await machine.findEmpty(VolumesWithData.Volumes, ID).catch((cause) => {
    const text = `the check that its volumes have data failed: ${messageOf(cause)}`;
    throw new ShoalError('unavailable', text, { cause, reason: reason('volume-unchecked', {}) }); // the step is retried
  });
  if (empty.length === 0) return true;
  const shown = empty.map(({ Name, Alias }) => Alias?.Directory || Name).join(', ');
  const text = `no data in ${shown}, although a backup or copy has some; "shoal status" shows what to do`;
  onWait(explained(text, reason('volume-empty', { volumes: empty.map(({ Name }) => Name).join(',') })));
  await pause(clock, checkInterval_ms, signal);
  return false;
}
