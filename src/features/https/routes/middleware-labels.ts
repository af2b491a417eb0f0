import { type LabelMap, labelRow } from '../../../model/labels/label-row.js';
import { durationFrom, expecting, integerFrom, parseTruth } from '../../../model/labels/label-values.js';
import { patternOf } from '../traefik/patterns.js';
import { parseUpstreamURL } from '../upstreams/url-backend.js';
import { listParser, proxyHeaders, tokenForm } from './label-values.js';

const parseAuthURL = expecting(
  'a URL without credentials, such as http://authelia:9091/api/authz/forward-auth',
  (text) => (/^https?:\/\/[^\s/?#@]+(?:[/?]\S*)?$/i.test(text) && parseUpstreamURL(text) ? text : undefined),
);

const tokens = (expected: string) => listParser(expected, (entry) => (tokenForm.test(entry) ? entry : undefined));
const parseHeaderNames = tokens('names of headers');
const parseIdentityHeaders = listParser(
  'names of headers, without "*"; not Host, Content-Length or a hop-by-hop header',
  (entry) => (/^[\w.-]{1,128}$/.test(entry) && !proxyHeaders.test(entry) ? entry : undefined),
);

const parseRate = expecting('REQUESTS/PERIOD, such as 10/s, 100/m or 500/15m', (text) => {
  const [, requests, period] = /^([1-9]\d{0,8})\/(.+)$/.exec(text) ?? [];
  if (period === undefined) return undefined;
  return { requests: Number(requests), period_ms: durationFrom('1ms')(/^\d/.test(period) ? period : `1${period}`) };
});

/** As browsers send them. Apps have schemes of their own, such as capacitor://localhost. */
const parseOrigins = listParser(
  'origins such as https://app.example.com or https://*.example.com, without a path; or *',
  (entry) => {
    if (entry === '*') return entry;
    if (entry.length > 300 || !/^[a-z][a-z\d-]*:\/\/(?:\*\.)?[^\s/\\?#@*%]+\/?$/i.test(entry) || !URL.canParse(entry))
      return undefined;
    const { protocol, host } = new URL(entry);
    return `${protocol}//${host}`;
  },
);

const parseRewrite = expecting(
  'a regular expression (RE2), a space, and a path without a query in which $1 is its first group, such as "^/old/(.*) /new/$1"',
  (text) => {
    const [, expression, replacement = ''] = /^(\S+) +([^\s?#]{1,1024})$/.exec(text) ?? [];
    const pattern = expression && patternOf(expression);
    if (!pattern) return undefined;
    const groups = new RegExp(`|${pattern}`).exec('')!;
    const names = [...replacement.matchAll(/\$(?:\$|\{?(\w+))/g)].flatMap(([, name]) => name ?? []);
    return names.every((name) => Number(name) < groups.length || name in (groups.groups ?? {}))
      ? [pattern, replacement]
      : undefined;
  },
);

const list = { kind: 'list', isJoined: true };

/** Part of `routeLabels`. */
export const middlewareLabels = {
  forwardAuth: labelRow('shoal.http.forward-auth', parseAuthURL, {
    flag: 'http-forward-auth',
    help: 'Forward authentication: the URL of the server that must approve each request',
    example: 'http://authelia:9091/api/authz/forward-auth',
  }),
  forwardAuthHeaders: labelRow('shoal.http.forward-auth-headers', parseIdentityHeaders, {
    ...list,
    flag: 'http-forward-auth-headers',
    help: "Headers to copy from the authentication server's response to the request; clients cannot set them",
    example: 'Remote-User,Remote-Groups',
  }),
  forwardAuthCookies: labelRow('shoal.http.forward-auth-cookies', tokens('names of cookies'), {
    ...list,
    flag: 'http-forward-auth-cookies',
    help: 'Cookies that the authentication server may refresh when it approves a request',
    example: '_oauth2_proxy',
  }),
  compress: labelRow('shoal.http.compress', parseTruth, {
    flag: 'http-compress',
    kind: '',
    help: 'Compress responses with gzip',
    default: 'false',
  }),
  rateLimit: labelRow('shoal.http.rate-limit', parseRate, {
    flag: 'http-rate-limit',
    help: 'Rate limit for each client address, such as 100/m; each proxy counts separately',
    example: '100/m',
  }),
  rateLimitBurst: labelRow('shoal.http.rate-limit-burst', integerFrom(1, 1e9), {
    flag: 'http-rate-limit-burst',
    help: 'Burst size of the rate limit (default: the number of requests allowed per period)',
    example: '20',
  }),
  corsOrigins: labelRow('shoal.http.cors-origins', parseOrigins, {
    ...list,
    flag: 'http-cors-origins',
    help: 'Origins that may send cross-origin (CORS) requests, or "*"',
    example: 'https://app.example.com',
  }),
  corsMethods: labelRow('shoal.http.cors-methods', tokens('methods, such as GET,POST'), {
    ...list,
    flag: 'http-cors-methods',
    help: 'Methods that CORS requests may use',
    default: 'GET,HEAD,POST,PUT,PATCH,DELETE',
  }),
  corsHeaders: labelRow('shoal.http.cors-headers', parseHeaderNames, {
    ...list,
    flag: 'http-cors-headers',
    help: 'Headers that CORS requests may send',
    default: 'Authorization,Content-Type',
  }),
  corsExposeHeaders: labelRow('shoal.http.cors-expose-headers', parseHeaderNames, {
    ...list,
    flag: 'http-cors-expose-headers',
    help: 'Response headers that CORS requests may read',
    example: 'ETag',
  }),
  corsCredentials: labelRow('shoal.http.cors-credentials', parseTruth, {
    flag: 'http-cors-credentials',
    kind: '',
    help: 'Allow CORS requests with cookies',
    default: 'false',
  }),
  rewritePath: labelRow('shoal.http.rewrite-path', parseRewrite, {
    flag: 'http-rewrite-path',
    help: 'Rewrite the path by a regular expression before forwarding the request ("PATTERN REPLACEMENT")',
    example: '^/old/ /new/',
  }),
};

/** Why the middlewares of one route cannot work. */
export function middlewaresConflict(labels: LabelMap): string | undefined {
  const { corsCredentials, corsOrigins, corsMethods, corsHeaders, corsExposeHeaders } = middlewareLabels;
  const open = [corsOrigins, corsMethods, corsHeaders, corsExposeHeaders].find((row) =>
    row.read(labels)?.includes('*'),
  );
  return open && corsCredentials.read(labels)
    ? `has ${corsCredentials}, with which browsers do not accept "*" in ${open}; list the values`
    : undefined;
}
