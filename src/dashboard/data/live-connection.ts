import type { LiveUpdate } from '../../api/dashboard/live-data.js';
import { ApiError } from './api.js';
import { ClusterState } from './cluster-state.js';
import { receiveLines, sleepUnlessAborted } from './json-lines.js';
import { Observable, useObservable } from './observable.js';
import { loadSession, session } from './session.js';

/** `problem`: why nothing arrives, while the page tries again. */
export interface Connection {
  isLive: boolean;
  problem: string;
}

export const connection = new Observable<Connection>({ isLive: false, problem: '' });
const cluster = new Observable(new ClusterState());

/** The cluster's current state; the component is drawn again when it changes. */
export function useCluster(): ClusterState {
  return useObservable(cluster);
}

const retry_ms_min = 500;
const retry_ms_max = 5_000;

/** Follows the cluster's state, over lost connections, until `signal` is aborted. */
export async function followCluster(signal: AbortSignal): Promise<void> {
  let retry_ms = retry_ms_min;
  while (!signal.aborted) {
    try {
      await receiveLines<LiveUpdate>('/shoal/live', signal, (updates) => {
        if (!apply(updates)) return;
        retry_ms = retry_ms_min;
        if (!connection.value.isLive) connection.set({ isLive: true, problem: '' });
      });
      connection.set({ isLive: false, problem: 'The connection to the manager was lost.' });
    } catch (error) {
      if (signal.aborted) return;
      const problem = error instanceof ApiError ? error.message : 'The connection to the manager was lost.';
      connection.set({ isLive: false, problem });
    }
    await loadSession().catch(() => undefined); // it may have ended; without an answer the next attempt tells more
    if (session.value === null) return;
    await sleepUnlessAborted(retry_ms, signal);
    retry_ms = Math.min(retry_ms * 2, retry_ms_max);
  }
}

/** Takes over what arrived. Returns whether the page has the current state now. */
function apply(updates: readonly LiveUpdate[]): boolean {
  let isCurrent = connection.value.isLive;
  for (const update of updates) {
    cluster.value.apply(update);
    isCurrent ||= update.isComplete === true;
  }
  if (updates.length > 0 && isCurrent) cluster.notify();
  return isCurrent;
}
