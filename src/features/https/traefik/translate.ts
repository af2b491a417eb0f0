import { isDeepStrictEqual } from 'node:util';
import { stackOf } from '../../../model/service/stack-label.js';
import type { HttpRoute, TraefikRecord } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { httpClusterLabels } from '../labels.js';
import { guardMissingFrom } from '../routes/bypassed-guards.js';
import { overlapTest } from '../routes/host-names.js';
import { CertificateStore } from './certificate-store.js';
import { withDefaultRules } from './default-rule.js';
import { definitionsIn, definitionsOf, fileDefinitionsOf, labelsOf } from './definitions.js';
import { directoryOf, type Find, type Found, type Source } from './directory.js';
import { type EntryPoint, entryPointsOf, highestPriority } from './entry-points.js';
import { whyPassedOver } from './exposure.js';
import { traefikEntryPointsLabel } from './labels.js';
import { redirectStep } from './middlewares.js';
import { remarksOnDefinitions, remarksOnSettings, strayLabelOf, type TraefikNote } from './notes.js';
import { traefikRecordOf } from './record.js';
import { emptyRoute, type RouterContext, routesOfRouter } from './router.js';
import { joined, matchOf } from './rule.js';
import { remarksOnTlsOptions, tlsPolicyOf } from './tls-options.js';

export interface Translation {
  routes: HttpRoute[];
  notes: TraefikNote[];
}

/** What the labels of one service came to, and all else that went into it. */
interface Remembered extends Translation {
  source: Source;
  settings: string;
  /** For each thing that was looked up elsewhere: whether the result is still the same. */
  checks: ((context: SharedContext) => boolean)[];
}

type SharedContext = Omit<RouterContext, 'note' | 'certificatesOf'> & { certificates: CertificateStore };

/** Spares translating the services for which nothing has changed. It makes no difference to the result. */
export type TraefikMemory = Map<string, Remembered>;

interface TranslateOptions {
  /** The routes of Shoal's labels, whose hosts Traefik's catch-all routers leave alone. */
  own?: readonly HttpRoute[];
  memory?: TraefikMemory;
}

/**
 * The routes of Traefik's labels and files, whether or not they are switched on. A view that hides objects would give other routes, so it must be the whole one.
 */
export function translateTraefik(view: View, options: TranslateOptions = {}): Translation {
  const { own = [], memory = new Map<string, Remembered>() } = options;
  const labels = view.cluster()?.Spec?.Labels;
  const ownHosts = [...new Set(own.flatMap(({ Hosts }) => Hosts))];
  const record = traefikRecordOf(view);
  const stated = traefikEntryPointsLabel.read(labels);
  const entryPoints = entryPointsOf(record, stated);
  const notes = [...remarksOnSettings(record, entryPoints), ...remarksOnTlsOptions(record)].map(([label, text]) => ({
    serviceID: record.ServiceID,
    label,
    text,
  }));
  const sources = sourcesOf(view, record, notes);
  const tlsPolicy = tlsPolicyOf(record, sources, entryPoints, stated !== undefined);
  const certificates = new CertificateStore(view, record, sources, entryPoints);
  // Without trusted proxies the peer is the client.
  const checksPeer = record.ChecksPeerAddress && !!httpClusterLabels.trustedProxies.read(labels);
  const context = { record, checksPeer, entryPoints, tlsPolicy, certificates, find: directoryOf(sources, record) };
  const settings = JSON.stringify([
    record.ServiceID,
    record.HasUnreadSettings,
    record.Settings,
    entryPoints,
    record.UsersFiles,
    checksPeer,
    tlsPolicy,
  ]);

  const before = new Map(memory);
  memory.clear();
  const routes: HttpRoute[] = [];
  let needsProxy = false;
  const hasTraefik = view.get('Service', record.ServiceID) !== undefined;
  for (const source of sources) {
    const key = source.provider ?? source.id;
    const translation = translateService(source, context, settings, before.get(key));
    memory.set(key, translation);
    let kept = translation.routes;
    if (source.provider)
      kept = kept.filter((route) => hasTraefik || !isDashboard(route)).flatMap((route) => unlessReplaced(route, own));
    else if (!source.spec) kept = survivors(kept, ownHosts);
    routes.push(...kept);
    if (source.spec || source.provider) notes.push(...translation.notes);
    // Traefik's own redirects alone are no reason to run a proxy.
    needsProxy ||= kept.some(({ Backend, Hosts }) => source.spec || Backend || (source.provider && Hosts.length > 0));
  }
  if (!needsProxy) return { routes: [], notes };
  const rejections = entryPoints.flatMap((entryPoint) => rejectionRoute(entryPoint, record, routes, ownHosts));
  routes.push(...entryPoints.flatMap((entryPoint) => redirectRoute(entryPoint, record)));
  return { routes: [...routes.map((route) => withoutHosts(route, ownHosts)), ...rejections], notes };
}

function sourcesOf(view: View, record: TraefikRecord, notes: TraefikNote[]): Source[] {
  const sources: Source[] = [];
  const add = (source: Source, labels: Readonly<Record<string, string>>) => {
    const why = whyPassedOver(record, labels, source.definitions.labels);
    if (why === undefined) sources.push(source);
    else if (why) notes.push({ serviceID: source.id, label: 'traefik.enable', text: `its labels are ignored: ${why}` });
  };
  for (const service of view.list('Service')) {
    const spec = service.Spec!;
    const definitions = definitionsOf(withDefaultRules(spec, record));
    if (definitions)
      add({ id: service.ID, name: spec.Name, stack: stackOf(service), spec, definitions }, labelsOf(spec));
  }
  const definitions = view.get('Service', record.ServiceID) ? undefined : definitionsIn(record.Labels);
  if (definitions) add({ ...traefikOf(record), definitions }, record.Labels);
  return [...sources, { ...traefikOf(record), definitions: fileDefinitionsOf(record), provider: 'file' }];
}

