import type { Task } from '../../model/api-types.js';
import { factsOf } from '../../model/reasons/reasons.js';
import { isFinal } from '../../model/task/task-states.js';
import { encodeFilters } from '../base/client/filter.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { interruptible } from '../base/interrupt.js';
import type { ProgressLines } from '../base/output/progress-lines.js';
import { formatDuration } from '../base/output/units.js';
import { getNode } from './common.js';

const poll_ms = 500;

/** What a drained node still has. */
interface Left {
  tasks: Task[];
  /** The names of those that other nodes are copying. */
  leavingImages?: string | undefined;
  /** Why an image cannot leave. */
  obstacle?: string | undefined;
}

/** Waits until the nodes run no task, and other nodes have their built images. `start_ms`: when the drain began, on the monotonic clock. */
export async function waitUntilDrained(
  context: CommandContext,
  references: readonly string[],
  lines: ProgressLines,
  { start_ms, timeout_ms }: { start_ms: number; timeout_ms: number },
): Promise<void> {
  const seenDrained = new Set<string>();
  await interruptible(context, async (signal) => {
    for (;;) {
      const left = await Promise.all(references.map((reference) => leftOn(context, reference, seenDrained)));
      for (const [at, one] of left.entries()) lines.show({ id: references[at]!, text: progressOf(one) });
      const [tasks, images] = [left.flatMap((one) => one.tasks), left.flatMap((one) => one.leavingImages ?? [])];
      if (tasks.length === 0 && images.length === 0) {
        const obstacles = left.flatMap(({ obstacle }) => obstacle ?? []);
        if (obstacles.length === 0) return;
        throw new CliError(
          `${obstacles.join('\n')}\nFix the cause, and run this command again. The nodes stay drained.`,
        );
      }
      if (context.clock.monotonic() - start_ms >= timeout_ms) {
        const time = formatDuration(timeout_ms * 1e6);
        const what =
          tasks.length > 0
            ? `tasks still run: ${namesOf(tasks)}`
            : `images are still being copied: ${images.join(', ')}`;
        throw new CliError(`after ${time} these ${what}. The nodes stay drained.`);
      }
      await context.sleep(poll_ms, signal);
      if (signal.aborted) {
        lines.message('The nodes are being drained in the background.');
        return;
      }
    }
  });
}

function progressOf({ tasks, leavingImages, obstacle }: Left): string {
  if (tasks.length > 0) return `${tasks.length} ${tasks.length === 1 ? 'task' : 'tasks'} left: ${namesOf(tasks)}`;
  if (leavingImages) return `copying images: ${leavingImages}`;
  return obstacle ? 'images left' : 'drained';
}

/** Throws if the node is in `seenDrained`, and is drained no longer. */
async function leftOn(context: CommandContext, reference: string, seenDrained: Set<string>): Promise<Left> {
  const { ID = '', Spec, Status } = await getNode(context, reference);
  if (Spec?.Availability === 'drain') seenDrained.add(ID);
  else if (seenDrained.has(ID))
    throw new CliError(`the availability of ${reference} was set to ${Spec?.Availability} before its tasks had left`);
  if (Status?.State === 'down') return { tasks: [] }; // nobody knows what runs there; the cluster has replaced it
  const tasks = await context.client.get<Task[]>('/tasks', { query: { filters: encodeFilters([['node', ID]]) } });
  const staying = factsOf(Status, 'images-staying');
  return {
    tasks: tasks.filter((task) => task.ServiceID && task.NodeID === ID && !isFinal(task.Status?.State ?? '')),
    leavingImages: factsOf(Status, 'images-leaving')?.images,
    obstacle:
      staying &&
      `${reference} has the only available copy of ${staying.images}, which no other node can take (${staying.cause})`,
  };
}

const names_max = 5;

function namesOf(tasks: readonly Task[]): string {
  const names = tasks.map(({ Name, ID }) => Name || (ID ?? '')).sort();
  const more = names.length > names_max ? `, and ${names.length - names_max} more` : '';
  return names.slice(0, names_max).join(', ') + more;
}
