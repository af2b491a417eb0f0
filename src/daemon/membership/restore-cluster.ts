import type { RestoreRequest } from '../../api/backend.js';
import { openBackup, replaceManagers } from '../../manager/backup/open-backup.js';
import { issueCertificate, nodeCertificateLifetime_ms } from '../../manager/ca/signer.js';
import { initialisedCluster, trustOf } from '../../manager/ca/trust.js';
import { UploadStore } from '../../manager/uploads/upload-store.js';
import { ShoalError } from '../../model/errors.js';
import { featureLevelOf } from '../../model/feature-level.js';
import { newID } from '../../model/ids.js';
import { isDiskFull } from '../../raft/log/write-ahead-log.js';
import { createSigningRequest, verifyRequest } from '../../security/certificates/authority.js';
import { checkAddresses } from '../addresses/check-addresses.js';
import { requestedAddresses } from '../addresses/requested-addresses.js';
import type { DaemonDependencies } from '../dependencies.js';
import type { DaemonOptions } from '../options.js';
import { NodeKeyStore } from '../state/node-key-store.js';
import type { StateDirectory } from '../state/state-directory.js';
import { ClusterMember } from './cluster-member.js';
import { checkClock, firstManagerState } from './first-manager.js';
import { prepareRestoredRaft } from './raft.js';

const leaderTimeout_ms = 20_000;

/**
 * `swarm restore`: makes this node the only manager of the cluster in the backup. The whole backup is read before anything is written, and nothing is
 * left of it when it throws.
 */
export async function restoreCluster(
  parts: DaemonDependencies,
  directory: StateDirectory,
  options: DaemonOptions,
  request: RestoreRequest,
): Promise<ClusterMember> {
  const { clock, random, log } = parts;
  checkClock(clock);
  const addresses = await requestedAddresses(request, options);
  const backup = await openBackup(request.backup, request.passphrase);
  await checkAddresses(addresses);

  const cluster = initialisedCluster(backup.cluster);
  const address = addresses.advertiseAddress;
  const nodeID = newID(random);
  const raftID = Math.max(cluster.NextRaftID, 2);
  const now_ms = clock.now();
  const expiry_ms = nodeCertificateLifetime_ms(cluster);
  const certificateExpiry = new Date(now_ms + expiry_ms).toISOString();
  const index = replaceManagers(backup, { nodeID, raftID, address, certificateExpiry }, clock);
  const identity = { nodeID, role: 'manager' as const, clusterID: cluster.ID, validAtIndex: index };
  const { requestPEM, keyPEM } = await createSigningRequest();
  const certificatePEM = await issueCertificate(cluster, await verifyRequest(requestPEM), identity, {
    now_ms,
    expiry_ms,
  });
  const kept = { nodeID, clusterID: cluster.ID, raftID, featureLevel: featureLevelOf(cluster) };
  const state = firstManagerState(kept, addresses);

  await directory.clear(); // files of an interrupted attempt
  let member: ClusterMember | undefined;
  try {
    await NodeKeyStore.create(directory.certificates, {
      keyPEM,
      certificatePEM,
      rootPEM: trustOf(cluster.RootCA).rootsPEM,
    });
    const keys = await NodeKeyStore.open(directory.certificates);
    const chunks = backup.store.snapshot();
    await prepareRestoredRaft(directory.raft, await keys.sealer(), { id: raftID, nodeID, address }, { index, chunks });
    const uploads = await UploadStore.open(directory.uploads, await keys.sealer(), options.diskReserve);
    for (const batch of backup.uploads.splice(0)) await uploads.add(batch);
    await directory.save(state); // after a restart the node is this manager from now on
    member = await ClusterMember.start(parts, directory, state);
    await member.manager?.waitUntilReady(leaderTimeout_ms);
    log.info('cluster restored', { cluster: cluster.ID, node: nodeID, backup: backup.header.createdAt });
    return member;
  } catch (error) {
    await member?.stop({ handOver: false });
    await directory.clear().catch(() => {});
    if (!isDiskFull(error)) throw error;
    const message = `${directory.raft}: no space left on device; nothing was restored`;
    throw new ShoalError('unavailable', message, { cause: error });
  }
}
