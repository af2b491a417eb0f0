import { isDeepStrictEqual } from 'node:util';
import { pause } from '../../model/async/pause.js';
import { messageOf } from '../../model/errors.js';
import { declaredPorts, usualStart_ms } from '../../model/task/readiness.js';
import type { Task, TaskListening } from '../../model/types.js';
import { takesHttpPorts } from '../container/ports.js';
import type { TaskContext } from '../tasks/task-context.js';
import { isOnOverlay, PortHistory } from './port-history.js';
import { acceptsClients, type PortProbe, type ProbedContainer } from './port-probe.js';
import { RouteProbes } from './route-probes.js';

/** Most servers listen within this time. Waiting for them saves a second report, which is a Raft entry. */
const firstReport_ms = 300;
const firstConnect_ms = 2_000;
/** A container that has ended cannot be observed either, and must not pass for ready before its engine says so. */
const unknownAfter_ms = 5_000;
/** An update has to learn of a first client before it stops waiting for an unused port. */
const unusedInterval_ms_max = 10_000;
/** Reports that only name other sockets. */
const socketReports_max = 5;

/** Observes the ports of one task while it runs. */
export class PortWatch {
  /** Undefined: unknown. */
  listening: TaskListening | undefined;
  #observing: AbortController | undefined;
  #hasEnded = false;
  #began_ms = 0;
  #failingSince_ms: number | undefined;
  #nextConnect_ms = 0;
  #wasRefused = false;
  #connectFailure: unknown;
  readonly #redirected = new Set<number>();
  #socketReports = 0;
  readonly #probes: RouteProbes;
  #lookNow: (() => Promise<void>) | undefined;
  #container: ProbedContainer | undefined;
  #hasHadClients = false;

  constructor(
    private task: Task,
    private readonly context: Pick<TaskContext, 'clock' | 'observation'>,
    private readonly onChange: () => void,
  ) {
    this.listening = task.Status?.Listening ?? undefined;
    this.#probes = new RouteProbes(task, context.clock, () => void this.#lookNow?.());
  }

