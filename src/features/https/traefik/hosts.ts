import type { ServiceSpec } from '../../../model/types.js';
import { definitionsOf } from './definitions.js';
import { type Expression, parseExpression } from './expression.js';
import { listOf, type Options } from './options.js';

export interface TraefikClaims {
  /** Those of its rules and certificates; lower case, and perhaps wildcards. */
  hosts: string[];
  /** A rule is not bound to names, so it would take requests for anybody's host. */
  isForAnyHost: boolean;
}

/** What the labels reach for, whether or not they are switched on or enabled: either can change without a write to the service. */
export function traefikClaimsOf(spec: ServiceSpec): TraefikClaims {
  const hosts = new Set<string>();
  let isForAnyHost = false;
  for (const router of definitionsOf(spec)?.routers.values() ?? []) {
    const rule = router.get('rule') ?? '';
    const expression = parseExpression(rule);
    if (expression && !boundHostsOf(expression)) isForAnyHost = true;
    for (const host of [...namedHostsOf(rule), ...domainsOf(router)]) hosts.add(host);
  }
  return { hosts: [...hosts], isForAnyHost };
}

export const hostName = (text: string) => text.trim().toLowerCase().replace(/\.$/, '');

export const isHostCall = (expression: Expression) =>
  expression.kind === 'call' && (expression.name === 'host' || expression.name === 'hostheader');

/** The hosts outside of which the rule matches nothing; undefined if there are no such. */
export function boundHostsOf(expression: Expression): string[] | undefined {
  if (expression.kind === 'call') return isHostCall(expression) ? expression.values.map(hostName) : undefined;
  if (expression.kind === 'not') return undefined;
  const ofParts = expression.parts.map(boundHostsOf);
  if (expression.kind === 'all') return ofParts.find((hosts) => hosts !== undefined);
  return ofParts.includes(undefined) ? undefined : [...new Set(ofParts.flatMap((hosts) => hosts ?? []))];
}

/** The hosts that a rule asks for by name. Of a malformed rule: those that it seems to. */
export function namedHostsOf(rule: string): string[] {
  const named = (part: Expression): string[] => {
    if (part.kind === 'call') return boundHostsOf(part) ?? [];
    return part.kind === 'not' ? [] : part.parts.flatMap(named);
  };
  const expression = parseExpression(rule);
  if (expression) return [...new Set(named(expression))];
  return [...rule.matchAll(/\bhost\(\s*[`"']?([\w.*-]+)/gi)].map(([, host = '']) => hostName(host));
}

/** `tls.domains` of a router or of an entry point's `http`. */
export const domainsOf = (options: Options) =>
  [...listOf(options, 'tls.domains.main'), ...listOf(options, 'tls.domains.sans')].map(hostName);
