import { contentID } from '../../../model/encoding/content-id.js';
import { urlBackendID } from '../../../model/service/http-backends.js';
import { networkAttachmentsOf } from '../../../model/service/service-networks.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type {
  HttpBackend,
  HttpRoute,
  HttpServer,
  HttpStep,
  HttpUpstreamName,
  TraefikRecord,
} from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { traefikRecordOf } from '../traefik/record.js';
import { anAdmin, authorOf, tokenLimitsOver, type UrlPurpose } from './authors.js';
import { bindDockerHost, extraHostAddress } from './docker-host.js';
import { NameBindings, type UrlOrigin } from './name-bindings.js';
import { routeBehind } from './own-hosts.js';
import { dockerHostName, isLocalhost, isShortName, nameInStack, servicesByNetworkName } from './service-names.js';
import { backendsOf, parseUpstreamURL, traefikFiles, type UpstreamURL } from './url-backend.js';

/** One URL of one route. */
interface UrlUse {
  route: HttpRoute;
  purpose: UrlPurpose;
  url: UpstreamURL;
  origin: UrlOrigin;
  binding: HttpUpstreamName;
}

// Tokens read these, so they do not differ by what other stacks have.
const noService = 'matches no service: deploy it, or use its full name (STACK_SERVICE)';
const notAllowed =
  'matches no service that the token which set the URL may use. An admin can allow any server by editing the URL, for example by writing the host in capital letters';
const noPlainRoute =
  'belongs to a route that is not served, has a rule that depends on more than the URL, or has middlewares that would be skipped: use http://SERVICE:PORT';

/** What URLs mean is stored in the cluster object, which no token may inflate. */
const usesOfToken_max = 1000;
const servicesOfName_max = 10;

/** Gives the backends of URLs their servers. A route with a URL that leads nowhere is refused. `routes`: all of the cluster. */
export class UpstreamResolver {
  readonly bindings: NameBindings;
  #servicesByName: ReturnType<typeof servicesByNetworkName> | undefined;
  readonly #usesByAuthor = new Map<string, number>();
  readonly #routesByHost = new Map<string, HttpRoute[]>();
  #record: TraefikRecord | undefined;

  constructor(
    private readonly view: View,
    private readonly routes: readonly HttpRoute[],
  ) {
    this.bindings = new NameBindings(view);
  }

  resolveAll(): HttpRoute[] {
    return this.routes.map((route) =>
      backendsOf(route).some(({ Upstream }) => Upstream) ? this.#resolveRoute(route) : route,
    );
  }