  /** Returns whether `observe` has to be called again. */
  update(task: Task): boolean {
    const before = this.task;
    this.task = task;
    if (this.#probes.update(task) && !task.Readiness?.IsOff) void this.#lookNow?.();
    return Boolean(before.Readiness?.IsOff) !== Boolean(task.Readiness?.IsOff);
  }

  /** Starts, or starts over with the task's present ports. Resolves once `listening` is worth reporting. `isAdopted`: the task has been reported as running. */
  async observe(container: ProbedContainer, isAdopted: boolean): Promise<void> {
    const { clock, observation } = this.context;
    if (this.#hasEnded) return;
    const isFirst = this.#observing === undefined;
    this.#pause();
    const { probe } = observation;
    if (probe === undefined || !hasPortsToObserve(this.task)) {
      this.listening = undefined;
      return;
    }
    this.#observing = new AbortController();
    const { signal } = this.#observing;
    if (isFirst) this.#began_ms = clock.monotonic() - (this.listening?.WaitedMilliseconds ?? 0);
    this.#nextConnect_ms = isAdopted ? 0 : firstConnect_ms;
    const history = new PortHistory(this.task, this.listening, isAdopted, (port) => this.#probes.withholds(port));
    const look = () => this.#look(probe, container, history, signal);
    [this.#lookNow, this.#container] = [look, container];
    const waitAndLook = () => pause(clock, this.#interval_ms(), signal).then(look);
    if (!isAdopted) {
      await look();
      while (!signal.aborted && this.listening?.Closed.length && this.#age_ms < firstReport_ms) await waitAndLook();
    }
    void (async () => {
      if (isAdopted) await look();
      while (!signal.aborted) await waitAndLook();
    })();
  }

  /** `listening` stays as it was before the program began to shut down. */
  end(): void {
    if (!this.#hasEnded && this.listening?.IsUnused && !this.#isUnused())
      this.listening = { ...this.listening, IsUnused: false };
    this.#hasEnded = true;
    this.#probes.end();
    this.#pause();
  }

  #pause(): void {
    this.#observing?.abort();
    this.context.observation.unobserved.clear(this.task.ID);
  }

  #isUnused(): boolean {
    if (this.task.NetworksAttachments.length === 0 || this.#hasHadClients || !this.#container) return false;
    const found = this.context.observation.probe?.hasHadClients(this.#container);
    this.#hasHadClients = found ?? !this.listening?.IsUnused;
    return !this.#hasHadClients;
  }

  /** Begins to probe the ports that have opened, and adds what is known of their responses and clients. */
  #withRequests(found: TaskListening, probe: PortProbe, container: ProbedContainer): TaskListening {
    this.#probes.send(probe, container, found.Ports);
    const Results = this.#probes.results;
    const declared = [...declaredPorts(this.task).values()];
    const IsUnused = found.Ports.some((port) => !declared.includes(port)) && this.#isUnused();
    return { ...found, ...(Results.length > 0 && { Probe: { Results } }), ...(IsUnused && { IsUnused }) };
  }

  get #age_ms(): number {
    return this.context.clock.monotonic() - this.#began_ms;
  }

  #interval_ms(): number {
    const { Closed = [], Awaited = [], Ports, IsUnused } = this.listening ?? {};
    const age_ms = this.#age_ms;
    if (age_ms < usualStart_ms && Closed.length > 0) return Math.min(20 + age_ms / 10, 250);
    if (Awaited.length > 0 || (age_ms < usualStart_ms && Ports?.length === 0)) return 500;
    return Math.min(1_000 + age_ms / 10, Closed.length > 0 ? 5_000 : IsUnused ? unusedInterval_ms_max : 30_000);
  }

  async #look(probe: PortProbe, container: ProbedContainer, history: PortHistory, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    let found: TaskListening | undefined;
    let failure: string | undefined;
    try {
      found = await this.#read(probe, container, history);
      this.#failingSince_ms = undefined;
    } catch (error) {
      if (this.#failingSince_ms === undefined && !this.listening && history.mustListen(this.task))
        this.listening = history.record(this.task, [], [], this.#age_ms);
      this.#failingSince_ms ??= this.#age_ms;
      if (this.listening && this.#age_ms - this.#failingSince_ms < unknownAfter_ms) return;
      failure = messageOf(error);
    }
    if (signal.aborted) return;
    found &&= this.#withRequests(found, probe, container);
    const { unobserved } = this.context.observation;
    if (failure === undefined) unobserved.clear(this.task.ID);
    else unobserved.set(this.task, failure);
    if (isDeepStrictEqual(found, this.listening)) return;
    const isOnlySockets = isDeepStrictEqual({ ...found, Sockets: [] }, { ...this.listening, Sockets: [] });
    if (isOnlySockets && ++this.#socketReports > socketReports_max) return;
    this.listening = found;
    this.onChange();
  }

  /**
   * A container may redirect a port by its own NAT rules, so a port without a socket is closed only if it refuses connections. No program sees a
   * refused connection.
   */
  async #read(probe: PortProbe, container: ProbedContainer, history: PortHistory): Promise<TaskListening> {
    const table = await probe.readSockets(container);
    for (const { port } of table.filter(acceptsClients)) this.#redirected.delete(port);
    const record = () => history.record(this.task, table, this.#redirected, this.#age_ms);
    const found = record();
    const closed = found.Closed.filter((port) => !found.Ports.includes(port));
    if (closed.length === 0) return found;
    const isNewlyClosed = found.WaitedMilliseconds !== (this.listening ?? found).WaitedMilliseconds;
    const isDue = isNewlyClosed || this.#age_ms >= this.#nextConnect_ms;
    if (isDue) await Promise.all(closed.map((port) => this.#connect(probe, container, port)));
    if (this.#connectFailure && !this.#wasRefused) throw this.#connectFailure;
    return isDue ? record() : found;
  }

  async #connect(probe: PortProbe, container: ProbedContainer, port: number): Promise<void> {
    this.#nextConnect_ms = this.#age_ms + Math.min(firstConnect_ms + this.#age_ms / 4, usualStart_ms);
    try {
      if (await probe.accepts(container, port)) this.#redirected.add(port);
      else this.#wasRefused = true;
    } catch (error) {
      this.#connectFailure = new Error(`cannot connect to port ${port} of a container: ${messageOf(error)}`);
    }
  }
}

function hasPortsToObserve(task: Task): boolean {
  if (task.Readiness?.IsOff || task.JobIteration !== null || !takesHttpPorts(task)) return false;
  return isOnOverlay(task) || declaredPorts(task).size > 0;
}
