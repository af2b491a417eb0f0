// Who a node is, and whom it trusts. The basis of every connection between nodes: a node calls others with its Credentials and is called through
// access/cluster-listener.ts.
//
//   certificates/  the certificate authority: roots, node certificates, external CAs
//   join/          how a node gets its certificate: join tokens, joining, renewal
//   access/        the cluster port: which peers may connect, and what they may call
//   storage/       keys on disk, and encryption at rest

import { createPrivateKey, type X509Certificate } from 'node:crypto';
import { createSecureContext, type PeerCertificate, type SecureContext } from 'node:tls';
import type * as grpc from '@grpc/grpc-js';
import type { Clock } from '../model/async/clock.js';
import { messageOf, ShoalError } from '../model/errors.js';
import type { TLSInfo } from '../model/types.js';
import { findIssuer, joinPEM, parseCertificates, publicKeyOf } from './certificates/chain.js';
import { verifyPeerChain } from './certificates/peer-chain.js';
import { tlsInfoOf } from './certificates/tls-info.js';
import { type ValidityPeriod, validityOf } from './certificates/validity.js';
import { ReloadingCredentials } from './credential-reload.js';
import {
  type AnnouncingDialer,
  allowAllPeers,
  type ExpectedPeer,
  type Identity,
  identityFrom,
  type PeerAuthorizer,
  type Subject,
} from './identity.js';

/**
 * A node's private key, its certificate (followed by an intermediate, if any) and the trusted roots, all PEM. There are two roots during a
 * rotation.
 */
export interface NodeKeyPair {
  keyPEM: string;
  certificatePEM: string;
  rootPEM: string;
}

/** A certificate's subject in the form that Node's TLS uses (X509Certificate returns lines of `KEY=value`). */
export function subjectOf(certificate: X509Certificate): Subject {
  const subject: Record<string, string | string[]> = {};
  for (const line of certificate.subject.split('\n')) {
    const [key, value] = [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)];
    const before = subject[key];
    subject[key] = before === undefined ? value : [before, value].flat();
  }
  return subject;
}

/** Throws `unauthorized` if key, certificate and root do not match. */
export function verifyKeyPair(keyPair: NodeKeyPair): {
  certificate: X509Certificate;
  issuer: X509Certificate;
  identity: Identity;
} {
  const chain = parseCertificates(keyPair.certificatePEM);
  const [certificate] = chain;
  if (certificate === undefined) throw new ShoalError('unauthorized', 'there is no node certificate');
  if (!certificate.checkPrivateKey(createPrivateKey(keyPair.keyPEM))) {
    throw new ShoalError('unauthorized', 'the node certificate belongs to another key');
  }
  const issuer = findIssuer(chain, parseCertificates(keyPair.rootPEM));
  if (issuer === undefined) {
    throw new ShoalError('unauthorized', "the node certificate is not signed by the cluster's root");
  }
  return { certificate, issuer, identity: identityFrom(subjectOf(certificate), certificate.subjectAltName) };
}

/**
 * A node's TLS credentials, replaceable at runtime: open connections stay, new ones use the new certificate. Trusts only the cluster's
 * root, and uses TLS 1.3 only.
 */
export class Credentials implements AnnouncingDialer {
  #keyPair!: NodeKeyPair;
  #certificate!: X509Certificate;
  #issuer!: X509Certificate;
  #issuerKey = '';
  #identity!: Identity;
  #context!: SecureContext;
  #authorizer: PeerAuthorizer = allowAllPeers;
  readonly #watchers = new Set<() => void>();

  /** Throws `unauthorized` if key, certificate and root do not match. */
  constructor(keyPair: NodeKeyPair) {
    this.#load(keyPair);
  }

