// A daemon may have replaced an earlier one without `shoal upgrade`: in a new container, or at a reboot. Or it may join a cluster of 0.5.0.
import { rm, writeFile } from 'node:fs/promises';
import { tryRun } from '../../lab/run.js';
import { buildLabels, previousLevel } from '../../model/feature-level.js';
import type { View } from '../../store/view.js';
import type { PendingRulesCheck } from '../../worker/worker-options.js';
import { refusalOfState } from './check-state.js';
import { confirm, isConfirmed, revoke } from './confirmations.js';
import type { RunOnNode } from './inspect-nodes.js';
import { findRulesAtRisk, isMember, type RulesAtRisk, refusedFile } from './own-rules.js';

/** The checks that a daemon does if `shoal upgrade` has not. */
export class StartChecks {
  readonly #stateDirectory: string;
  readonly #runOnNode: RunOnNode;
  readonly #refusal = Promise.withResolvers<never>();
  /** Rejects with `failed-precondition` once a check has failed. The daemon must then stop. */
  readonly refused = this.#refusal.promise;
  /** Undefined: the node's firewall rules have passed. */
  rulesCheck: PendingRulesCheck | undefined;

  constructor(stateDirectory: string, runOnNode: RunOnNode = tryRun) {
    this.#stateDirectory = stateDirectory;
    this.#runOnNode = runOnNode;
    this.refused.catch(() => {}); // the daemon awaits it only once it has started
  }

  /**
   * Throws `failed-precondition` if it is certain already that this version would open a port. It reads the node's firewall rules after
   * `awaitBoot`, because a later unit may load them.
   */
  async atStart(awaitBoot: () => Promise<void>): Promise<void> {
    const directory = this.#stateDirectory;
    if (isConfirmed(directory, 'firewall')) return rm(refusedFile(directory)).catch(() => {});
    if (!isMember(directory)) return confirm(directory, 'firewall'); // until it joins a cluster
    await awaitBoot();
    const risk = await findRulesAtRisk(directory, this.#runOnNode);
    if (risk?.isCertain) throw risk.refusal;
    await this.#ask(risk);
  }

  /** Whatever was confirmed, the node's rules may be a copy of those that its new cluster relies on. */
  async beforeJoin(): Promise<void> {
    await revoke(this.#stateDirectory, 'firewall');
    await this.#ask(await findRulesAtRisk(this.#stateDirectory, this.#runOnNode));
  }

  /** Throws if a manager must not migrate this state. */
  beforeMigration(view: View): void {
    const refusal = refusalOfState(view, this.#stateDirectory);
    if (refusal === undefined) return;
    this.#refusal.reject(refusal);
    throw refusal;
  }

  async #ask(risk: RulesAtRisk | undefined): Promise<void> {
    this.rulesCheck = risk && askManagers(this.#stateDirectory, risk, this.#refusal.reject);
    if (risk === undefined) await confirm(this.#stateDirectory, 'firewall');
  }
}

function askManagers(stateDirectory: string, risk: RulesAtRisk, refuse: (refusal: Error) => void): PendingRulesCheck {
  const wasMember = isMember(stateDirectory);
  let state: 'pending' | 'passed' | 'refused' = 'pending';
  return {
    // As a previous node, it is sent its peers, and has managers keep what the rules have matched: see task-port-match.ts.
    labels: () => (wasMember && state !== 'passed' ? buildLabels(previousLevel) : {}),
    admits({ Peers }, onPassed) {
      if (state !== 'pending') return state === 'passed';
      if (Peers.length === 0) return true; // peers come before the first route
      if (Peers.some((peer) => !peer.FirewallMatchesPublishedPort)) {
        state = 'refused';
        // Otherwise each restart by systemd would bring the node back as ready for a moment.
        void writeFile(refusedFile(stateDirectory), '', { mode: 0o600 })
          .catch(() => {})
          .then(() => refuse(risk.refusal));
        return false;
      }
      state = 'passed';
      void confirm(stateDirectory, 'firewall');
      onPassed();
      return true;
    },
  };
}
