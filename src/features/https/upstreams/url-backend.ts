import type { HttpBackend, HttpRoute, HttpStep, HttpUpstream } from '../../../model/types.js';
import { canonicalHost, isWildcard } from '../routes/host-names.js';

/** `HttpUpstream.DefinedBy` of the URLs in Traefik's files. */
export const traefikFiles = '@file';
const servers_max = 50;
const urlLength_max = 2000;

export interface UpstreamURL {
  protocol: string;
  /** As `canonicalHost` gives it. */
  host: string;
  port: number;
  path: string;
}

/** Undefined for anything but an http, https or h2c URL with a host. */
export function parseUpstreamURL(text: string): UpstreamURL | undefined {
  const protocol = /^(https?|h2c):\/\/[^/\\]/i.exec(text)?.[1]?.toLowerCase();
  const standard = text.replace(/^h2c/i, 'http');
  if (protocol === undefined || text.length > urlLength_max || !URL.canParse(standard)) return undefined;
  const { hostname, port, pathname } = new URL(standard);
  const host = canonicalHost(hostname);
  if (host === undefined || isWildcard(host) || port === '0') return undefined;
  return { protocol, host, port: Number(port) || (protocol === 'https' ? 443 : 80), path: pathname };
}

/**
 * The backend that balances among these URLs; `UpstreamResolver` finds out what their hosts mean. A string says what is wrong with them, without
 * repeating one: they may contain credentials.
 */
export function backendAt(
  URLs: string[],
  options: Partial<Omit<HttpUpstream, 'URLs' | 'Servers'>> = {},
): HttpBackend | string {
  if (URLs.length > servers_max) return `it has ${URLs.length} servers; the limit is ${servers_max}`;
  const protocols = new Set(URLs.map((url) => parseUpstreamURL(url)?.protocol));
  const [Protocol] = protocols;
  if (!Protocol || protocols.has(undefined))
    return `the URL must be SCHEME://HOST[:PORT] with http, https or h2c, and have at most ${urlLength_max} characters`;
  if (protocols.size > 1) return 'all its URLs must have the same scheme';
  const defaults = { DefinedBy: '', SkipsVerification: false, ServerName: '', RootCAs: [] };
  const Upstream = { ...defaults, ...options, URLs, Servers: [] };
  return { RouteID: '', Protocol, Sticky: null, ReplacesHost: false, Upstream };
}

/** The backend to which a step sends requests of its own. */
const backendOfStep = (step: HttpStep) => (step.ForwardAuth ?? step.ErrorPages)?.Backend;

/** The route's own backend, and those of its steps. */
export const backendsOf = ({ Backend, Steps }: HttpRoute): HttpBackend[] =>
  [Backend, ...Steps.map(backendOfStep)].filter((backend) => !!backend);

/** Stands for an external server where tasks have their id. Nodes report it, so it does not reveal the address. */
export const externalServerID = ({ RouteID }: HttpBackend, index: number) => `${RouteID}/${index}`;
