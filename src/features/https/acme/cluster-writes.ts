import { isDeepStrictEqual } from 'node:util';
import type { ClusterEffects } from '../../../api/objects/cluster-effects.js';
import { ShoalError } from '../../../model/errors.js';
import type { SwarmSpec } from '../../../model/types.js';
import type { View } from '../../../store/view.js';
import { certificateID, wantedCertificates } from '../certificates/wanted.js';
import { labelsOfResolver, legoImageLabel, resolverNames, resolverRows } from './labels.js';
import { acmeSettings, chooseResolver, letsEncrypt, resolverSourceOf } from './settings.js';

/** Warns of changed resolvers that cannot order certificates, or whose first order may be weeks away. */
export function acmeEffects(view: View, { Labels }: SwarmSpec): ClusterEffects {
  const stored = resolverSourceOf(view);
  const image = legoImageLabel.read(Labels);
  if (image !== legoImageLabel.read(stored.labels)) checkLegoImage(image);
  const warnings = resolverNames({ ...stored.labels, ...Labels }).flatMap((resolver) => {
    const own = labelsOfResolver(Labels, resolver);
    if (isDeepStrictEqual(own, labelsOfResolver(stored.labels, resolver))) return [];
    if (!resolverNames(Labels).includes(resolver)) {
      const user = wantedCertificates(view).find(({ Resolver }) => Resolver?.toLowerCase() === resolver);
      return user ? `the certificate of ${user.Name} needs the ACME resolver ${resolver} for its renewal` : [];
    }
    if (resolverRows.dnsCredentials.read(own) && !resolverRows.dnsProvider.read(own))
      return '--acme-dns-credentials has no effect without --acme-dns-provider';
    const settings = acmeSettings({ ...stored, labels: Labels }, { resolver, challenge: 'dns-01' }, letsEncrypt);
    if (typeof settings === 'string') return settings;
    if (!settings.provider) return [];
    const issued = wantedCertificates(view).find(
      (one) =>
        one.Issuer === 'acme' &&
        view.get('HttpCertificate', certificateID('acme', one.Name))?.ChainPEM &&
        isDeepStrictEqual(chooseResolver(Labels, one), { resolver, challenge: 'dns-01' }),
    );
    if (!issued) return [];
    const name = issued.Name.startsWith('*') ? `'${issued.Name}'` : issued.Name;
    return `the DNS provider ${settings.provider.code} and its credentials are not tested until the next order. Start one with \`shoal certificate renew ${name}\``;
  });
  return { changes: [], warnings };
}

/** Only the tags of the official image tell its version. That of any other is checked by its first order. */
function checkLegoImage(image: string): void {
  const major = /(?:^|\/)go-?acme\/lego:v(\d+)\b/.exec(image)?.[1];
  if (major === undefined || ['4', '5'].includes(major)) return;
  throw new ShoalError('invalid-argument', `the image ${image} has lego ${major}, but only lego 4 and 5 are supported`);
}
