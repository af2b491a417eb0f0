import type { Explanation } from '../../model/reasons/reasons.js';
import type { Task, TaskListening, TaskState } from '../../model/types.js';
import { localAddressOf } from '../container/ports.js';
import type { Container } from '../engine/container.js';
import type { TaskContext } from '../tasks/task-context.js';
import type { KnownContainer } from '../tasks/task-step.js';
import { EarlyHealthCheck } from './early-health-check.js';
import { HttpCheck } from './http-check.js';
import type { ProbedContainer } from './port-probe.js';
import { PortWatch } from './port-watch.js';

interface ReadinessListener {
  onListening(listening: TaskListening | undefined): void;
  /** Why a check has not passed yet; undefined once it has. */
  onProgress(why: Explanation | undefined): void;
  /** A check has passed, so `revise` may give another result. */
  onPassed(): void;
  /** The task must end. */
  onFailed(why: Explanation): void;
}

/** All checks by which a node finds out whether a task can serve. The task's controller knows none of them. */
export class TaskReadiness {
  readonly #ports: PortWatch;
  readonly #http: HttpCheck;
  readonly #earlyHealth: EarlyHealthCheck | undefined;
  readonly #probed: (container: Container) => ProbedContainer;
  readonly #ended = new AbortController();

  constructor(task: Task, context: TaskContext, listener: ReadinessListener) {
    this.#probed = (container) => ({
      id: container.id,
      pid: container.pid,
      address: localAddressOf(task, container, context.node),
    });
    this.#ports = new PortWatch(task, context, () => listener.onListening(this.listening));
    this.#http = new HttpCheck(task, context, () => {
      const { health, failure } = this.#http;
      if (health === 'unhealthy') return listener.onFailed(failure!);
      listener.onProgress(failure);
      if (health === 'healthy') listener.onPassed();
    });
    if (task.ChecksHealthEarly)
      this.#earlyHealth = new EarlyHealthCheck(context, this.#ended.signal, listener.onPassed);
  }

  /** Undefined: unknown. */
  get listening(): TaskListening | undefined {
    return this.#ports.listening;
  }

  /** Returns whether `observePorts` has to be called again. */
  update(task: Task): boolean {
    this.#http.update(task);
    return this.#ports.update(task);
  }

  /** The container runs. May be called again. */
  begin(container: Container): void {
    this.#http.begin(this.#probed(container));
  }

  /** Resolves once `listening` is worth reporting. `isAdopted`: the task has been reported as running. */
  observePorts(container: Container, isAdopted: boolean): Promise<void> {
    return this.#ports.observe(this.#probed(container), isAdopted);
  }

  /** Whether the engine's health check or the node's has yet to pass. */
  isAwaited(container: Container): boolean {
    return container.health === 'starting' || this.#http.health === 'starting';
  }

  /** Sees the container before each step of a task in this state. Returns it with the health that follows from all checks. */
  revise(known: KnownContainer, state: TaskState): KnownContainer {
    const revised = this.#earlyHealth?.revise(known, state) ?? known;
    return typeof revised === 'object' && this.isAwaited(revised) ? { ...revised, health: 'starting' } : revised;
  }

  end(): void {
    this.#ended.abort();
    this.#ports.end();
    this.#http.end();
  }
}
