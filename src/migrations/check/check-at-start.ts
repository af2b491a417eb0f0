// A daemon may have replaced an earlier one without `shoal upgrade`: in a new container, or at a reboot. Or it may join a cluster of 0.5.0.
import { writeFile } from 'node:fs/promises';
import { tryRun } from '../../lab/run.js';
import { buildLabels, previousLevel } from '../../model/feature-level.js';
import type { PendingRulesCheck } from '../../worker/worker-options.js';
import type { RunOnNode } from './inspect-nodes.js';
import { findRulesAtRisk, isMember, markRulesChecked, refusedFile } from './own-rules.js';

/**
 * Throws `failed-precondition` if this version would open a port that the node's own rules protect, and `refused` does once a manager has said so.
 * Undefined: the node has passed.
 */
export async function checkRulesAtStart(
  stateDirectory: string,
  runOnNode: RunOnNode = tryRun,
): Promise<(PendingRulesCheck & { refused: Promise<never> }) | undefined> {
  const risk = await findRulesAtRisk(stateDirectory, runOnNode);
  if (risk === undefined) {
    await markRulesChecked(stateDirectory);
    return undefined;
  }
  const wasMember = isMember(stateDirectory);
  if (wasMember && risk.isCertain) throw risk.refusal;
  const { promise: refused, reject } = Promise.withResolvers<never>();
  refused.catch(() => {}); // the daemon awaits it only once it has started
  let state: 'pending' | 'passed' | 'refused' = 'pending';
  return {
    refused,
    // As a previous node, it has managers keep what the rules have matched: see task-port-match.ts.
    labels: () => (wasMember && state !== 'passed' ? buildLabels(previousLevel) : {}),
    admits({ Peers }, onPassed) {
      if (state !== 'pending') return state === 'passed';
      if (Peers.some((peer) => !peer.FirewallMatchesPublishedPort)) {
        state = 'refused';
        // Otherwise each restart by systemd would bring the node back as ready for a moment.
        void writeFile(refusedFile(stateDirectory), '', { mode: 0o600 })
          .catch(() => {})
          .then(() => reject(risk.refusal));
        return false;
      }
      if (Peers.length === 0 && !wasMember) return true; // managers of 0.5.0 send peers only once there is a route
      state = 'passed';
      void markRulesChecked(stateDirectory);
      onPassed();
      return true;
    },
  };
}
