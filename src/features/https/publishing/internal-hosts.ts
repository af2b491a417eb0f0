import { complete } from '../../../model/encoding/codec.js';
import { addressCount, formatIP, parseCIDR, parseIP } from '../../../model/network/ip.js';
import { sha256Hex } from '../../../model/sha256.js';
import { compareCodeUnits } from '../../../model/text.js';
import type { HttpRoute, InternalHost } from '../../../model/types.js';
import { internalHostSubnet } from '../../../network/kernel/identifiers.js';
import type { View } from '../../../store/view.js';
import { certificateFromSecret } from '../certificates/secrets.js';
import { httpKeysOf } from '../certificates/served.js';
import { certificateID } from '../certificates/wanted.js';
import { httpClusterLabels } from '../labels.js';
import { isInternalHost, wildcardOf } from '../routes/host-names.js';
import { readsTraefikLabels } from '../routes/http-routes.js';
import { traefikRecordOf } from '../traefik/record.js';

/** Every node looks each of them up again and again. */
export const internalHosts_max = 5_000;
const { block: virtualIPs } = parseCIDR(internalHostSubnet)!;

/** The names by which containers reach the proxy. */
export function internalHostsOf(view: View, routes: Iterable<HttpRoute>): InternalHost[] {
  const all = wantedHosts(view, routes);
  const omitted = new Set(beyondLimit(all));
  const hosts = all.filter((host) => !omitted.has(host));
  // Programs keep an address for long, so it follows from the name. The secret keeps a stack from choosing a name that displaces another.
  const secret = httpKeysOf(view)?.ForwardingKey.join() ?? '';
  const owners = new Map<bigint, string>();
  const size = addressCount(virtualIPs.bits);
  return hosts.map((host) => {
    let offset = BigInt(`0x${sha256Hex(secret + host.Name)}`) % size;
    while ((owners.get(offset) ?? host.Name) !== host.Name) offset = (offset + 1n) % size;
    owners.set(offset, host.Name);
    return { ...host, VirtualIP: formatIP(virtualIPs.first + offset) };
  });
}

/** The names that `internalHostsOf` has no room for. */
export function omittedHostNames(view: View, routes: Iterable<HttpRoute>): string[] {
  return beyondLimit(wantedHosts(view, routes)).map(({ Name }) => Name);
}

const wantedHosts = (view: View, routes: Iterable<HttpRoute>) => [...traefikAliases(view), ...routeHosts(view, routes)];

/** Those of limited tokens go first, from the stack with the most: one stack must not displace the names of others. */
function beyondLimit(hosts: readonly InternalHost[]): InternalHost[] {
  return [...Map.groupBy(hosts, ({ Stack }) => Stack).values()]
    .flatMap((ofStack) =>
      ofStack.map((host, at) => ({ host, rank: host.IsShared || host.NetworkID ? at : hosts.length + at })),
    )
    .sort((a, b) => a.rank - b.rank)
    .slice(internalHosts_max)
    .map(({ host }) => host);
}

function traefikAliases(view: View): InternalHost[] {
  if (!readsTraefikLabels(view.cluster())) return [];
  return Object.entries(traefikRecordOf(view).Aliases)
    .sort()
    .flatMap(([NetworkID, names]) =>
      names.split(',').map((name) => complete('InternalHost', { Name: name.toLowerCase(), NetworkID })),
    );
}

/** Shared ones first. */
function routeHosts(view: View, routes: Iterable<HttpRoute>): InternalHost[] {
  const isOff = httpClusterLabels.internalDNS.read(view.cluster()?.Spec?.Labels) === 'off';
  const listed = httpClusterLabels.internalHosts.read(view.cluster()?.Spec?.Labels) ?? [];
  const hosts = new Map<string, InternalHost>();
  for (const route of routes) {
    for (const Name of route.Hosts) {
      const isListed = listed.some((one) => one === Name || one === wildcardOf(Name));
      if ((isOff && !isListed) || parseIP(Name) !== undefined || /(?:^|\.)localhost$/.test(Name)) continue;
      // A token that is limited to stacks can declare any host, also github.com.
      const IsShared = isListed || !view.get('Service', route.ServiceID)?.HasLabelsOfStackToken;
      const key = `${IsShared ? 0 : 1} ${Name} ${route.Stack}`;
      const OverridesDNS =
        hosts.get(key)?.OverridesDNS || isListed || isInternalHost(Name) || hasTrustedCertificate(view, route, Name);
      hosts.set(key, { Name, Stack: route.Stack, IsShared, OverridesDNS, VirtualIP: '', NetworkID: '' });
    }
  }
  return [...hosts].sort(([a], [b]) => compareCodeUnits(a, b)).map(([, host]) => host);
}

/** Whether the name's certificate is one for ordinary clients. Otherwise a CDN may present another, or the site may not have moved here yet. */
function hasTrustedCertificate(view: View, { Certificates }: HttpRoute, name: string): boolean {
  const names = [name, wildcardOf(name) ?? name];
  return Certificates.some((wanted) => {
    if (!names.includes(wanted.Name) || wanted.Issuer === 'private') return false;
    if (wanted.Issuer === 'acme')
      return names.some((one) => view.get('HttpCertificate', certificateID('acme', one))?.ChainPEM);
    const own = certificateFromSecret(view, wanted);
    return (
      typeof own !== 'string' && own.leaf.issuer !== own.leaf.subject && !/cloudflare origin/i.test(own.leaf.issuer)
    );
  });
}
