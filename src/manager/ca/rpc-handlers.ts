import { timestamp } from '../../model/async/clock.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { valuesOf } from '../../model/generated/unions.js';
import { newID } from '../../model/ids.js';
import { hostPart, unmappedIPv4 } from '../../model/network/ip.js';
import { encryptionCommand, wireGuardProblemOf } from '../../model/network/node-encryption.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import type { Runtime } from '../../model/runtime.js';
import type {
  CertificateAuthorityHandlers,
  Cluster,
  FormerNode,
  IssuedCertificateInit,
  JoinRequest,
  Node,
  NodeInit,
  NodeRole,
  OperationInit,
} from '../../model/types.js';
import { type VerifiedRequest, verifyRequest } from '../../security/certificates/authority.js';
import { parseCertificates } from '../../security/certificates/chain.js';
import type { ClientIdentity } from '../../security/certificates/external-ca.js';
import { describePeriod, type ValidityPeriod } from '../../security/certificates/validity.js';
import { unaryHandler } from '../../security/grpc-calls.js';
import type { Identity, IdentityOf } from '../../security/identity.js';
import { verifyDeparture } from '../../security/join/former-node.js';
import { isSameToken } from '../../security/join/tokens.js';
import type { View } from '../../store/view.js';
import { outdatedBuildError } from '../dispatcher/sessions/node-build.js';
import { checkJoiningAddress } from '../membership/joining-address.js';
import { membersOf, succeedNode } from '../membership/rejoin.js';
import { retryOnConflict, updateIfUnchanged } from '../replicated-store/optimistic-updates.js';
import type { ReplicatedStore } from '../replicated-store/replicated-store.js';
import { issueCertificate, nodeCertificateLifetime_ms, type Validity } from './signer.js';
import { type InitialisedCluster, initialisedCluster, trustOf } from './trust.js';

export interface CertificateAuthorityOptions extends Runtime {
  store: ReplicatedStore;
  identityOf: IdentityOf;
  /** This manager's client certificate for external CAs. */
  clientCertificate: () => ClientIdentity;
  /** Whether the node still is a member of the managers' Raft group: such a node keeps its manager certificate. */
  isRaftMember: (nodeID: string) => boolean;
}

/** When a certificate expires: the root may end before it would, and an external CA decides for itself. */
const expiryOfCertificate = (issued: Pick<IssuedCertificateInit, 'CertificatePEM'>) =>
  new Date(parseCertificates(issued.CertificatePEM ?? '')[0]!.validTo).toISOString();

const availabilities = valuesOf.NodeAvailability;

/** The role that a join token grants. Throws Docker's error if the token is not valid for this cluster. */
function roleOfToken(token: string, cluster: Cluster): NodeRole {
  const isManager = isSameToken(token, cluster.JoinTokens?.Manager ?? '');
  const isWorker = isSameToken(token, cluster.JoinTokens?.Worker ?? '');
  if (isManager) return 'manager';
  if (isWorker) return 'worker';
  throw new ShoalError('invalid-argument', 'A valid join token is necessary to join this cluster');
}

/**
 * How far a certificate's expiry may differ from the recorded one: external CAs choose the dates themselves (cfssl: 5 minutes earlier). Successive
 * certificates of a node differ by more: it renews after half of their lifetime, which is at least an hour.
 */
const expiryTolerance_ms = 10 * 60_000;

/** An earlier one is from a copy or a backup of the node's disk. */
function isLatestCertificate(node: Node, presented: ValidityPeriod): boolean {
  const isEarlier = presented.to_ms + expiryTolerance_ms < Date.parse(node.CertificateExpiry);
  return !isEarlier;
}

/**
 * Checks whether a node may renew a certificate that is outside its validity period. It must be the last one that the node was given, so that copies
 * and backups of its disk are useless once the node has renewed. And no node becomes a manager in this way: managers with the root's key issue their
 * own certificates, and others are promoted by an operator. Throws `forbidden`, saying what to do.
 */
function checkLateRenewal(node: Node, presented: ValidityPeriod, now_ms: number): void {
  const what = `the certificate of node ${node.ID} ${describePeriod(presented, now_ms)}`;
  if (node.Spec?.Role === 'manager') {
    throw new ShoalError(
      'forbidden',
      `${what}, and managers do not renew expired certificates of other managers: run "docker node demote ${node.ID}" on another manager to readmit it as a worker, then promote it`,
    );
  }
  if (!isLatestCertificate(node, presented)) {
    throw new ShoalError(
      'forbidden',
      `${what}, and is not the latest one issued to this node: it is from a copy or a backup. To use this machine, run "docker swarm leave" and join again`,
    );
  }
}

