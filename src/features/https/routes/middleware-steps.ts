import type { LabelMap } from '../../../model/labels/label-row.js';
import type { HttpCompression, HttpStep } from '../../../model/types.js';
import { backendAt } from '../upstreams/url-backend.js';
import { middlewareLabels as rows } from './middleware-labels.js';

// The steps of `middlewareLabels`. own-routes.ts puts them in order.

/** Spares most preflight requests, and a change of the labels still arrives soon. */
const preflightAge_s = 600;

export function corsSteps(labels: LabelMap): HttpStep[] {
  const origins = rows.corsOrigins.read(labels);
  if (!origins) return [];
  const hasWildcard = (origin: string) => origin.includes('//*.');
  const Cors = {
    Origins: origins.filter((origin) => !hasWildcard(origin)),
    OriginPatterns: origins
      .filter(hasWildcard)
      .map((origin) => `^${origin.replace(/[^\w*:/-]/g, '\\$&').replace('*', '[\\w-]+')}$`),
    Methods: rows.corsMethods.read(labels).map((method) => method.toUpperCase()),
    Headers: rows.corsHeaders.read(labels),
    ExposedHeaders: rows.corsExposeHeaders.read(labels) ?? [],
    AllowsCredentials: rows.corsCredentials.read(labels),
    MaxAgeSeconds: preflightAge_s,
    AddsVary: true,
  };
  return [{ Cors }];
}

export function rateLimitSteps(labels: LabelMap, routeName: string): HttpStep[] {
  const rate = rows.rateLimit.read(labels);
  if (!rate) return [];
  const Burst = rows.rateLimitBurst.read(labels) ?? rate.requests;
  return [{ RateLimit: { Scope: routeName, Source: null, PerSecond: (1000 * rate.requests) / rate.period_ms, Burst } }];
}

export function forwardAuthSteps(labels: LabelMap): HttpStep[] {
  const url = rows.forwardAuth.read(labels);
  const ResponseHeaders = rows.forwardAuthHeaders.read(labels) ?? [];
  if (url === undefined) {
    // A named route without authentication leads to the same application, which still believes these headers.
    const names = ResponseHeaders.map((name) => name.toLowerCase().replace(/[_.]/g, '-'));
    const Request = Object.fromEntries(names.map((name) => [name, '']));
    return names.length > 0 ? [{ Headers: { Request, Response: {}, SecureResponse: {} } }] : [];
  }
  const backend = backendAt([url]);
  const ForwardAuth = {
    Backend: typeof backend === 'string' ? null : backend,
    URL: url,
    RequestHeaders: [],
    ResponseHeaders,
    ResponseHeaderPattern: '',
    Cookies: rows.forwardAuthCookies.read(labels) ?? [],
    UserHeader: ResponseHeaders.find((name) => /user(?:name)?$/i.test(name)) ?? '',
    KeepsMethod: false,
    ResolvesLocation: false,
    SignInURL: '',
  };
  return [{ ForwardAuth }];
}

export function rewriteSteps(labels: LabelMap): HttpStep[] {
  const Values = rows.rewritePath.read(labels);
  return Values ? [{ Path: { Kind: 'replace-pattern', Values } }] : [];
}

/** A smaller response fits one packet anyway. */
export const defaultCompression: HttpCompression = { MinBytes: 1024, IncludedTypes: [], ExcludedTypes: [] };

export const compressionSteps = (labels: LabelMap): HttpStep[] =>
  rows.compress.read(labels) ? [{ Compression: defaultCompression }] : [];
