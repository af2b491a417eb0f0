import type { InitRequest } from '../../api/backend.js';
import { createInitialRoot } from '../../manager/ca/root-rotation.js';
import { issueCertificate } from '../../manager/ca/signer.js';
import { bootstrapTransaction, firstRaftID } from '../../manager/runtime/bootstrap.js';
import { ShoalError } from '../../model/errors.js';
import { newestLevel } from '../../model/feature-level.js';
import { newID } from '../../model/ids.js';
import { withSwarmDefaults } from '../../model/service/spec-defaults.js';
import { createSigningRequest, verifyRequest } from '../../security/certificates/authority.js';
import { checkAddresses } from '../addresses/check-addresses.js';
import { requestedAddresses } from '../addresses/requested-addresses.js';
import type { DaemonDependencies } from '../dependencies.js';
import type { DaemonOptions } from '../options.js';
import { NodeKeyStore } from '../state/node-key-store.js';
import type { StateDirectory } from '../state/state-directory.js';
import { ClusterMember } from './cluster-member.js';
import { checkClock, firstManagerState } from './first-manager.js';

const leaderTimeout_ms = 20_000;

/**
 * `swarm init`: makes this node the first manager of a new cluster. Nothing is left of it when it throws: `invalid-argument` on
 * addresses that cannot be used or a root of the user's own that is none, `unavailable` when the external CA of that root does not
 * sign, `internal` when the disk refuses.
 */
export async function initCluster(
  parts: DaemonDependencies,
  directory: StateDirectory,
  options: DaemonOptions,
  request: InitRequest,
): Promise<ClusterMember> {
  const { clock, random, log } = parts;
  checkClock(clock);
  const addresses = await requestedAddresses(request, options);
  await checkAddresses(addresses);

  const spec = withSwarmDefaults(request.spec);
  const identity = { nodeID: newID(random), role: 'manager' as const, clusterID: newID(random), validAtIndex: 0 };
  const now_ms = clock.now();
  const expiry_ms = spec.CAConfig!.NodeCertExpiry / 1e6;
  const root = await createInitialRoot(spec.CAConfig!, now_ms);
  const { requestPEM, keyPEM } = await createSigningRequest();
  const ca = { RootCA: root, Spec: spec };
  const certificatePEM = await issueCertificate(ca, await verifyRequest(requestPEM), identity, { now_ms, expiry_ms });
  const { nodeID, clusterID } = identity;
  const state = firstManagerState({ nodeID, clusterID, raftID: firstRaftID, featureLevel: newestLevel }, addresses);

  await directory.clear(); // files of an interrupted attempt
  let member: ClusterMember | undefined;
  try {
    await NodeKeyStore.create(directory.certificates, { keyPEM, certificatePEM, rootPEM: root.CertificatePEM });
    member = await ClusterMember.start(parts, directory, state, { isFirst: true });
    const { manager } = member;
    if (manager === undefined) throw new ShoalError('internal', member.rejection); // Raft failed during the start
    await manager.waitUntilReady(leaderTimeout_ms);
    const bootstrap = {
      clusterID,
      nodeID,
      root,
      certificateExpiry: new Date(now_ms + expiry_ms).toISOString(),
      address: state.advertiseAddress,
      availability: request.availability,
      spec,
      dataPathPort: request.dataPathPort,
      defaultAddressPool: request.defaultAddressPool,
      subnetSize: request.subnetSize,
    };
    await manager.propose(bootstrapTransaction(bootstrap, clock));
    await directory.save(state); // after a restart the node is this manager from now on
    member.startWorker();
    log.info('cluster initialised', { cluster: clusterID, node: nodeID });
    return member;
  } catch (error) {
    await member?.stop({ handOver: false });
    await directory.clear().catch(() => {});
    throw error;
  }
}
