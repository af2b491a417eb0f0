import { joinHostPort } from '../../../model/network/host-port.js';
import type { HttpBackend } from '../../../model/types.js';
import { backendsOf, externalServerID } from '../upstreams/url-backend.js';
import type { ProxyBackend, ProxyConfiguration } from './configuration.js';
import type { TaskEndpoint } from './tasks/task-endpoint.js';

type Backends = ProxyConfiguration['backends'];

/** The backends of the routes that have an external server, or several servers. */
export function urlBackendsOf(routes: ProxyConfiguration['routes']): HttpBackend[] {
  return [...routes.values()].flatMap(backendsOf).filter(({ RouteID }) => RouteID.startsWith('url/'));
}

/** Its external servers, and the tasks of the services among its URLs. */
export function proxyBackendOf(backend: HttpBackend, ofServices: Backends): ProxyBackend {
  const { Servers, SkipsVerification, ServerName, RootCAs } = backend.Upstream!;
  const Endpoints = Servers.flatMap(({ RouteID, Host, Port, Address }, index) => {
    if (RouteID) return ofServices.get(RouteID)?.Endpoints ?? [];
    const Server = { Host, SkipsVerification, ServerName, RootCAs };
    return { TaskID: externalServerID(backend, index), Host: Address || Host, Port, Server };
  });
  return { ID: backend.RouteID, ServiceID: '', Endpoints, CountsTraffic: false, StartsOnDemand: false };
}

/** For requests that do not keep the client's Host: that of the URL, or else the task's address. */
export function hostHeaderOf({ Upstream, Protocol }: HttpBackend, endpoint: TaskEndpoint): string {
  if (!Upstream) return endpoint.authority;
  const { Host, Port } = Upstream.Servers[0]!;
  const authority = Upstream.URLs.length === 1 ? joinHostPort({ host: Host, port: Port }) : endpoint.authority;
  const isSecure = Protocol === 'https' || /^https/i.test(Upstream.URLs[0]!);
  return authority.replace(isSecure ? /:443$/ : /:80$/, '');
}
