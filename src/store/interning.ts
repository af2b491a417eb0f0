import { areSameReasons } from '../model/reasons/reasons.js';
import { taskStates } from '../model/task/task-states.js';
import type { Reason, Task } from '../model/types.js';

// Most parts of a hundred thousand tasks are equal, and are stored once. This saves most of their memory, and most of the garbage
// collector's work while tasks are created and change by the thousand.

const states = new Map(taskStates.map((state) => [state, state]));
const noItems = Object.freeze([]) as readonly unknown[];
const noLabels: Readonly<Record<string, never>> = Object.freeze({});

/** A pool of recent strings. It is cleared when it is full. */
class StringPool {
  private readonly known = new Map<string, string>();

  intern(text: string): string {
    const known = this.known.get(text);
    if (known !== undefined) return known;
    if (text.length > textLength_max) return text;
    if (this.known.size >= texts_max) this.known.clear();
    this.known.set(text, text);
    return text;
  }
}

const textLength_max = 64;
const texts_max = 20_000; // ids of services and nodes, messages, and times that many tasks share

function itemsOf<T>(list: T[]): T[] {
  return list.length === 0 ? (noItems as T[]) : list;
}

function labelsOf(labels: Record<string, string>): Record<string, string> {
  for (const _ in labels) return labels;
  return noLabels;
}

/**
 * Replaces equal parts of tasks by shared ones. It does so in place, which is safe for objects that are in use already: the new parts are
 * equal to the old ones.
 */
export class TaskInterner {
  private readonly texts = new StringPool();
  /** Tasks that wait for the same come one after the other. */
  private lastReasons: Reason[] = [];

  /** For a task that was just decoded from an entry or a snapshot. */
  intern(task: Task): void {
    const { texts } = this;
    task.Labels = labelsOf(task.Labels);
    task.ServiceLabels = labelsOf(task.ServiceLabels);
    task.AssignedGenericResources = itemsOf(task.AssignedGenericResources);
    task.NetworksAttachments = itemsOf(task.NetworksAttachments);
    task.Failures = itemsOf(task.Failures);
    task.ServiceID = texts.intern(task.ServiceID);
    task.ServiceName = texts.intern(task.ServiceName);
    task.NodeID = texts.intern(task.NodeID);
    task.CreatedAt = texts.intern(task.CreatedAt);
    task.UpdatedAt = texts.intern(task.UpdatedAt);
    task.DesiredState = states.get(task.DesiredState) ?? task.DesiredState;
    this.internStatus(task);
  }

  /** For a task of which only the status has changed. */
  internStatus({ Status, NodeID }: Task): void {
    if (Status === null) return;
    const { texts } = this;
    Status.State = states.get(Status.State) ?? Status.State;
    Status.Message = texts.intern(Status.Message);
    Status.AppliedBy = Status.AppliedBy === NodeID ? NodeID : texts.intern(Status.AppliedBy);
    Status.AppliedAt = texts.intern(Status.AppliedAt);
    Status.RunningAt = texts.intern(Status.RunningAt);
    Status.Timestamp = texts.intern(Status.Timestamp);
    if (Status.Reasons.length > 0 && !areSameReasons(Status.Reasons, this.lastReasons))
      this.lastReasons = Status.Reasons;
    Status.Reasons = Status.Reasons.length > 0 ? this.lastReasons : itemsOf(Status.Reasons);
    Status.Addresses = itemsOf(Status.Addresses);
  }
}
