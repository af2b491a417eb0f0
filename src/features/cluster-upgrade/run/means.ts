import { CliError, DaemonError } from '../../../cli/base/errors.js';
import type { Clock } from '../../../model/async/clock.js';
import type { Build } from '../../../model/build.js';
import { messageOf } from '../../../model/errors.js';
import type { NodeInstallation } from '../../../model/types.js';
import type { RunRecord, UpgradeOverview } from './stored-run.js';

export interface InstallSettings {
  force: boolean;
  /** Within which a node must be ready again. */
  timeout_ms: number;
}

/** All that the driver does outside of itself. Requests throw as `Client` does. */
export interface UpgradeMeans {
  clock: Pick<Clock, 'monotonic'>;
  sleep(delay_ms: number, cancel?: AbortSignal): Promise<void>;
  overview(): Promise<UpgradeOverview>;
  record(run: RunRecord): Promise<void>;
  forget(): Promise<void>;
  ownDaemon(): Promise<Build & { Ready: boolean }>;
  /** Resolves once this node is ready again. */
  upgradeThisNode(settings: InstallSettings, cancel: AbortSignal): Promise<void>;
  /** For a daemon that runs the installed build: resolves once this node is ready, and its package is configured. */
  finishThisNode(settings: InstallSettings, cancel: AbortSignal): Promise<void>;
  describe(nodeID: string): Promise<NodeInstallation>;
  /** Makes the package for the node at the first call, and resolves to its SHA-256. */
  pack(nodeID: string): Promise<string>;
  send(nodeID: string, cancel: AbortSignal): Promise<void>;
  /** Resolves once the node has begun. */
  install(nodeID: string, sha256: string, settings: InstallSettings): Promise<void>;
}

export const upgradePoll_ms = 100;
/** An election, or the restart of a daemon, on a slow machine. */
export const upgradePatience_ms = 10_000;

export const hasErrorCode = (thrown: unknown, code: DaemonError['code']): boolean =>
  thrown instanceof DaemonError && thrown.code === code;

/** Whether a restart of some daemon explains the error. */
export function isPassingError(thrown: unknown): boolean {
  return thrown instanceof DaemonError ? thrown.status === 503 : thrown instanceof CliError;
}

/** Repeats a request that fails for a reason that may pass. After `cancel` it is not made again. */
export async function despiteRestarts<T>(
  means: UpgradeMeans,
  cancel: AbortSignal,
  request: () => Promise<T>,
): Promise<T> {
  const end_ms = means.clock.monotonic() + upgradePatience_ms;
  for (;;) {
    try {
      return await request();
    } catch (thrown) {
      if (!isPassingError(thrown) || means.clock.monotonic() >= end_ms) throw thrown;
      await means.sleep(2 * upgradePoll_ms, cancel);
      if (cancel.aborted) throw thrown;
    }
  }
}

/** The text of an error, without words that name "the daemon": there are several. */
export function answerTextOf(thrown: unknown): string {
  return thrown instanceof DaemonError ? thrown.answer : messageOf(thrown);
}
