import { isDeepStrictEqual } from 'node:util';
import type {
  DispatcherContext,
  DispatcherFeature,
  FeatureSession,
} from '../../../manager/dispatcher/dispatcher-feature.js';
import type { HttpSettings, HttpUpdateInit, InternalHost, RoutesInit } from '../../../model/types.js';
import type { DesiredHttp } from '../../../network/http-entrance.js';
import type { Commit } from '../../../store/view.js';
import { affectsServedCertificates, servedCertificates } from '../certificates/served.js';
import { allowedSubnetsOf } from '../routes/cluster-sources.js';
import { affectsHttpRoutes, httpRoutesOf } from '../routes/http-routes.js';
import { httpRoleOf } from '../routes/node-roles.js';
import type { TraefikMemory } from '../traefik/translate.js';
import { internalHostsOf } from './internal-hosts.js';
import { withMaintenance } from './maintenance.js';
import { affectsHttpSettings, settingsByRole } from './settings.js';

/** What a node was sent last; undefined: it has no entrance. */
type Sent = DesiredHttp | undefined;

/** Tells each node what its entrance needs in its role. Nodes that have the same share one update. */
export class HttpPublisher implements DispatcherFeature {
  /** Undefined while the cluster has no route. Replaced, never changed: what was sent is compared by identity. */
  #desired: { proxy: DesiredHttp; forward: DesiredHttp } | undefined;
  readonly #isStale = { routes: true, certificates: true, settings: true };
  #mayHaveChanged = false;
  #hosts: readonly InternalHost[] = [];
  readonly #traefikMemory: TraefikMemory = new Map();
  readonly #nothing = new Map<string, never>();
  readonly #sent = new WeakMap<object, DesiredHttp>();
  /** To `#desired` of the role, by what was sent before. */
  readonly #updates = { proxy: new Map<Sent, RoutesInit>(), forward: new Map<Sent, RoutesInit>() };

  constructor(private readonly context: DispatcherContext) {}

  recordCommit(commit: Commit): void {
    const stale = this.#isStale;
    stale.routes ||= affectsHttpRoutes(commit);
    if (this.#desired === undefined) return;
    stale.certificates ||= stale.routes || affectsServedCertificates(commit);
    // Internal hosts are computed with the certificates.
    stale.certificates ||= commit.changes.some(({ kind }) => kind === 'AccessToken' || kind === 'HttpKeys');
    stale.settings ||= affectsHttpSettings(commit);
  }

  takeRoutesChanged(): boolean {
    this.#refresh();
    const result = this.#mayHaveChanged;
    this.#mayHaveChanged = false;
    return result;
  }

  routesFor(session: FeatureSession, { isFull = false } = {}): RoutesInit | undefined {
    this.#refresh();
    const node = this.#desired && this.context.store.get('Node', session.nodeID);
    const role = node ? httpRoleOf(node) : 'off';
    const before = isFull ? undefined : this.#sent.get(session);
    if (this.#desired === undefined || role === 'off') return this.#sent.delete(session) ? switchedOff : undefined;
    const after = this.#desired[role];
    if (after === before) return undefined;
    this.#sent.set(session, after);
    return this.#updates[role].getOrInsertComputed(before, () => ({ Http: updateBetween(before, after) }));
  }

  #refresh(): void {
    const view = this.context.store;
    const stale = { ...this.#isStale };
    if (!stale.routes && !stale.certificates && !stale.settings) return;
    Object.assign(this.#isStale, { routes: false, certificates: false, settings: false });
    const before = this.#desired;
    const routes =
      before && !stale.routes
        ? before.proxy.routes
        : byID(
            httpRoutesOf(view, this.#traefikMemory).map((route) => withMaintenance(view, route)),
            before?.proxy.routes,
          );
    if (routes.size === 0) this.#desired = undefined;
    else {
      const known = before?.proxy.certificates;
      const certificates =
        known && !stale.certificates ? known : byID(servedCertificates(view, [...routes.values()]), known);
      const settings =
        before && !stale.settings && routes === before.proxy.routes
          ? { proxy: before.proxy.settings, forward: before.forward.settings }
          : settingsByRole(view, hasAllowLists(routes));
      if (!before || stale.certificates) {
        const hosts = internalHostsOf(view, routes.values());
        if (!isDeepStrictEqual(hosts, this.#hosts)) this.#hosts = hosts;
      }
      // While a service such as Traefik has a port, the names must keep leading there.
      const hasPorts = settings.proxy.PlainPort !== 0 && settings.proxy.SecurePort !== 0;
      const hosts = hasPorts && this.#hosts.length > 0 ? this.#hosts : undefined;
      this.#desired = {
        proxy: desiredHttp(before?.proxy, settings.proxy, routes, certificates, hosts),
        forward: desiredHttp(before?.forward, settings.forward, this.#nothing, this.#nothing, hosts),
      };
    }
    this.#updates.proxy.clear();
    this.#updates.forward.clear();
    // Also where both are the same as before: a node may have got another role.
    this.#mayHaveChanged ||= before !== undefined || this.#desired !== undefined;
  }
}

const hasAllowLists = (routes: DesiredHttp['routes']) =>
  [...routes.values()].some((route) => allowedSubnetsOf(route).length > 0);

const switchedOff: RoutesInit = { Http: { Full: true, Settings: { Role: 'off' } } };

/** `before` itself where nothing differs. */
function desiredHttp(
  before: Sent,
  given: HttpSettings,
  routes: DesiredHttp['routes'],
  certificates: DesiredHttp['certificates'],
  internalHosts: DesiredHttp['internalHosts'],
): DesiredHttp {
  const settings = before && isDeepStrictEqual(before.settings, given) ? before.settings : given;
  const isSame =
    before?.settings === settings &&
    before.routes === routes &&
    before.certificates === certificates &&
    before.internalHosts === internalHosts;
  return isSame ? before : { settings, routes, certificates, ...(internalHosts && { internalHosts }) };
}

/** With the objects of `before` where they are equal, and that map itself where all are. */
function byID<T extends { ID: string }>(items: readonly T[], before: ReadonlyMap<string, T> = new Map()) {
  const kept = items.map((item) => (isDeepStrictEqual(before.get(item.ID), item) ? before.get(item.ID)! : item));
  const isSame = kept.length === before.size && kept.every((item) => before.get(item.ID) === item);
  return isSame ? before : new Map(kept.map((item) => [item.ID, item]));
}

function updateBetween(sent: Sent, after: DesiredHttp): HttpUpdateInit {
  const before = sent?.settings.Role === after.settings.Role ? sent : undefined;
  const [Routes, RemovedRouteIDs] = changesBetween(before?.routes, after.routes);
  const [Certificates, RemovedCertificateIDs] = changesBetween(before?.certificates, after.certificates);
  const Settings = before?.settings === after.settings ? null : after.settings;
  const hosts = before?.internalHosts !== after.internalHosts && {
    InternalHosts: { Hosts: [...(after.internalHosts ?? [])] },
  };
  return {
    Full: before === undefined,
    Settings,
    Routes,
    RemovedRouteIDs,
    Certificates,
    RemovedCertificateIDs,
    ...hosts,
  };
}

function changesBetween<T>(before: ReadonlyMap<string, T> | undefined, after: ReadonlyMap<string, T>): [T[], string[]] {
  if (before === after) return [[], []];
  const changed = [...after].filter(([id, item]) => before?.get(id) !== item).map(([, item]) => item);
  return [changed, [...(before?.keys() ?? [])].filter((id) => !after.has(id))];
}
