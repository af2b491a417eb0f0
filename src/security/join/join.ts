import { createSecureContext } from 'node:tls';
import { ShoalError } from '../../model/errors.js';
import type { JoinRequestInit, NodeAvailability } from '../../model/types.js';
import { createSigningRequest } from '../certificates/authority.js';
import { ReloadingCredentials } from '../credential-reload.js';
import { Credentials, type NodeKeyPair } from '../credentials.js';
import { callOnce } from '../grpc-calls.js';
import { type Identity, identityFrom, type Subject } from '../identity.js';
import { parseJoinToken, rootDigest } from './tokens.js';

const timeout_ms = 10_000;

/** Fetches the root certificate from a manager. It must not be trusted before its digest has been compared. */
async function fetchRoot(address: string): Promise<string> {
  const context = createSecureContext({ minVersion: 'TLSv1.3' });
  const credentials = new ReloadingCredentials({
    context: () => context,
    rejectionReason: () => undefined,
    verifyChain: () => {},
  });
  const answer = await callOnce('CertificateAuthority', 'GetRoot', address, {}, { credentials, timeout_ms });
  return answer.RootCertificatePEM;
}

function verifyManager(certificate: { subject: unknown }): Error | undefined {
  try {
    const { role } = identityFrom(certificate.subject as Subject);
    return role === 'manager' ? undefined : new Error('the peer is not a manager');
  } catch (error) {
    return error as Error;
  }
}

/** For calls to a manager of the cluster with this root, without a certificate. */
function anonymousCredentials(rootPEM: string): ReloadingCredentials {
  const context = createSecureContext({ minVersion: 'TLSv1.3', ca: rootPEM });
  return new ReloadingCredentials({ context: () => context, rejectionReason: verifyManager });
}

/** Resolves if a manager of the cluster with this root runs at `address` and has a leader. The caller needs no keys. */
export async function reachManager(address: string, rootPEM: string): Promise<void> {
  const credentials = anonymousCredentials(rootPEM);
  await callOnce('CertificateAuthority', 'GetRoot', address, {}, { credentials, timeout_ms });
}

/**
 * Joins a cluster through the manager at `address` (host:port). The token contains the root's digest, so an impostor is rejected before the
 * token is sent. Throws the manager's error, `unavailable`, or `invalid-argument` if the token is malformed.
 */
export async function joinCluster(
  address: string,
  token: string,
  availability: NodeAvailability,
  more: Pick<JoinRequestInit, 'Address' | 'FormerNode' | 'WireGuardProblem'> = {},
): Promise<{ keyPair: NodeKeyPair; identity: Identity; publicHost: string }> {
  const expected = parseJoinToken(token).rootDigest;
  const rootPEM = await fetchRoot(address);
  let digest = '';
  try {
    digest = rootDigest(rootPEM);
  } catch {
    // Not a certificate, so it cannot match the token.
  }
  if (digest !== expected) {
    throw new ShoalError(
      'invalid-argument',
      `remote CA does not match fingerprint. Expected: ${expected}; ${address} shows: ${digest || 'no certificate'}`,
    );
  }
  const { requestPEM, keyPEM } = await createSigningRequest();
  const credentials = anonymousCredentials(rootPEM);
  const request = {
    Token: token,
    SigningRequestPEM: requestPEM,
    Availability: availability,
    WireGuardProblem: '',
    ...more,
  };
  const issued = await callOnce('CertificateAuthority', 'Join', address, request, { credentials, timeout_ms });
  const keyPair = {
    keyPEM,
    certificatePEM: issued.CertificatePEM,
    rootPEM: issued.RootCertificatePEM || rootPEM,
  };
  return { keyPair, identity: new Credentials(keyPair).identity, publicHost: issued.PublicHost ?? '' };
}
