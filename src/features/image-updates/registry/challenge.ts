import { tryParseJSON } from '../../../model/text.js';
import type { WebRequest } from '../../../model/web-request.js';
import type { RegistryLogin } from './login.js';

// The token authentication of registries: https://distribution.github.io/distribution/spec/auth/token/

export type LoginChallenge = { scheme: 'basic' } | { scheme: 'bearer'; realm: string; service: string };

/** A scheme, or a parameter with its value. */
const challengePart = /([\w-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?/g;

/** Of a WWW-Authenticate header, which may offer several schemes. Undefined: none that registries use. */
export function parseLoginChallenge(header = ''): LoginChallenge | undefined {
  const offers = new Map<string, Map<string, string>>();
  let parameters = new Map<string, string>();
  for (const [, name = '', quoted, bare] of header.matchAll(challengePart)) {
    const value = quoted?.replace(/\\(.)/g, '$1') ?? bare;
    if (value !== undefined) parameters.set(name.toLowerCase(), value);
    else {
      parameters = new Map();
      offers.set(name.toLowerCase(), parameters);
    }
  }
  const { realm, service = '' } = Object.fromEntries(offers.get('bearer') ?? []);
  if (realm !== undefined && URL.canParse(realm)) return { scheme: 'bearer', realm, service };
  return offers.has('basic') ? { scheme: 'basic' } : undefined;
}

/** Asks only for the right to read this repository, whatever scope the registry has proposed. */
export function pullTokenRequest(
  { realm, service }: { realm: string; service: string },
  path: string,
  login: RegistryLogin | undefined,
): Pick<WebRequest, 'method' | 'url' | 'headers' | 'body'> {
  const wanted = { ...(service && { service }), scope: `repository:${path}:pull` };
  if (login?.identityToken) {
    const form = { ...wanted, grant_type: 'refresh_token', refresh_token: login.identityToken, client_id: 'shoal' };
    const body = String(new URLSearchParams(form));
    return { method: 'POST', url: realm, headers: { 'content-type': 'application/x-www-form-urlencoded' }, body };
  }
  const url = new URL(realm);
  for (const [name, value] of Object.entries(wanted)) url.searchParams.set(name, value);
  return { method: 'GET', url: url.href, headers: login?.basic ? { authorization: login.basic } : {} };
}

/** Undefined: the answer has no token that fits into a header. */
export function parsePullToken(body: string): { token: string; lifetime_ms: number } | undefined {
  const { token, access_token, expires_in } = (tryParseJSON(body) ?? {}) as Record<string, unknown>;
  const found = token || access_token;
  if (typeof found !== 'string' || !/^[!-~]+$/.test(found)) return undefined;
  return { token: found, lifetime_ms: Math.max(Number(expires_in) || 0, 60) * 1000 }; // the specification's least
}
