import type { ClusterEvent } from '../../manager/event-store/cluster-events.js';
import type { ClusterState } from './cluster-state.js';
import { actorText } from './format.js';
import { pageAddress } from './page-address.js';

/** Something that happened, in words. */
export interface TimelineEntry {
  key: string;
  time_ms: number;
  /** What it happened to: `service`, `task` … */
  kind: string;
  name: string;
  text: string;
  isProblem: boolean;
  /** Who did it, unless the cluster did by itself. */
  by?: string;
  /** The page of what it happened to, while that exists. */
  address?: string;
}

/** What the cluster's events and the tasks that failed tell, the newest first. */
export function timelineOf(cluster: ClusterState): readonly TimelineEntry[] {
  return cluster.derive('timeline', () =>
    [...cluster.events.map((event) => eventEntry(cluster, event)), ...failureEntries(cluster)].sort(
      (a, b) => b.time_ms - a.time_ms,
    ),
  );
}

const changeWords: Readonly<Record<string, string>> = {
  image: 'image',
  replicas: 'replicas',
  updatestate: 'update',
  state: 'state',
  availability: 'availability',
  role: 'role',
};
/** An update has no use for the state before. */
const updateWords: Readonly<Record<string, string>> = {
  updating: 'update started',
  paused: 'update paused',
  completed: 'update completed',
  rollback_started: 'rollback started',
  rollback_paused: 'rollback paused',
  rollback_completed: 'rolled back',
};
const actionWords: Readonly<Record<string, string>> = { create: 'created', update: 'changed', remove: 'removed' };
const badStates: ReadonlySet<string> = new Set([
  'down',
  'disconnected',
  'paused',
  'rollback_started',
  'rollback_paused',
  'failed',
]);

function eventEntry(cluster: ClusterState, event: ClusterEvent): TimelineEntry {
  const { ID, Attributes } = event.Actor;
  const changes = Object.entries(changeWords).flatMap(([name, word]) => {
    const next = Attributes[`${name}.new`];
    if (next === undefined) return [];
    // Each change of a service clears the state of the update before it.
    if (name === 'updatestate' && next === '') return [];
    if (name === 'updatestate' && updateWords[next]) return [{ next, text: updateWords[next] }];
    const previous = Attributes[`${name}.old`] ?? '';
    return [{ next, text: previous === '' ? `${word} ${shown(next)}` : `${word} ${shown(previous)} → ${shown(next)}` }];
  });
  if (event.Type === 'volume') {
    const { state = '', 'node.id': nodeID = '' } = Attributes;
    const node = cluster.get('nodes', nodeID)?.name ?? nodeID;
    changes.push({ next: state, text: `${event.Action === 'promote' ? 'promotion' : 'restore'} ${state} on ${node}` });
  }
  const address = addressOf(cluster, event.Type, ID);
  const { 'actor.kind': Kind, 'actor.name': Name = '' } = Attributes;
  return {
    key: `${event.timeNano}/${event.Type}/${ID}/${event.Action}`,
    time_ms: event.timeNano / 1e6,
    kind: event.Type,
    // A node tells its name only after it has joined.
    name: Attributes.name || (event.Type === 'node' && cluster.get('nodes', ID)?.name) || ID,
    text: changes.length > 0 ? changes.map(({ text }) => text).join(', ') : (actionWords[event.Action] ?? event.Action),
    isProblem: changes.some(({ next }) => badStates.has(next)),
    ...(Kind && { by: actorText({ Kind, Name }) }),
    ...(address && { address }),
  };
}

/** Without an image's digest, and with the words of a state apart. */
function shown(value: string): string {
  return value.replace(/@sha256:[0-9a-f]+$/, '').replaceAll('_', ' ');
}

function failureEntries(cluster: ClusterState): TimelineEntry[] {
  return cluster
    .list('tasks')
    .filter(({ state }) => state === 'failed' || state === 'rejected' || state === 'orphaned')
    .map((task) => {
      const node = cluster.get('nodes', task.node)?.name;
      const reason = task.exitCode ? `exit code ${task.exitCode}` : task.error;
      const address = addressOf(cluster, 'service', task.service);
      return {
        key: task.id,
        time_ms: Date.parse(task.since),
        kind: 'task',
        name: cluster.taskName(task),
        text: [`${task.state}${node ? ` on ${node}` : ''}`, reason].filter(Boolean).join(': '),
        isProblem: true,
        ...(address && { address }),
      };
    });
}

function addressOf(cluster: ClusterState, type: string, id: string): string | undefined {
  if (type === 'service') return cluster.get('services', id) && pageAddress('services', id);
  if (type === 'node') return cluster.get('nodes', id) && pageAddress('nodes', id);
  return type === 'network' ? cluster.get('networks', id) && pageAddress('networks', id) : undefined;
}
