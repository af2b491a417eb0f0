import type { HttpMatch } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { linearPattern } from '../proxy/routing/linear-pattern.js';
import { isWildcard, overlapTest, wildcardOf } from '../routes/host-names.js';
import { httpRoutesOf, readsTraefikLabels } from '../routes/http-routes.js';
import { patternTokensOf } from '../routes/pattern-size.js';
import type { TraefikMemory } from './translate.js';

// Which hosts the routers with HostRegexp have. Their patterns are users', so only the engine that does not backtrack runs them.

type HostTest = (host: string) => boolean;

/** A pattern that matches one of these is a catch-all, such as that of a redirect to HTTPS. It has no host, or it would have them all. */
const madeUpNames = ['qzxjv.kqz', 'vjq.qzxjv.kqz'];
/** With the star of a wildcard. No client asks for a longer one. */
const hostLength_max = 255;
/** Stands for any character of a label. Hosts are in lower case, so none has it. */
const anyCharacter = 'Z';
const longestLabel = anyCharacter.repeat(63);
const labelCharacters = 'abcdefghijklmnopqrstuvwxyz0123456789-_';

/** The first of `hosts` that would get requests of a stack that `counts`: by a pattern, a file or the default rule, which no label spells out. None while Traefik's labels are switched off. */
export function hostServedByPattern(
  view: View,
  counts: (stack: string) => boolean,
  hosts: readonly string[],
  memory?: TraefikMemory,
): string | undefined {
  if (hosts.length === 0 || !readsTraefikLabels(view.cluster())) return undefined;
  const routes = httpRoutesOf(view, memory).filter(({ Stack }) => counts(Stack));
  const claims = routes.flatMap(({ Hosts, Match }) => (Hosts.length === 0 && Match ? claimOf(Match) : []));
  claims.push(overlapTest(routes.flatMap(({ Hosts }) => Hosts)));
  return [...new Set(hosts)].find((host) => host.length <= hostLength_max && claims.some((has) => has(host)));
}

/** Whether a pattern of the match has the host, or any name of a wildcard. Whoever has any path of a host has it, so other conditions do not count. */
function claimOf({ Kind, Value, Parts }: HttpMatch): HostTest {
  if (Kind === 'host-pattern') return claimOfPattern(Value);
  if (Kind === 'host') return overlapTest([Value]);
  if (Kind === 'not') return () => false;
  const claims = Parts.map(claimOf);
  const excepted = Kind === 'all' ? Parts.flatMap((part) => (part.Kind === 'not' ? part.Parts : [])) : [];
  return (host) => claims.some((has) => has(host)) && !excepted.some((part) => takesAllOf(part, host));
}

/** False where that is not certain. */
function takesAllOf({ Kind, Value, Parts }: HttpMatch, host: string): boolean {
  if (Kind === 'host') return Value === host || Value === wildcardOf(host);
  if (Kind === 'host-pattern') return !isWildcard(host) && linearPattern(Value)?.test(host) === true;
  return Kind === 'any' && Parts.some((part) => takesAllOf(part, host));
}

function claimOfPattern(source: string): HostTest {
  const pattern = linearPattern(source);
  if (pattern === undefined || madeUpNames.some((name) => pattern.test(name))) return () => false;
  let widened: RegExp | undefined;
  return (host) => {
    if (!isWildcard(host)) return pattern.test(host);
    widened ??= forAnyFirstLabel(pattern);
    return widened.test(longestLabel + host.slice(1));
  };
}

/**
 * Matches `longestLabel` and a domain if the pattern matches some label and that domain: all that takes a character of a label takes `anyCharacter`
 * too, and `^` may skip all of those but the last. It keeps the flag of the linear engine.
 */
function forAnyFirstLabel({ source, flags }: RegExp): RegExp {
  const known = new Map<string, string>();
  const widen = (token: string) => {
    if (token === '^') return `(?:^(?:${anyCharacter}*\\B)?)`;
    const isCharacter = !/^(?:[()|*+?$]|\{\d|\\[bB])/.test(token);
    return isCharacter && linearPattern(token)?.test(labelCharacters) ? `(?:${token}|${anyCharacter})` : token;
  };
  const tokens = patternTokensOf(source).map((token) => known.getOrInsertComputed(token, () => widen(token)));
  try {
    return new RegExp(tokens.join(''), flags);
  } catch {
    return /^/; // too large for the engine, so any wildcard may overlap it
  }
}
