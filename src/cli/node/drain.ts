import type { Node, Task } from '../../model/api-types.js';
import { isFinal } from '../../model/task/task-states.js';
import { encodeFilters } from '../base/client/filter.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, valueFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { interruptible } from '../base/interrupt.js';
import { createProgressLines, type ProgressLines, silentLines } from '../base/output/progress-lines.js';
import { formatDuration, parseDuration } from '../base/output/units.js';
import { getNode, updateNodes } from './common.js';

const poll_ms = 500;

const timeoutFlag = valueFlag('timeout', 'duration', 'Fail if tasks still run there after this time', (text) => {
  const timeout_ms = parseDuration(text) / 1e6;
  if (timeout_ms <= 0) throw new Error('the time must be more than 0');
  return timeout_ms;
});
const detachFlag = booleanFlag('detach', 'Exit immediately instead of waiting for the tasks to leave', { short: 'd' });
const quietFlag = booleanFlag('quiet', 'Suppress progress output', { short: 'q' });

/** Drains nodes and waits until they run no task, so that the machines can be stopped. */
export const nodeDrain: CommandSpec = {
  usage: '[OPTIONS] NODE [NODE...]',
  flags: [timeoutFlag, detachFlag, quietFlag],
  async run(context, values, references) {
    const drained = ({ Spec }: Node) => ({ ...Spec, Availability: 'drain' });
    await updateNodes(context, references, drained, (reference) => reference);
    if (values.get(detachFlag)) return;
    const lines = values.get(quietFlag) ? silentLines : createProgressLines(context.out);
    await waitForTasks(context, references, lines, values.get(timeoutFlag) ?? Number.POSITIVE_INFINITY);
  },
};

async function waitForTasks(
  context: CommandContext,
  references: readonly string[],
  lines: ProgressLines,
  timeout_ms: number,
): Promise<void> {
  const start_ms = context.clock.monotonic();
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
