import type { Caller } from '../../api/access/caller.js';
import { authorizeNestedMounts } from '../../api/access/project-rules.js';
import type { Connect } from '../../api/engine/engine-request.js';
import { type Api, requireManager } from '../../api/http/request-context.js';
import { codeOf, ShoalError } from '../../model/errors.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import type { Node, Task } from '../../model/types.js';
import type { View } from '../../store/view.js';
import { selectTask, slotReference } from './select-task.js';

/** A task's container, and the way to its engine. */
export interface TaskTarget {
  task: Task;
  node: Node;
  /** Its ID, safe for a path; empty while there is none. */
  container: string;
  /** As users type it: `web.1`, or `agent.node2`. */
  name: string;
  nodeName: string;
  connect: Connect;
  /** The reference would also have fitted other running tasks. */
  isOneOfSeveral: boolean;
}

/** The running task that `reference` means (see `selectTask`), among those that the caller may see. */
export async function reachTask(api: Api, reference: string): Promise<TaskTarget> {
  const view = await readLastKnown(api);
  const { task, isOneOfSeveral } = selectTask(view, reference);
  return { ...targetOfTask(api, task, view), isOneOfSeveral };
}

/** The same, to run commands in it or to copy its files. */
export async function enterTask(api: Api, caller: Caller, reference: string): Promise<TaskTarget> {
  const target = await reachTask(api, reference);
  authorizeNestedMounts(caller, requireManager(api).view, target.task.Spec, `access to the task ${target.name}`);
  return target;
}

/** Tasks run on without a quorum, and an admin may need to reach them most then. Others wait: their rights may have changed. */
async function readLastKnown(api: Api): Promise<View> {
  const manager = requireManager(api);
  return manager.read().catch((thrown) => {
    const isAdmin = manager.view.all === undefined;
    if (isAdmin && codeOf(thrown) === 'no-leader') return manager.view;
    throw thrown;
  });
}

/** For a task in any state. Throws `not-found` if it has no node. */
export function targetOfTask(api: Api, task: Task, view = requireManager(api).view): TaskTarget {
  const { nodes } = requireManager(api);
  const node = view.get('Node', task.NodeID);
  if (node === undefined) throw new ShoalError('not-found', `node ${task.NodeID} is not available`);
  const name = slotReference(view, task);
  const nodeName = nodeDisplayName(node);
  const connect = () =>
    nodes.connectEngineOf(node).catch((cause: Error) => {
      const message = `cannot reach node ${nodeName}, where ${name} runs: ${cause.message}`;
      throw new ShoalError('unavailable', message, { cause });
    });
  const container = encodeURIComponent(task.Status?.ContainerStatus?.ContainerID ?? '');
  return { task, node, container, name, nodeName, connect, isOneOfSeveral: false };
}
