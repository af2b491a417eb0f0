import type { ActivityAction } from '../../model/events/cluster-event.js';
import { newID } from '../../model/ids.js';
import { nodeDisplayName, nodeNameByID } from '../../model/node/node-names.js';
import { stackOf } from '../../model/service/stack-label.js';
import { sourceServiceID } from '../../model/task/one-off.js';
import type { Activity, Node, Service, Task } from '../../model/types.js';
import { kinds } from '../../store/kinds.js';
import type { View } from '../../store/view.js';
import { type Caller, describeCaller } from '../access/caller.js';
import { actorOf } from '../access/restricted-backend.js';
import type { Api } from '../http/request-context.js';

/** It is about a task or a service, else about a node, else about all nodes. */
export interface UserActivity {
  action: ActivityAction;
  task?: Task | undefined;
  service?: Service | undefined;
  node?: Node | undefined;
  /** Only the program is recorded: arguments often have passwords. */
  command?: readonly string[] | undefined;
  /** More attributes of the event, such as a port. Viewers see them. */
  details?: Readonly<Record<string, string>> | undefined;
}

const valueLength_max = 256;

/**
 * Records what a caller does without changing the state. It never waits or throws: this manager logs and shows the event at once, and the others get it
 * as soon as the cluster has quorum.
 */
export function recordActivity(api: Api, caller: Caller, activity: UserActivity): void {
  const view = api.backend.manager()?.view;
  if (view === undefined) return;
  const { action, command, details } = activity;
  const subject = subjectOf(view, activity);
  const program = command?.[0]?.trim().split(/[\s=]/, 1)[0]; // a whole command line may be one word by mistake
  const given = Object.entries({ ...subject.Attributes, ...(program && { command: program }), ...details });
  const Attributes = Object.fromEntries(given.map(([key, value]) => [key, value.slice(0, valueLength_max)]));
  api.log.info('activity through the API', { by: describeCaller(caller), action, ...Attributes });
  const actor = actorOf(caller, view, api.backend.local().nodeID);
  api.events.record({ ...subject, ID: newID(api.random), Action: action, Attributes }, actor);
}

function subjectOf(view: View, activity: UserActivity): Omit<Activity, 'ID' | 'Action'> {
  const { task, node, service = task && view.get('Service', sourceServiceID(task)) } = activity;
  const ObjectID = service?.ID ?? (task && sourceServiceID(task));
  if (ObjectID === undefined) {
    const name = node ? nodeDisplayName(node) : 'all nodes';
    return { Type: 'node', ObjectID: node?.ID ?? '', Stack: '', Attributes: { name } };
  }
  const name = service?.Spec?.Name ?? ObjectID;
  const nodeID = task?.NodeID || node?.ID;
  const Attributes = {
    name,
    ...(task && { 'task.id': task.ID, 'task.name': `${name}.${(!task.OneOff && task.Slot) || task.ID}` }),
    ...(nodeID && { 'node.id': nodeID, 'node.name': nodeNameByID(view, nodeID) }),
  };
  const Stack = service ? stackOf(service) : kinds.Task.stackOf!(task!, () => undefined)!;
  return { Type: 'service', ObjectID, Stack, Attributes };
}
