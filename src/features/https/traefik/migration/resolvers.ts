import { messageOf } from '../../../../model/errors.js';
import type { LabelMap } from '../../../../model/labels/label-row.js';
import { formatDNSCredentials, secretsDirectory } from '../../acme/dns-credentials.js';
import { resolverLabels, resolverRows } from '../../acme/labels.js';
import { configurationText } from '../file-options.js';
import { below, grouped, hasSection, listOf, meansTrue, type Options } from '../options.js';
import type { ContainerFiles } from './container-files.js';
import type { PlannedSecrets } from './planned-secrets.js';

interface ResolverContext {
  files: ContainerFiles;
  secrets: PlannedSecrets;
  /** The cluster's, as its owner has set them. */
  labels: LabelMap;
  /** The lines that Traefik's service adds to /etc/hosts. */
  extraHosts: readonly string[];
  warn(text: string): void;
}

/** lego's providers have hundreds of variables, so all are passed on except those that are known to be for something else. */
const unrelatedVariable = /^(?:PATH|HOME|HOSTNAME|TZ|LANG|TERM|P[UG]ID|(?:TRAEFIK|DOCKER|OTEL|LEGO_CA)_.*)$/;
const fileVariable = /_(?:FILE|PATH|CREDENTIALS)$/;

/** The options below `acme`, by the resolver's name. */
export const traefikResolversOf = (settings: Options): [string, Options][] =>
  [...grouped(below(settings, 'certificatesresolvers'))].map(([name, options]) => [name, below(options, 'acme')]);

/** The cluster labels of a resolver that orders certificates as Traefik's does. */
export async function translateResolver(name: string, acme: Options, context: ResolverContext): Promise<LabelMap> {
  const { labels, warn } = context;
  if (acme.size === 0) {
    warn("it does not use ACME, and is not imported; its hosts use the cluster's default resolver");
    return {};
  }
  for (const option of ['preferredchain', 'caservername']) if (acme.get(option)) warn(`${option} is not imported`);
  if (acme.get('keytype')?.startsWith('RSA')) warn('keytype is not imported: new certificates have ECDSA P-256 keys');
  const usesDNS = hasSection(acme, 'dnschallenge');
  const usesHTTP = !usesDNS || !!acme.get('httpchallenge.entrypoint');
  warnOfLocalName('caServer', acme.get('caserver') ?? '', context);
  return resolverLabels(name, {
    ...(await authoritySettings(name, acme, context)),
    email: acme.get('email') || resolverRows.email.read(labels),
    // Traefik's order of preference: the DNS provider may not have the zones of all hosts. Wildcards use DNS-01 anyway.
    challenge: hasSection(acme, 'tlschallenge') ? 'tls-alpn-01' : usesHTTP ? 'http-01' : 'dns-01',
    ...(usesDNS && (await dnsSettings(below(acme, 'dnschallenge'), context))),
  });
}

/** `address`: a URL, or a host with a port. Other text is ignored, and none is quoted. */
function warnOfLocalName(setting: string, address: string, { extraHosts, warn }: ResolverContext): void {
  const [, ofURL, host = ofURL] = /^[a-z]+:\/\/(?:[^/@]*@)?([\w.-]+)|^([\w.-]+):\d+$/.exec(address) ?? [];
  if (host === undefined) return;
  if (/^(?:tasks\.)?[^.]+$/.test(host) || extraHosts.some((line) => line.split(/\s+/).includes(host, 1)))
    warn(
      `${setting} seems to name a host that only Traefik's container resolves; renewals need an address that managers reach`,
    );
}

