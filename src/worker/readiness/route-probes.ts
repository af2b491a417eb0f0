import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../model/async/clock.js';
import { httpPortsOfTask } from '../../model/service/http-backends.js';
import { noConnection, noResponse, redirectLoop } from '../../model/task/probe.js';
import { isTaskReady } from '../../model/task/readiness.js';
import type { ProbeRequest, ProbeResult, Task } from '../../model/types.js';
import type { PortProbe, ProbedContainer } from './port-probe.js';
import { ProbeAttempts } from './probe-attempts.js';

/** A first request may fill caches or compile templates. */
const response_ms_max = 15_000;
/** Pauses grow with the time since the first attempt, because each error may be logged or mailed. */
const pauses = { share: 0.1, first_ms: 50, awaited_ms_max: 500, reference_ms: 1_000, ms_max: 300_000 };

interface ProbedPort {
  request: ProbeRequest;
  attempts: ProbeAttempts;
  began_ms: number;
  cancelPause?: (() => void) | undefined;
  isBusy?: boolean;
}

/** The task's requests, by the port of its container. */
export function probeRequestsOf(task: Task): Map<number, ProbeRequest> {
  return new Map(
    httpPortsOfTask(task).flatMap(({ Label, Port }) => {
      const request = task.Probe?.Requests.find((one) => one.Label === Label);
      return request ? [[Port, request] as const] : [];
    }),
  );
}

/** Sends the requests of Task.Probe to the open ports of one task, until each has had a good response. */
export class RouteProbes {
  readonly #ports = new Map<number, ProbedPort>();
  /** Read once: a task that its node has restarted has passed before, whatever the managers send later. */
  readonly #isRequired: boolean;
  #requests = new Map<number, ProbeRequest>();
  #isReference = false;
  /** What was reported before the daemon restarted. */
  #adopted: readonly ProbeResult[];

  constructor(
    task: Task,
    private readonly clock: Clock,
    private readonly onChange: () => void,
  ) {
    this.#isRequired = task.Probe?.IsRequired === true && !isTaskReady(task);
    this.#adopted = task.Status?.Listening?.Probe?.Results ?? [];
    this.update(task);
  }

  /** Returns whether `send` has to be called. */
  update(task: Task): boolean {
    const [requests, wasReference] = [this.#requests, this.#isReference];
    this.#requests = task.Probe?.IsSent && !task.Readiness?.IsOff ? probeRequestsOf(task) : new Map();
    this.#isReference = task.Probe?.IsReference === true;
    if (isDeepStrictEqual(requests, this.#requests) && wasReference === this.#isReference) return false;
    for (const [port, probed] of this.#ports) {
      probed.cancelPause?.();
      probed.cancelPause = undefined;
      if (wasReference) probed.began_ms = this.clock.monotonic(); // so that the end of an error is soon noticed
      const request = this.#requests.get(port);
      if (request && isDeepStrictEqual(request, { ...probed.request, FormerResult: request.FormerResult }))
        probed.request = request;
      else this.#ports.delete(port);
    }
    return true;
  }

  withholds(port: number): boolean {
    return this.#isRequired && this.#requests.has(port) && !this.#ports.get(port)?.attempts.hasPassed;
  }

  get results(): ProbeResult[] {
    return [...this.#ports].flatMap(([Port, { request, attempts }]) =>
      attempts.result || this.withholds(Port)
        ? { Label: request.Label, Port, Result: attempts.result, HasFailed: attempts.hasFailed }
        : [],
    );
  }

  /** Begins with those of the open ports that need it. */
  send(probe: PortProbe, container: ProbedContainer, open: readonly number[]): void {
    for (const [port, request] of this.#requests) {
      if (!open.includes(port)) continue;
      const probed = this.#ports.get(port) ?? this.#add(port, request);
      if (!probed.isBusy && !probed.cancelPause && this.#needsAttempt(probed))
        void this.#attempt(probed, port, () => requestResult(probe, container, port, request));
    }
    this.#adopted = [];
  }

  end(): void {
    for (const { cancelPause } of this.#ports.values()) cancelPause?.();
    this.#ports.clear();
  }

  #add(port: number, request: ProbeRequest): ProbedPort {
    const probed = { request, attempts: new ProbeAttempts(), began_ms: this.clock.monotonic() };
    const { Result = '', HasFailed = false } = this.#adopted.find(({ Port }) => Port === port) ?? {};
    [probed.attempts.result, probed.attempts.hasFailed] = [Result, HasFailed];
    this.#ports.set(port, probed);
    return probed;
  }

  #needsAttempt({ attempts }: ProbedPort): boolean {
    return this.#isReference || !attempts.isConclusive;
  }

  async #attempt(probed: ProbedPort, port: number, request: () => Promise<string>): Promise<void> {
    [probed.isBusy, probed.cancelPause] = [true, undefined];
    const result = await request();
    probed.isBusy = false;
    if (this.#ports.get(port) !== probed) return;
    const before = [this.results, this.withholds(port)];
    probed.attempts.record(result, probed.request, this.withholds(port), this.clock.monotonic());
    if (this.#needsAttempt(probed))
      probed.cancelPause = this.clock.after(
        this.#pause_ms(probed, port),
        () => void this.#attempt(probed, port, request),
      );
    if (!isDeepStrictEqual(before, [this.results, this.withholds(port)])) this.onChange();
  }

  #pause_ms({ attempts, began_ms }: ProbedPort, port: number): number {
    // With stop-first, the old task has only a moment to confirm an error.
    if (this.#isReference) return attempts.hasJustFailed ? 0 : pauses.reference_ms;
    const longest_ms = this.withholds(port) && !attempts.hasFailed ? pauses.awaited_ms_max : pauses.ms_max;
    return Math.min(pauses.first_ms + (this.clock.monotonic() - began_ms) * pauses.share, longest_ms);
  }
}

async function requestResult(
  probe: PortProbe,
  container: ProbedContainer,
  port: number,
  request: ProbeRequest,
): Promise<string> {
  try {
    const { status, headers } = await probe.request(container, port, request, response_ms_max);
    // With its cookie, the visitor's next request is another one.
    const isLoop = status >= 300 && status < 400 && headers.location === request.URL && !headers['set-cookie'];
    return isLoop ? redirectLoop : String(status);
  } catch {
    return probe.accepts(container, port).then(
      () => noResponse,
      () => noConnection,
    );
  }
}
