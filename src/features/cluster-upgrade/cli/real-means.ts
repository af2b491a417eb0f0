import { FlagValues } from '../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { awaitReady, type DaemonStatus } from '../../../cli/upgrade/await-ready.js';
import { upgrade, upgradeFlags } from '../../../cli/upgrade/upgrade.js';
import { run, tryRun } from '../../../lab/run.js';
import { newID } from '../../../model/ids.js';
import { systemRandom } from '../../../model/random.js';
import { type PackedInstallation, packInstallation } from '../package/pack.js';
import { hasErrorCode, type InstallSettings, type UpgradeMeans } from '../run/means.js';
import type { RunRecord, UpgradeOverview } from '../run/stored-run.js';
import { describeInstallation, installPackage, sendPackage } from '../transfer/client.js';

/** Longer than a manager waits for a leader. */
const timeout_ms = 20_000;

/** This machine's daemon and files. */
export class RealUpgradeMeans implements UpgradeMeans {
  readonly clock: CommandContext['clock'];
  readonly sleep: CommandContext['sleep'];
  private readonly runID = newID(systemRandom);
  private packed: Promise<PackedInstallation> | undefined;

  constructor(
    private readonly context: CommandContext,
    /** Of this installation. */
    private readonly kind: string,
  ) {
    this.clock = context.clock;
    this.sleep = context.sleep;
  }

  async overview(): Promise<UpgradeOverview> {
    try {
      return await this.context.client.get('/shoal/upgrade', { query: { run: this.runID }, timeout_ms });
    } catch (thrown) {
      const text = 'this node is not a manager: install the new version on a manager, and run the command there';
      if (hasErrorCode(thrown, 'not-a-manager')) throw new DaemonError(400, text, text); // not one that may pass
      throw thrown;
    }
  }

  record(body: RunRecord): Promise<void> {
    return this.context.client.post(`/shoal/upgrade/runs/${this.runID}`, { body, timeout_ms });
  }

  forget(): Promise<void> {
    return this.context.client.delete(`/shoal/upgrade/runs/${this.runID}`, { timeout_ms });
  }

  ownDaemon(): Promise<DaemonStatus> {
    return this.context.client.get('/shoal/daemon', { timeout_ms });
  }

  async upgradeThisNode(settings: InstallSettings, cancel: AbortSignal): Promise<void> {
    const values = new FlagValues();
    values.set(upgradeFlags.quiet, 'true');
    values.set(upgradeFlags.force, String(settings.force));
    values.set(upgradeFlags.timeout, `${settings.timeout_ms}ms`);
    await upgrade.run(this.contextUntil(cancel), values, []);
    await this.finishThisNode(settings, cancel);
  }

  async finishThisNode(settings: InstallSettings, cancel: AbortSignal): Promise<void> {
    await awaitReady(this.contextUntil(cancel), { timeout_ms: settings.timeout_ms, unlockKey: '', started: undefined });
    if (this.kind === 'deb') await configureDebianPackage();
  }

  /** Ctrl-C ends the waiting before and after the restart, and never leaves the daemon stopped. */
  private contextUntil(cancel: AbortSignal): CommandContext {
    const sleep = (delay_ms: number) => this.sleep(delay_ms, cancel).then(() => cancel.throwIfAborted());
    return { ...this.context, sleep };
  }

  describe(nodeID: string) {
    return describeInstallation(this.context.client, nodeID);
  }

  protected packageFor(_nodeID: string): Promise<PackedInstallation> {
    this.packed ??= packInstallation();
    return this.packed;
  }

  async pack(nodeID: string): Promise<string> {
    return (await this.packageFor(nodeID)).Package.SHA256;
  }

  async send(nodeID: string, cancel: AbortSignal): Promise<void> {
    await sendPackage(this.context.client, nodeID, await this.packageFor(nodeID), cancel);
  }

  async install(nodeID: string, sha256: string, settings: InstallSettings): Promise<void> {
    await installPackage(this.context.client, nodeID, sha256, settings);
  }

  async removePackage(): Promise<void> {
    await (await this.packed?.catch(() => undefined))?.remove();
  }
}

/** The package restarts the daemon itself. If its script was refused or has failed, dpkg waits for another attempt. */
async function configureDebianPackage(): Promise<void> {
  const { stdout } = await tryRun('dpkg-query', ['--status', 'shoal']);
  if (!/^Status: .* half-configured$/m.test(stdout)) return;
  await run('dpkg', ['--configure', 'shoal']).catch((cause: Error) => {
    throw new CliError(`the daemon is upgraded, but "dpkg --configure shoal" fails: ${cause.message}`, { cause });
  });
}