/** The certificate authority's service on every manager: the signing key is part of the replicated state. */
export function certificateAuthorityHandlers(options: CertificateAuthorityOptions): CertificateAuthorityHandlers {
  const { store, identityOf, clientCertificate, isRaftMember, clock, random, log } = options;
  const propose = (...Operations: OperationInit[]) =>
    store.propose({ Origin: 'ca', Time: timestamp(clock), Operations });

  /** A certificate for what the node is as of entry `validAtIndex`. */
  async function issue(
    cluster: InitialisedCluster,
    request: VerifiedRequest,
    subject: Omit<Identity, 'clusterID'>,
    validity: Validity,
  ) {
    const identity = { ...subject, clusterID: cluster.ID };
    if ((cluster.Spec?.CAConfig?.ExternalCAs.length ?? 0) > 0 && trustOf(cluster.RootCA).signer.isOwn) {
      log.warn('external CA ignored: the cluster still uses its own root (see swarm ca --rotate)');
    }
    const issued: IssuedCertificateInit = {
      NodeID: subject.nodeID,
      Role: subject.role,
      ClusterID: cluster.ID,
      CertificatePEM: await issueCertificate(cluster, request, identity, validity, clientCertificate()),
      RootCertificatePEM: trustOf(cluster.RootCA).rootsPEM,
    };
    return issued;
  }

  const renewing = new Set<string>();
  const validityIn = (cluster: Cluster): Validity => ({
    now_ms: clock.now(),
    expiry_ms: nodeCertificateLifetime_ms(cluster),
  });

  /** Joins a node with a valid token: creates its object in the state and issues its certificate. */
  async function join(request: JoinRequest, source: string): Promise<IssuedCertificateInit> {
    const { Token, SigningRequestPEM, Availability, Address, FormerNode: former } = request;
    if (Availability !== '' && !availabilities.includes(Availability)) {
      throw new ShoalError('invalid-argument', `Availability: "${Availability}" must be active, pause or drain`);
    }
    const view = await store.read();
    const cluster = initialisedCluster(view.cluster());
    const role = roleOfToken(Token, cluster);
    // Every supported build sends it.
    if (request.WireGuardProblem === undefined) throw outdatedBuildError('this machine', 'join again');
    checkJoiningEncryption(request, view);
    const verified = await verifyRequest(SigningRequestPEM); // before anything is written
    const PublicHost = Address ? await checkJoiningAddress(Address, source, view) : '';
    const nodeID = newID(random);
    const validity = validityIn(cluster);
    const node: NodeInit = {
      ID: nodeID,
      Spec: { Role: role, Availability: Availability || 'active', Labels: {} },
      Status: { State: 'unknown' },
      CertificateRole: role,
      CertificateExpiry: new Date(validity.now_ms + validity.expiry_ms).toISOString(),
    };
    const { index } = await propose(
      // A token that is rotated at this moment must not admit a node any more.
      { Action: 'check', Kind: 'Cluster', ID: cluster.ID, ExpectedVersion: cluster.Version?.Index ?? 0 },
      { Action: 'create', ID: nodeID, Node: node },
    );
    // Signed only now: who has seen the entry that the certificate names must find the node in the state.
    const subject = { nodeID, role, validAtIndex: index };
    const issued = await issue(cluster, verified, subject, validity).catch(async (error) => {
      await removeUncertifiedNode(nodeID);
      throw error;
    });
    log.info('node joined', { node: nodeID, role });
    if (Date.parse(expiryOfCertificate(issued)) + expiryTolerance_ms < Date.parse(node.CertificateExpiry ?? '')) {
      await retryOnConflict(() => recordExpiry(nodeID, expiryOfCertificate(issued)));
    }
    if (former) await inheritFrom(former, nodeID);
    return { ...issued, PublicHost };
  }

  /** Gives a new node the labels that its machine had. Never rejects: without a valid proof it is a member all the same. */
  async function inheritFrom(proof: FormerNode, nodeID: string): Promise<void> {
    try {
      const view = await store.read();
      const signer = verifyDeparture(proof, trustOf(initialisedCluster(view.cluster()).RootCA).rootsPEM);
      const former = signer && view.get('Node', signer.nodeID);
      if (!former || !isLatestCertificate(former, signer.validity)) return;
      if (await succeedNode(store, clock, former.ID, nodeID))
        log.info('a machine has joined again, and has its labels back', { node: nodeID, before: former.ID });
    } catch (error) {
      log.warn('a machine has joined again without its labels', { node: nodeID, reason: messageOf(error) });
    }
  }

  /** An external CA has signed for less time than the cluster's settings say: a late renewal goes by what is recorded. */
  async function recordExpiry(nodeID: string, CertificateExpiry: string): Promise<void> {
    const node = (await store.read()).get('Node', nodeID);
    if (node === undefined) return;
    await propose(updateIfUnchanged('Node', { ...node, CertificateExpiry }));
  }

  /** Removes a node whose certificate could not be issued. */
  async function removeUncertifiedNode(nodeID: string): Promise<void> {
    await propose({ Action: 'remove', Kind: 'Node', ID: nodeID }).catch((error) => {
      log.warn('could not remove a node that failed to join', { node: nodeID, reason: messageOf(error) });
    });
  }

  const loggedRefusals = new Map<string, string>();

  /** See `checkLateRenewal`. Whom it refuses asks again every few seconds: each reason is logged once. */
  function checkLateRenewalAndLog(node: Node, shown: ValidityPeriod, now_ms: number): void {
    try {
      checkLateRenewal(node, shown, now_ms);
      loggedRefusals.delete(node.ID);
    } catch (error) {
      const reason = messageOf(error);
      if (loggedRefusals.get(node.ID) !== reason)
        log.warn('expired certificate not renewed', { node: node.ID, reason });
      loggedRefusals.set(node.ID, reason);
      throw error;
    }
  }

  /** Issues a new certificate for the calling node, with its current role in the store. */
  async function renew({ nodeID, outsideValidity }: Identity, requestPEM: string): Promise<IssuedCertificateInit> {
    const view = await store.read();
    const asOf = view.index;
    const cluster = initialisedCluster(view.cluster());
    const node = view.get('Node', nodeID);
    if (node === undefined) throw new ShoalError('unauthorized', `node ${nodeID} is not part of the cluster`);
    const validity = validityIn(cluster);
    if (outsideValidity !== undefined) checkLateRenewalAndLog(node, outsideValidity, validity.now_ms);
    const role: NodeRole = node.Spec?.Role === 'manager' ? 'manager' : 'worker';
    if (role === 'worker' && isRaftMember(nodeID)) {
      throw new ShoalError(
        'failed-precondition',
        `node ${nodeID} is being demoted and is still a member of the Raft group`,
      );
    }
    const verified = await verifyRequest(requestPEM);
    const issued = await issue(cluster, verified, { nodeID, role, validAtIndex: asOf }, validity);
    const renewed: Node = { ...node, CertificateRole: role, CertificateExpiry: expiryOfCertificate(issued) };
    await propose(updateIfUnchanged('Node', renewed));
    if (outsideValidity === undefined) log.info('certificate renewed', { node: nodeID, role });
    else {
      const before = describePeriod(outsideValidity, validity.now_ms);
      log.warn('expired certificate renewed: it was the latest one issued to the node', {
        node: nodeID,
        role,
        certificate: before,
      });
    }
    return issued;
  }

  /** Each is an entry of Raft's log and a signature, or a call of an external CA: a node can have one on its way, not a flood. */
  async function renewOnce(identity: Identity, requestPEM: string): Promise<IssuedCertificateInit> {
    const { nodeID } = identity;
    if (renewing.has(nodeID)) {
      throw new ShoalError('overloaded', `node ${nodeID}: a certificate for it is already being signed`);
    }
    renewing.add(nodeID);
    try {
      return await retryOnConflict(() => renew(identity, requestPEM));
    } finally {
      renewing.delete(nodeID);
    }
  }

  return {
    GetRoot: unaryHandler(async () => {
      const cluster = initialisedCluster((await store.read()).cluster());
      return { RootCertificatePEM: trustOf(cluster.RootCA).rootPEM };
    }),
    Join: unaryHandler((request, call) => retryOnConflict(() => join(request, unmappedIPv4(hostPart(call.getPeer()))))),
    Renew: unaryHandler((request, call) => renewOnce(identityOf(call), request.SigningRequestPEM)),
  };
}

/** Throws `failed-precondition` if node encryption would cut the joining machine off from all others, or would wait for it for ever. */
export function checkJoiningEncryption({ WireGuardProblem = '' }: JoinRequest, view: View): void {
  if (!view.cluster()?.NodeEncryption) return;
  const refusal = (who: string, problem: string, when: string) =>
    new ShoalError(
      'failed-precondition',
      `this cluster encrypts the traffic between its nodes, but ${who} cannot use WireGuard: ${problem}. Fix that and join again${when}. ` +
        `To allow clear text instead, run on a manager: ${encryptionCommand('off')}`,
    );
  if (WireGuardProblem !== '') throw refusal('this machine', WireGuardProblem.slice(0, 1_000), '');
  const [first, second] = membersOf(view);
  if (first && !second && wireGuardProblemOf(first) !== '')
    throw refusal(`its manager ${nodeDisplayName(first)}`, wireGuardProblemOf(first), ' a minute later');
}
