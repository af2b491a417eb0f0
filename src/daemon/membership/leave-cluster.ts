import type { ChannelCredentials } from '@grpc/grpc-js';
import type { Clock } from '../../model/async/clock.js';
import { poll } from '../../model/async/poll.js';
import { codeOf, messageOf } from '../../model/errors.js';
import type { Runtime } from '../../model/runtime.js';
import { callOnce } from '../../security/grpc-calls.js';
import { reachManager } from '../../security/join/join.js';
import { loadRootFile } from '../../security/storage/node-key-file.js';
import type { StateDirectory } from '../state/state-directory.js';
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
const election_ms_max = 10_000; // the node that leaves may have been the leader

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

/**
 * Whether another manager shows that it has the cluster's state. Ask once this node's own manager has stopped: of several that leave at the same
 * time, the last then finds none. Never rejects.
 */
export async function clusterLivesOn(
  directory: StateDirectory,
  managers: readonly string[],
  clock: Clock,
): Promise<boolean> {
  const end_ms = clock.monotonic() + election_ms_max;
  const reach = async (address: string): Promise<void> => {
    try {
      await reachManager(address, await loadRootFile(directory.certificates));
    } catch (error) {
      if (codeOf(error) !== 'no-leader' || clock.monotonic() > end_ms) throw error;
      await new Promise<void>((resolve) => clock.after(250, resolve));
      await reach(address);
    }
  };
  return Promise.any(managers.map(reach)).then(
    () => true,
    () => false,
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