  #load(keyPair: NodeKeyPair): void {
    const { certificate, issuer, identity } = verifyKeyPair(keyPair);
    const { keyPEM: key, certificatePEM: cert, rootPEM: ca } = keyPair;
    this.#context = createSecureContext({ key, cert, ca, minVersion: 'TLSv1.3' });
    this.#keyPair = keyPair;
    this.#certificate = certificate;
    this.#issuer = issuer;
    this.#issuerKey = publicKeyOf(issuer);
    this.#identity = identity;
  }

  get keyPair(): NodeKeyPair {
    return this.#keyPair;
  }

  get identity(): Identity {
    return this.#identity;
  }

  /** TLS info of the node, as in Docker's API. */
  get tlsInfo(): TLSInfo {
    return { ...tlsInfoOf(joinPEM(this.#issuer.toString())), TrustRoot: joinPEM(this.#keyPair.rootPEM) };
  }

  /** Public key of the root that signed the certificate. */
  get issuerKey(): string {
    return this.#issuerKey;
  }

  /** Validity period of the certificate, wall time. */
  get validity(): ValidityPeriod {
    return validityOf(this.#certificate);
  }

  /** When at least one trusted root is valid. Before that the clock must be wrong; afterwards no peer can be verified. */
  get trustPeriod(): ValidityPeriod {
    const periods = parseCertificates(this.#keyPair.rootPEM).map((root) => validityOf(root));
    return {
      from_ms: Math.min(...periods.map(({ from_ms }) => from_ms)),
      to_ms: Math.max(...periods.map(({ to_ms }) => to_ms)),
    };
  }

  /** Replaces the key pair. Throws `unauthorized` and keeps the old one if it is inconsistent. */
  swap(keyPair: NodeKeyPair): void {
    this.#load(keyPair);
    for (const call of this.#watchers) call();
  }

  /** Calls back after each swap. Returns the unsubscribe function. */
  onSwap(call: () => void): () => void {
    this.#watchers.add(call);
    return () => this.#watchers.delete(call);
  }

  get authorizer(): PeerAuthorizer {
    return this.#authorizer;
  }

  /**
   * Peers that the authorizer rejects are neither called nor served from now on. Returns a function that restores the previous authorizer.
   */
  setAuthorizer(authorizer: PeerAuthorizer): () => void {
    const before = this.#authorizer;
    this.#authorizer = authorizer;
    return () => {
      this.#authorizer = before;
    };
  }

  credentials(expected: ExpectedPeer = {}): grpc.ChannelCredentials {
    return new ReloadingCredentials({
      context: () => this.#context,
      rejectionReason: (certificate) => this.#rejectionReason(expected, certificate),
    });
  }

  announcementCredentials(nodeID: string, clock: Clock): grpc.ChannelCredentials {
    return new ReloadingCredentials({
      context: () => this.#context,
      rejectionReason: (certificate) => this.#rejectionReason({ nodeID }, certificate),
      verifyChain: (socket) => verifyPeerChain(socket, this.#keyPair.rootPEM, clock.now()),
    });
  }

  #rejectionReason(expected: ExpectedPeer, certificate: PeerCertificate): Error | undefined {
    try {
      const peer = identityFrom(certificate.subject as Subject, certificate.subjectaltname);
      if (peer.clusterID !== this.#identity.clusterID)
        throw new ShoalError('unauthorized', 'it belongs to another cluster');
      if (expected.role !== undefined && peer.role !== expected.role) {
        throw new ShoalError('unauthorized', `it is a ${peer.role}, not a ${expected.role}`);
      }
      if (expected.nodeID !== undefined && peer.nodeID !== expected.nodeID) {
        throw new ShoalError('unauthorized', `it is node ${peer.nodeID}, not ${expected.nodeID}`);
      }
      const refusal =
        this.#authorizer.removalReason(peer) ??
        (expected.role === 'manager' ? this.#authorizer.demotionReason(peer) : undefined);
      if (refusal !== undefined) throw new ShoalError('unauthorized', refusal);
      return undefined;
    } catch (error) {
      return new Error(`unexpected peer: ${messageOf(error)}`);
    }
  }
}
