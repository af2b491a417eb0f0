import type { Clock } from '../../model/async/clock.js';
import type { NetworkEndpoint, RouteEndpoint, Routes } from '../../model/types.js';
import { isInRotation } from './rotation.js';

/** Nodes reconnect within about 6 s of each other, and their tasks are adopted 2 s later. */
const wait_ms_max = 10_000;

type WithEndpoints = { Endpoints: readonly (RouteEndpoint | NetworkEndpoint)[] };

/**
 * A manager that is back from a network partition has routes without the tasks that served all along, until it has adopted them. This holds its messages back
 * meanwhile. They are not acknowledged either, so draining waits; a task that stops all the same leaves by the report of its node (task-watch.ts).
 */
export class DeferredRoutes {
  private messages: Routes[] = [];
  private awaited = new Set<string>();
  private cancelTimeout: (() => void) | undefined;

  /** `inUse`: the routes and services that the node has now. */
  constructor(
    private readonly clock: Clock,
    private readonly inUse: () => readonly WithEndpoints[],
    private readonly deliver: (messages: readonly Routes[]) => void,
  ) {}

  receive(message: Routes): void {
    if (message.Full) this.discard();
    if (message.AwaitsAdoptions) this.awaited = new Set(tasksInRotation(this.inUse()));
    this.messages.push(message);
    if (this.awaited.size > 0) for (const id of tasksInRotation(itemsOf(message))) this.awaited.delete(id);
    if (this.awaited.size === 0) this.release();
    else this.cancelTimeout ??= this.clock.after(wait_ms_max, () => this.release());
  }

  /** To be called when tasks may have left the rotation: one that has stopped in favour of its stand-in will never be adopted. */
  review(): void {
    if (this.awaited.size === 0) return;
    this.awaited = new Set(tasksInRotation(this.inUse()).filter((id) => this.awaited.has(id)));
    if (this.awaited.size === 0) this.release();
  }

  discard(): void {
    this.cancelTimeout?.();
    this.cancelTimeout = undefined;
    this.messages = [];
    this.awaited.clear();
  }

  private release(): void {
    const { messages } = this;
    this.discard();
    this.deliver(messages);
  }
}

function itemsOf({
  Routes,
  RouteChanges,
  NetworkServices,
  NetworkServiceChanges,
  HttpBackends,
}: Routes): WithEndpoints[] {
  return [
    Routes,
    RouteChanges,
    NetworkServices,
    NetworkServiceChanges,
    HttpBackends?.Routes ?? [],
    HttpBackends?.RouteChanges ?? [],
  ].flat();
}

function tasksInRotation(items: readonly WithEndpoints[]): string[] {
  return items.flatMap(({ Endpoints }) => Endpoints.filter(isInRotation).map(({ TaskID }) => TaskID));
}
