import { isOneOf } from '../../model/collections.js';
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
  /** A check has passed, or its failures have begun to count. */
  onVerdict(): void;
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
  /** Monotonic. A daemon that adopts a starting task waits anew. */
  #began_ms: number | undefined;
  #cancelWait: (() => void) | undefined;

  constructor(
    private task: Task,
    private readonly context: TaskContext,
    private readonly listener: ReadinessListener,
  ) {
    this.#probed = (container) => ({
      id: container.id,
      pid: container.pid,
      address: localAddressOf(task, container, context.node),
    });
    this.#ports = new PortWatch(task, context, () => listener.onListening(this.listening));
    this.#http = new HttpCheck(
      task,
      context,
      () => this.toleratesFailures,
      () => {
        const { health, failure } = this.#http;
        if (health === 'unhealthy') return listener.onFailed(failure!);
        listener.onProgress(failure);
        if (health === 'healthy') listener.onVerdict();
      },
    );
    if (task.ChecksHealthEarly)
      this.#earlyHealth = new EarlyHealthCheck(context, this.#ended.signal, listener.onVerdict);
  }

  /** Undefined: unknown. */
  get listening(): TaskListening | undefined {
    return this.#ports.listening;
  }

  /** Whether failed checks do not count yet, unless the task has been healthy: it may be migrating a database. */
  get toleratesFailures(): boolean {
    return this.#remainingWait_ms > 0;
  }

  get #remainingWait_ms(): number {
    const waited_ms = this.#began_ms === undefined ? 0 : this.context.clock.monotonic() - this.#began_ms;
    return (this.task.HealthWaitMilliseconds ?? 0) - waited_ms;
  }

  /** Returns whether `observePorts` has to be called again. */
  update(task: Task): boolean {
    this.task = task;
    this.#http.update(task);
    return this.#ports.update(task);
  }

  /** The container runs. May be called again. */
  begin(container: Container): void {
    this.#began_ms ??= this.context.clock.monotonic();
    this.#http.begin(this.#probed(container));
  }

  /** Resolves once `listening` is worth reporting. `isAdopted`: the task has been reported as running. */
  observePorts(container: Container, isAdopted: boolean): Promise<void> {
    return this.#ports.observe(this.#probed(container), isAdopted);
  }

  /** Whether the engine's health check or the node's has yet to pass. */
  isAwaited(container: Container): boolean {
    return isOneOf(container.health, ['starting', 'unhealthy']) || this.#http.health === 'starting';
  }

  /** Sees the container before each step of a task in this state. Returns it with the health that follows from all checks. */
  revise(known: KnownContainer, state: TaskState): KnownContainer {
    this.#cancelWait?.();
    if (typeof known === 'object' && known.health === 'unhealthy' && state === 'starting' && this.toleratesFailures)
      this.#cancelWait = this.context.clock.after(this.#remainingWait_ms, this.listener.onVerdict);
    const revised = this.#earlyHealth?.revise(known, state) ?? known;
    return typeof revised === 'object' && this.isAwaited(revised) ? { ...revised, health: 'starting' } : revised;
  }

  end(): void {
    this.#ended.abort();
    this.#cancelWait?.();
    this.#ports.end();
    this.#http.end();
  }
}
