import { lookup } from 'node:dns/promises';
import { isIP, isIPv6 } from 'node:net';
import { encodeFilters } from '../../../cli/base/client/filter.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { interruptible } from '../../../cli/base/interrupt.js';
import { oneLine } from '../../../cli/base/output/table.js';
import type { Node } from '../../../model/api-types.js';
import { wildcardOver } from '../../../model/certificates/pem.js';
import { isPrivate } from '../address-ranges.js';
import type { CertificateRow, RouteRow } from '../api/answers.js';

/** An HTTP-01 order takes seconds. DNS-01 may take minutes, which nobody should have to watch. */
const patience_ms = 30_000;
const pollInterval_ms = 500;

/** The addresses of a hostname; undefined if the resolver could not tell. */
export type HostLookup = (name: string) => Promise<string[] | undefined>;

export const lookUpHost: HostLookup = (name) =>
  lookup(name, { all: true }).then(
    (found) => found.map(({ address }) => address),
    ({ code }: NodeJS.ErrnoException) => (code === 'ENOTFOUND' ? [] : undefined),
  );

/** Not a wildcard, nor a name that browsers resolve themselves. */
export const canLookUp = (host: string) => !/^\*|(^|\.)localhost$/.test(host);

interface SiteOptions {
  /** For certificates that are being ordered. */
  waits: boolean;
  lookUp: HostLookup;
  /** Of the cluster; the first is suggested for DNS records. */
  addresses: readonly string[];
  /** A service publishes port 80 or 443, which explains a failed order better than a firewall does. */
  hasPortConflict: boolean;
}

interface Site {
  route: RouteRow;
  host: string;
  /** As this machine resolves the host, and so its owner's browser. */
  resolved: string[] | undefined;
}

export const getStackRoutes = ({ client }: CommandContext, stack: string) =>
  client.get<RouteRow[]>('/shoal/http-routes', { query: { filters: encodeFilters([['stack', stack]]) } });

/** Each URL of a stack's routes with the state of its certificate, followed by lines on what is missing. */
export async function describeSites(
  context: CommandContext,
  routes: readonly RouteRow[],
  options: SiteOptions,
): Promise<string[]> {
  const { waits, lookUp, addresses } = options;
  if (routes.length === 0) return [];
  const siteOf = async (route: RouteRow, host: string): Promise<Site> => {
    const needsRecord = route.Hosts.length > 0 && !isIP(host) && canLookUp(host);
    return { route, host, resolved: needsRecord ? await lookUp(host) : undefined };
  };
  const hostsOf = ({ Hosts }: RouteRow) => (Hosts.length > 0 ? Hosts : addresses.slice(0, 1));
  const all = await Promise.all(routes.flatMap((route) => hostsOf(route).map((host) => siteOf(route, host))));
  // Traefik's labels declare the redirect from HTTP as a route of its own.
  const secure = new Set(all.filter(isSecure).map(locationOf));
  const sites = all.filter((site) => isSecure(site) || !secure.has(locationOf(site)));
  const certificates = await awaitCertificates(
    context,
    waits ? sites.filter(({ resolved }) => resolved?.length !== 0) : [],
  );
  const described = new Set(sites.map((site) => describeSite(site, certificateOf(site, certificates), options)));
  // Only now: a node checks its firewall once it has a route.
  return [...described, ...(await context.client.get<Node[]>('/nodes')).flatMap(describeFirewall)];
}

function describeFirewall({ Description, Status }: Node): string[] {
  const command = Status?.State === 'ready' && Description?.Http?.Firewall?.Command;
  if (!command) return [];
  return [
    oneLine(`A firewall on ${Description.Hostname} drops HTTP requests. Open the ports on that node: ${command}`),
  ];
}

const isSecure = ({ route }: Site) => route.Schemes.includes('https');
const locationOf = ({ route, host }: Site) =>
  `${isIPv6(host) ? `[${host}]` : host}${/^(?:path )?(\/[^\s*]*)/.exec(route.Match)?.[1] ?? ''}`;
const isUsable = ({ State }: CertificateRow) => State === 'valid' || State === 'expiring';

function certificateOf(site: Site, certificates: readonly CertificateRow[]): CertificateRow | undefined {
  const names = isSecure(site) ? [site.host, wildcardOver(site.host)] : [];
  const matching = names.flatMap((name) =>
    certificates.filter(({ Name, State }) => Name === name && State !== 'unused'),
  );
  return matching.find(isUsable) ?? matching[0];
}

function awaitCertificates(context: CommandContext, sites: readonly Site[]): Promise<CertificateRow[]> {
  const deadline_ms = context.clock.monotonic() + patience_ms;
  return interruptible(context, async (signal) => {
    for (let isFirst = true; ; isFirst = false) {
      const certificates = await context.client.get<CertificateRow[]>('/shoal/certificates');
      const pending = sites.find((site) => certificateOf(site, certificates)?.State === 'pending');
      if (pending === undefined || context.clock.monotonic() >= deadline_ms) return certificates;
      if (isFirst) context.err.write(`Waiting for the certificate of ${pending.host}\n`);
      await context.sleep(pollInterval_ms, signal);
      if (signal.aborted) return certificates;
    }
  });
}

function describeSite(
  site: Site,
  certificate: CertificateRow | undefined,
  { addresses, hasPortConflict }: SiteOptions,
): string {
  const { ServiceName, State, Message } = site.route;
  const url = `${ServiceName}: ${isSecure(site) ? 'https' : 'http'}://${locationOf(site)}`;
  if (State === 'refused') return `${url} (not served)\n  ${oneLine(Message)}`;
  const isAwaited = certificate?.Issuer === 'acme' && !isUsable(certificate);
  const details = [
    State === 'served' && Message,
    certificate?.Err,
    adviseRecord(site, certificate, addresses),
    isAwaited &&
      !hasPortConflict &&
      certificate.State === 'failed' &&
      site.resolved?.length !== 0 &&
      "Check that your provider's firewall allows ports 80 and 443.",
    isAwaited && 'Shoal keeps trying. To see the result: shoal certificate ls',
    certificate?.Issuer === 'private' &&
      'Browsers must trust the private CA. To print its certificate: shoal certificate authority',
  ];
  const heading = isSecure(site) ? `${url} (${describeCertificate(certificate)})` : url;
  return [heading, ...details.flatMap((line) => (line ? oneLine(line) : []))].join('\n  ');
}

function describeCertificate(certificate: CertificateRow | undefined): string {
  if (certificate === undefined || certificate.State === 'failed') return 'no certificate';
  return `certificate ${isUsable(certificate) ? `valid until ${certificate.NotAfter.slice(0, 10)}` : certificate.State}`;
}

function adviseRecord(
  { host, resolved }: Site,
  certificate: CertificateRow | undefined,
  addresses: readonly string[],
): string {
  if (resolved === undefined || resolved.some((address) => addresses.includes(address))) return '';
  const [address = ''] = addresses;
  const isPublicSite = certificate?.Issuer === 'acme';
  const note = isPublicSite && isPrivate(address) ? " (for the internet, use the node's public address)" : '';
  const record = `${host} ${isIPv6(address) ? 'AAAA' : 'A'} ${address}${note}`;
  if (resolved.length === 0) return `Missing DNS record: ${record}`;
  // Another address may be that of a CDN or a router, so it is questioned only after an order has failed.
  if (!isPublicSite || certificate.State !== 'failed') return '';
  return `Unless ${resolved.join(', ')} forwards to this cluster, change the DNS record to: ${record}`;
}
