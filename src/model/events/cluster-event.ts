const dockerTypes = ['service', 'node', 'secret', 'config', 'network', 'volume'] as const;
export const eventTypes = [...dockerTypes, 'stack', 'cluster', 'token', 'receiver'] as const;

export type ActivityAction = 'exec' | 'run' | 'copy' | 'port-forward' | 'prune';
type StackAction = 'deploy' | 'rollback' | 'image-update' | 'outcome';

/** A swarm-scope event in the shape of the Engine API's `GET /events`, which leaves out the optional fields. */
export interface ClusterEvent {
  Type: (typeof eventTypes)[number];
  Action: 'create' | 'update' | 'remove' | 'move' | 'promote' | 'restore' | 'migrate' | StackAction | ActivityAction;
  Actor: { ID: string; Attributes: Record<string, string> };
  scope: 'swarm';
  /** Unix time in seconds. `timeNano` is in nanoseconds. */
  time: number;
  timeNano: number;
  /** The object's stack, or ''. Determines who may see the event. Absent in events of nodes, and where it was not recorded. */
  stack?: string;
  /** The fields that an update has changed, without their values: `TaskTemplate.ContainerSpec.Env`. */
  changed?: string[];
  activityID?: string;
}

/** What users changed, what else they did (shells, runs, copies, forwards, prunes), and what the cluster did by itself. */
export const eventCategories = ['change', 'activity', 'automatic'] as const;
export type EventCategory = (typeof eventCategories)[number];

export function categoryOfEvent({ activityID, Actor }: ClusterEvent): EventCategory {
  if (activityID !== undefined) return 'activity';
  return Actor.Attributes['actor.kind'] === undefined ? 'automatic' : 'change';
}

/** Docker's clients know no other types. */
export const hasDockerType = ({ Type }: ClusterEvent): boolean => dockerTypes.some((one) => one === Type);

export function eventKey({ activityID, timeNano, Type, Actor, Action }: ClusterEvent): string {
  return activityID ?? `${timeNano}/${Type}/${Actor.ID}/${Action}`;
}

/** For events that were read from storage. */
export function isClusterEvent(value: unknown): value is ClusterEvent {
  const { Type, Action, Actor, timeNano, stack = '', changed = [] } = (value ?? {}) as Partial<ClusterEvent>;
  if (!Actor?.Attributes || typeof Actor.Attributes !== 'object' || !Array.isArray(changed)) return false;
  const texts = [Type, Action, Actor.ID, stack, ...changed, ...Object.values(Actor.Attributes)];
  return typeof timeNano === 'number' && Math.abs(timeNano) < 1e21 && texts.every((text) => typeof text === 'string');
}

/** A line of `GET /shoal/events`. The first has the past; more follow only with `follow`. */
export interface EventPage {
  Events: ClusterEvent[];
  /** Why events may be missing. */
  Warnings: string[];
  /** In the first line: how many older events `tail` leaves out. */
  Omitted?: number;
}
