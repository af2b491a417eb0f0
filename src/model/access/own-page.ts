import type { IncomingMessage } from 'node:http';

/**
 * Whether a browser sent the request for a page of this server, at which it has the origin `SCHEME://HOST`. Browsers say which page asks: by its origin, or
 * by the relation of the sites, which is `none` if the user typed the address. What changes something must have one of them.
 */
export function isFromOwnPage({ method, headers }: IncomingMessage, scheme: 'http' | 'https'): boolean {
  const { origin, host, upgrade, 'sec-fetch-site': site } = headers;
  if (origin !== undefined && origin !== `${scheme}://${host}`) return false;
  if (site !== undefined && site !== 'same-origin' && site !== 'none') return false;
  const isReading = upgrade === undefined && (method === 'GET' || method === 'HEAD');
  return isReading || origin !== undefined || site !== undefined;
}