async function authoritySettings(name: string, acme: Options, { files, secrets, labels, warn }: ResolverContext) {
  const [directory, ownDirectory] = [acme.get('caserver'), resolverRows.directory.read(labels)];
  if (!directory) {
    if (ownDirectory)
      warn(`it orders certificates from the cluster's --acme-directory, ${ownDirectory}; Traefik used Let's Encrypt`);
    const profile = acme.get('profile') || resolverRows.profile.read(labels);
    return { directory: ownDirectory, secret: resolverRows.secret.read(labels), profile };
  }
  if (ownDirectory && ownDirectory !== directory)
    warn(`it orders certificates from ${directory} as in Traefik, not from the cluster's --acme-directory`);
  if (directory.includes('acme-staging')) warn('it orders certificates from a staging CA, which clients do not trust');

  const lines: string[] = [];
  const named = listOf(acme, 'cacertificates');
  const roots = named.length > 0 ? named : (files.variables.get('LEGO_CA_CERTIFICATES')?.split(':') ?? []);
  for (const path of roots.filter(Boolean)) {
    try {
      lines.push(configurationText(await files.read(path)));
    } catch (thrown) {
      warn(`renewals may fail without the CA's root certificate: ${files.describeFailure(thrown, path)}`);
    }
  }
  if (roots.length === 0 && !/\.(?:letsencrypt\.org|zerossl\.com|pki\.goog)\//.test(directory))
    warn(
      `if ${directory} has a private root that only Traefik's container trusts, renewals need it in its --acme-secret`,
    );
  if (acme.get('eab.kid')) {
    lines.push(`EAB_KID=${acme.get('eab.kid')}`, `EAB_HMAC_KEY=${acme.get('eab.hmacencoded') ?? ''}`);
    warn(
      'Shoal registers a new account; if the CA accepts an EAB key only once, renewals need a new one in its --acme-secret',
    );
  }
  const ownSecret = ownDirectory === directory ? resolverRows.secret.read(labels) : undefined;
  const secret = ownSecret ?? (lines.length > 0 ? secrets.put(`acme ${name}`, `${lines.join('\n')}\n`) : undefined);
  return { directory, secret, profile: acme.get('profile') };
}

async function dnsSettings(dns: Options, context: ResolverContext) {
  const delay = dns.get('propagation.delaybeforechecks') ?? dns.get('delaybeforecheck');
  const skipsCheck = ['disablepropagationcheck', 'propagation.disablechecks', 'propagation.disableanschecks'];
  if (dns.get('provider') === 'exec')
    context.warn(
      "the program of the DNS provider exec runs in lego's image, without the other files of Traefik's container",
    );
  for (const server of listOf(dns, 'resolvers'))
    warnOfLocalName(`the DNS server ${server}`, server.includes(':') ? server : `${server}:53`, context);
  return {
    dnsProvider: dns.get('provider'),
    dnsCredentials: await dnsCredentials(context),
    dnsServers: listOf(dns, 'resolvers').join(),
    dnsDelay: delay?.replace(/^\d+$/, '$&s'),
    dnsCheck: skipsCheck.some((option) => meansTrue(dns.get(option))) ? 'off' : undefined,
  };
}

/** Variables for the files that the AWS SDK reads without being told to. */
async function implicitAWSVariables(files: ContainerFiles): Promise<Map<string, string>> {
  const variables = new Map<string, string>();
  for (const [name, file] of Object.entries({
    AWS_SHARED_CREDENTIALS_FILE: 'credentials',
    AWS_CONFIG_FILE: 'config',
  })) {
    const path = `${files.variables.get('HOME') ?? '/root'}/.aws/${file}`;
    // One that cannot be read counts too, so that the caller warns of it.
    if (await files.peek(path).catch(() => true)) variables.set(name, path);
  }
  return variables;
}

/** The name of a secret with Traefik's variables. The files that they name become secrets too. */
async function dnsCredentials(context: ResolverContext): Promise<string | undefined> {
  const { files, secrets, warn } = context;
  const variables = new Map<string, string>();
  for (const [name, value] of new Map([...(await implicitAWSVariables(files)), ...files.variables])) {
    if (value === '' || !/^[A-Za-z_]\w*$/.test(name) || unrelatedVariable.test(name)) continue;
    warnOfLocalName(name, value, context);
    try {
      const isFile = fileVariable.test(name) || value.startsWith(`${secretsDirectory}/`);
      variables.set(
        name,
        isFile ? `${secretsDirectory}/${secrets.put(`dns ${name}`, await files.read(value))}` : value,
      );
    } catch (thrown) {
      // The value may be a credential after all.
      warn(`renewals fail if the DNS provider needs ${name}: ${messageOf(thrown).replaceAll(value, 'its file')}`);
    }
  }
  if (variables.size === 0 || files.hasStartScript) {
    const finding = files.hasStartScript
      ? 'a script starts Traefik, and what it exports is not known'
      : 'Traefik has no variables';
    warn(
      `${finding}; renewals fail if the DNS provider lacks credentials. Set them with --acme-resolver and --acme-dns-credentials`,
    );
  }
  return variables.size > 0 ? secrets.put('dns', formatDNSCredentials(Object.fromEntries(variables))) : undefined;
}
