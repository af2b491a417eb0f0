// A resolver is a CA, an account there, and a challenge. The default one has the labels `shoal.acme.KEY`, a named one `shoal.acme.resolvers.NAME.KEY`.
import { type LabelMap, type LabelRow, type LabelSection, labelRow } from '../../../model/labels/label-row.js';
import { expecting, matching, oneOf, parseList } from '../../../model/labels/label-values.js';
import { parseIP } from '../../../model/network/ip.js';
import type { WantedCertificate } from '../../../model/types.js';
import { parseDuration } from '../../../model/units.js';
import { parseDirectory, parseSecretName } from '../routes/label-values.js';

const prefix = 'shoal.acme.';
const namePattern = '[a-z\\d_-]{1,63}';
const namedForm = new RegExp(`^shoal\\.acme\\.resolvers\\.(${namePattern})\\.`);
const onCluster = { guide: 'https.md', on: 'cluster' } as const;

const parseResolverName = matching(new RegExp(`^${namePattern}$`), 'lower-case letters, digits, "-" and "_"');
const parseChallenge = oneOf('auto', 'http-01', 'tls-alpn-01', 'dns-01');

const parseNameServers = expecting('DNS servers such as 1.1.1.1,ns.example.com:53', (text) => {
  const isServer = (entry: string) => parseIP(entry) ?? /^(?:\w[\w.-]*(?::\d+)?|\[[\da-f:.]+\]:\d+)$/i.test(entry);
  return parseList(text).every(isServer) ? parseList(text) : undefined;
});

/** In milliseconds. */
const parseDelay = expecting('a duration such as 30s, at most 1h', (text) => {
  const delay_ms = parseDuration(text) / 1e6;
  return delay_ms >= 0 && delay_ms <= 3_600_000 ? delay_ms : undefined;
});

