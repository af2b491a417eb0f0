import type { X509Certificate } from 'node:crypto';

export { isSamePEM, joinPEM, parseCertificates } from '../../model/certificates/pem-blocks.js';

/** Public key of a certificate, base64 of its DER. A root and its cross-signed certificate have the same one. */
export function publicKeyOf(certificate: X509Certificate): string {
  return certificate.publicKey.export({ format: 'der', type: 'spki' }).toString('base64');
}

/**
 * Finds the certificate that signed the first one of `chain`, among `roots` and the rest of `chain`. Undefined unless the chain ends at one
 * of `roots`. `chain`: a node's certificate and at most one intermediate.
 */
export function findIssuer(
  chain: readonly X509Certificate[],
  roots: readonly X509Certificate[],
): X509Certificate | undefined {
  const [leaf, ...between] = chain;
  if (leaf === undefined) return undefined;
  const isRooted = (one: X509Certificate) => roots.some((root) => one.verify(root.publicKey));
  return (
    roots.find((root) => leaf.verify(root.publicKey)) ??
    between.find((one) => one.ca && leaf.verify(one.publicKey) && isRooted(one))
  );
}
