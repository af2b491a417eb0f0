import type { Task } from '../types.js';

/**
 * The slot of a task within its service: the number of a replica or of a job's task, or the node's id. Tasks of a job are counted from 0, as
 * Docker's client expects.
 */
export function slotKey(task: Pick<Task, 'Slot' | 'NodeID' | 'TargetNodeID' | 'JobIteration'>): string {
  const isNumbered = task.Slot !== 0 || (task.JobIteration !== null && task.TargetNodeID === '');
  return isNumbered ? String(task.Slot) : task.NodeID || task.TargetNodeID;
}

/** The slot among those of all services. */
export function serviceSlotKey(task: Parameters<typeof slotKey>[0] & Pick<Task, 'ServiceID'>): string {
  return `${task.ServiceID}/${slotKey(task)}`;
}

/** The slot as Docker shows it: the node's id for slot 0, which tasks of a global service and the first task of a job have. */
export function slotName(task: Pick<Task, 'Slot' | 'NodeID'>): string {
  return task.Slot === 0 ? task.NodeID : String(task.Slot);
}

/** `<service>.<slot>.<task id>`: the name of a task's container, and `.Task.Name` in templates. */
export function containerName(task: Pick<Task, 'ServiceName' | 'Slot' | 'NodeID' | 'ID'>): string {
  return `${task.ServiceName}.${slotName(task)}.${task.ID}`;
}

/** The task id in a `containerName`. */
export function taskIDInName(name: string): string {
  return name.slice(name.lastIndexOf('.') + 1);
}
