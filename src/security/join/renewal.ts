import { ShoalError } from '../../model/errors.js';
import type { IssuedCertificate } from '../../model/types.js';
import { backdate_ms, createSigningRequest } from '../certificates/authority.js';
import { Credentials, type NodeKeyPair } from '../credentials.js';
import { callOnce } from '../grpc-calls.js';
import type { Dialer } from '../identity.js';

const timeout_ms = 10_000;

/** Requests a certificate from the manager at `address`. Its role is the node's current one in the cluster. */
export function requestRenewal(dialer: Dialer, address: string, SigningRequestPEM: string): Promise<IssuedCertificate> {
  const credentials = dialer.credentials({ role: 'manager' });
  return callOnce('CertificateAuthority', 'Renew', address, { SigningRequestPEM }, { credentials, timeout_ms });
}

/**
 * Creates a new key and certificate for an existing node; `issue` signs the request. Throws `unauthorized` if they do not match, or if the
 * certificate is for another node or cluster.
 */
export async function renewKeyPair(
  current: Credentials,
  issue: (requestPEM: string) => Promise<IssuedCertificate>,
): Promise<NodeKeyPair> {
  const { requestPEM, keyPEM } = await createSigningRequest();
  const issued = await issue(requestPEM);
  const rootPEM = issued.RootCertificatePEM || current.keyPair.rootPEM;
  const keyPair = { keyPEM, certificatePEM: issued.CertificatePEM, rootPEM };
  const { identity } = new Credentials(keyPair); // verifies that key, certificate and root match
  for (const field of ['nodeID', 'clusterID'] as const) {
    if (identity[field] !== current.identity[field]) {
      throw new ShoalError('unauthorized', `the manager issued a certificate for another ${field}: ${identity[field]}`);
    }
  }
  return keyPair;
}

/** When to renew a certificate: at a random time between 50 and 80 % of its lifetime (as Docker), so that nodes do not renew at once. */
export function renewalTime(validity: { from_ms: number; to_ms: number }, fraction: number): number {
  const made_ms = Math.min(validity.from_ms + backdate_ms, validity.to_ms);
  return made_ms + (validity.to_ms - made_ms) * (0.5 + 0.3 * fraction);
}
