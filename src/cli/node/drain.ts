import type { Task } from '../../model/api-types.js';
import { isFinal } from '../../model/task/task-states.js';
import { encodeFilters } from '../base/client/filter.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { interruptible } from '../base/interrupt.js';
import type { ProgressLines } from '../base/output/progress-lines.js';
import { formatDuration } from '../base/output/units.js';
import { getNode } from './common.js';

const poll_ms = 500;

/** Waits until the nodes run no task. `start_ms`: when the drain began, on the monotonic clock. */
export async function waitUntilDrained(
  context: CommandContext,
  references: readonly string[],
  lines: ProgressLines,
  { start_ms, timeout_ms }: { start_ms: number; timeout_ms: number },
): Promise<void> {
  const seenDrained = new Set<string>();
  await interruptible(context, async (signal) => {
    for (;;) {
      const left = await Promise.all(references.map((reference) => runningTasks(context, reference, seenDrained)));
      for (const [at, tasks] of left.entries()) {
        const text =
          tasks.length === 0
            ? 'drained'
            : `${tasks.length} ${tasks.length === 1 ? 'task' : 'tasks'} left: ${namesOf(tasks)}`;
        lines.show({ id: references[at]!, text });
      }
      const tasks = left.flat();
      if (tasks.length === 0) return;
      if (context.clock.monotonic() - start_ms >= timeout_ms) {
        const time = formatDuration(timeout_ms * 1e6);
        throw new CliError(`after ${time} these tasks still run: ${namesOf(tasks)}. The nodes stay drained.`);
      }
      await context.sleep(poll_ms, signal);
      if (signal.aborted) {
        lines.message('The nodes are being drained in the background.');
        return;
      }
    }
  });
}

/** Throws if the node is in `seenDrained`, and is drained no longer. */
async function runningTasks(context: CommandContext, reference: string, seenDrained: Set<string>): Promise<Task[]> {
  const { ID = '', Spec, Status } = await getNode(context, reference);
  if (Spec?.Availability === 'drain') seenDrained.add(ID);
  else if (seenDrained.has(ID))
    throw new CliError(`the availability of ${reference} was set to ${Spec?.Availability} before its tasks had left`);
  if (Status?.State === 'down') return []; // nobody knows what runs there; the cluster has replaced it
  const tasks = await context.client.get<Task[]>('/tasks', { query: { filters: encodeFilters([['node', ID]]) } });
  return tasks.filter((task) => task.ServiceID && task.NodeID === ID && !isFinal(task.Status?.State ?? ''));
}

const names_max = 5;

function namesOf(tasks: readonly Task[]): string {
  const names = tasks.map(({ Name, ID }) => Name || (ID ?? '')).sort();
  const more = names.length > names_max ? `, and ${names.length - names_max} more` : '';
  return names.slice(0, names_max).join(', ') + more;
}
