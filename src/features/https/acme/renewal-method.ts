import type { WantedCertificate } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { labelsOfResolver, resolverRows } from './labels.js';
import { acmeSettings, chooseResolver, letsEncrypt, type ResolverSource, resolverSourceOf } from './settings.js';

export interface Renewal {
  /** For people: `DNS-01 (cloudflare) at Let's Encrypt, resolver main`. */
  method: string;
  /** Of ACME only: `DNS-01 (cloudflare)`. */
  challenge?: string;
  /** Why that cannot work. Wrong credentials and closed ports show only in an order. */
  problem?: string | undefined;
  /** It works only if the leader's daemon has `--acme-dns-command`, which the replicated state does not tell. */
  needsDNSCommand?: boolean;
}

/** How a certificate is renewed. `planned`: cluster labels and secrets that are not stored yet. */
export function renewalOf(view: View, wanted: WantedCertificate, planned: Partial<ResolverSource> = {}): Renewal {
  if (wanted.Issuer === 'secret') return { method: `manually, in the secret ${wanted.Secret}` };
  if (wanted.Issuer === 'private') return { method: "by the cluster's private CA" };
  const source = { ...resolverSourceOf(view), ...planned };
  const choice = chooseResolver(source.labels, wanted);
  const own = labelsOfResolver(source.labels, choice.resolver);
  const [provider, directory = letsEncrypt] = [resolverRows.dnsProvider.read(own), resolverRows.directory.read(own)];
  const usesDNS = choice.challenge === 'dns-01';
  const challenge = choice.challenge.toUpperCase() + (usesDNS ? ` (${provider ?? '--acme-dns-command'})` : '');
  const authority = directory === letsEncrypt ? "Let's Encrypt" : new URL(directory).host;
  const settings = acmeSettings(source, choice, directory);
  return {
    method: `${challenge} at ${authority}${choice.resolver && `, resolver ${choice.resolver}`}`,
    challenge,
    problem: typeof settings === 'string' ? settings : undefined,
    needsDNSCommand: usesDNS && provider === undefined,
  };
}
