import type { ContainerConfig, HealthCheck } from './container.js';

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
