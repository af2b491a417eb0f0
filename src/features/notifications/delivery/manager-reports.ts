import { isDeepStrictEqual } from 'node:util';
import { backupProblems, type ManagerFacts } from '../../../manager/status/cluster-problems.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import type { Problem } from '../../../model/status/report.js';
import type { ManagerReport, NotifiedProblem, OperationInit } from '../../../model/types.js';
import type { Proposer, View } from '../../../store/view.js';
import { notifiedProblem } from './notified-problem.js';

// Each manager makes its own backups of the cluster, and only it knows that they fail. It stores that, so that whoever leads can tell it.

const renewal_ms = 10 * 60_000;
/** A daemon that was started again without backups never takes its report back. A backup's command may hold up a renewal for half an hour. */
const unrenewed_ms_max = 3_600_000;

/** Stores what has changed, if the cluster has receivers. To be called about once a minute. Never rejects. */
export async function reportOwnProblems(
  manager: Proposer & { view: View },
  ID: string,
  facts: ManagerFacts,
  now_ms: number,
): Promise<void> {
  const { view } = manager;
  if (view.count('Receiver') === 0) return;
  const stored = view.get('ManagerReport', ID);
  const Problems = Array.from(backupProblems(facts, now_ms), (problem) => notifiedProblem(problem, ''));
  const needsRenewal = stored !== undefined && Math.abs(now_ms - Date.parse(stored.UpdatedAt)) >= renewal_ms;
  if (isDeepStrictEqual(Problems, stored?.Problems ?? []) && !needsRenewal) return;
  const operation: OperationInit =
    Problems.length === 0
      ? { Action: 'remove', Kind: 'ManagerReport', ID }
      : { Action: stored ? 'update' : 'create', ManagerReport: { ID, Problems } };
  const Time = new Date(now_ms).toISOString();
  await manager.propose({ Origin: 'reconcile', Time, Operations: [operation] }).catch(() => {}); // the next call tries again
}

/** The problems in all reports, each with the name of its manager. */
export function reportedProblems(view: View): Problem[] {
  return [...view.list('ManagerReport')].flatMap(({ ID, Problems }) =>
    Problems.map((problem) => namingManager(view, ID, problem)),
  );
}

export function namingManager(view: View, nodeID: string, problem: NotifiedProblem | Problem): Problem {
  const node = nodeNameByID(view, nodeID);
  return {
    ...problem,
    ID: `${problem.Code}:${nodeID}`,
    Code: problem.Code as Problem['Code'],
    Severity: problem.Severity === 'error' ? 'error' : 'warning',
    Message: `${node}: ${problem.Message}`,
    Facts: { node, nodeID },
  };
}

/** Finds the reports that nobody stands by any more. */
export class AbandonedReports {
  readonly #unrenewedSince_ms = new WeakMap<ManagerReport, number>();

  find(view: View, now_ms: number): ManagerReport[] {
    return [...view.list('ManagerReport')].filter((report) => {
      const node = view.get('Node', report.ID);
      if (view.count('Receiver') === 0 || node?.Spec?.Role !== 'manager') return true;
      // A manager that is down cannot renew it, and its backups are no better for that.
      const since_ms = node.Status?.State === 'ready' ? (this.#unrenewedSince_ms.get(report) ?? now_ms) : now_ms;
      this.#unrenewedSince_ms.set(report, since_ms);
      return now_ms - since_ms > unrenewed_ms_max;
    });
  }
}