  get #traefik(): TraefikRecord {
    this.#record ??= traefikRecordOf(this.view);
    return this.#record;
  }

  #resolveRoute(route: HttpRoute): HttpRoute {
    const Backend = this.#resolveBackend(route, route.Backend, 'server');
    const steps = route.Steps.map((step) => this.#resolveStep(route, step));
    const Refusal = [...steps, Backend].find((one) => typeof one === 'string');
    if (Refusal !== undefined) return { ...route, Steps: [], Backend: null, Refusal };
    return { ...route, Steps: steps as HttpStep[], Backend: Backend as HttpBackend | null };
  }

  #resolveStep(route: HttpRoute, step: HttpStep): HttpStep | string {
    const { ForwardAuth, ErrorPages, ...rest } = step;
    if (ForwardAuth) {
      const Backend = this.#resolveBackend(route, ForwardAuth.Backend, 'forward-auth');
      return typeof Backend === 'string' ? Backend : { ...step, ForwardAuth: { ...ForwardAuth, Backend } };
    }
    if (!ErrorPages) return step;
    const Backend = this.#resolveBackend(route, ErrorPages.Backend, 'server');
    return typeof Backend === 'string' ? rest : { ...step, ErrorPages: { ...ErrorPages, Backend } }; // they guard nothing
  }

  /** `isBehindRoute`: another URL has led to this backend's route. It leads to no further one, so there is no loop. */
  #resolveBackend(
    route: HttpRoute,
    backend: HttpBackend | null,
    purpose: UrlPurpose,
    isBehindRoute = false,
  ): HttpBackend | null | string {
    if (!backend?.Upstream) return backend;
    const { URLs, DefinedBy } = backend.Upstream;
    const uses = URLs.map((text) => this.#useOf(route, DefinedBy || route.ServiceID, purpose, text));
    if (!uses.every((use) => use !== undefined))
      return `the URLs of a token can be used ${usesOfToken_max} times at most`;
    const first = uses[0]!;
    // With the client's Host, a request to the cluster would come back to the same route. So that URL means another machine, by split DNS.
    const mayBeRoute = !isBehindRoute && uses.length === 1 && (purpose === 'forward-auth' || backend.ReplacesHost);
    const routes = mayBeRoute ? this.#routesOf(first) : [];
    if (routes.length > 0) return this.#resolveByRoutes(first, routes, backend);

    const found = uses.map((use) => this.#serversOf(use));
    if (found.every((one) => typeof one === 'string')) return this.#explain(first, found[0]!);
    // A missing service among several servers is one without tasks.
    const Servers = found.flatMap((one, at) =>
      typeof one === 'string' ? serverAt(uses[at]!.url, urlBackendID('', 0)) : one,
    );
    const Upstream = { ...backend.Upstream, Servers };
    const onlyService = Servers.length === 1 && Servers[0]!.RouteID;
    // Salted: nodes report it to tokens, who could else guess the addresses.
    const ownID = () => `url/${contentID([route.ServiceID, Upstream])}`;
    return { ...backend, RouteID: onlyService || ownID(), Upstream };
  }

  /** Undefined beyond the author's limit. */
  #useOf(route: HttpRoute, definedBy: string, purpose: UrlPurpose, text: string): UrlUse | undefined {
    const service = this.view.get('Service', definedBy);
    const isTraefiks = route.Source === 'traefik';
    const networks = isTraefiks
      ? this.#traefik.Networks
      : networkAttachmentsOf(service!.Spec).map(({ Target }) => Target);
    // Without a service it is in Traefik's files or its recorded labels.
    const stack = service ? stackOf(service) : this.#traefik.Stack;
    const authors = service ? service.UrlAuthors?.ByUse : this.#traefik.UrlAuthors;
    const origin = {
      name: service?.Spec?.Name ?? (definedBy === traefikFiles ? traefikFiles : this.#traefik.ServiceName),
      stack,
      author: definedBy === traefikFiles ? anAdmin : authorOf(this.view, stack, authors, purpose, text),
      networks: isTraefiks && networks.length === 0 ? undefined : networks,
    };
    const count = (this.#usesByAuthor.get(origin.author) ?? 0) + 1;
    this.#usesByAuthor.set(origin.author, count);
    if (count > usesOfToken_max && origin.author !== anAdmin) return undefined;
    const url = parseUpstreamURL(text)!;
    const name = hasDefaultPort(url) || isShortName(url.host) ? url.host : `${url.host}:${url.port}`;
    return { route, purpose, url, origin, binding: this.bindings.of(origin, `${purpose} ${name}`) };
  }

  /** The routes of the cluster that the URL leads to. */
  #routesOf({ route, purpose, url, origin, binding }: UrlUse): HttpRoute[] {
    const { host } = url;
    if (!hasDefaultPort(url) || isShortName(host)) return [];
    if (purpose === 'server' && route.Hosts.includes(host)) return [];
    const routes = this.#routesByHost.getOrInsertComputed(host, () =>
      this.routes.filter(({ Hosts }) => Hosts.includes(host)),
    );
    const holders = routes.map((one) => ({ route: one, stack: one.Stack, isInReach: true }));
    return this.bindings.choose(origin, binding, holders).map((holder) => holder.route);
  }

  #resolveByRoutes(use: UrlUse, routes: readonly HttpRoute[], backend: HttpBackend): HttpBackend | string {
    const route = routeBehind(this.#routesByHost.get(use.url.host)!, use.url, use.purpose);
    const target = route && routes.includes(route) && this.#resolveBackend(route, route.Backend, 'server', true);
    if (!target || typeof target === 'string') return this.#explain(use, noPlainRoute);
    const Upstream = { ...backend.Upstream!, Servers: [serverAt(use.url, target.RouteID)] };
    return { ...backend, RouteID: target.RouteID, Protocol: target.Protocol, Upstream: target.Upstream ?? Upstream };
  }

  /** A string says why there is none, in words that follow the host. */
  #serversOf(use: UrlUse): HttpServer[] | string {
    const { url, origin, binding } = use;
    const holders = this.#holdersOf(use);
    const routeIDs = this.bindings
      .choose(origin, binding, holders)
      .slice(0, servicesOfName_max)
      .map(({ id }) => urlBackendID(id, url.port));
    binding.RouteIDs = [...new Set([...binding.RouteIDs, ...routeIDs])];
    if (routeIDs.length > 0) return routeIDs.map((id) => serverAt(url, id));
    if (origin.author !== anAdmin) return notAllowed;
    return binding.Stack === undefined ? this.#externalServerOf(use) : noService;
  }

  #holdersOf({ url: { host }, origin, binding }: UrlUse) {
    this.#servicesByName ??= servicesByNetworkName(this.view.list('Service'));
    // A name of the DNS that has meant an external server does not pass to another stack's alias.
    const isOpen = isShortName(host) || this.bindings.isNew(binding);
    return (this.#servicesByName.get(host) ?? []).map(({ service, networks }) => {
      const spec = service.Spec!;
      const isFullName = spec.Name.toLowerCase() === host.replace(/^tasks\./, '');
      const sharesNetwork = origin.networks?.some((id) => networks.includes(id)) ?? true;
      const namesStack = isFullName && nameInStack(spec) !== undefined;
      return {
        id: service.ID,
        stack: stackOf(service),
        isInReach: isOpen && (isFullName || sharesNetwork),
        namesStack,
      };
    });
  }

  #externalServerOf({ route, purpose, url, origin, binding }: UrlUse): HttpServer[] | string {
    const traefik = route.Source === 'traefik' ? this.#traefik : undefined;
    let Address = extraHostAddress(traefik?.ExtraHosts ?? [], url.host);
    if (Address === 'host-gateway' || (Address === undefined && url.host === dockerHostName)) {
      Address = bindDockerHost(this.view, binding, traefik?.ServiceID ?? '');
      if (Address === undefined) return "matches no node: use the machine's address";
    }
    // A search domain with a wildcard would lead to any web server, whose 200 lets everybody in.
    if (Address === undefined && purpose === 'forward-auth' && isShortName(url.host)) return noService;
    const isHostNetwork = (id: string) => (this.view.get('Network', id)?.Spec?.Name ?? id) === 'host';
    if (traefik && isLocalhost(url.host) && origin.networks?.some(isHostNetwork) === false)
      return "referred to Traefik's own container: use the name of a service, or the address of a machine";
    return [{ ...serverAt(url, ''), Address: Address ?? '' }];
  }

  #explain({ route, purpose, url, origin }: UrlUse, why: string): string {
    const isHidden = origin.stack !== route.Stack && tokenLimitsOver(this.view, route.Stack).length > 0;
    return `the host ${isHidden ? '' : `${url.host} `}of its ${purpose === 'server' ? 'server' : 'forward authentication'} ${why}`;
  }
}

const serverAt = ({ host, port }: UpstreamURL, RouteID: string): HttpServer => ({
  RouteID,
  Host: host,
  Port: port,
  Address: '',
});

const hasDefaultPort = ({ protocol, port }: UpstreamURL) => port === (protocol === 'https' ? 443 : 80);
