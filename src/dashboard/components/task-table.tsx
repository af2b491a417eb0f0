import type { LoadUpdate, TaskRow } from '../../api/dashboard/live-data.js';
import { bytesText } from '../data/format.js';
import { useCluster } from '../data/live-connection.js';
import { pageAddress } from '../data/route.js';
import { TaskStatus } from './status.js';
import { Table, type TableColumn } from './table.js';
import { Ago } from './time.js';

/** Tasks of one service or node, with links to the others. */
export function TaskTable(props: {
  tasks: readonly TaskRow[];
  label?: string;
  load?: LoadUpdate;
  /** All run on the same node, which need not be said then. */
  isOfOneNode?: boolean;
}) {
  const { tasks, label = 'Tasks', load } = props;
  const cluster = useCluster();
  return (
    <Table
      label={label}
      rows={tasks}
      keyOf={({ id }) => id}
      empty="No tasks."
      columns={[
        {
          title: 'Task',
          sortBy: (task) => cluster.taskName(task),
          render: (task) =>
            task.service === '' ? (
              cluster.taskName(task)
            ) : (
              <a href={pageAddress('services', task.service)}>{cluster.taskName(task)}</a>
            ),
        },
        { title: 'State', sortBy: ({ state }) => state, render: ({ state }) => <TaskStatus state={state} /> },
        {
          title: 'Node',
          isHidden: props.isOfOneNode === true,
          sortBy: ({ node }) => cluster.get('nodes', node)?.name ?? '',
          render: ({ node }) =>
            node !== undefined && <a href={pageAddress('nodes', node)}>{cluster.get('nodes', node)?.name ?? node}</a>,
        },
        ...(load ? loadColumns(load) : []),
        {
          title: 'Since',
          isSecondary: true,
          sortBy: ({ since }) => since,
          render: ({ since }) => <Ago time={since} />,
        },
        {
          title: 'Message',
          isWide: true,
          render: ({ error, exitCode }) => error ?? (exitCode ? `exit code ${exitCode}` : ''),
        },
      ]}
    />
  );
}

function loadColumns({ tasks }: LoadUpdate): TableColumn<TaskRow>[] {
  return [
    {
      title: 'CPUs',
      isNumeric: true,
      isSecondary: true,
      sortBy: ({ id }) => tasks[id]?.cpus ?? -1,
      render: ({ id }) => tasks[id]?.cpus.toFixed(2) ?? <span class="muted">–</span>,
    },
    {
      title: 'Memory',
      isNumeric: true,
      sortBy: ({ id }) => tasks[id]?.memory_bytes ?? -1,
      render: ({ id }) => (tasks[id] ? bytesText(tasks[id].memory_bytes) : <span class="muted">–</span>),
    },
  ];
}
