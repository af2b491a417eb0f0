import { stackLabel } from '../../model/service/stack-label.js';
import type { Service } from '../../model/types.js';
import type { ObjectKind, ObjectTypes } from '../../store/kinds.js';
import type { Change, Commit } from '../../store/view.js';
import { isUnderWay, replacesData } from '../volumes/changes.js';

/** A swarm-scope event in the shape of the Engine API's `GET /events`. */
export interface ClusterEvent {
  Type: 'service' | 'node' | 'secret' | 'config' | 'network' | 'volume';
  Action: 'create' | 'update' | 'remove' | 'promote' | 'restore';
  Actor: { ID: string; Attributes: Record<string, string> };
  scope: 'swarm';
  /** Seconds since 1970, and the same in nanoseconds. */
  time: number;
  timeNano: number;
  /** Of the object, '' if it has none; decides who may see the event. Events of former versions, and those of nodes, do not have it. */
  stack?: string;
}

const types: Partial<Record<ObjectKind, ClusterEvent['Type']>> = {
  Service: 'service',
  Node: 'node',
  Secret: 'secret',
  Config: 'config',
  Network: 'network',
};

/**
 * What happened in a commit, as Docker tells it (daemon/cluster/events of moby: the object's name and, of an update, what changed from
 * what to what). Changes that no client would see give none.
 */
export function eventsOfCommit(commit: Commit, now_ms: number): ClusterEvent[] {
  const committed_ms = Date.parse(commit.time);
  const at_ms = Number.isNaN(committed_ms) ? now_ms : committed_ms; // an entry that is applied again after a restart keeps its time
  const actor = commit.actor && { 'actor.kind': commit.actor.Kind, 'actor.name': commit.actor.Name };
  return commit.changes
    .flatMap((change) => (is(change, 'VolumeChange') ? recoveryEvents(change) : objectEvents(change)))
    .map((event) => ({
      ...event,
      Actor: { ...event.Actor, Attributes: { ...event.Actor.Attributes, ...actor } },
      scope: 'swarm',
      time: Math.floor(at_ms / 1000),
      timeNano: at_ms * 1e6,
    }));
}

type EventContent = Pick<ClusterEvent, 'Type' | 'Action' | 'Actor' | 'stack'>;

function objectEvents(change: Change): EventContent[] {
  const Type = types[change.kind];
  if (Type === undefined) return [];
  const Action = change.before === undefined ? 'create' : change.after === undefined ? 'remove' : 'update';
  const Attributes = attributesOf(change);
  if (Action === 'update' && !isReported(change, Attributes)) return [];
  return [
    {
      Type,
      Action,
      Actor: { ID: change.id, Attributes },
      ...(change.kind !== 'Node' && { stack: stackOfChange(change) }),
    },
  ];
}

/** The start and the end of a promotion or a restore, for each volume. Without the error, which may name objects of other stacks. */
function recoveryEvents({ before, after }: Change<'VolumeChange'>): EventContent[] {
  const [was, state] = [before, after].map((one) => one && (isUnderWay(one) ? 'started' : one.Phase));
  if (after === undefined || !replacesData(after) || state === was) return [];
  const attributes = {
    state: state!,
    'node.id': after.ToNodeID,
    'data.time': after.StateAt,
    ...(after.Restore ? { snapshot: after.Restore.SnapshotID } : { copy: after.CopyID }),
  };
  const Action = after.Kind === 'restore' ? 'restore' : 'promote';
  return after.Volumes.map(({ Name: name }) => ({
    Type: 'volume',
    Action,
    Actor: { ID: name, Attributes: { name, ...attributes } },
    stack: after.Stack,
  }));
}

/** Whether an update is an event: a desired field changed, or an observed one that Docker reports (a node's state). */
function isReported(change: Change, attributes: Record<string, string>): boolean {
  return (
    change.before?.Version?.Index !== change.after?.Version?.Index ||
    Object.keys(attributes).some((key) => key.endsWith('.new'))
  );
}

function attributesOf(change: Change): Record<string, string> {
  const subject = change.after ?? change.before;
  const attributes: Record<string, string> = { name: nameOf(change.kind, subject) };
  const note = (key: string, before: unknown, after: unknown) => {
    if (before === after || before === undefined || after === undefined) return;
    attributes[`${key}.old`] = String(before);
    attributes[`${key}.new`] = String(after);
  };
  if (change.before === undefined || change.after === undefined) return attributes;
  if (is(change, 'Service')) {
    note('image', imageOf(change.before), imageOf(change.after));
    note('replicas', change.before?.Spec?.Mode?.Replicated?.Replicas, change.after?.Spec?.Mode?.Replicated?.Replicas);
    note('updatestate', change.before?.UpdateStatus?.State ?? '', change.after?.UpdateStatus?.State ?? '');
  } else if (is(change, 'Node')) {
    note('state', change.before?.Status?.State, change.after?.Status?.State);
    note('availability', change.before?.Spec?.Availability, change.after?.Spec?.Availability);
    note('role', change.before?.Spec?.Role, change.after?.Spec?.Role);
  }
  return attributes;
}

function is<K extends ObjectKind>(change: Change, kind: K): change is Change<K> {
  return change.kind === kind;
}

function nameOf(kind: ObjectKind, subject: ObjectTypes[ObjectKind] | undefined): string {
  if (subject === undefined || kind === 'Task') return '';
  if (kind === 'Node') return (subject as ObjectTypes['Node']).Description?.Hostname ?? '';
  return (subject as ObjectTypes['Service']).Spec?.Name ?? '';
}

function stackOfChange({ before, after }: Change): string {
  return ((after ?? before) as ObjectTypes['Service']).Spec?.Labels[stackLabel] ?? '';
}

const imageOf = (service: Service | undefined) => service?.Spec?.TaskTemplate?.ContainerSpec?.Image;
