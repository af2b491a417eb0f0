import type { TaskRow } from '../../api/dashboard/live-data.js';
import { useCluster } from '../data/live-connection.js';
import { taskTone } from './status.js';

const size = 8;
const gap = 2;
const marks_max = 24;

/** A mark for each task, so that full nodes and those in trouble stand out. The number says it as well. */
export function TaskMarks({ tasks }: { tasks: readonly TaskRow[] }) {
  const cluster = useCluster();
  const shown = tasks.slice(0, marks_max);
  return (
    <span class="task-marks">
      <span class="number">{tasks.length}</span>
      <svg width={Math.max(1, shown.length * (size + gap))} height={size} aria-hidden="true">
        {shown.map((task, at) => (
          <rect key={task.id} class={taskTone(task.state)} x={at * (size + gap)} width={size} height={size} rx="1.500">
            <title>{`${cluster.taskName(task)}: ${task.state}`}</title>
          </rect>
        ))}
      </svg>
      {tasks.length > marks_max && <span class="muted">…</span>}
    </span>
  );
}
