import { useState } from 'preact/hooks';
import type { ServiceRow, TaskRow } from '../../../api/dashboard/live-data.js';
import { isFinal } from '../../../model/task/task-states.js';
import { Section } from '../../components/page.js';
import { Status, TaskStatus } from '../../components/status.js';
import { Ago } from '../../components/time.js';
import { isWanted } from '../../data/cluster-state.js';
import { countOf } from '../../data/format.js';
import { useCluster } from '../../data/live-connection.js';
import { pageAddress } from '../../data/route.js';
import { LastLines } from '../logs/last-lines.js';
import { ShellButton } from '../shell/shell-dialog.js';

/** Slots that are drawn at first: a service may have thousands. */
const slotsShown = 50;

/** The tasks of a service by slot, with those that were there before. */
export function Slots({ service }: { service: ServiceRow }) {
  const cluster = useCluster();
  const [shown, setShown] = useState(slotsShown);
  const slots = Map.groupBy(cluster.tasksOfService(service.id), (task) => String(task.slot ?? task.node ?? task.id));
  return (
    <Section title="Tasks">
      {slots.size === 0 && <p class="empty">This service has no tasks.</p>}
      <ul class="slots">
        {[...slots].slice(0, shown).map(([key, tasks]) => (
          <Slot key={key} service={service} tasks={tasks} />
        ))}
      </ul>
      {slots.size > shown && (
        <button type="button" onClick={() => setShown(shown * 4)}>
          Show more of {countOf(slots.size, 'task')}
        </button>
      )}
    </Section>
  );
}

function Slot({ service, tasks }: { service: ServiceRow; tasks: readonly TaskRow[] }) {
  const cluster = useCluster();
  const [isOpen, setOpen] = useState(false);
  const live = tasks.filter(({ desired }) => isWanted(desired));
  const current = live.length > 0 ? live : tasks.slice(0, 1);
  const earlier = tasks.filter((task) => !current.includes(task));
  const failures = earlier.filter(({ state }) => state === 'failed' || state === 'rejected').length;
  return (
    <li>
      {current.map((task) => (
        <TaskLine key={task.id} service={service} task={task} isRestart={current.length === 1 && failures > 0} />
      ))}
      {earlier.length > 0 && (
        <button type="button" class="link" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          {isOpen ? 'Hide' : 'Show'} {countOf(earlier.length, 'earlier task')}
          {failures > 0 && ` (${failures} failed)`}
        </button>
      )}
      {isOpen && (
        <ol class="earlier" aria-label={`Earlier tasks of ${cluster.taskName(tasks[0]!)}`}>
          {earlier.map((task) => (
            <li key={task.id}>
              <TaskLine service={service} task={task} />
              {(task.state === 'failed' || task.state === 'rejected') && <LastLines task={task.id} />}
            </li>
          ))}
        </ol>
      )}
    </li>
  );
}

/** `isRestart`: it takes the place of one that failed. */
function TaskLine(props: { service: ServiceRow; task: TaskRow; isRestart?: boolean }) {
  const { service, task, isRestart = false } = props;
  const cluster = useCluster();
  const node = cluster.get('nodes', task.node);
  const result = [task.error, task.exitCode ? `exit code ${task.exitCode}` : ''].filter(Boolean).join(', ');
  return (
    <div class="task-line">
      <span class="task-name">{cluster.taskName(task)}</span>
      {task.state === 'ready' ? (
        <Status tone="busy">{isRestart ? 'waiting to restart' : 'waiting for its turn'}</Status>
      ) : (
        <TaskStatus state={task.state} />
      )}
      <span class="muted">
        {isFinal(task.state) ? '' : 'for '}
        <Ago time={task.since} />
        {isFinal(task.state) && ' ago'}
      </span>
      {node && <a href={pageAddress('nodes', node.id)}>{node.name}</a>}
      {task.image !== undefined && task.image !== service.image && <code>{task.image}</code>}
      {service.canaries?.tasks.includes(task.id) && <span class="muted">canary</span>}
      {task.isMoved && <span class="muted">{isFinal(task.state) ? 'moved' : 'moves'} to a node with fewer tasks</span>}
      {task.preemptedBy && <span class="muted">made room for {task.preemptedBy}</span>}
      {result !== '' && <span class="task-result">{result}</span>}
      <span class="task-actions">
        {task.node !== undefined && <a href={`${pageAddress('services', service.id, 'logs')}?task=${task.id}`}>Logs</a>}
        {cluster.isRunning(task) && <ShellButton task={task.id} />}
      </span>
    </div>
  );
}
