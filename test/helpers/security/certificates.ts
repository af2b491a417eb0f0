import { join } from 'node:path';
import { NodeKeyStore } from '../../../src/daemon/state/node-key-store.js';
import type { NodeRole } from '../../../src/model/types.js';
import {
  type Authority,
  createSigningRequest,
  signNodeCertificate,
  verifyRequest,
} from '../../../src/security/certificates/authority.js';
import { Credentials, type NodeKeyPair } from '../../../src/security/credentials.js';

export const clusterID = 'cluster00000000000000000a';
export const nodeID = (number: number) => `node${String(number).padStart(21, '0')}`;

const day_ms = 24 * 3600 * 1000;
/** For a cluster that was off for 400 days: its certificates were valid for the first 90 of them. */
export const expiredValidity = { now_ms: Date.now() - 400 * day_ms, expiry_ms: 90 * day_ms };

/** Replaces the certificate of a stopped node by one with this validity. */
export async function replaceCertificate(
  stateDirectory: string,
  authority: Authority,
  { validity = expiredValidity, unlockKey = '' } = {},
): Promise<void> {
  const directory = join(stateDirectory, 'certificates');
  const vault = await NodeKeyStore.open(directory).catch(() => NodeKeyStore.open(directory, unlockKey));
  const { nodeID: id, role, clusterID: cluster, validAtIndex } = new Credentials(vault.material).identity;
  await vault.saveKeyPair(await issueKeyPair(authority, id, role, { cluster, validAtIndex, ...validity }));
}

/** Issues a node's key pair, as a manager does. */
export async function issueKeyPair(
  authority: Authority,
  id: string,
  role: NodeRole,
  { cluster = clusterID, now_ms = Date.now(), expiry_ms = 90 * day_ms, validAtIndex = 0 } = {},
): Promise<NodeKeyPair> {
  const { requestPEM, keyPEM } = await createSigningRequest();
  const identity = { nodeID: id, role, clusterID: cluster, validAtIndex };
  const certificatePEM = await signNodeCertificate(authority, await verifyRequest(requestPEM), identity, {
    now_ms,
    expiry_ms,
  });
  return { keyPEM, certificatePEM, rootPEM: authority.certificatePEM };
}
