import type { Clock } from '../../model/async/clock.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import type { IssuedCertificate } from '../../model/types.js';
import { verifyRequest } from '../../security/certificates/authority.js';
import type { ClientIdentity } from '../../security/certificates/external-ca.js';
import type { View } from '../../store/view.js';
import { issueCertificate, nodeCertificateLifetime_ms } from './signer.js';
import { initialisedCluster, trustOf } from './trust.js';

export interface OwnCertificateOptions {
  /** This manager's node id. */
  nodeID: string;
  /** The state as this manager has it: no leader is needed. */
  view: View;
  isRaftMember: boolean;
  clientCertificate: () => ClientIdentity;
  clock: Clock;
}

/**
 * Issues a certificate to this manager itself, with the root key in its own copy of the state. Needed after all managers were offline until their
 * certificates expired: none could then renew another's. This grants no new rights, as a manager with that key can sign anything. Other nodes reject
 * the certificate (`Identity.validAtIndex`) if the node was demoted or removed in the meantime. Throws `forbidden` if that is already in this copy of
 * the state, `unavailable` when there is no state yet or an external CA does not sign.
 */
export async function issueOwnCertificate(
  options: OwnCertificateOptions,
  requestPEM: string,
): Promise<IssuedCertificate> {
  const { nodeID, view, isRaftMember, clientCertificate, clock } = options;
  const cluster = initialisedCluster(view.cluster());
  if (view.get('Node', nodeID)?.Spec?.Role !== 'manager' && !isRaftMember) {
    throw new ShoalError('forbidden', `node ${nodeID} is no longer a manager`);
  }
  const trust = trustOf(cluster.RootCA);
  const identity = { nodeID, role: 'manager' as const, clusterID: cluster.ID, validAtIndex: view.index };
  const validity = { now_ms: clock.now(), expiry_ms: nodeCertificateLifetime_ms(cluster) };
  try {
    return {
      NodeID: nodeID,
      Role: identity.role,
      ClusterID: cluster.ID,
      CertificatePEM: await issueCertificate(
        cluster,
        await verifyRequest(requestPEM),
        identity,
        validity,
        clientCertificate(),
      ),
      RootCertificatePEM: trust.rootsPEM,
    };
  } catch (error) {
    if (trust.signer.keyPEM !== '' || codeOf(error) === 'failed-precondition') throw error;
    throw new ShoalError(
      'unavailable',
      `${messageOf(error)}. Only the external CA has the root's key, and this manager's client certificate has expired: let the external CA sign without client certificates until the managers are back`,
      { cause: error },
    );
  }
}
