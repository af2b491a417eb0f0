import { X509Certificate } from 'node:crypto';

const blocksIn = (pem: string) => pem.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];

/** Parses all certificates in a PEM text. Throws if one is invalid. */
export function parseCertificates(pem: string): X509Certificate[] {
  return blocksIn(pem).map((block) => new X509Certificate(block));
}

/** Whether two PEM texts contain the same certificates, regardless of line breaks and surrounding text. */
export function isSamePEM(one: string, other: string): boolean {
  const bare = (pem: string) => blocksIn(pem).join('').replace(/\s/g, '');
  return bare(one) === bare(other);
}

/** Concatenates PEM texts, with a line break after each. */
export function joinPEM(...pems: readonly string[]): string {
  return pems
    .filter((pem) => pem !== '')
    .map((pem) => `${pem.trim()}\n`)
    .join('');
}
