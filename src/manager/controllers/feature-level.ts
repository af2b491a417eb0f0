import { planMigration } from '../../migrations/plan-migration.js';
import { forgetTaskPortMatch } from '../../migrations/task-port-match.js';
import { managersBelow, shoalVersionOf, versionOfLevel } from '../../model/feature-level.js';
import { abbreviatedList, nodeDisplayName } from '../../model/node/node-names.js';
import type { Node, TransactionInit } from '../../model/types.js';
import type { Change } from '../../store/view.js';
import type { Controller, ControllerPlan } from './controller.js';

/** Raises the cluster's feature level once every manager supports it, and migrates what older ones have written meanwhile. `level`: of this manager. */
export const featureLevelController = (level: number): Controller => ({
  name: 'feature-level',
  concerns,
  plan(view, now): ControllerPlan {
    const time = new Date(now).toISOString();
    if ((view.cluster()?.FeatureLevel ?? level) >= level) return { transactions: forgetTaskPortMatch(view, time) };
    const below = managersBelow(view.list('Node'), level);
    if (below.length > 0) {
      const older = below.filter((node) => shoalVersionOf(node) !== ''); // others have not reported yet
      const notes = older.length === 0 ? [] : [{ level: 'info', message: heldBackMessage(older, level) } as const];
      return { transactions: [], notes };
    }
    let transactions: TransactionInit[] | undefined;
    return {
      // A migration copies the state, and the runner discards this plan for as long as a manager is not connected.
      get transactions() {
        transactions ??= [planMigration(view, time, level).transaction()];
        return transactions;
      },
      featureLevel: level,
      outcome: {
        message: 'feature level raised: older versions can no longer be managers',
        details: { level, needs: versionOfLevel(level) },
      },
    };
  },
});

function concerns({ kind, before, after }: Change): boolean {
  if (kind !== 'Node') return kind === 'Cluster';
  const [was, is] = [before, after] as (Node | undefined)[];
  return was?.Description?.Engine !== is?.Description?.Engine || was?.Spec !== is?.Spec;
}

function heldBackMessage(older: readonly Node[], newestLevel: number): string {
  const names = older.map((node) => `${nodeDisplayName(node)} (${shoalVersionOf(node)})`);
  return `new features wait until all managers run shoal ${versionOfLevel(newestLevel)} or newer: ${abbreviatedList(names)}`;
}
