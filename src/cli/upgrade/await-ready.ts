import { isProcessAlive, type ProcessIdentity } from '../../lab/processes.js';
import type { Build } from '../../model/build.js';
import type { CommandContext } from '../base/context.js';
import { CliError, DaemonError } from '../base/errors.js';
import type { Info } from '../system/info.js';

/** The response of GET /shoal/daemon. */
export interface DaemonStatus extends Build {
  Ready: boolean;
  PendingReason: string;
  Tasks: { Assigned: number; Adopted: number };
}

export const daemonStatus = ({ client }: CommandContext): Promise<DaemonStatus> => client.get('/shoal/daemon');

const pollInterval_ms = 100;
const request_ms_max = 5_000;

export interface ReadyOptions {
  timeout_ms: number;
  unlockKey: string;
  /** The new daemon; undefined when systemd starts it, again if need be. */
  started: ProcessIdentity | undefined;
}

/** Resolves once the new daemon has the node as the former one had it. Unlocks its manager. Throws `CliError` with what it still waits for. */
export async function awaitReady(context: CommandContext, options: ReadyOptions): Promise<DaemonStatus> {
  const { client, clock } = context;
  const end_ms = clock.monotonic() + options.timeout_ms;
  let reason = 'it does not respond';
  let mayUnlock = options.unlockKey !== '';
  while (clock.monotonic() < end_ms) {
    try {
      const status = await client.get<DaemonStatus>('/shoal/daemon', { timeout_ms: request_ms_max });
      if (status.Ready) return status;
      reason = status.PendingReason;
      if (mayUnlock && (await client.get<Info>('/info')).Swarm?.LocalNodeState === 'locked') {
        mayUnlock = false;
        await client.post('/swarm/unlock', { body: { UnlockKey: options.unlockKey } });
      }
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      if (error instanceof DaemonError) reason = error.message;
    }
    if (options.started !== undefined && !isProcessAlive(options.started)) {
      throw new CliError('the new daemon has exited; see its log');
    }
    await context.sleep(pollInterval_ms);
  }
  throw new CliError(`the new daemon runs, but is not ready after ${options.timeout_ms / 1000} s: ${reason}`);
}
