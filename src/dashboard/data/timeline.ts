import { type ClusterEvent, eventKey } from '../../model/events/cluster-event.js';
import { describeDetails } from '../../model/events/describe.js';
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
  /** What they said about it, and their git commit. */
  message?: string | undefined;
  commit?: string | undefined;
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

const actionWords: Readonly<Record<string, string>> = {
  create: 'created',
  update: 'changed',
  remove: 'removed',
  'image-update': 'automatic image update',
  promote: 'promotion',
};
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
  const address = addressOf(cluster, event.Type, ID);
  const { 'actor.kind': Kind, 'actor.name': Name, 'actor.user': User } = Attributes;
  return {
    key: eventKey(event),
    time_ms: event.timeNano / 1e6,
    kind: event.Type,
    // A node tells its name only after it has joined.
    name: Attributes.name || (event.Type === 'node' && cluster.get('nodes', ID)?.name) || ID,
    text: eventText(cluster, event),
    isProblem: ['state', 'state.new', 'updatestate.new'].some((name) => badStates.has(Attributes[name] ?? '')),
    message: Attributes.message,
    commit: Attributes['git.commit'],
    ...(Kind && { by: actorText({ Kind, Name, User }) }),
    ...(address && { address }),
  };
}

function eventText(cluster: ClusterState, event: ClusterEvent): string {
  const { state, reason, deployment, 'node.id': nodeID } = event.Actor.Attributes;
  const action = actionWords[event.Action] ?? event.Action;
  if (event.Type === 'volume') return `${action} ${state} on ${cluster.get('nodes', nodeID)?.name ?? nodeID}`;
  if (event.Action === 'outcome') return `deployment ${deployment} ${state}${reason ? `: ${reason}` : ''}`;
  if (event.Action === 'deploy') return `deployment ${deployment} started`;
  const details = describeDetails(event).replaceAll(' -> ', ' → ');
  if (details === '') return action;
  return event.Action === 'update' ? details : `${action}: ${details}`;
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
  if (type === 'stack') return pageAddress('stacks', id);
  if (type === 'node') return cluster.get('nodes', id) && pageAddress('nodes', id);
  return type === 'network' ? cluster.get('networks', id) && pageAddress('networks', id) : undefined;
}
