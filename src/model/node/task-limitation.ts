import type { Task } from '../types.js';
import type { LimitationCode } from './limitations.js';
import type { NodeLimitations } from './node-limitations.js';

/** A limitation that the node reports for as long as it affects any task. */
export class TaskLimitation {
  readonly #byTaskID = new Map<string, { serviceID: string; cause: string }>();

  constructor(
    private readonly code: LimitationCode,
    private readonly limitations?: Pick<NodeLimitations, 'set'>,
  ) {}

  set({ ID, ServiceID: serviceID }: Task, cause: string): void {
    if (this.#byTaskID.get(ID)?.cause === cause) return;
    this.#byTaskID.set(ID, { serviceID, cause });
    this.#report();
  }

  clear(taskID: string): void {
    if (this.#byTaskID.delete(taskID)) this.#report();
  }

  #report(): void {
    const tasks = [...this.#byTaskID.values()];
    this.limitations?.set(this.code, tasks[0]?.cause, [...new Set(tasks.map(({ serviceID }) => serviceID))].sort());
  }
}
