import type { Task } from '../types.js';

/** Ends the error of a pending task whose predecessor was stopped for the service. */
export const preemptionNote = (service: string): string => `; made room for ${service}, which has a higher priority`;

/** The task without the name of a service that it or its predecessor made room for. */
export function withoutPreemptor(task: Task, service: string): Task {
  const anonymous = 'another service';
  const hide = (name: string) => (name === service ? anonymous : name);
  const { Status, PreemptedBy, PredecessorPreemptedBy } = task;
  return {
    ...task,
    PreemptedBy: hide(PreemptedBy),
    PredecessorPreemptedBy: hide(PredecessorPreemptedBy),
    Status: Status && { ...Status, Err: Status.Err.replace(preemptionNote(service), preemptionNote(anonymous)) },
  };
}
