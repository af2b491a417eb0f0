import type { ClusterStatus, LiveRows, LiveTable, LiveUpdate, TaskRow } from '../../api/dashboard/live-data.js';
import type { ClusterEvent } from '../../model/events/cluster-event.js';
import type { ClusterSummary } from '../../model/status/report.js';

const tables: readonly LiveTable[] = ['nodes', 'services', 'tasks', 'networks', 'secrets', 'configs', 'problems'];
const events_max = 2_000;

/** Those whose rows have pages. */
export type NamedTable = 'nodes' | 'services' | 'networks';

interface Content {
  tables: { [table in LiveTable]: Map<string, LiveRows[table]> };
  events: readonly ClusterEvent[];
}

function emptyContent(): Content {
  return {
    tables: Object.fromEntries(tables.map((table) => [table, new Map()])) as unknown as Content['tables'],
    events: [],
  };
}

/** The cluster as this page knows it. Rows are never written to: a changed one takes the place of the old one. */
export class ClusterState {
  /** Whether everything has arrived once. */
  isLoaded = false;
  status: ClusterStatus | undefined;
  summary: ClusterSummary | undefined;
  private shown = emptyContent();
  /** Filled while the page shows the old state: after a lost connection everything is sent anew. */
  private next: Content | undefined;
  private readonly derived = new Map<string, unknown>();

  apply(update: LiveUpdate): void {
    if (update.isStart) this.next = emptyContent();
    const target = this.next ?? this.shown;
    for (const table of tables) {
      const rows = target.tables[table] as Map<string, unknown>;
      for (const [id, row] of Object.entries(update[table] ?? {})) {
        if (row === null) rows.delete(id);
        else rows.set(id, row);
      }
    }
    if (update.cluster) this.status = update.cluster;
    if (update.summary) this.summary = update.summary;
    if (update.events) target.events = [...target.events, ...update.events].slice(-events_max);
    if (update.isComplete && this.next) {
      this.shown = this.next;
      this.next = undefined;
      this.isLoaded = true;
    }
    this.derived.clear();
  }

  /** Oldest first. */
  get events(): readonly ClusterEvent[] {
    return this.shown.events;
  }

  get<T extends LiveTable>(table: T, id: string | undefined): LiveRows[T] | undefined {
    return id === undefined ? undefined : this.shown.tables[table].get(id);
  }

  /** What a user means by an ID, a name or the beginning of an ID, as on the command line. Nodes can share a name. */
  find<T extends NamedTable>(table: T, reference: string): readonly LiveRows[T][] {
    const exact = this.get(table, reference);
    if (exact) return [exact];
    const named = this.list(table).filter(({ name }) => name === reference);
    return named.length > 0 ? named : this.list(table).filter(({ id }) => id.startsWith(reference));
  }

  /** All rows, by name; tasks and problems in no particular order. */
  list<T extends LiveTable>(table: T): readonly LiveRows[T][] {
    return this.derive(`list ${table}`, () => {
      const rows = [...this.shown.tables[table].values()];
      if (table === 'tasks' || table === 'problems') return rows;
      return (rows as { name: string }[]).sort((a, b) => compareTexts(a.name, b.name)) as LiveRows[T][];
    });
  }

  /** A value that is computed once for each state of the cluster. */
  derive<T>(key: string, compute: () => T): T {
    if (!this.derived.has(key)) this.derived.set(key, compute());
    return this.derived.get(key) as T;
  }

  /** By slot, the newest of each first. */
  tasksOfService(id: string): readonly TaskRow[] {
    const groups = this.derive('tasks by service', () =>
      groupTasks(this.list('tasks'), ({ service }) => service, bySlot),
    );
    return groups.get(id) ?? [];
  }

  /** Those that get the service's requests. */
  servingTasks(serviceID: string): readonly TaskRow[] {
    return this.tasksOfService(serviceID).filter((task) => this.isRunning(task) && task.desired === 'running');
  }

  /** The newest first. */
  tasksOfNode(id: string): readonly TaskRow[] {
    const groups = this.derive('tasks by node', () => groupTasks(this.list('tasks'), ({ node }) => node, newestFirst));
    return groups.get(id) ?? [];
  }

  /** As the command line names it: `web.2`, or `web.node-1` of a service with one task on each node. */
  taskName(task: TaskRow): string {
    if (task.oneOffOf) return `${task.oneOffOf} (one-off)`;
    const service = this.get('services', task.service)?.name;
    if (service === undefined) return task.service === '' ? 'docker run' : task.id.slice(0, 12);
    return `${service}.${task.slot ?? this.get('nodes', task.node)?.name ?? task.id.slice(0, 12)}`;
  }

  /** Whether it does its work: the state of a task on a lost node is unknown. */
  isRunning(task: TaskRow): boolean {
    return task.state === 'running' && this.get('nodes', task.node)?.state !== 'down';
  }
}

/** Names with numbers in the order that people expect: node-2 before node-10. */
const collator = new Intl.Collator('en', { numeric: true });
export const compareTexts = (a: string, b: string): number => collator.compare(a, b);

/** Whether the task is to run, or to be prepared. */
export function isWanted(desired: string): boolean {
  return desired === 'running' || desired === 'ready' || desired === 'complete';
}

function groupTasks(
  tasks: readonly TaskRow[],
  keyOf: (task: TaskRow) => string | undefined,
  compare: (a: TaskRow, b: TaskRow) => number,
): Map<string | undefined, TaskRow[]> {
  const groups = Map.groupBy(tasks, keyOf);
  for (const group of groups.values()) group.sort(compare);
  return groups;
}

const newestFirst = (a: TaskRow, b: TaskRow) => (a.since < b.since ? 1 : a.since > b.since ? -1 : 0);
const bySlot = (a: TaskRow, b: TaskRow) =>
  (a.slot ?? 0) - (b.slot ?? 0) || Number(isWanted(b.desired)) - Number(isWanted(a.desired)) || newestFirst(a, b);
