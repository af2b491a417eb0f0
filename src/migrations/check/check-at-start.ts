// A daemon may have replaced an earlier one without `shoal upgrade`: in a new container, or at a reboot. Or it may join a cluster of 0.5.0.
import { rm, writeFile } from 'node:fs/promises';
import { tryRun } from '../../lab/run.js';
import { buildLabels, previousLevel } from '../../model/feature-level.js';
import type { View } from '../../store/view.js';
import type { PendingRulesCheck } from '../../worker/worker-options.js';
import { checkState } from './check-state.js';
import { confirm, isConfirmed } from './confirmations.js';
import type { RunOnNode } from './inspect-nodes.js';
import { findRulesAtRisk, isMember, type RulesAtRisk, refusedFile } from './own-rules.js';

export interface StartChecks {
  /** Rejects with `failed-precondition` once a check has failed. The daemon must then stop. */
  refused: Promise<never>;
  /** Undefined: the node's firewall rules have passed. */
  rulesCheck: PendingRulesCheck | undefined;
  /** Throws if a manager must not migrate this state. */
  checkMigration: (view: View) => void;
}

/**
 * Throws `failed-precondition` if it is certain already that this version would open a port. It reads the node's firewall rules after
 * `awaitBoot`, because a later unit may load them.
 */
export async function checkAtStart(
  stateDirectory: string,
  awaitBoot: () => Promise<void>,
  runOnNode: RunOnNode = tryRun,
): Promise<StartChecks> {
  const { promise: refused, reject } = Promise.withResolvers<never>();
  refused.catch(() => {}); // the daemon awaits it only once it has started
  const checkMigration = (view: View): void => {
    try {
      checkState(view, stateDirectory);
    } catch (refusal) {
      reject(refusal);
      throw refusal;
    }
  };
  if (isConfirmed(stateDirectory, 'firewall')) {
    await rm(refusedFile(stateDirectory)).catch(() => {});
    return { refused, checkMigration, rulesCheck: undefined };
  }
  if (isMember(stateDirectory)) await awaitBoot();
  const risk = await findRulesAtRisk(stateDirectory, runOnNode);
  if (risk === undefined) await confirm(stateDirectory, 'firewall');
  else if (risk.isCertain && isMember(stateDirectory)) throw risk.refusal;
  return { refused, checkMigration, rulesCheck: risk && askManagers(stateDirectory, risk, reject) };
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
