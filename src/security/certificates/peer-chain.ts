import { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { ShoalError } from '../../model/errors.js';
import { findIssuer, parseCertificates } from './chain.js';
import { clockBehindMessage, isWithin, rootExpiredMessage, type ValidityPeriod, validityOf } from './validity.js';

const chainLength_max = 3; // a node's certificate, an intermediate and the root

/** OpenSSL's codes for certificates outside their validity period. */
const validityErrorCodes: ReadonlySet<unknown> = new Set(['CERT_HAS_EXPIRED', 'CERT_NOT_YET_VALID']);

const untrustedCertificate = (reason: unknown) =>
  new ShoalError('unauthorized', `its certificate was not issued by this cluster: ${reason}`);

/** The peer's certificate chain, its own certificate first. */
function chainOf(certificate: DetailedPeerCertificate): X509Certificate[] {
  const chain: X509Certificate[] = [];
  let next: DetailedPeerCertificate | undefined = certificate;
  while (next?.raw !== undefined && chain.length < chainLength_max) {
    chain.push(new X509Certificate(next.raw));
    next = next.issuerCertificate === next ? undefined : next.issuerCertificate; // a root is its own issuer
  }
  return chain;
}

/**
 * Verifies the peer of a TLS connection that was made without `rejectUnauthorized`, on either side. Only the validity period of its certificate may be
 * wrong, which `isOutside` then says. Throws `unauthorized`, or `unavailable` if this machine's clock is before the beginning of the root.
 */
export function verifyPeerChain(
  socket: TLSSocket,
  rootPEM: string,
  now_ms: number,
): { validity: ValidityPeriod; isOutside: boolean } {
  const chain = chainOf(socket.getPeerCertificate(true));
  if (chain[0] === undefined) throw new ShoalError('unauthorized', 'it has no certificate');
  const validity = validityOf(chain[0]);
  const verificationError: unknown = socket.authorizationError; // an OpenSSL code, contrary to its type
  const isOutside = !isWithin(validity, now_ms) || validityErrorCodes.has(verificationError);
  if (isOutside) checkSignatures(chain, rootPEM, now_ms);
  else if (!socket.authorized) throw untrustedCertificate(verificationError);
  return { validity, isOutside };
}

/**
 * Verifies a certificate outside its validity period: throws `unauthorized` unless it is a node's and signed by the cluster's root.
 * OpenSSL reports only its last error, and checks the validity period last, so the signature may be invalid as well.
 */
function checkSignatures(chain: readonly X509Certificate[], rootPEM: string, now_ms: number): void {
  const [leaf] = chain;
  const issuer = findIssuer(chain, parseCertificates(rootPEM));
  if (leaf === undefined || leaf.ca || issuer === undefined) throw untrustedCertificate('it is not signed by its root');
  const { from_ms, to_ms } = validityOf(issuer);
  if (now_ms < from_ms) throw new ShoalError('unavailable', clockBehindMessage(now_ms, from_ms));
  if (now_ms >= to_ms) throw new ShoalError('unauthorized', rootExpiredMessage(to_ms));
}
