import type { ClusterEvent } from '../../model/events/cluster-event.js';
import { isStopped } from '../../model/service/downtime.js';
import { stackLabel } from '../../model/service/stack-label.js';
import type { Activity, Actor, Service } from '../../model/types.js';
import type { ObjectKind, ObjectTypes } from '../../store/kinds.js';
import type { Change, Commit } from '../../store/view.js';
import { isUnderWay, replacesData } from '../volumes/changes.js';
import { changedFieldsOf } from './changed-fields.js';

const types: Partial<Record<ObjectKind, ClusterEvent['Type']>> = {
  Service: 'service',
  Node: 'node',
  Secret: 'secret',
  Config: 'config',
  Network: 'network',
};
/** Only users' changes of these are events. */
const settingTypes: typeof types = { Cluster: 'cluster', AccessToken: 'token', Receiver: 'receiver' };

/**
 * What happened in a commit, as Docker tells it (daemon/cluster/events of moby: the object's name and, of an update, what changed from
 * what to what). Changes that no client would see give none.
 */
export function eventsOfCommit(commit: Commit, now_ms: number): ClusterEvent[] {
  const committed_ms = Date.parse(commit.time);
  const at_ms = Number.isNaN(committed_ms) ? now_ms : committed_ms; // an entry that is applied again after a restart keeps its time
  const events: ClusterEvent[] = [];
  for (const change of commit.changes) {
    if (change.kind === 'Task') continue; // nearly all changes
    for (const content of contentsOf(change, commit.actor !== undefined)) {
      // The next deployment's transaction may store an outcome, but its author has not caused it.
      events.push(completeEvent(content, content.Action === 'outcome' ? undefined : commit.actor, at_ms));
    }
  }
  return events;
}

export function eventOfActivity(activity: Activity, actor: Actor | undefined, at_ms: number): ClusterEvent {
  const { ID: activityID, Type, Action, ObjectID: ID, Attributes, Stack: stack } = activity;
  return completeEvent({ Type, Action, Actor: { ID, Attributes }, stack, activityID } as EventContent, actor, at_ms);
}

type EventContent = Omit<ClusterEvent, 'scope' | 'time' | 'timeNano'>;

function completeEvent(content: EventContent, actor: Actor | undefined, at_ms: number): ClusterEvent {
  const Attributes = {
    ...content.Actor.Attributes,
    ...(actor && { 'actor.kind': actor.Kind, 'actor.name': actor.Name }),
    ...(actor?.User && { 'actor.user': actor.User }),
    ...(actor?.Message && { message: actor.Message }),
    ...(actor?.Commit && { 'git.commit': actor.Commit }),
  };
  const Actor = { ID: content.Actor.ID, Attributes };
  return { ...content, Actor, scope: 'swarm', time: Math.floor(at_ms / 1000), timeNano: at_ms * 1e6 };
}

function contentsOf(change: Change, isByUser: boolean): EventContent[] {
  if (is(change, 'VolumeChange')) return volumeEvents(change);
  return is(change, 'Deployment') ? deploymentEvents(change) : objectEvents(change, isByUser);
}

function objectEvents(change: Change, isByUser: boolean): EventContent[] {
  const Type = types[change.kind] ?? (isByUser ? settingTypes[change.kind] : undefined);
  if (Type === undefined) return [];
  const Action = change.before === undefined ? 'create' : change.after === undefined ? 'remove' : 'update';
  const Attributes = attributesOf(change);
  if (Action === 'update' && !isReported(change, Attributes)) return [];
  const replacesTasks = is(change, 'Service') && change.before?.SpecVersion !== change.after?.SpecVersion;
  const changed = Action === 'update' && (isByUser || replacesTasks) ? changedFieldsOf(change) : [];
  const isSetting = change.kind in settingTypes;
  if (isSetting && Action === 'update' && changed.length === 0) return [];
  return [
    {
      Type,
      Action,
      Actor: { ID: change.id, Attributes },
      ...(change.kind !== 'Node' && !isSetting && { stack: stackOfChange(change) }),
      ...(changed.length > 0 && { changed }),
    },
  ];
}

/** A new entry in a stack's history, and each outcome that is observed for it. */
function deploymentEvents(change: Change<'Deployment'>): EventContent[] {
  const { before, after } = change;
  if (!after?.Author) return [];
  const stack = stackOfChange(change);
  const event = (Action: ClusterEvent['Action'], more = {}): EventContent[] => {
    const Attributes = { name: stack, deployment: String(after.Number), ...more };
    return [{ Type: 'stack', Action, Actor: { ID: stack, Attributes }, stack }];
  };
  if (before === undefined) {
    if (after.RolledBackTo > 0) return event('rollback', { target: String(after.RolledBackTo) });
    return event(after.Author.Kind === 'automatic' ? 'image-update' : 'deploy');
  }
  const { State: state = 'pending', Message: reason } = after.Outcome ?? {};
  if (state === 'pending' || state === before.Outcome?.State) return [];
  return event('outcome', { state, ...(reason && { reason }) });
}

/** The start and the end of a move, a promotion or a restore, for each volume. Without the error, which may name objects of other stacks. */
function volumeEvents({ before, after }: Change<'VolumeChange'>): EventContent[] {
  const [was, state] = [before, after].map((one) => one && (isUnderWay(one) ? 'started' : one.Phase));
  if (after === undefined || state === was) return [];
  const attributes = {
    state: state!,
    'node.id': after.ToNodeID,
    ...(replacesData(after) && {
      'data.time': after.StateAt,
      ...(after.Restore ? { snapshot: after.Restore.SnapshotID } : { copy: after.CopyID }),
    }),
  };
  const Action = after.Kind === 'restore' ? 'restore' : replacesData(after) ? 'promote' : 'move';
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
    note('stopped', isStopped(change.before!), isStopped(change.after!));
    note('maintenance', Boolean(change.before?.Maintenance?.IsOn), Boolean(change.after?.Maintenance?.IsOn));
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
