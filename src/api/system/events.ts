import type { IncomingMessage } from 'node:http';
import { waitAtMost } from '../../model/async/pause.js';
import { ShoalError } from '../../model/errors.js';
import { type ClusterEvent, hasDockerType } from '../../model/events/cluster-event.js';
import { isVisibleEvent } from '../access/visible-view.js';
import { sendSafeRequest } from '../engine/engine-request.js';
import { withClusterNetworkEvents } from '../engine/network-events.js';
import { engineRequestTarget } from '../engine/proxy.js';
import { changeFilter } from '../engine/query-filters.js';
import { type Filters, parseFilters } from '../http/filters.js';
import type { Api, RequestContext } from '../http/request-context.js';
import type { Route } from '../http/router.js';
import { EventWriter } from './event-writer.js';

export const eventRoutes: readonly Route[] = [{ method: 'GET', pattern: '/events', access: 'viewers', handle: events }];

const lineMax_bytes = 1024 * 1024;

/** The engine's events and the cluster's in one stream, one JSON object a line. Those of the engine, which tell of every container, are for admins. */
async function events(api: Api, context: RequestContext): Promise<void> {
  const filters = parseFilters(context, undefined);
  const since = timestampParameter(context, 'since');
  const until = timestampParameter(context, 'until');
  await api.backend
    .manager()
    ?.read()
    .catch(() => undefined); // what was committed before the request belongs to the past; without a leader as far as it is known
  const { response, caller } = context;
  const ofEngine = caller.role === 'admin' ? await openEngineEvents(api, context) : undefined;
  response.writeHead(ofEngine?.statusCode ?? 200, { 'Content-Type': 'application/json' });
  response.flushHeaders();
  const stream = new EventWriter(response);
  const lineOf = (event: ClusterEvent) => {
    // Tools take any event of a service for a change: swarm-cronjob schedules its job anew.
    if (event.activityID !== undefined && !filters.has('event')) return '';
    if (!hasDockerType(event) || !matchesFilters(filters, event) || !isVisibleEvent(caller, event)) return '';
    return `${JSON.stringify({ ...event, stack: undefined, changed: undefined, activityID: undefined })}\n`;
  };
  try {
    await api.events.follow(
      { since, until },
      context.closed,
      (past) => stream.writePast(past.map(lineOf).join('')),
      (event) => stream.write(lineOf(event)),
    );
    if (ofEngine === undefined) await waitForEnd(api, context, until);
    else
      await forwardLines(ofEngine, stream, (lines) =>
        withClusterNetworkEvents(lines, api.engines.local.bridges, filters),
      );
  } catch (thrown) {
    if (!response.destroyed) throw thrown; // else the client has gone, and the engine's stream with it
  } finally {
    response.end();
  }
}

async function openEngineEvents(api: Api, context: RequestContext): Promise<IncomingMessage> {
  const { local: own } = api.engines;
  const path = await changeFilter(await engineRequestTarget(context, own.version), 'network', () => []);
  // The event of a bridge's removal comes when the engine can no longer say whose it was.
  if (api.backend.containerNetworks() !== undefined) own.bridges.list().catch(() => {});
  return own.watch.waitFor(sendSafeRequest(own.connectBuffered, { method: 'GET', path, signal: context.closed }));
}

/** Resolves at `until` (nanoseconds since 1970), or once the client has disconnected. */
async function waitForEnd({ clock }: Api, { closed }: RequestContext, until: number | undefined): Promise<void> {
  const left_ms = until === undefined ? undefined : until / 1e6 - clock.now();
  if (left_ms !== undefined && left_ms <= 0) return;
  if (!closed.aborted) await waitAtMost(clock, left_ms, (end) => closed.addEventListener('abort', end));
}

/** Forwards whole lines only, so that the cluster's events are never inserted in the middle of one. */
async function forwardLines(
  from: AsyncIterable<Buffer>,
  stream: EventWriter,
  change: (lines: Buffer) => Promise<Buffer | string>,
): Promise<void> {
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of from) {
    const text = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    const end = text.lastIndexOf(0x0a) + 1;
    if (end > 0) stream.write(await change(text.subarray(0, end)));
    rest = text.subarray(end);
    if (rest.length > lineMax_bytes) throw new ShoalError('unavailable', 'the engine sent an event without a line end');
  }
  if (rest.length > 0) stream.write(rest);
}

/** A `since` or `until` parameter (Unix seconds with a fraction) in nanoseconds. */
export function timestampParameter(context: RequestContext, name: string): number | undefined {
  const text = context.query.get(name) ?? '';
  if (text === '') return undefined;
  if (!/^\d{1,12}(\.\d{1,9})?$/.test(text)) {
    throw new ShoalError('invalid-argument', `${name}: ${JSON.stringify(text.slice(0, 100))} must be a Unix timestamp`);
  }
  return (Math.round(Number(text) * 1e6) / 1e3) * 1e6; // rounded as the times of events are, so that an event's own time includes it
}

const objectFilters = [
  'config',
  'container',
  'daemon',
  'network',
  'node',
  'plugin',
  'secret',
  'service',
  'volume',
] as const;

/**
 * Docker's rules (moby daemon/events/filter.go), so that the cluster's events and the engine's in one stream follow the same: a filter by
 * object takes every event, of whatever type, whose id or name begins so.
 */
function matchesFilters(filters: Filters, event: ClusterEvent): boolean {
  const { ID, Attributes } = event.Actor;
  if (!filters.matches('type', event.Type) || !filters.matches('event', event.Action)) return false;
  if (!filters.matches('scope', event.scope) || !filters.matchesAttributes('label', Attributes)) return false;
  if (filters.has('image')) return false; // of images and containers, which are the engine's
  return objectFilters.every(
    (kind) => filters.matchesPrefix(kind, ID) || filters.matchesPrefix(kind, Attributes.name ?? ''),
  );
}
