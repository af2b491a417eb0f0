import { pause } from '../../model/async/pause.js';
import { messageOf } from '../../model/errors.js';
import { type Explanation, explained, reason } from '../../model/reasons/reasons.js';
import { optionLabel } from '../../model/service/container-options/container-options.js';
import { httpCheckKey, parseHttpCheck } from '../../model/service/container-options/http-check.js';
import { isUrlPortLabel } from '../../model/service/http-backends.js';
import { declaredPorts } from '../../model/task/readiness.js';
import type { Task } from '../../model/types.js';
import type { ContainerHealth } from '../engine/container.js';
import type { TaskContext } from '../tasks/task-context.js';
import type { CheckRequest, PortProbe, ProbedContainer } from './port-probe.js';
import { probeRequestsOf } from './route-probes.js';

/** Docker's, except that the first success is noticed sooner. In nanoseconds. */
const defaults = { Interval: 30e9, Timeout: 30e9, StartInterval: 0.5e9, Retries: 3 };
/** Each is a Raft entry. */
const startReports_max = 5;

const isStatus = (result: string, ...classes: number[]) =>
  classes.some((digit) => result.startsWith(`status ${digit}`));

/** The health check of the label `shoal.health-http`, which the node makes itself. */
export class HttpCheck {
  /** '' for a task without one. */
  health: ContainerHealth = '';
  /** Of the last request that failed. */
  failure: Explanation | undefined;
  #hasBegun = false;
  readonly #label: string | undefined;
  readonly #ended = new AbortController();

  constructor(
    private task: Task,
    private readonly context: Pick<TaskContext, 'clock' | 'observation'>,
    private readonly toleratesFailures: () => boolean,
    private readonly onChange: () => void,
  ) {
    this.#label = task.Spec?.ContainerSpec?.OptionLabels[optionLabel(httpCheckKey)];
    if (this.#label && context.observation.probe)
      this.health = task.Status?.State === 'running' ? 'healthy' : 'starting';
  }

  /** A route's port can change while the task runs. */
  update(task: Task): void {
    this.task = task;
  }

  /** The container runs. May be called again. */
  begin(container: ProbedContainer): void {
    if (this.#hasBegun || this.health === '') return;
    this.#hasBegun = true;
    void this.#run(this.context.observation.probe!, container);
  }

  end(): void {
    this.#ended.abort();
  }

  async #run(probe: PortProbe, container: ProbedContainer): Promise<void> {
    const [{ clock }, { signal }] = [this.context, this.#ended];
    const config = this.task.Spec?.ContainerSpec?.Healthcheck;
    const setting = (name: keyof typeof defaults) => config?.[name] || defaults[name];
    const startBy_ms =
      clock.monotonic() + ((config?.StartPeriod ?? 0) + setting('Interval') * setting('Retries')) / 1e6;
    for (let [failures, reports] = [0, 0]; !signal.aborted && this.health !== 'unhealthy';) {
      const failure = await this.#request(probe, container, setting('Timeout') / 1e6);
      if (signal.aborted) return;
      const before = this.health;
      const isNews = before === 'starting' && failure?.text !== this.failure?.text && ++reports <= startReports_max;
      this.failure = failure;
      failures = failure ? failures + 1 : 0;
      const isOverdue = clock.monotonic() >= startBy_ms && !this.toleratesFailures();
      const hasFailed = before === 'starting' ? isOverdue : failures >= setting('Retries');
      this.health = failure === undefined ? 'healthy' : hasFailed ? 'unhealthy' : before;
      if (isNews || this.health !== before) this.onChange();
      await pause(
        clock,
        Math.max(100, setting(this.health === 'starting' ? 'StartInterval' : 'Interval') / 1e6),
        signal,
      );
    }
  }

  async #request(probe: PortProbe, container: ProbedContainer, timeout_ms: number): Promise<Explanation | undefined> {
    // The URL of another service's route must not move the check.
    const firstDeclared = [...declaredPorts(this.task)].find(([label]) => !isUrlPortLabel(label))?.[1] ?? 80;
    const { port = firstDeclared, path } = parseHttpCheck(this.#label!);
    const endsAt_ms = this.context.clock.monotonic() + timeout_ms;
    const send = (request: Omit<CheckRequest, 'Path'>) =>
      probe.request(container, port, { ...request, Path: path }, timeout_ms).then(
        ({ status }) => `status ${status}`,
        (error: NodeJS.ErrnoException) => (error.code === 'ECONNREFUSED' ? 'connection refused' : messageOf(error)),
      );
    const local = { Protocol: 'http', Host: `localhost:${port}`, Headers: [] };
    const visitor = probeRequestsOf(this.task).get(port);
    let result = await send(visitor ?? local);
    const isClear = isStatus(result, 2) || (isStatus(result, 5) && !visitor?.IsGuess);
    // The path may be meant for local clients only, and visitors be refused or sent to a login.
    if (visitor && !isClear && this.context.clock.monotonic() < endsAt_ms) {
      const second = await send(local);
      if (isStatus(second, 2, 5) || (isStatus(second, 3) && !isStatus(result, 5))) result = second;
    }
    if (isStatus(result, 2, 3)) return undefined;
    // The query may hold a token, and the text goes into notifications.
    const text = `HTTP check of ${path.split('?')[0]} on port ${port}: ${result}`;
    return explained(text, reason('http-check-failed', { port: String(port), result }));
  }
}