const traefikOf = ({ ServiceID, ServiceName, Stack }: TraefikRecord) => ({
  id: ServiceID,
  name: ServiceName,
  stack: Stack,
  spec: undefined,
});

function translateService(
  source: Source,
  context: SharedContext,
  settings: string,
  before: Remembered | undefined,
): Remembered {
  const { definitions } = source;
  const isCurrent =
    before?.settings === settings &&
    before.checks.every((isUnchanged) => isUnchanged(context)) &&
    isSameSource(before.source, source);
  if (isCurrent) return before;

  const checks: Remembered['checks'] = [];
  const remarks = new Map(remarksOnDefinitions(source));
  const routerContext: RouterContext = {
    ...context,
    note: (label, text) => remarks.set(label, text),
    find(...query) {
      const found = context.find(...query);
      checks.push(definitionCheck(query, found));
      return found;
    },
    certificatesOf(hosts, tls) {
      const wanted = context.certificates.wantedBy(source, hosts, tls);
      checks.push(certificateCheck([source, hosts, tls], wanted));
      return wanted;
    },
  };
  const stray = source.provider ? undefined : strayLabelOf(definitions);
  const refusal = stray && { Steps: [], Backend: null, Refusal: `the label traefik.${stray} is not supported` };
  const routes = [...definitions.routers]
    .flatMap(([name, router]) => routesOfRouter(source, name, router, routerContext))
    .map((route) => (refusal ? { ...route, ...refusal } : route));
  const notes = [...remarks].map(([label, text]) => ({ serviceID: source.id, label, text }));
  return { routes, notes, source, settings, checks };
}

// Outside of `translateService`, whose closures would keep the whole context of each past translation.
const definitionCheck = (query: Parameters<Find>, found: Found) => (now: SharedContext) =>
  isSame(now.find(...query), found);
const certificateCheck = (query: Parameters<CertificateStore['wantedBy']>, wanted: unknown) => (now: SharedContext) =>
  isDeepStrictEqual(now.certificates.wantedBy(...query), wanted);

const isSame = (a: Found, b: Found) =>
  typeof a === 'string' || typeof b === 'string' ? a === b : isSameSource(a.source, b.source);

const isSameSource = (a: Source, b: Source) => a.id === b.id && a.spec === b.spec && a.definitions === b.definitions;

const isDashboard = ({ Refusal }: HttpRoute) => Refusal.includes('@internal is a part of Traefik');

/** The files outlive Traefik, so their route for a whole host gives way to one of Shoal's labels. If that loses a guard, it stays below, to be reported. */
function unlessReplaced(router: HttpRoute, own: readonly HttpRoute[]): HttpRoute[] {
  const successors = router.Hosts.flatMap((host) => own.find((one) => !one.Match && one.Hosts.includes(host)) ?? []);
  if (router.Match || successors.length === 0 || successors.length < router.Hosts.length) return [router];
  if (isDashboard(router) || !successors.some((one) => one.Backend && guardMissingFrom(one, router))) return [];
  return [{ ...router, Priority: Math.min(...successors.map(({ Priority }) => Priority)) - 1 }];
}

/** Of the routers on Traefik's own service, those remain that redirect, or keep requests from other routes. Its dashboard goes with it. */
function survivors(routes: readonly HttpRoute[], ownHosts: readonly string[]): HttpRoute[] {
  const released = new Set([...ownHosts, ...routes.filter(isDashboard).flatMap(({ Hosts }) => Hosts)]);
  return routes.filter(
    (route) =>
      (route.Plain || route.Secure) &&
      !isDashboard(route) &&
      !(!route.Backend && route.Hosts.length > 0 && route.Hosts.every((host) => released.has(host))),
  );
}

function redirectRoute({ name, side, redirect }: EntryPoint, record: TraefikRecord): HttpRoute[] {
  if (!redirect || side === undefined) return [];
  const route = { Plain: side === 'plain', Secure: side === 'secure', Priority: redirect.priority };
  return [{ ...emptyRoute(traefikOf(record), `@${name}`), ...route, Steps: [redirectStep(redirect.to)] }];
}

/** Takes the paths that an entry point forbids, and leads nowhere. It spares the hosts that only Shoal's labels have. */
function rejectionRoute(
  { name, side, forbiddenEscapes }: EntryPoint,
  record: TraefikRecord,
  routes: readonly HttpRoute[],
  ownHosts: readonly string[],
): HttpRoute[] {
  if (forbiddenEscapes.length === 0 || side === undefined) return [];
  const isShared = overlapTest(routes.flatMap(({ Hosts }) => Hosts));
  const route = {
    ...emptyRoute(traefikOf(record), `encoded-characters@${name}`),
    Plain: side === 'plain',
    Secure: side === 'secure',
    Priority: highestPriority,
    Match: matchOf('path-pattern', forbiddenEscapes.join('|')),
  };
  return [
    withoutHosts(
      route,
      ownHosts.filter((host) => !isShared(host)),
    ),
  ];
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
