import type { ChannelCredentials } from '@grpc/grpc-js';
import { poll } from '../../model/async/poll.js';
import { messageOf } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import { callOnce } from '../../security/grpc-calls.js';
import type { LocalWorker } from './local-worker.js';

/** What is needed to leave a cluster in an orderly way. */
export interface LeaveContext extends Pick<Runtime, 'clock' | 'log'> {
  /** host:port of the other managers, to be asked in turn. */
  managers: readonly string[];
  credentials: ChannelCredentials;
}

const drainTimeout_ms = 5_000; // for a manager to commit the drain
const reportDelay_ms = 5_000; // for route updates and the report that a task has ended, in addition to its stop grace period
const leaveRaftTimeout_ms = 15_000;

/**
 * Stops the node's tasks as an update does: only after all nodes have stopped sending them traffic. Resolves when all have ended, or after twice
 * the longest stop grace period (once for draining, once for stopping) and some delay; never rejects.
 */
export async function drainNode(
  context: LeaveContext,
  worker: Pick<LocalWorker, 'remainingStopGrace_ms'>,
): Promise<void> {
  const { clock } = context;
  const grace_ms = worker.remainingStopGrace_ms;
  if (grace_ms === undefined) return;
  const isDraining = await callFirstAvailable(context, 'could not drain this node; its tasks stop at once', (manager) =>
    callOnce('Membership', 'Drain', manager, {}, { credentials: context.credentials, timeout_ms: drainTimeout_ms }),
  );
  if (isDraining) await poll(clock, 2 * grace_ms + reportDelay_ms, () => worker.remainingStopGrace_ms === undefined);
}

/** Takes this manager out of the Raft group. Never rejects: a manager that is to leave by force does so when nobody answers, too. */
export async function leaveRaft(context: LeaveContext): Promise<void> {
  await callFirstAvailable(context, 'this manager could not leave the Raft group', (manager) =>
    callOnce(
      'Membership',
      'LeaveRaft',
      manager,
      {},
      { credentials: context.credentials, timeout_ms: leaveRaftTimeout_ms },
    ),
  );
}

/** Whether one of the managers carried out the request. */
async function callFirstAvailable(
  { managers, log }: LeaveContext,
  failure: string,
  ask: (manager: string) => Promise<unknown>,
): Promise<boolean> {
  for (const manager of managers) {
    try {
      await ask(manager);
      return true;
    } catch (error) {
      log.warn(failure, { through: manager, reason: messageOf(error) });
    }
  }
  return false;
}
