import type { AcmeSettings } from '../../../security/certificates/acme-steps.js';
import type { View } from '../../../store/view.js';
import { httpClusterLabels } from '../labels.js';

/** The cluster's settings, or why nothing can be ordered with them. */
export function acmeSettings(view: View, defaultDirectory: string | undefined): AcmeSettings | string {
  const labels = view.cluster()?.Spec?.Labels ?? {};
  const { acmeDirectory, acmeEmail, acmeProfile, acmeSecret } = httpClusterLabels;
  const [named, email = '', profile = '', secretName] = [acmeDirectory, acmeEmail, acmeProfile, acmeSecret].map(
    ({ name }) => labels[name],
  );
  const directory = named || defaultDirectory;
  if (directory === undefined)
    return 'no authority is asked, since the leader runs with SHOAL_ACME_DIRECTORY=off. Name one with `shoal swarm update --acme-directory`';
  const secret = secretName ? view.byName('Secret', secretName) : undefined;
  if (secretName && secret === undefined) return 'the secret that --acme-secret names does not exist. Create it';
  const text = Buffer.from(secret?.Spec?.Data ?? []).toString('utf8');
  const rootsPEM = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  const keyID = /^EAB_KID=(\S+)\s*$/m.exec(text)?.[1];
  const hmacKey = /^EAB_HMAC_KEY=([\w+/=-]+)\s*$/m.exec(text)?.[1];
  const binding = keyID && hmacKey ? { keyID, hmacKey } : undefined;
  if (secret !== undefined && binding === undefined && (keyID || hmacKey || rootsPEM.length === 0))
    return 'the secret that --acme-secret names must hold a root certificate in PEM, or the lines EAB_KID=… and EAB_HMAC_KEY=…, or both';
  const fingerprint = [directory, email, profile, secret?.ID].join(' ');
  return { directory, email, profile, rootsPEM, binding, fingerprint };
}
