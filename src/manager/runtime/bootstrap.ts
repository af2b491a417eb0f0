import type { Clock } from '../../model/async/clock.js';
import { timestamp } from '../../model/async/clock.js';
import { newestLevel } from '../../model/feature-level.js';
import { dataPathPort_default } from '../../model/network/data-path.js';
import { requestedTunnelSubnet, tunnelSubnetCandidates } from '../../model/network/tunnel-subnet.js';
import type { NodeAvailability, OperationInit, RootCA, SwarmSpec, TransactionInit } from '../../model/types.js';
import { tlsInfoOf } from '../../security/certificates/tls-info.js';
import { newJoinToken } from '../../security/join/tokens.js';
import { newUnlockKey } from '../../security/storage/unlock-key.js';

/** The settings of `swarm init` for the first transaction. */
export interface BootstrapOptions {
  clusterID: string;
  nodeID: string;
  root: RootCA;
  certificateExpiry: string;
  /** host:port of the first manager. */
  address: string;
  availability: NodeAvailability;
  /** With its defaults filled in. */
  spec: SwarmSpec;
  dataPathPort: number;
  defaultAddressPool: readonly string[];
  subnetSize: number;
}

/** The first manager's Raft id; later ones come from Cluster.NextRaftID. */
export const firstRaftID = 1;

/** The first transaction of a cluster: creates the cluster object and the first node. */
export function bootstrapTransaction(options: BootstrapOptions, clock: Clock): TransactionInit {
  const { clusterID, root } = options;
  return {
    Origin: 'init',
    Time: timestamp(clock),
    Operations: [
      {
        Action: 'create',
        ID: clusterID,
        Cluster: {
          ID: clusterID,
          // a key of the user's own is never kept in the spec, which the API shows
          Spec: { ...options.spec, CAConfig: { ...options.spec.CAConfig, SigningCAKey: '' } },
          TLSInfo: tlsInfoOf(root.CertificatePEM),
          DataPathPort: options.dataPathPort || dataPathPort_default,
          DefaultAddrPool: options.defaultAddressPool.length > 0 ? [...options.defaultAddressPool] : ['10.0.0.0/8'],
          SubnetSize: options.subnetSize || 24,
          TunnelSubnet: requestedTunnelSubnet(options.spec.Labels) ?? tunnelSubnetCandidates[0]!,
          JoinTokens: {
            Worker: newJoinToken(root.CertificatePEM),
            Manager: newJoinToken(root.CertificatePEM),
          },
          RootCA: root,
          NextRaftID: firstRaftID + 1,
          FeatureLevel: newestLevel,
          UnlockKey: options.spec.EncryptionConfig?.AutoLockManagers ? newUnlockKey() : '',
        },
      },
      createFirstManager({ ...options, raftID: firstRaftID }),
    ],
  };
}

export interface FirstManager {
  nodeID: string;
  raftID: number;
  /** host:port */
  address: string;
  /** '': active */
  availability?: NodeAvailability;
  certificateExpiry: string;
}

/** Creates the node that is the only manager of its cluster. */
export function createFirstManager(manager: FirstManager): OperationInit {
  return {
    Action: 'create',
    ID: manager.nodeID,
    Node: {
      ID: manager.nodeID,
      Spec: { Role: 'manager', Availability: manager.availability || 'active', Labels: {} },
      Status: { State: 'unknown' },
      ManagerStatus: { Addr: manager.address },
      RaftID: manager.raftID,
      CertificateRole: 'manager',
      CertificateExpiry: manager.certificateExpiry,
    },
  };
}
