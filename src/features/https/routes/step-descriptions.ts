import type { HttpStep } from '../../../model/types.js';

const kinds: Record<keyof HttpStep, string> = {
  Passwords: 'passwords',
  Allowed: 'allowed',
  AllowedSources: 'allowed',
  AliasHeaders: 'alias-headers',
  AllowedHosts: 'allowed-hosts',
  Redirect: 'redirect',
  Path: 'path',
  ForwardAuth: 'forward-auth',
  RateLimit: 'rate-limit',
  InFlightLimit: 'in-flight-limit',
  BodyLimit: 'body-limit',
  Compression: 'compression',
  Cors: 'cors',
  ErrorPages: 'error-pages',
  Headers: 'headers',
};

export const kindOfStep = (step: HttpStep): string =>
  Object.entries(kinds).find(([field]) => step[field as keyof HttpStep])?.[1] ?? '';

/** Without hashes, values of headers, and the query of an authentication server. */
export function describeStep(step: HttpStep): string {
  const { Redirect, Path, ForwardAuth, RateLimit, InFlightLimit, BodyLimit, AllowedHosts } = step;
  const allowed = step.Allowed ?? step.AllowedSources;
  if (step.Passwords) return 'basic authentication';
  if (allowed) return `only from ${allowed.Subnets.join(', ')}`;
  if (step.AliasHeaders) return `${step.AliasHeaders.Rejects ? 'rejects' : 'removes'} headers such as X_User`;
  if (AllowedHosts) return `only for ${AllowedHosts.Hosts.join(', ')}`;
  if (Redirect) return `redirect ${Redirect.Pattern && `${Redirect.Pattern} `}to ${Redirect.Target}`;
  if (Path) return `${Path.Kind} ${Path.Values.join(Path.Kind === 'replace-pattern' ? ' with ' : ', ')}`;
  if (ForwardAuth) return `forward authentication at ${ForwardAuth.URL.split('?')[0]}`;
  if (RateLimit)
    return `rate limit ${Number(RateLimit.PerSecond.toPrecision(4))}/s per proxy, burst ${RateLimit.Burst}`;
  if (InFlightLimit) return `at most ${InFlightLimit.Requests} concurrent requests per proxy`;
  if (BodyLimit) return `request body up to ${BodyLimit.Bytes} bytes`;
  return step.Cors ? 'CORS' : kindOfStep(step).replace('-', ' ');
}
