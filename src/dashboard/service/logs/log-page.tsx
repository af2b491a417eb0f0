import { useEffect, useMemo, useState } from 'preact/hooks';
import type { ServiceRow, TaskRow } from '../../../api/dashboard/live-data.js';
import { type ClusterState, isWanted } from '../../data/cluster-state.js';
import { countOf, zoneName } from '../../data/format.js';
import { useCluster } from '../../data/live-connection.js';
import { Observable, useObservable } from '../../data/observable.js';
import { setQuery, useRoute } from '../../data/route.js';
import type { ShownLine } from './log-decoder.js';
import { LogFeed, nothingRead } from './log-feed.js';
import { LogFilter } from './log-filter.js';
import { LogLineDetails } from './log-line-details.js';
import { LogList } from './log-list.js';

/** Lines of each task that are read at first: a page is there at once, and most questions are about what just happened. */
const firstLines = '1000';
const nothing = new Observable(nothingRead);

const searchHelp =
  'Finds lines that contain all of the words. Put a minus before a word to exclude it. Leading and trailing spaces are part of the search.';

/** The logs of all tasks of a service, in order of time. Search and task are part of the address. */
export function LogPage({ service }: { service: ServiceRow }) {
  const { query } = useRoute();
  const cluster = useCluster();
  const search = query.get('search') ?? '';
  const requestedTask = query.get('task') ?? '';
  const [tail, setTail] = useState(firstLines);
  const [feed, setFeed] = useState<LogFeed>();
  const { lines, isLoading, hasOlder, problem } = useObservable(feed?.state ?? nothing);
  const isKnown = requestedTask === '' || cluster.get('tasks', requestedTask) !== undefined;
  const isGone = !isKnown && !isLoading && !lines.some((line) => line.task === requestedTask);
  const task = isGone ? '' : requestedTask;
  const [paused, setPaused] = useState<readonly ShownLine[]>();
  const [showsTime, setShowsTime] = useState(() => !matchMedia('(max-width: 760px)').matches); // a phone has no room
  const [selected, setSelected] = useState<ShownLine>();
  useEffect(() => {
    const opened = new LogFeed(service.id, tail);
    setFeed(opened);
    return () => opened.close();
  }, [service.id, tail]);
  const filter = useMemo(() => new LogFilter(search, task), [search, task]);
  const source = paused ?? lines;
  const shown = filter.apply(source);
  const isFiltered = shown !== source;
  const pause = () => setPaused((current) => current ?? lines.slice());
  const readOlder = hasOlder && !isLoading && (
    <button
      type="button"
      class="link"
      onClick={() => {
        setPaused(undefined);
        setTail('all');
      }}
    >
      {isFiltered ? 'Search older lines, too' : 'Read older lines'}
    </button>
  );
  const hasNoMatch = isFiltered && shown.length === 0;
  const noMatch = readOlder ? <>None of the latest lines matches. {readOlder}</> : 'No line matches.';
  return (
    <section aria-label="Logs" class="logs">
      <div class="log-tools">
        <input
          type="search"
          class="log-search"
          placeholder="Search the logs, -word to exclude"
          title={searchHelp}
          aria-label="Search the logs"
          value={search}
          onInput={(event) => setQuery('search', event.currentTarget.value)}
        />
        <TaskChoice service={service} chosen={task} />
        <label class="choice">
          <input type="checkbox" checked={showsTime} onChange={() => setShowsTime(!showsTime)} />
          Times ({zoneName()})
        </label>
        <button
          type="button"
          aria-pressed={paused !== undefined}
          onClick={() => (paused ? setPaused(undefined) : pause())}
        >
          {paused ? `Continue${lines.length > paused.length ? ` (${lines.length - paused.length} new)` : ''}` : 'Pause'}
        </button>
      </div>
      {isGone && (
        <p class="log-note">
          The linked task has left the task history, and{' '}
          {hasOlder ? 'none of the latest lines are from it' : 'its log was removed'}. These are the logs of all tasks.{' '}
          <button type="button" class="link" onClick={() => setQuery('task', '')}>
            OK
          </button>
        </p>
      )}
      <p role="status" class="log-status">
        {problem !== '' && <span class="problem">{problem} Trying again … </span>}
        {isFiltered
          ? `${shown.length.toLocaleString('en')} of ${countOf(source.length, 'line')}`
          : countOf(source.length, 'line')}
        {isLoading && ', reading …'}
        {!hasNoMatch && readOlder}
      </p>
      <LogList
        lines={shown}
        search={search}
        filter={filter}
        showsTime={showsTime}
        isFollowing={paused === undefined}
        onScrollBack={pause}
        selected={selected}
        onSelect={setSelected}
        empty={isLoading ? '' : isFiltered ? noMatch : 'The tasks of this service have written nothing yet.'}
      />
      {selected && <LogLineDetails line={selected} onClose={() => setSelected(undefined)} />}
    </section>
  );
}

function TaskChoice({ service, chosen }: { service: ServiceRow; chosen: string }) {
  const cluster = useCluster();
  const tasks = cluster.tasksOfService(service.id).filter(({ node }) => node !== undefined);
  return (
    <select aria-label="Task" value={chosen} onChange={(event) => setQuery('task', event.currentTarget.value)}>
      <option value="">All tasks</option>
      {chosen !== '' && !cluster.get('tasks', chosen) && <option value={chosen}>{chosen.slice(0, 8)}, removed</option>}
      {tasks.map((task) => (
        <option key={task.id} value={task.id}>
          {taskTitle(cluster, task)}
        </option>
      ))}
    </select>
  );
}

/** `web.3 on node-2, failed 14:03:07`: a slot may have had several tasks on the same node. */
function taskTitle(cluster: ClusterState, task: TaskRow): string {
  const node = cluster.get('nodes', task.node)?.name ?? 'a removed node';
  const time = isWanted(task.desired)
    ? ''
    : ` ${new Date(task.since).toLocaleTimeString('en-GB', { timeZoneName: 'short' })}`;
  return `${cluster.taskName(task)} on ${node}, ${task.state}${time}`;
}
