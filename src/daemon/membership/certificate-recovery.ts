import type { ManagerRuntime } from '../../manager/runtime/manager-runtime.js';
import { codeOf, messageOf, ShoalError } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import { clockBehindMessage, describePeriod, rootExpiredMessage } from '../../security/certificates/validity.js';
import { requestRenewal } from '../../security/join/renewal.js';
import { isTemporary, type KnownManagers } from './known-managers.js';
import type { NodeCertificate } from './node-certificate.js';

export interface CertificateRecoveryOptions extends Pick<Runtime, 'clock' | 'log'> {
  certificate: NodeCertificate;
  /** While this node is a manager. */
  manager: () => ManagerRuntime | undefined;
  managers: KnownManagers;
  /** Throws when the node is stopping. */
  checkRunning: () => void;
}

/** How soon to try again: managers that are just starting should not find a node missing that waits for them; a refusal lasts. */
const retry_ms = { unavailable: 500, refused: 5_000 };
/** Times and addresses change from one attempt to the next: only another reason is worth another line in the log. */
const withoutNumbers = (text: string) => text.replace(/\d+/g, '');

/** While this machine's clock is behind, each new certificate seems not valid yet. */
const renewEarly_ms = 60_000;

/**
 * Gets a node a valid certificate when its own is outside its validity period: the node was off or asleep for longer than certificates live,
 * or it was issued while a clock was ahead. A manager issues itself one by the root key in its state; everybody else asks a manager, who
 * decides by `checkLateRenewal`.
 */
export class CertificateRecovery {
  #problem = '';
  #retry_ms = retry_ms.unavailable;
  #nextRenewal_ms = Number.NEGATIVE_INFINITY; // by the monotonic clock

  constructor(private readonly options: CertificateRecoveryOptions) {}

  /** Why there is no valid certificate, and what can be done; '' when there is one. */
  get problem(): string {
    return this.#problem;
  }

  /** Milliseconds after which to try again. */
  get retryIn_ms(): number {
    return this.#retry_ms;
  }

  /** Whether there is a certificate to go on with; otherwise `problem` says why not. Never rejects. */
  async recover(): Promise<boolean> {
    const { certificate, clock, log } = this.options;
    if (certificate.isValid) {
      this.#problem = '';
      return true;
    }
    const before = describePeriod(certificate.credentials.validity, clock.now());
    try {
      await this.#renew();
      this.#problem = '';
      return true;
    } catch (error) {
      this.#retry_ms = isTemporary(error) ? retry_ms.unavailable : retry_ms.refused;
      const problem = `the certificate of this node ${before}, and could not be renewed yet: ${messageOf(error)}`;
      if (withoutNumbers(problem) !== withoutNumbers(this.#problem)) log.warn(problem);
      this.#problem = problem;
      return !certificate.hasExpired; // others may well take one that is not valid yet by our own clock
    }
  }

  async #renew(): Promise<void> {
    const { certificate, manager, clock } = this.options;
    const { from_ms, to_ms } = certificate.credentials.trustPeriod;
    if (clock.now() < from_ms) throw new ShoalError('unavailable', clockBehindMessage(clock.now(), from_ms));
    const present = manager();
    if (present !== undefined) return this.#renewAsManager(present);
    if (clock.now() >= to_ms) throw new ShoalError('failed-precondition', rootExpiredMessage(to_ms));
    if (!certificate.hasExpired) {
      if (clock.monotonic() < this.#nextRenewal_ms) throw new ShoalError('unavailable', 'one of the clocks is wrong');
      this.#nextRenewal_ms = clock.monotonic() + renewEarly_ms;
    }
    await this.#requestRenewal();
  }

  /** What this manager's copy of the state says is enough; only one that was demoted, or has no root key, needs another manager. */
  async #renewAsManager(manager: ManagerRuntime): Promise<void> {
    const { certificate, checkRunning, clock, log } = this.options;
    const before = describePeriod(certificate.credentials.validity, clock.now());
    try {
      await certificate.renew((request) => manager.issueOwnCertificate(request), checkRunning);
    } catch (error) {
      if (codeOf(error) === 'failed-precondition') throw error; // the root has expired, for everybody
      await this.#requestRenewal().catch((answer) => {
        throw isTemporary(answer) ? error : answer;
      });
      return;
    }
    log.warn("this manager renewed its own certificate with the cluster's root key", { certificate: before });
  }

  async #requestRenewal(): Promise<void> {
    const { certificate, managers, checkRunning } = this.options;
    const { credentials } = certificate;
    await certificate.renew(
      (request) => managers.callAny((address) => requestRenewal(credentials, address, request)),
      checkRunning,
    );
  }
}
