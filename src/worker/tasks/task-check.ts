import type { Task, TaskStatus } from '../../model/types.js';
import { labelNames } from '../container/labels.js';
import type { ContainerSummary } from '../engine/container.js';

/**
 * After a start of the daemon or of its engine, managers may have tasks as running whose containers have ended. Tells when the node has reported all of those:
 * until then the leader adopts none of its tasks (manager/reconcile/restarts/adopt-tasks.ts).
 */
export class TaskCheck {
  #isPending = true;
  /** The tasks that run by their last status. */
  readonly #running = new Set<string>();
  /** While it is pending: the tasks whose containers ran when the engine listed them. */
  #alive: Set<string | undefined> | undefined;
  #knowsTasks = false;

  constructor(private readonly onDone: () => void) {}

  get isPending(): boolean {
    return this.#isPending;
  }

  /** A task that is new to this daemon, with the status that the managers have. */
  add({ ID, Status }: Task): void {
    if (Status?.State === 'running') this.#running.add(ID);
  }

  recordReport(taskID: string, { State }: TaskStatus): void {
    if (State !== 'running') this.remove(taskID);
    else if (!this.#running.has(taskID)) {
      this.#running.add(taskID);
      this.#alive?.add(taskID); // it has started since the list
    }
  }

  remove(taskID: string): void {
    if (this.#running.delete(taskID)) this.#review();
  }

  recordFullAssignment(): void {
    this.#knowsTasks = true;
    this.#review();
  }

  recordContainers(containers: readonly ContainerSummary[]): void {
    if (!this.#isPending) return;
    const running = containers.filter(({ phase }) => phase === 'running');
    this.#alive = new Set(running.map(({ labels }) => labels[labelNames.taskID]));
    this.#knowsTasks ||= containers.length === 0; // so that a node that joins need not report twice
    this.#review();
  }

  recordEngineDown(): void {
    this.#isPending = true;
    this.#alive = undefined;
  }

  #review(): void {
    if (this.#alive === undefined || !this.#knowsTasks) return;
    for (const id of this.#running) if (!this.#alive.has(id)) return;
    this.#isPending = false;
    this.#alive = undefined;
    this.onDone();
  }
}
