import { memoized } from '../../../model/collections.js';
import type { ManagersInit, RootCA } from '../../../model/types.js';
import type { Store } from '../../../store/store.js';
import { issuerKeyOf, trustOf } from '../../ca/trust.js';
import { trustedManagers } from '../../membership/authorization.js';
import type { Session } from '../sessions/session.js';
import { type Leadership, managersFor } from './managers.js';

export interface TrustPublisherOptions {
  store: Store;
  leadership(): Leadership;
  sessions(): Iterable<Session>;
}

const rootsOf = memoized((root: RootCA) => ({
  RootCertificatesPEM: trustOf(root).rootsPEM,
  IssuerKey: issuerKeyOf(root),
}));

/** Sends nodes the addresses of the managers and the root certificates that they must trust. */
export class TrustPublisher {
  private publishedManagers = '';
  private publishedRoots = '';
  private trustedIDs: string[] = [];

  constructor(private readonly parts: TrustPublisherOptions) {}

  /** Sends everything to a node that has just opened its session. */
  publishAllTo(session: Session): void {
    session.send({ Managers: this.managersMessage(session.nodeID) });
    this.sendRoots([session]);
  }

  /** To be called when the managers, or the nodes that are accepted as managers, may have changed. If they have, every node is told. */
  publishManagers(): void {
    const { managers } = this.parts.leadership();
    this.trustedIDs = [...trustedManagers(this.parts.store, managers)];
    const current = JSON.stringify([managers, this.trustedIDs.toSorted()]);
    if (current === this.publishedManagers) return;
    this.publishedManagers = current;
    for (const session of this.parts.sessions()) session.send({ Managers: this.managersMessage(session.nodeID) });
  }

  /** Sends every node the roots that it must trust, and the one that issues its certificate, if they have changed: the cluster does with every address that it gives out. */
  publishRoots(): void {
    const root = this.parts.store.cluster()?.RootCA;
    const current = JSON.stringify([root?.CertificatePEM, root?.Rotation?.CertificatePEM]);
    if (current === this.publishedRoots) return;
    this.publishedRoots = current;
    this.sendRoots(this.parts.sessions());
  }

  private sendRoots(sessions: Iterable<Session>): void {
    const { store } = this.parts;
    const root = store.cluster()?.RootCA;
    if (root == null || root.CertificatePEM === '') return;
    const TrustRoots = { ...rootsOf(root), ValidAtIndex: store.index };
    for (const session of sessions) session.send({ TrustRoots });
  }

  private managersMessage(nodeID: string): ManagersInit {
    const { leadership, store } = this.parts;
    const { managers } = leadership();
    return { ...managersFor(nodeID, managers), TrustedIDs: this.trustedIDs, ValidAtIndex: store.index };
  }
}