export const resolverRows = {
  directory: labelRow('shoal.acme.directory', parseDirectory, {
    ...onCluster,
    flag: 'acme-directory',
    help: "ACME directory URL of the certificate authority (CA) to use instead of Let's Encrypt",
    example: 'https://ca.internal/acme/directory',
  }),
  email: labelRow('shoal.acme.email', matching(/^[\w.+'=-]{1,64}@[\w.-]{1,253}$/, 'an email address'), {
    ...onCluster,
    flag: 'acme-email',
    help: 'Contact email address of the ACME account',
    example: 'admin@example.com',
  }),
  secret: labelRow('shoal.acme.secret', parseSecretName, {
    ...onCluster,
    flag: 'acme-secret',
    help: "Secret with the ACME server's root certificate, or with EAB_KID=… and EAB_HMAC_KEY=… for external account binding",
    example: 'acme',
  }),
  profile: labelRow('shoal.acme.profile', matching(/^[\w.-]{1,64}$/, 'the name of a profile'), {
    ...onCluster,
    flag: 'acme-profile',
    help: 'ACME certificate profile to request from the CA, such as "tlsserver"',
    example: 'tlsserver',
  }),
  challenge: labelRow('shoal.acme.challenge', parseChallenge, {
    ...onCluster,
    flag: 'acme-challenge',
    help: 'ACME challenge type ("http-01", "tls-alpn-01", "dns-01"; "auto" is DNS-01 with a DNS provider, else HTTP-01)',
    default: 'auto',
  }),
  dnsProvider: labelRow(
    'shoal.acme.dns-provider',
    matching(/^(?!manual$)[a-z\d][a-z\d-]{0,63}$/, "lego's code of a DNS provider, such as cloudflare; not manual"),
    {
      ...onCluster,
      flag: 'acme-dns-provider',
      help: 'DNS provider for DNS-01 challenges, by its name in lego and Traefik',
      example: 'cloudflare',
    },
  ),
  dnsCredentials: labelRow('shoal.acme.dns-credentials', parseSecretName, {
    ...onCluster,
    flag: 'acme-dns-credentials',
    help: "Secret with the DNS provider's credentials, as NAME=value lines",
    example: 'acme-dns',
    namesAdminSecret: true,
  }),
  dnsServers: labelRow('shoal.acme.dns-servers', parseNameServers, {
    ...onCluster,
    flag: 'acme-dns-servers',
    kind: 'servers',
    isJoined: true,
    help: "DNS servers used to find the zone for DNS-01 challenges, instead of the leader's DNS servers",
    example: '1.1.1.1:53',
  }),
  dnsDelay: labelRow('shoal.acme.dns-delay', parseDelay, {
    ...onCluster,
    flag: 'acme-dns-delay',
    kind: 'duration',
    help: 'Time to let the TXT record of a DNS-01 challenge propagate before checking it',
    default: '0s',
  }),
  dnsCheck: labelRow('shoal.acme.dns-check', oneOf('on', 'off'), {
    ...onCluster,
    flag: 'acme-dns-check',
    help: 'Wait until all authoritative DNS servers have the TXT record of a DNS-01 challenge ("on", "off")',
    default: 'on',
  }),
};
const rows: readonly LabelRow[] = Object.values(resolverRows);

export const legoImageLabel = labelRow('shoal.acme.lego-image', matching(/^\w[\w.:/@-]{0,511}$/, 'an image'), {
  ...onCluster,
  flag: 'acme-lego-image',
  help: 'Image of lego 4 or 5, the ACME client used for DNS providers',
  default: 'goacme/lego:v4.35.2',
  namesImage: true,
});

/** The name that a label of the default resolver has in another. */
const resolverLabelName = (resolver: string, { name }: LabelRow) =>
  resolver === '' ? name : name.replace(prefix, `${prefix}resolvers.${resolver}.`);

const section: LabelSection = {
  noun: 'ACME resolver',
  flag: 'acme-resolver',
  help: 'Apply the other --acme-* flags to a named ACME resolver, instead of the default one',
  parseName: parseResolverName,
  labelName: resolverLabelName,
};

const namedRows = rows.map((row) =>
  labelRow(resolverLabelName('NAME', row), row.parse, {
    ...onCluster,
    pattern: new RegExp(`${namedForm.source}${row.name.slice(prefix.length)}$`),
    help: `${row} of a named resolver`,
    example: (row.example ?? row.default)!,
    namesAdminSecret: row.namesAdminSecret === true,
  }),
);

export const acmeLabels = [...rows.map((row) => ({ ...row, section })), legoImageLabel, ...namedRows];

/** The cluster labels that define a resolver; '' is the default one. */
export function resolverLabels(
  name: string,
  settings: { [Key in keyof typeof resolverRows]?: string | undefined },
): Record<string, string> {
  const entries = Object.entries({ ...settings, challenge: settings.challenge || 'auto' }).flatMap(([key, text]) =>
    text ? [[resolverLabelName(name.toLowerCase(), resolverRows[key as keyof typeof settings]), text]] : [],
  );
  return Object.fromEntries(entries);
}

/** With '', the default one. */
export const resolverNames = (labels: LabelMap): string[] => [
  ...new Set(['', ...Object.keys(labels).flatMap((label) => namedForm.exec(label)?.[1] ?? [])]),
];

/** A resolver's labels under the names of the default one, to be read with `resolverRows`. */
export function labelsOfResolver(labels: LabelMap, resolver: string): LabelMap {
  const entries = rows.map((row) => [row.name, labels[resolverLabelName(resolver, row)]]);
  return Object.fromEntries(entries.filter(([, text]) => text));
}

export const acmeRouteLabels = {
  acmeResolver: labelRow('shoal.http.acme-resolver', parseResolverName, {
    flag: 'http-acme-resolver',
    help: 'Named ACME resolver to request certificates with, instead of the default resolver',
    example: 'internal',
  }),
  acmeChallenge: labelRow('shoal.http.acme-challenge', parseChallenge, {
    flag: 'http-acme-challenge',
    help: 'ACME challenge type for the HTTP route ("http-01", "tls-alpn-01", "dns-01"; "auto" uses the resolver\'s setting)',
    default: 'auto',
  }),
};

/** What a route's labels choose; undefined if nothing. */
export function acmeChoiceOf(labels: LabelMap): Partial<WantedCertificate> | undefined {
  const [Resolver, Challenge] = [acmeRouteLabels.acmeResolver.read(labels), acmeRouteLabels.acmeChallenge.read(labels)];
  if (Resolver === undefined && Challenge === 'auto') return undefined;
  return { ...(Resolver && { Resolver, RequiresResolver: true }), ...(Challenge !== 'auto' && { Challenge }) };
}
