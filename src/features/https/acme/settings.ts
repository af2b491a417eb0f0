import type { AcmeChallenge, AcmeSettings, DNSProvider } from '../../../model/certificates/acme-steps.js';
import { contentID } from '../../../model/encoding/content-id.js';
import type { LabelMap } from '../../../model/labels/label-row.js';
import { parseIP } from '../../../model/network/ip.js';
import { decodeSecret } from '../../../model/text-files.js';
import type { Secret, WantedCertificate } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { isWildcard } from '../routes/host-names.js';
import { secretFor } from '../routes/route-secrets.js';
import { parseDNSCredentials, secretNameIn, secretsDirectory } from './dns-credentials.js';
import { labelsOfResolver, legoImageLabel, resolverNames, resolverRows } from './labels.js';
import { resolverSecrets } from './resolver-secrets.js';

export const letsEncrypt = 'https://acme-v02.api.letsencrypt.org/directory';

/** What resolvers are read from. */
export interface ResolverSource {
  /** Of the cluster. */
  labels: LabelMap;
  secretByName(name: string): Secret | undefined;
}

export const resolverSourceOf = (view: View): ResolverSource => ({
  labels: view.cluster()?.Spec?.Labels ?? {},
  secretByName: (name) => view.byName('Secret', name),
});

export type AcmeChoice = Pick<AcmeSettings, 'resolver' | 'challenge'>;

export function chooseResolver(labels: LabelMap, wanted: WantedCertificate): AcmeChoice {
  const named = wanted.Resolver?.toLowerCase() ?? '';
  const resolver = wanted.RequiresResolver || resolverNames(labels).includes(named) ? named : '';
  return { resolver, challenge: chooseChallenge(labelsOfResolver(labels, resolver), wanted) };
}

/** The directory that a certificate's resolver names; undefined: the daemon's default. */
export function namedDirectoryOf(view: View, wanted: WantedCertificate): string | undefined {
  const { labels } = resolverSourceOf(view);
  return resolverRows.directory.read(labelsOfResolver(labels, chooseResolver(labels, wanted).resolver));
}

export const haveSameCA = (view: View, one: WantedCertificate, other: WantedCertificate) =>
  one.Resolver === other.Resolver ||
  (namedDirectoryOf(view, one) ?? letsEncrypt) === (namedDirectoryOf(view, other) ?? letsEncrypt);

/** CAs validate a wildcard only by DNS-01, and an address never. */
function chooseChallenge(own: LabelMap, { Name, Challenge }: WantedCertificate): AcmeChallenge {
  if (isWildcard(Name)) return 'dns-01';
  const chosen = (Challenge as AcmeChallenge | undefined) ?? resolverRows.challenge.read(own);
  if (chosen === 'http-01' || chosen === 'tls-alpn-01') return chosen;
  return parseIP(Name) === undefined && (chosen === 'dns-01' || resolverRows.dnsProvider.read(own))
    ? 'dns-01'
    : 'http-01';
}

/** The settings, or why nothing can be ordered with them. */
export function acmeSettings(
  source: ResolverSource,
  choice: AcmeChoice,
  defaultDirectory: string | undefined,
): AcmeSettings | string {
  const { resolver } = choice;
  if (!resolverNames(source.labels).includes(resolver))
    return `the ACME resolver ${resolver} does not exist. Choose another, or create it with \`shoal swarm update --acme-resolver ${resolver} --acme-challenge auto\``;
  const settings = readSettings(source, choice, defaultDirectory);
  return typeof settings === 'string' && resolver !== '' ? `ACME resolver ${resolver}: ${settings}` : settings;
}

function readSettings(source: ResolverSource, choice: AcmeChoice, defaultDirectory: string | undefined) {
  const own = labelsOfResolver(source.labels, choice.resolver);
  const [directory = defaultDirectory, email = '', profile = '', secretName] = (
    ['directory', 'email', 'profile', 'secret'] as const
  ).map((key) => own[resolverRows[key].name]);
  if (directory === undefined)
    return 'no CA is configured, because the leader runs with SHOAL_ACME_DIRECTORY=off. Set one with `shoal swarm update --acme-directory`';
  const secret = secretName ? source.secretByName(secretName) : undefined;
  if (secretName && secret === undefined) return 'the secret specified by --acme-secret does not exist. Create it';
  // Only ASCII counts in it, so comments may have any encoding.
  const text = secret?.Spec ? decodeSecret(secret.Spec.Data) : '';
  const rootsPEM = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const keyID = /^EAB_KID=(\S+)\s*$/m.exec(text)?.[1];
  const hmacKey = /^EAB_HMAC_KEY=([\w+/=-]+)\s*$/m.exec(text)?.[1];
  const binding = keyID && hmacKey ? { keyID, hmacKey } : undefined;
  if (secret !== undefined && binding === undefined && (keyID || hmacKey || rootsPEM.length === 0))
    return 'the secret specified by --acme-secret must hold a root certificate in PEM, or the lines EAB_KID=… and EAB_HMAC_KEY=…, or both';
  const provider = choice.challenge === 'dns-01' ? readProvider(source, own) : undefined;
  if (typeof provider === 'string') return provider;
  return { ...choice, directory, email, profile, rootsPEM, binding, provider, fingerprint: fingerprintOf(source) };
}

function fingerprintOf({ labels, secretByName }: ResolverSource): string {
  const settings = Object.entries(labels).filter(([name]) => name.startsWith('shoal.acme.'));
  const secretIDs = [...resolverSecrets(labels, secretByName).keys()].map((name) => secretByName(name)?.ID);
  return contentID([settings.sort(), secretIDs.sort()]);
}

function readProvider({ labels, secretByName }: ResolverSource, own: LabelMap): DNSProvider | string | undefined {
  const code = resolverRows.dnsProvider.read(own);
  if (code === undefined) return undefined;
  // Whoever writes these secrets can run programs on the leader, so no stack may take a name that is still free.
  const contentOf = (name: string, namedBy: string) => {
    const secret = secretFor({}, name, secretByName);
    if (!secret?.Spec) return `the secret specified by ${namedBy} does not exist, or belongs to a stack`;
    return secret.Spec.Data;
  };
  const secretName = resolverRows.dnsCredentials.read(own);
  const content = secretName === undefined ? undefined : contentOf(secretName, '--acme-dns-credentials');
  if (typeof content === 'string') return content;
  const variables = content ? parseDNSCredentials(content) : {};
  if (typeof variables === 'string') return `the secret specified by --acme-dns-credentials ${variables}`;
  const files: DNSProvider['files'] = {};
  for (const [variable, value] of Object.entries(variables)) {
    const name = secretNameIn(value);
    const file = name === undefined ? undefined : contentOf(name, variable);
    if (typeof file === 'string') return file;
    if (file) files[value] = file;
    else if (value !== '' && /_FILE$|^EXEC_PATH$/.test(variable) && !(legoImageLabel.name in labels))
      return `${variable} names a file that lego's container lacks. Put the file into a secret, and set ${variable}=${secretsDirectory}/SECRET`;
  }
  return {
    code,
    variables,
    files,
    image: legoImageLabel.read(labels),
    nameServers: resolverRows.dnsServers.read(own) ?? [],
    delay_ms: resolverRows.dnsDelay.read(own),
    checksPropagation: resolverRows.dnsCheck.read(own) === 'on',
  };
}
