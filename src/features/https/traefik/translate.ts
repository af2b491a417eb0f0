import { stackOf } from '../../../model/service/stack-label.js';
import type { Cluster, HttpRoute, TraefikRecord } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isWildcard } from '../routes/host-names.js';
import { definitionsIn, definitionsOf, labelsOf } from './definitions.js';
import { directoryOf, type Find, type Found, type Source } from './directory.js';
import { type EntryPoint, entryPointsOf, type Tls, tlsOf } from './entry-points.js';
import { whyPassedOver } from './exposure.js';
import { traefikEntryPointsLabel } from './labels.js';
import { redirectStep } from './middlewares.js';
import { remarksOnLabels, remarksOnSettings, strayLabelOf, type TraefikNote } from './notes.js';
import { traefikRecordOf } from './record.js';
import { emptyRoute, type RouterContext, routesOfRouter } from './router.js';
import { joined, matchOf } from './rule.js';

export interface Translation {
  routes: HttpRoute[];
  notes: TraefikNote[];
}

/** What the labels of one service came to, and all else that went into it. */
interface Remembered extends Translation {
  source: Source;
  settings: string;
  lookups: [Parameters<Find>, Found][];
}

/** Spares translating the services for which nothing has changed. It makes no difference to the result. */
export type TraefikMemory = Map<string, Remembered>;

interface TranslateOptions {
  /** The routes of Shoal's labels, whose hosts Traefik's catch-all routers leave alone. */
  own?: readonly HttpRoute[];
  /** Instead of the view's. */
  cluster?: Cluster | undefined;
  memory?: TraefikMemory;
}

/**
 * The routes of Traefik's labels, whether or not they are switched on.  A view that hides objects would give other routes, so it must be the whole one.
 */
export function translateTraefik(view: View, options: TranslateOptions = {}): Translation {
  const { own = [], cluster = view.cluster(), memory = new Map<string, Remembered>() } = options;
  const ownHosts = [...new Set(own.flatMap(({ Hosts }) => Hosts))];
  const record = traefikRecordOf(view);
  const entryPoints = entryPointsOf(record, traefikEntryPointsLabel.read(cluster?.Spec?.Labels));
  const notes = remarksOnSettings(record, entryPoints).map(([label, text]) => ({
    serviceID: record.ServiceID,
    label,
    text,
  }));
  const sources = sourcesOf(view, record, notes);
  const wildcards = new Set([
    ...entryPoints.flatMap(({ tls }) => wildcardsOf(tls)),
    ...sources
      .flatMap(({ definitions }) => (definitions.namesDomains ? [...definitions.routers.values()].map(tlsOf) : []))
      .flatMap(wildcardsOf),
  ]);
  const context = { record, entryPoints, wildcards, find: directoryOf(sources, record) };
  const settings = JSON.stringify([
    record.ServiceID,
    record.HasUnreadSettings,
    record.Settings,
    entryPoints,
    [...wildcards],
  ]);

  const before = new Map(memory);
  memory.clear();
  const routes: HttpRoute[] = [];
  for (const source of sources) {
    const translation = translateService(source, context, settings, before.get(source.id));
    memory.set(source.id, translation);
    routes.push(...(source.spec ? translation.routes : survivors(translation.routes, ownHosts)));
    if (source.spec) notes.push(...translation.notes);
  }
  // Redirects alone are no reason to run a proxy.
  if (!routes.some(({ ServiceID }) => view.get('Service', ServiceID))) return { routes: [], notes };
  routes.push(...entryPoints.flatMap((entryPoint) => redirectRoute(entryPoint, record)));
  return { routes: routes.map((route) => withoutHosts(route, ownHosts)), notes };
}

