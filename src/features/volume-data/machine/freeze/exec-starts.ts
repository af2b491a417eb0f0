// A pause that catches an exec while it starts, as that of a health check, freezes the engine's own helper. The engine then takes 30 s to resume the
// container. So a pause waits for a moment at which none starts, and no probe is due.
import type Docker from 'dockerode';
import { readEngine } from './engine-pauses.js';

/** The engine's defaults. */
const interval_ms_default = 30_000;
const startInterval_ms_default = 5_000;
/** For a pause to reach the engine, and for a timer of the engine that is late. */
const margin_ms = 250;

type Inspected = Pick<Docker.ContainerInspectInfo, 'State' | 'Config' | 'ExecIDs'>;

/** Looks at one container again and again. */
export class ExecStarts {
  /** Those that run or have ended, or were only created and are not being started. */
  readonly #harmless = new Set<string>();
  readonly #seen = new Set<string>();
  #resumedAt_ms: number | undefined;

  constructor(
    private readonly socketPath: string,
    private readonly id: string,
  ) {}

  /** When it is false, that is by one answer, which has just come. */
  async isOneNear(): Promise<boolean> {
    const [container] = await readEngine<Inspected>(this.socketPath, `/containers/${this.id}/json`);
    if (container === undefined) return false;
    const unknown = (container.ExecIDs ?? []).filter((execID) => !this.#harmless.has(execID));
    await Promise.all(unknown.map((execID) => this.#judge(execID)));
    // It may have had no probe since its last pause, at whose end the engine began to count anew.
    if (container.State.Health?.Status === 'unhealthy' && this.#resumedAt_ms === undefined) {
      this.#resumedAt_ms = await this.#lastResumption();
      return true;
    }
    return unknown.length > 0 || isProbeDue(container, this.#resumedAt_ms ?? 0, Date.now());
  }

  async #judge(execID: string): Promise<void> {
    const [exec] = await readEngine<Docker.ExecInspectInfo>(this.socketPath, `/exec/${execID}/json`);
    if (exec?.Running ? exec.Pid !== 0 : this.#seen.has(execID)) this.#harmless.add(execID);
    this.#seen.add(execID);
  }

  /** 0 if the engine has forgotten it. */
  async #lastResumption(): Promise<number> {
    const filters = encodeURIComponent(JSON.stringify({ container: [this.id], event: ['unpause'] }));
    const path = `/events?since=1&until=${((Date.now() - 1) / 1000).toFixed(3)}&filters=${filters}`;
    return ((await readEngine<{ timeNano: number }>(this.socketPath, path)).at(-1)?.timeNano ?? 0) / 1e6;
  }
}

export function isProbeDue(
  { State, Config }: Omit<Inspected, 'ExecIDs'>,
  resumedAt_ms: number,
  now_ms: number,
): boolean {
  if (!State.Health) return false;
  const check: { Interval?: number; StartInterval?: number } = Config.Healthcheck ?? {};
  const intervals_ms = [(check.Interval ?? 0) / 1e6 || interval_ms_default];
  if (State.Health.Status === 'starting')
    intervals_ms.push((check.StartInterval ?? 0) / 1e6 || startInterval_ms_default);
  const lastProbe = State.Health.Log?.at(-1)?.End ?? State.StartedAt;
  const since_ms = Math.max(Date.parse(State.StartedAt), Date.parse(lastProbe), resumedAt_ms);
  return intervals_ms.some((interval_ms) => {
    const left_ms = since_ms + interval_ms - now_ms;
    return left_ms < Math.min(margin_ms, interval_ms / 2) && left_ms > -margin_ms;
  });
}
