import { X509Certificate } from 'node:crypto';
import type { ManagerFacts } from '../../manager/status/cluster-problems.js';
import { featureStatuses } from '../../manager/status/judge-service.js';
import { StatusBoard } from '../../manager/status/status-board.js';
import { yieldToEventLoop } from '../../model/async/yield-to-event-loop.js';
import type { Problem } from '../../model/status/report.js';
import type { View } from '../../store/view.js';
import type { Backend, ManagerBackend } from '../backend.js';

/** About a millisecond's work. */
const tasksPerChunk = 500;

/** A board that has judged all services. Yields to the event loop, so that a large cluster's manager goes on working. */
export async function filledBoard(view: View, now_ms: number): Promise<StatusBoard> {
  const board = new StatusBoard(view);
  let counted = 0;
  for (const service of [...view.list('Service')]) {
    counted += 1 + board.judge(service, now_ms).health.Desired;
    if (counted < tasksPerChunk) continue;
    counted = 0;
    await yieldToEventLoop();
  }
  return board;
}

export async function findSinglePointsOfFailure(view: View): Promise<Problem[]> {
  const found: Problem[] = [];
  for (const feature of featureStatuses) {
    for (const problem of feature.singlePointsOfFailure?.(view) ?? []) {
      if (problem !== undefined) found.push(problem);
      await yieldToEventLoop();
    }
  }
  return found;
}

export function managerFacts({ lastBackup }: Backend, manager: ManagerBackend, now_ms: number): ManagerFacts {
  const root = manager.view.cluster()?.RootCA?.CertificatePEM;
  return {
    managers: manager.managers(),
    diskProblem: manager.diskProblem,
    unconfirmedNodeIDs: manager.unconfirmedNodeIDs?.(),
    rootCertificateEnd_ms: root ? endOf(root) : undefined,
    backup: lastBackup && { ...lastBackup, since_ms: Date.parse(lastBackup.time) || now_ms - process.uptime() * 1000 },
  };
}

let lastRoot = { pem: '', end_ms: 0 };

function endOf(pem: string): number {
  if (lastRoot.pem !== pem) lastRoot = { pem, end_ms: Date.parse(new X509Certificate(pem).validTo) };
  return lastRoot.end_ms;
}