function sourcesOf(view: View, record: TraefikRecord, notes: TraefikNote[]): Source[] {
  const sources: Source[] = [];
  const add = (source: Source, labels: Readonly<Record<string, string>>) => {
    const why = whyPassedOver(record, labels, source.definitions.labels);
    if (why === undefined) sources.push(source);
    else if (why)
      notes.push({ serviceID: source.id, label: 'traefik.enable', text: `its labels do not count: ${why}` });
  };
  for (const service of view.list('Service')) {
    const spec = service.Spec!;
    const definitions = definitionsOf(spec);
    if (definitions)
      add({ id: service.ID, name: spec.Name, stack: stackOf(service), spec, definitions }, labelsOf(spec));
  }
  const definitions = view.get('Service', record.ServiceID) ? undefined : definitionsIn(record.Labels);
  if (definitions) {
    add(
      { id: record.ServiceID, name: record.ServiceName, stack: record.Stack, spec: undefined, definitions },
      record.Labels,
    );
  }
  return sources;
}

const wildcardsOf = (tls: Tls | undefined) => (tls?.hasResolver ? tls.domains.filter(isWildcard) : []);

function translateService(
  source: Source,
  context: Omit<RouterContext, 'note'>,
  settings: string,
  before: Remembered | undefined,
): Remembered {
  const { definitions } = source;
  const isCurrent =
    before?.settings === settings &&
    before.lookups.every(([query, found]) => isSame(context.find(...query), found)) &&
    isSameSource(before.source, source);
  if (isCurrent) return before;

  const lookups: Remembered['lookups'] = [];
  const remarks = new Map(remarksOnLabels(definitions));
  const find: Find = (...query) => {
    const found = context.find(...query);
    lookups.push([query, found]);
    return found;
  };
  const stray = strayLabelOf(definitions);
  const refusal = stray && { Steps: [], Backend: null, Refusal: `the label traefik.${stray} is not understood` };
  const routes = [...definitions.routers]
    .flatMap(([name, router]) =>
      routesOfRouter(source, name, router, { ...context, find, note: (label, text) => remarks.set(label, text) }),
    )
    .map((route) => (refusal ? { ...route, ...refusal } : route));
  const notes = [...remarks].map(([label, text]) => ({ serviceID: source.id, label, text }));
  return { routes, notes, source, settings, lookups };
}

const isSame = (a: Found, b: Found) =>
  typeof a === 'string' || typeof b === 'string'
    ? a === b
    : a.options === b.options && isSameSource(a.source, b.source);

const isSameSource = (a: Source, b: Source) => a.id === b.id && a.spec === b.spec && a.definitions === b.definitions;

/** Of the routers on Traefik's own service, those remain that redirect, or keep requests from other routes. Its dashboard goes with it. */
function survivors(routes: readonly HttpRoute[], ownHosts: readonly string[]): HttpRoute[] {
  const isDashboard = ({ Refusal }: HttpRoute) => Refusal.includes('@internal is a part of Traefik');
  const released = new Set([...ownHosts, ...routes.filter(isDashboard).flatMap(({ Hosts }) => Hosts)]);
  return routes.filter(
    (route) =>
      (route.Plain || route.Secure) &&
      !isDashboard(route) &&
      !(route.Hosts.length > 0 && route.Hosts.every((host) => released.has(host))),
  );
}

function redirectRoute({ name, side, redirect }: EntryPoint, record: TraefikRecord): HttpRoute[] {
  if (!redirect || side === undefined) return [];
  const traefik = { id: record.ServiceID, name: record.ServiceName, stack: record.Stack };
  const route = { Plain: side === 'plain', Secure: side === 'secure', Priority: redirect.priority };
  return [{ ...emptyRoute(traefik, `@${name}`), ...route, Steps: [redirectStep(redirect.to)] }];
}

function withoutHosts(route: HttpRoute, hosts: readonly string[]): HttpRoute {
  if (route.Hosts.length > 0 || hosts.length === 0) return route;
  const others = joined('not', [
    joined(
      'any',
      hosts.map((host) => matchOf('host', host)),
    ),
  ]);
  return { ...route, Match: route.Match ? joined('all', [route.Match, others]) : others };
}
