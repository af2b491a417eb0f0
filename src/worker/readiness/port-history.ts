import { httpPortsOfTask } from '../../model/service/http-backends.js';
import { listenLabels } from '../../model/service/listen-labels.js';
import {
  declaredPorts,
  expectedPortsOf,
  lateListening_ms,
  quickStart_ms,
  slowStart_ms,
  usualStart_ms,
} from '../../model/task/readiness.js';
import type { Task, TaskListening } from '../../model/types.js';
import { usesHostNetwork } from '../container/ports.js';
import { acceptsClients, type SocketEnd, type SocketTable } from './port-probe.js';

/** Of each list in a status. It also limits the reports of a program that keeps opening other ports. */
const ports_max = 16;
const sockets_max = 5;
/** From here on, Linux chooses ports at random. */
const firstEphemeralPort = 32_768;
/** A release may drop or move a port that is not declared. It is awaited for this long after the task has opened another one. */
const undeclaredPort_ms = 30_000;
/** Such a port that has never had a client is awaited for this long in all, which is less than `lateListening_ms`. */
const unusedPort_ms = 20_000;

export const isOnOverlay = (task: Task) => task.NetworksAttachments.some(({ Addresses }) => Addresses.length > 0);

/** Turns the sockets that a task has had into what its node reports. Times count from when the task began to run. */
export class PortHistory {
  /** For each open port, since when it has been missing; undefined while it is there. */
  readonly #open = new Map<number, number | undefined>();
  /** Ports that it opened as part of its start. */
  readonly #stable = new Set<number>();
  #firstOpen_ms: number | undefined;
  #awaited: readonly number[];
  /** It has had traffic, which is never taken away again: a server may close its port while it serves a client. */
  #hasServed: boolean;

  /** `before`: the last report. `isAdopted`: the task has been reported as running. `isUnproven`: the port has yet to pass its probe. */
  constructor(
    task: Task,
    before: TaskListening | undefined,
    isAdopted: boolean,
    private readonly isUnproven: (port: number) => boolean,
  ) {
    this.#awaited = (isAdopted ? before?.Awaited : expectedPortsOf(task).filter(Boolean)) ?? [];
    this.#hasServed = isAdopted && !before?.Closed.length;
    for (const port of before?.Ports ?? []) {
      this.#stable.add(port);
      this.#open.set(port, undefined);
      if (this.#hasServed) this.#firstOpen_ms = Number.NEGATIVE_INFINITY;
    }
  }

  mustListen({ Readiness }: Task): boolean {
    return this.#awaited.length > 0 && Readiness?.IsRequired === true;
  }

  /** `redirected`: ports that accept connections without a socket. */
  record(task: Task, table: SocketTable, redirected: Iterable<number>, age_ms: number): TaskListening {
    const declared = new Set(declaredPorts(task).values());
    // Other sockets of the host are not the task's.
    const sockets = table.filter(({ port }) => declared.has(port) || !usesHostNetwork(task));
    const reachable = [...sockets.filter(acceptsClients).map(({ port }) => port), ...redirected];
    const counts = (port: number) => declared.has(port) || (port < firstEphemeralPort && isOnOverlay(task));
    this.#recordOpen(task, reachable.filter(counts), declared, age_ms);

    const timeout_ms = task.Readiness?.TimeoutMilliseconds || listenLabels.timeout.read({});
    const isProbed = (port: number) => this.#open.has(port) && this.#awaited.includes(port) && this.isUnproven(port);
    const hasSocket = (port: number) => sockets.some((one) => one.port === port);
    const hasSettled = age_ms - (this.#firstOpen_ms ?? age_ms) >= undeclaredPort_ms;
    const wasRouted = (port: number) => task.Http?.Ports.some(({ FormerPort }) => FormerPort === port);
    const isUnused = task.Readiness?.IsUnused && age_ms >= Math.min(unusedPort_ms, timeout_ms);
    const isDropped = (port: number) =>
      !declared.has(port) && (isUnused || ((hasSettled || wasRouted(port)) && !hasSocket(port)));
    const isGivenUp = age_ms >= timeout_ms && !task.Readiness?.IsRequired;
    const Awaited = this.#awaited.filter(
      (port) => counts(port) && (!this.#open.has(port) || isProbed(port)) && !isDropped(port) && !isGivenUp,
    );
    this.#awaited = Awaited;

    // Beside a port that works, a published one may be optional.
    const servesOthers = [...declared].some((port) => this.#open.has(port)) || publishesUDP(task);
    const isNeeded = (port: number) => !servesOthers || isRouted(task, port) || hasSocket(port);
    const missing = [...declared].filter((port) => !this.#open.has(port) && isNeeded(port));
    const Closed = [...new Set([...Awaited, ...missing])].slice(0, ports_max);
    this.#hasServed ||= Closed.length === 0;
    const marks_ms = [
      0,
      quickStart_ms,
      lateListening_ms,
      usualStart_ms,
      ...(Awaited.length > 0 ? [slowStart_ms, timeout_ms] : []),
    ];
    const waited_ms = this.#hasServed ? usualStart_ms : Math.max(...marks_ms.filter((mark_ms) => mark_ms <= age_ms));
    return {
      Ports: [...this.#stable].filter((port) => this.#open.has(port)).sort((a, b) => a - b),
      Awaited,
      Closed,
      Sockets:
        Closed.length > 0
          ? describeSockets(
              sockets.filter(({ port }) => !isProbed(port)),
              Closed,
            )
          : [],
      WaitedMilliseconds: Closed.length > 0 ? waited_ms : 0,
    };
  }

  #recordOpen(task: Task, ports: number[], declared: ReadonlySet<number>, age_ms: number): void {
    if (ports.length > 0) this.#firstOpen_ms ??= age_ms;
    const present = new Set(ports.sort((a, b) => Number(declared.has(b)) - Number(declared.has(a)) || a - b));
    for (const [port, since_ms = age_ms] of this.#open) {
      if (age_ms - since_ms >= lateListening_ms) this.#open.delete(port);
      else this.#open.set(port, since_ms);
    }
    for (const port of present) {
      const sinceFirst_ms = age_ms - this.#firstOpen_ms!;
      // A further port counts once it is seen twice in a row: it may be for one transfer.
      const isOfStart = sinceFirst_ms === 0 || (sinceFirst_ms < usualStart_ms && this.#open.get(port) === age_ms);
      const isStable = isOfStart || this.#awaited.includes(port) || isRouted(task, port);
      if (isStable && this.#stable.size < ports_max) this.#stable.add(port);
      this.#open.set(port, undefined);
    }
  }
}

const isRouted = (task: Task, port: number) => httpPortsOfTask(task).some(({ Port }) => Port === port);
const publishesUDP = ({ Spec }: Task) => Spec?.EndpointPorts.some(({ Protocol }) => Protocol === 'udp') ?? false;

/** Those with a closed port's number come first. */
function describeSockets(sockets: readonly SocketEnd[], closed: readonly number[]): string[] {
  const rank = ({ port }: SocketEnd) => (closed.includes(port) ? 0 : port);
  const texts = [...sockets].sort((a, b) => rank(a) - rank(b)).map(({ address, port }) => `${address}:${port}`);
  return [...new Set(texts)].slice(0, sockets_max);
}
