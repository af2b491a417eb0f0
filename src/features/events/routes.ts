import type { ManagerBackend } from '../../api/backend.js';
import { type Api, booleanParameter, type RequestContext, requireManager } from '../../api/http/request-context.js';
import type { Route } from '../../api/http/router.js';
import { EventWriter } from '../../api/system/event-writer.js';
import { timestampParameter } from '../../api/system/events.js';
import { pause } from '../../model/async/pause.js';
import {
  type ClusterEvent,
  type EventCategory,
  type EventPage,
  eventCategories,
} from '../../model/events/cluster-event.js';
import { parseUnsignedInteger } from '../../model/unsigned-integer.js';
import { fail } from '../../model/validate/check.js';
import { shortTime } from '../../model/wording.js';
import type { View } from '../../store/view.js';
import { eventFilterOf, unknownServiceWarnings } from './event-filter.js';

export const eventHistoryRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/shoal/events', access: 'viewers', handle: sendEvents },
];

/** How often a manager checks, for a client that follows, that it still gets the cluster's changes. */
const check_ms = 5_000;

/** Some readers also end a line at Unicode's separators, which JSON leaves as they are. */
const lineOf = (page: EventPage) => `${JSON.stringify(page).replace(/[\u2028\u2029]/g, ' ')}\n`;

async function sendEvents(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const { detached } = api.events;
  const { response, closed } = context;
  const isWanted = eventFilterOf(context);
  const [since = 0, until] = ['since', 'until'].map((name) => timestampParameter(context, name));
  const follows = booleanParameter(context, 'follow');
  if (until !== undefined && follows) fail('until', 'cannot be combined with follow');
  if (until !== undefined && until < since) fail('until', 'must not be earlier than since');
  const tail = tailParameter(context);
  const select = (events: readonly ClusterEvent[]) =>
    events.map((event) => withNodeName(manager.view, event)).filter(isWanted);

  let lag = await lagWarnings(manager);
  response.writeHead(200, { 'Content-Type': follows ? 'application/x-ndjson' : 'application/json' });
  const stream = new EventWriter(response);
  const sendPast = (past: readonly ClusterEvent[]) => {
    const found = select(past);
    const Omitted = Math.max(0, found.length - tail);
    const Events = found.slice(Omitted);
    const shownFrom = Omitted > 0 || tail === 0 ? (Events[0]?.timeNano ?? Number.POSITIVE_INFINITY) : since;
    const Warnings = [...gapWarnings(api, shownFrom / 1e6), ...lag];
    if (found.length === 0) Warnings.push(...unknownServiceWarnings(manager.view, context));
    stream.writePast(lineOf({ Events, Warnings, Omitted }));
  };
  await api.events.follow({ since, until }, closed, sendPast, (event) => {
    const Events = follows ? select([event]) : [];
    if (Events.length > 0) stream.write(lineOf({ Events, Warnings: [] }));
  });
  while (follows) {
    await pause(api.clock, check_ms, closed);
    if (closed.aborted || detached.aborted) break;
    const known = lag;
    lag = await lagWarnings(manager);
    // Also without news: proxies close idle connections.
    stream.write(lineOf({ Events: [], Warnings: lag.filter((warning) => !known.includes(warning)) }));
  }
  response.end();
}

function tailParameter({ query }: RequestContext): number {
  const text = query.get('tail') ?? 'all';
  if (text === 'all') return Number.POSITIVE_INFINITY;
  return parseUnsignedInteger(text) ?? fail('tail', 'must be a number or "all"');
}

/** A node reports its name only after it has joined, and events of volumes have only its ID. */
function withNodeName(view: View, event: ClusterEvent): ClusterEvent {
  const { ID, Attributes } = event.Actor;
  const [key, nodeID = ''] = event.Type === 'node' ? ['name', ID] : ['node.name', Attributes['node.id']];
  const name = !Attributes[key] && view.get('Node', nodeID)?.Description?.Hostname;
  return name ? { ...event, Actor: { ID, Attributes: { ...Attributes, [key]: name } } } : event;
}

/** Waits until the manager has all acknowledged changes, or says why it cannot. */
async function lagWarnings(manager: ManagerBackend): Promise<string[]> {
  if (manager.diskProblem !== undefined)
    return ['This manager cannot write to its disk, so the newest events may be missing.'];
  return manager.read().then(
    () => [],
    () => ['This manager has no contact with a leader, so the newest events may be missing.'],
  );
}

const categoryTitles: Record<EventCategory, string> = {
  change: 'Changes by users',
  activity: 'Shells, runs, copies, forwards and prunes',
  automatic: 'Automatic events',
};

function gapWarnings({ events }: Api, from_ms: number): string[] {
  const gaps = eventCategories.flatMap((category) => {
    const until_ms = events.missingUntil_ms(category);
    if (until_ms === 0 || until_ms < from_ms) return [];
    return { title: categoryTitles[category], until: shortTime(new Date(until_ms).toISOString()) };
  });
  const isCommon = gaps.filter(({ until }) => until === gaps[0]!.until).length === eventCategories.length;
  const shown = isCommon ? [{ ...gaps[0]!, title: 'Events' }] : gaps;
  return shown.map(({ title, until }) => `${title} up to ${until} may be missing.`);
}
