import { expecting } from '../../labels/label-values.js';
import type { ServiceSpec } from '../../types.js';

/** Not a key of compose files, which set the label. */
export const httpCheckKey = 'health_http';

export const parseHttpCheck = expecting('a path such as /health, or with a port :8080/health', (text) => {
  const [, digits, path] = /^(?::([1-9]\d*))?(\/[!-~]{0,255})$/.exec(text) ?? [];
  const port = digits === undefined ? undefined : Number(digits);
  return path === undefined || (port ?? 0) > 65_535 ? undefined : { port, path };
});

export function httpCheckConflict(_: unknown, { Labels, TaskTemplate }: ServiceSpec): string | undefined {
  const hasNoAddress =
    'shoal.network-mode' in Labels || TaskTemplate?.Networks?.some(({ Target }) => Target === 'none');
  return hasNoAddress ? 'needs a container with an address of its own; use a health check command' : undefined;
}
