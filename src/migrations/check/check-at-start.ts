// A daemon may have replaced an earlier one without `shoal upgrade`: in a new container, or at a reboot. Or it may join a cluster of 0.5.0.
import { tryRun } from '../../lab/run.js';
import { buildLabels, previousLevel } from '../../model/feature-level.js';
import type { Routes } from '../../model/types.js';
import type { RunOnNode } from './inspect-nodes.js';
import { findRulesAtRisk, isMember, markRulesChecked } from './own-rules.js';

/** The check of a node that has rules of its own, and learns only from a manager what they have matched so far. */
export interface PendingRulesCheck {
  /** The node's engine labels. Until it has passed, it counts as a previous node, so that managers keep that fact: see task-port-match.ts. */
  labels(): Readonly<Record<string, string>>;
  /** Whether the node may apply the routes. Calls `onPassed` for the first that it may. */
  admits(routes: Pick<Routes, 'Peers'>, onPassed: () => void): boolean;
  /** Rejects with `failed-precondition` when the daemon has to stop. */
  refused: Promise<never>;
}

/** Throws `failed-precondition` if this version would open a port that the node's own rules protect. Undefined: the node has passed. */
export async function checkRulesAtStart(
  stateDirectory: string,
  runOnNode: RunOnNode = tryRun,
): Promise<PendingRulesCheck | undefined> {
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
    labels: () => (wasMember && state !== 'passed' ? buildLabels(previousLevel) : {}),
    admits({ Peers }, onPassed) {
      if (state !== 'pending') return state === 'passed';
      if (Peers.some((peer) => !peer.FirewallMatchesPublishedPort)) {
        state = 'refused';
        reject(risk.refusal);
        return false;
      }
      state = 'passed';
      void markRulesChecked(stateDirectory);
      onPassed();
      return true;
    },
  };
}
