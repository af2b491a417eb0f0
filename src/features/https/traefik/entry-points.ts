import type { HttpRedirect, HttpStep, TraefikRecord } from '../../../model/types.js';
import { domainsOf } from './hosts.js';
import { traefikEntryPointsLabel } from './labels.js';
import { below, grouped, hasSection, keyOf, listOf, meansTrue, type Options, unknownOf } from './options.js';

export interface Tls {
  /** '' for none. */
  resolver: string;
  domains: string[];
  /** The name of a set of options, which only files can define. */
  options: string;
}

export interface EntryPoint {
  name: string;
  /** Undefined: it is not public at 80 or 443. */
  side: 'plain' | 'secure' | undefined;
  /** Whether it takes the routers that name no entry point. */
  isDefault: boolean;
  /** They precede the middlewares. */
  steps: HttpStep[];
  middlewares: string[];
  /** For routers that say nothing about TLS. */
  tls: Tls | undefined;
  redirect: { to: HttpRedirect; priority: number } | undefined;
  /** Such as `%2F`: paths with them are rejected. */
  forbiddenEscapes: string[];
  keepsRepeatedSlashes: boolean;
  /** Why none of its routes is served. */
  refusal: string;
  /** Options that have no counterpart here, and guard nothing. */
  ignored: string[];
}

export const highestPriority = Number.MAX_SAFE_INTEGER;
export const entryPointsHint = `shoal swarm update --${traefikEntryPointsLabel.flag} ${traefikEntryPointsLabel.example}`;

/** The names in Traefik's own examples. They count where nothing else is known. */
const usualPorts = new Map([
  ['web', 80],
  ['http', 80],
  ['websecure', 443],
  ['web-secure', 443],
  ['https', 443],
]);
const understood =
  /^(?:|address|asdefault|http|http\.(?:middlewares|sanitizepath|encodedcharacters|redirections|tls(?:\.(?:certresolver|options|domains\.(?:main|sans)))?|redirections\.entrypoint\.(?:to|scheme|permanent|priority)))$/;
const harmless =
  /^(?:transport|forwardedheaders|proxyprotocol|http2|http3|udp|observability|reuseport|allowacmebypass|http\.(?:maxheaderbytes|encodequerysemicolons))(?:\.|$)/;

/** By the options that allow them. */
const escapes = new Map(
  Object.entries({
    slash: '%2F',
    backslash: '%5C',
    nullcharacter: '%00',
    semicolon: '%3B',
    percent: '%25',
    questionmark: '%3F',
    hash: '%23',
  }).map(([name, text]) => [`http.encodedcharacters.allowencoded${name}`, text]),
);

const headerStrategies = ['http.aliasheadersstrategy', 'http.underscoreheadersstrategy'];

/** `stated`: the ports by name, where an admin has given them. */
export function entryPointsOf(record: TraefikRecord, stated: ReadonlyMap<string, number> | undefined): EntryPoint[] {
  const groups = grouped(below(new Map(Object.entries(record.Settings)), 'entrypoints'));
  const isKnown = record.ServiceID !== '' && !record.HasUnreadSettings;
  if (isKnown && groups.size === 0) groups.set('http', new Map([['address', ':80']]));
  const ports = stated ?? (isKnown ? undefined : usualPorts);
  for (const name of ports?.keys() ?? []) if (!groups.has(name)) groups.set(name, new Map());

  const portOf = (name: string) => {
    const [, address, port] = /^(.*):(\d+)(?:\/tcp)?$/.exec(groups.get(name)?.get('address')?.trim() ?? '') ?? [];
    if (ports?.has(name)) return ports.get(name);
    if (port === undefined) return undefined;
    const isPublic = !ports && ['', '0.0.0.0', '[::]'].includes(address!);
    if (isPublic && Number(port) === record.PlainPort) return 80;
    if (isPublic && Number(port) === record.SecurePort) return 443;
    return [80, 443].includes(Number(port)) ? undefined : Number(port);
  };
  const hasDefaults = [...groups.values()].some((options) => meansTrue(options.get('asdefault')));
  const unread =
    record.HasUnreadSettings && !stated
      ? `Traefik's settings are in a file that managers cannot read. If its entry points have no middlewares, name them: ${entryPointsHint}`
      : '';

  return [...groups].map(([name, options]) => {
    const strategies = headerStrategies.filter((option) => /^(?:keep|delete|reject)$/.test(options.get(option) ?? ''));
    const others = unknownOf(options, understood).filter(
      (option) => !escapes.has(option) && !strategies.includes(option),
    );
    const isOff = (option: string) => !meansTrue(options.get(option) ?? 'true');
    const unknown = others.find((option) => !harmless.test(option));
    const port = portOf(name);
    const tls = tlsOf(below(options, 'http'));
    return {
      name,
      side: port === 80 ? 'plain' : port === 443 ? 'secure' : undefined,
      isDefault: hasDefaults ? meansTrue(options.get('asdefault')) : name !== 'traefik',
      steps: strategies
        .filter((option) => options.get(option) !== 'keep')
        .map((option) => ({
          AliasHeaders: { OnlyUnderscores: option.includes('underscore'), Rejects: options.get(option) === 'reject' },
        })),
      middlewares: listOf(options, 'http.middlewares'),
      // Of an entry point that is known by its name only, 443 can only mean TLS.
      tls: tls ?? (port === 443 && !isKnown ? { resolver: '', domains: [], options: 'default' } : undefined),
      redirect: redirectOf(below(options, 'http.redirections.entrypoint'), portOf),
      forbiddenEscapes: [...escapes].flatMap(([option, text]) => (isOff(option) ? text : [])),
      // Only once an admin has had the files read: it lets //admin pass a pattern for /admin.
      keepsRepeatedSlashes: record.HasReadFiles && isOff('http.sanitizepath'),
      refusal: unknown === undefined ? unread : `the option ${unknown} of the entry point ${name} is not supported`,
      ignored: others.filter((option) => harmless.test(option)),
    };
  });
}

/** Those that a router names, or else the default ones. */
export function entryPointsOfRouter(router: Options, all: readonly EntryPoint[]): EntryPoint[] {
  const names = listOf(router, 'entrypoints').map((name) => name.toLowerCase());
  return all.filter(({ name, isDefault }) => (names.length === 0 ? isDefault : names.includes(name)));
}

/** Of a router, or of an entry point's `http`. */
export function tlsOf(options: Options): Tls | undefined {
  if (!hasSection(options, 'tls')) return undefined;
  return {
    resolver: options.get('tls.certresolver')?.toLowerCase() ?? '',
    domains: domainsOf(options),
    options: keyOf(options.get('tls.options') || 'default').replace(/(?<!^default)@file$/, ''),
  };
}

function redirectOf(options: Options, portOf: (name: string) => number | undefined): EntryPoint['redirect'] {
  const to = options.get('to')?.toLowerCase();
  if (to === undefined) return undefined;
  const Target = options.get('scheme') ?? 'https';
  const port = (/^:\d+$/.test(to) ? Number(to.slice(1)) : portOf(to)) ?? 0;
  const Port = port === (Target === 'https' ? 443 : 80) ? 0 : port;
  return {
    to: { Kind: 'scheme', Target, Port, Pattern: '', IsPermanent: meansTrue(options.get('permanent') ?? 'true') },
    priority: Math.min(Number.parseInt(options.get('priority') ?? '', 10) || highestPriority - 1, highestPriority - 1),
  };
}
