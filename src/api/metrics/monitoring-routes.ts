import type { Handler, RequestContext } from '../http/request-context.js';
import type { Route } from '../http/router.js';
import type { Monitoring, MonitoringAnswer } from './monitoring.js';

/** What each path answers, on an address of its own and below `/shoal` on the API. */
export const monitoringPaths: Readonly<
  Record<string, (monitoring: Monitoring) => MonitoringAnswer | Promise<MonitoringAnswer>>
> = {
  '/metrics': (monitoring) => monitoring.metrics(),
  '/healthz': (monitoring) => monitoring.health(),
  '/readyz': (monitoring) => monitoring.readiness(),
};

export const monitoringRoutes: readonly Route[] = Object.entries(monitoringPaths).flatMap(([path, answer]) => {
  const handle: Handler = async (api, { request, response }) =>
    sendMonitoringAnswer(request, response, await answer(api.monitoring));
  return ['GET', 'HEAD'].map((method) => ({ method, pattern: `/shoal${path}`, access: 'viewersOfAll', handle }));
});

export function sendMonitoringAnswer(
  request: RequestContext['request'],
  response: RequestContext['response'],
  { status, contentType, text }: MonitoringAnswer,
): void {
  response.writeHead(status, {
    'Content-Type': contentType,
    'Content-Length': Buffer.byteLength(text),
    'Cache-Control': 'no-store',
  });
  response.end(request.method === 'HEAD' ? undefined : text);
}
