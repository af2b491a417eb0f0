import type * as grpc from '@grpc/grpc-js';
import type { Clock } from '../model/async/clock.js';
import { ShoalError } from '../model/errors.js';
import { isID } from '../model/ids.js';
import type { NodeRole } from '../model/types.js';
import type { ValidityPeriod } from './certificates/validity.js';

/** A node's identity according to its certificate: CN is the node id, OU the role, O the cluster id. */
export interface Identity {
  nodeID: string;
  role: NodeRole;
  clusterID: string;
  /**
   * Raft index at which the identity was valid. A node that knows this entry or a later one has more recent information than the
   * certificate.
   */
  validAtIndex: number;
  /**
   * Set if the certificate is outside its validity period. Key and root were verified, but the certificate may only be used for its
   * renewal.
   */
  outsideValidity?: ValidityPeriod;
}

/**
 * Decides about peers beyond their certificates, which stay valid for months: on managers by the replicated state, on workers by the latest
 * message from a manager.
 */
export interface PeerAuthorizer {
  /** Why the node was removed, so that it must be neither served nor called; undefined if it is a member. */
  removalReason(identity: Identity): string | undefined;
  /** Why the node is no longer the manager that its certificate says. */
  demotionReason(identity: Identity): string | undefined;
}

/** Accepts all valid certificates. */
export const allowAllPeers: PeerAuthorizer = { removalReason: () => undefined, demotionReason: () => undefined };

/** The managers as of a Raft index. */
export interface RoleLookup {
  validAtIndex: number;
  isManager(nodeID: string): boolean;
}

/** A manager's certificate is accepted if its node is among `roles`, or if it was issued after that list was made. */
export function demotionReasonFor(identity: Identity, roles: RoleLookup): string | undefined {
  if (identity.role !== 'manager' || identity.validAtIndex > roles.validAtIndex || roles.isManager(identity.nodeID))
    return undefined;
  return `node ${identity.nodeID} is no longer a manager`;
}

/** Returns the caller of a gRPC call. All calls that reach a handler have been authorized: cluster, role, and not removed. */
export type IdentityOf = (call: { metadata: grpc.Metadata }) => Identity;

/** Registers gRPC services on the node's cluster port. */
export interface ServiceHost {
  addService(definition: grpc.ServiceDefinition, handlers: grpc.UntypedServiceImplementation): void;
  removeService(definition: grpc.ServiceDefinition): void;
  readonly identityOf: IdentityOf;
}

/** Required properties of a peer, beyond being in the same cluster. */
export interface ExpectedPeer {
  role?: NodeRole;
  nodeID?: string;
}

/** Creates credentials for calls to other nodes: always with the current certificate, and only to peers of the same cluster that match. */
export interface Dialer {
  /** Returns credentials for one client: its connections are not shared with others. */
  credentials(expected?: ExpectedPeer): grpc.ChannelCredentials;
}

/** A manager's dialer, which can also reach nodes that have yet to renew their certificates. */
export interface AnnouncingDialer extends Dialer {
  /**
   * As `credentials({ nodeID })`, but the node's certificate may be outside its validity period. Its key may be on a disk that was thrown away long
   * ago: send nothing secret with these, and believe nothing in the response.
   */
  announcementCredentials(nodeID: string, clock: Clock): grpc.ChannelCredentials;
}

/** Docker's names of the roles in certificates. */
const roleNames: ReadonlyMap<string, NodeRole> = new Map([
  ['swarm-worker', 'worker'],
  ['swarm-manager', 'manager'],
]);

export function certificateRole(role: NodeRole): string {
  return `swarm-${role}`;
}

/** A certificate's subject, as in Node's TLS: repeated attributes are arrays, absent ones are missing. */
export interface Subject {
  CN?: string | string[];
  OU?: string | string[];
  O?: string | string[];
}

/** The DNS alternative name that contains `Identity.validAtIndex`. */
export function indexAltName(validAtIndex: number): string {
  return `entry-${validAtIndex}`;
}

/**
 * Reads the identity from a certificate that was already verified against the cluster's root. Throws `unauthorized` if it is not a node's.
 * `altNames` in Node's format, `DNS:a, DNS:b`.
 */
export function identityFrom(subject: Subject | undefined, altNames = ''): Identity {
  const { CN, OU, O } = subject ?? {};
  const role = typeof OU === 'string' ? roleNames.get(OU) : undefined;
  if (typeof CN !== 'string' || !isID(CN)) {
    throw new ShoalError('unauthorized', 'certificate: the common name is not a node id');
  }
  if (role === undefined) {
    throw new ShoalError(
      'unauthorized',
      'certificate: the organisational unit is neither swarm-manager nor swarm-worker',
    );
  }
  if (typeof O !== 'string' || !isID(O)) {
    throw new ShoalError('unauthorized', 'certificate: the organisation is not a cluster id');
  }
  const validAtIndex = Number(/(?:^|, )DNS:entry-(\d{1,15})(?:,|$)/.exec(altNames)?.[1] ?? 0);
  return { nodeID: CN, role, clusterID: O, validAtIndex };
}
