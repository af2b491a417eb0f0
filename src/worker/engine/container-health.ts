import type Docker from 'dockerode';
import type { ContainerConfig, ContainerHealth, HealthCheck } from './container.js';

const retries_default = 3; // the engine's
/** The engine keeps the results of so many probes. */
const loggedProbes_max = 5;

/**
 * The health of a running container by its probes. The engine also calls a container unhealthy from a pause until a probe succeeds, and counts the
 * failures of its start period from then on. It sends no event if probes fail in that state, so that is found with the next list of containers.
 */
export function healthOf({ State, Config }: Docker.ContainerInspectInfo): ContainerHealth {
  const { Status, FailingStreak = 0, Log } = State.Health ?? {};
  if (Status === 'starting' || Status === 'healthy') return Status;
  if (Status !== 'unhealthy') return '';
  const { Retries, StartPeriod = 0 } = Config?.Healthcheck ?? {};
  const retries = Retries || retries_default;
  const probes = Log ?? [];
  if (probes.some(({ ExitCode }) => ExitCode === 0)) return FailingStreak < retries ? 'healthy' : 'unhealthy';
  if (FailingStreak < retries) return 'starting';
  // Without a pause the streak of a container that was never healthy has no probe of the start period.
  const periodEnd_ms = Date.parse(State.StartedAt) + StartPeriod / 1e6;
  const streak = probes.slice(-Math.min(retries, loggedProbes_max));
  return streak.some(({ Start }) => Date.parse(Start) < periodEnd_ms) ? 'starting' : 'unhealthy';
}

/** The engine's default for both the interval and the timeout. */
const default_ns = 30e9;

/** From the `Config` of an inspected container, which includes the image's. Undefined without a check. */
export function healthCheckOf(
  config: (Pick<ContainerConfig, 'Healthcheck'> & { Shell?: string[] | null }) | null | undefined,
): HealthCheck | undefined {
  const { Test, Interval, Timeout } = config?.Healthcheck ?? {};
  const [kind, ...words] = Test ?? [];
  if (kind !== 'CMD' && kind !== 'CMD-SHELL') return undefined;
  const shell = config?.Shell?.length ? config.Shell : ['/bin/sh', '-c'];
  return {
    command: kind === 'CMD' ? words : [...shell, ...words],
    interval_ms: (Interval || default_ns) / 1e6,
    timeout_ms: (Timeout || default_ns) / 1e6,
  };
}
