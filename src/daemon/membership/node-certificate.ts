import type { Logger } from 'winston';
import type { Clock } from '../../model/async/clock.js';
import { ShoalError } from '../../model/errors.js';
import type { Random } from '../../model/random.js';
import type { Runtime } from '../../model/runtime.js';
import type { IssuedCertificate } from '../../model/types.js';
import { findIssuer, joinPEM, parseCertificates } from '../../security/certificates/chain.js';
import { isWithin } from '../../security/certificates/validity.js';
import { Credentials, type NodeKeyPair } from '../../security/credentials.js';
import { renewalTime, renewKeyPair } from '../../security/join/renewal.js';
import type { NodeKeyStore } from '../state/node-key-store.js';
import type { NodeState } from '../state/state-directory.js';

const rootWarning_ms = 365 * 24 * 3600 * 1000;

/** The roots to trust and the root to be certified by, as of an entry of the managers' log. */
export interface DesiredTrust {
  rootsPEM: string;
  issuerKey: string;
  validAtIndex: number;
}

/** The node's certificate, on disk and in use, and when it is to be renewed. */
export class NodeCertificate {
  #renewAt_ms: number;
  #isSaved = true;
  #desiredTrust: DesiredTrust | undefined;

  private constructor(
    readonly credentials: Credentials,
    private readonly vault: NodeKeyStore,
    private readonly clock: Clock,
    private readonly random: Random,
    private readonly log: Logger,
  ) {
    this.#renewAt_ms = this.#nextRenewal();
  }

  /** Loads the certificate from the key file, expired or not. Throws when it belongs to another node. */
  static load(
    vault: NodeKeyStore,
    { nodeID }: Pick<NodeState, 'nodeID'>,
    { clock, random, log }: Runtime,
  ): NodeCertificate {
    const credentials = new Credentials(vault.material);
    const { identity } = credentials;
    if (identity.nodeID !== nodeID) {
      throw new ShoalError(
        'failed-precondition',
        `node.json: damaged: the certificate belongs to node ${identity.nodeID}, not to ${nodeID}`,
      );
    }
    return new NodeCertificate(credentials, vault, clock, random, log);
  }

  get role() {
    return this.credentials.identity.role;
  }

  /**
   * The cluster wants these roots to be trusted, and the certificate to be from the one with this key. Whether there is something to do:
   * `adoptTrust`, and `renew` when `isDue`.
   */
  setDesiredTrust(wanted: DesiredTrust): boolean {
    const { rootsPEM, validAtIndex } = wanted;
    // A manager that lags behind may not know a new root yet. Other nodes may already have certificates from it, so it stays trusted.
    if (validAtIndex < Math.max(this.#desiredTrust?.validAtIndex ?? 0, this.credentials.identity.validAtIndex))
      return false;
    this.#desiredTrust = wanted;
    return this.isDue || !this.#trusts(rootsPEM);
  }

  /** Trusts the wanted roots from now on. If none of them issued the node's certificate, that has to be renewed first. */
  async adoptTrust(): Promise<void> {
    const rootPEM = this.#desiredTrust?.rootsPEM ?? '';
    const { keyPair: material } = this.credentials;
    if (rootPEM === '' || this.#trusts(rootPEM)) return;
    if (this.#desiredTrust!.validAtIndex < this.credentials.identity.validAtIndex) return; // the certificate came with newer roots
    const chain = parseCertificates(material.certificatePEM);
    if (findIssuer(chain, parseCertificates(rootPEM)) === undefined) return;
    await this.#replace({ ...material, rootPEM });
    this.log.info('trusted root certificates changed');
  }

  #trusts(rootsPEM: string): boolean {
    return joinPEM(rootsPEM) === joinPEM(this.credentials.keyPair.rootPEM);
  }

  /** A node on a full disk needs a valid certificate too. But the cluster must not act on an issuer, roots or a role that a reboot would undo. */
  async #replace(material: NodeKeyPair): Promise<void> {
    try {
      await this.vault.saveKeyPair(material);
      this.#isSaved = true;
    } catch (error) {
      const { issuerKey, identity } = new Credentials(material);
      if (issuerKey !== this.credentials.issuerKey || identity.role !== this.role || !this.#trusts(material.rootPEM))
        throw error;
      this.#isSaved = false; // `save` reports the cause
    }
    this.credentials.swap(material);
  }

  /** Saves the certificate in use, if that has failed before. Throws while it fails. */
  async save(): Promise<void> {
    if (!this.#isSaved) await this.vault.saveKeyPair(this.credentials.keyPair);
    this.#isSaved = true;
  }

  /** Whether the certificate has to be renewed: because of its age, or because another root must issue it. */
  get isDue(): boolean {
    const issuerKey = this.#desiredTrust?.issuerKey ?? '';
    return this.dueIn_ms <= 0 || (issuerKey !== '' && issuerKey !== this.credentials.issuerKey);
  }

  /** Milliseconds until the renewal; zero or less when it is due. */
  get dueIn_ms(): number {
    return this.#renewAt_ms - this.clock.now();
  }

  /** Whether the certificate is valid by this machine's clock. */
  get isValid(): boolean {
    return isWithin(this.credentials.validity, this.clock.now());
  }

  get hasExpired(): boolean {
    return this.credentials.validity.to_ms <= this.clock.now();
  }

  /** Replaces key and certificate. `issue` has the new key signed; the certificate has the node's current role in the cluster. */
  async renew(issue: (requestPEM: string) => Promise<IssuedCertificate>, checkRunning: () => void): Promise<void> {
    const material = await renewKeyPair(this.credentials, issue);
    const { to_ms } = new Credentials(material).validity;
    if (to_ms <= this.clock.now()) {
      const times = `${new Date(to_ms).toISOString()}, and the clock of this machine says ${new Date(this.clock.now()).toISOString()}`;
      throw new ShoalError(
        'unavailable',
        `the new certificate would expire at ${times}: one of the two clocks is wrong`,
      );
    }
    checkRunning();
    await this.#replace(material);
    this.#renewAt_ms = this.#nextRenewal();
    this.log.info('certificate renewed', { role: this.role });
  }

  #nextRenewal(): number {
    const { validity, trustPeriod } = this.credentials;
    this.#warnAboutRootExpiry(trustPeriod.to_ms);
    if (validity.to_ms >= trustPeriod.to_ms) return validity.to_ms; // the root expires at the same time, so a new certificate would not last longer
    return renewalTime(validity, this.random.below(1000) / 1000);
  }

  #warnAboutRootExpiry(to_ms: number): void {
    if (this.role !== 'manager' || to_ms - this.clock.now() > rootWarning_ms || to_ms <= this.clock.now()) return;
    this.log.warn(
      'the root certificate of the cluster expires within a year: "docker swarm ca --rotate" rotates it without downtime',
      { at: new Date(to_ms).toISOString() },
    );
  }
}
