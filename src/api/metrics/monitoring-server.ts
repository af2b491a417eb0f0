import http from 'node:http';
import { messageOf } from '../../model/errors.js';
import type { Api } from '../http/request-context.js';
import { plainAnswer } from './monitoring.js';
import { monitoringPaths, sendMonitoringAnswer } from './monitoring-routes.js';

const limits = { maxHeaderSize: 16 * 1024, headersTimeout: 10_000, requestTimeout: 10_000, keepAliveTimeout: 65_000 };
const connectionsMax = 64;

/** Serves metrics and health, and nothing else: anyone who reaches it may read. */
export function createMonitoringServer(api: Api): http.Server {
  const server = http.createServer(limits, (request, response) => {
    response.on('error', () => response.destroy());
    request.resume();
    void respond(api, request, response);
  });
  server.maxConnections = connectionsMax;
  return server;
}

async function respond(api: Api, request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
  const refuse = (status: number, text: string) => sendMonitoringAnswer(request, response, plainAnswer(status, text));
  const path = (request.url ?? '').replace(/\?.*$/s, '');
  const answer = Object.hasOwn(monitoringPaths, path) ? monitoringPaths[path] : undefined;
  if (answer === undefined) return refuse(404, `page not found; there are ${Object.keys(monitoringPaths).join(', ')}`);
  if (request.method !== 'GET' && request.method !== 'HEAD') return refuse(405, 'only GET and HEAD are allowed');
  try {
    sendMonitoringAnswer(request, response, await answer(api.monitoring));
  } catch (error) {
    api.log.warn('request failed', { method: request.method, path, error });
    refuse(500, messageOf(error));
  }
}
