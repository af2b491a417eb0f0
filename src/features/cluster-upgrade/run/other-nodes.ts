import { CliError } from '../../../cli/base/errors.js';
import type { NodeInstallation } from '../../../model/types.js';
import {
  answerTextOf,
  despiteRestarts,
  hasErrorCode,
  type InstallSettings,
  isPassingError,
  type UpgradeMeans,
  upgradePoll_ms,
} from './means.js';
import { isSameBuild, type NodeFinding, type UpgradeTarget } from './plan.js';
import type { KnownNode } from './stored-run.js';

/** For unpacking the package and stopping the daemon, which the time for becoming ready does not include. */
const installing_ms_max = 90_000;

/** What the driver does with each node but its own. After `cancel` all of it ends soon, mostly by throwing. */
export class OtherNodes {
  private readonly sentAhead = new Map<string, Promise<boolean>>();

  constructor(
    private readonly means: UpgradeMeans,
    private readonly target: UpgradeTarget,
    private readonly settings: InstallSettings,
    private readonly cancel: AbortSignal,
  ) {}

  async examine({ ID, IsDown }: KnownNode): Promise<NodeFinding> {
    if (IsDown) return { is: 'silent', cause: 'it is down' };
    try {
      return { is: 'described', installation: await this.describe(ID) };
    } catch (thrown) {
      if (!(thrown instanceof CliError)) throw thrown;
      return { is: 'silent', cause: `it does not respond (${answerTextOf(thrown)})` };
    }
  }

  /** Sends the package in the background. A failure counts only if it happens again when it is the node's turn. */
  sendAhead(nodeID: string): void {
    if (this.sentAhead.has(nodeID)) return;
    const isSent = this.send(nodeID).then(
      () => true,
      () => false,
    );
    this.sentAhead.set(nodeID, isSent);
  }

  /** Resolves once the node has the package. */
  async deliver(nodeID: string): Promise<void> {
    if (!(await this.sentAhead.get(nodeID))) await this.send(nodeID);
  }

  /** Resolves once the node is ready with the new version. */
  async install(nodeID: string): Promise<NodeInstallation> {
    const { means, target } = this;
    const sha256 = await means.pack(nodeID);
    // After a late failure `shoal upgrade` would find the daemon up to date, ready or not. By force it restarts it, and waits for it.
    const force = this.settings.force || isSameBuild((await this.describe(nodeID)).Running, target);
    const settings = { ...this.settings, force };
    this.cancel.throwIfAborted();
    await despiteRestarts(means, this.cancel, () => means.install(nodeID, sha256, settings)).catch((thrown) => {
      if (!hasErrorCode(thrown, 'conflict')) throw thrown; // it has begun, and the answer was lost
    });
    const installation = await this.awaitInstalled(nodeID);
    const { LastInstall, Running } = installation;
    if (LastInstall?.Package?.SHA256 !== sha256) throw new CliError('it was installing another package');
    if (LastInstall.State === 'failed') throw new CliError(LastInstall.Cause);
    if (!isSameBuild(Running, target)) {
      throw new CliError(
        `the package is installed, but the daemon is ${Running?.Version} (build ${Running?.Build}): see ExecStart in \`systemctl cat shoal\` there`,
      );
    }
    return installation;
  }

  /** Resolves once the node's installation has ended, in whichever way. */
  async awaitInstalled(nodeID: string): Promise<NodeInstallation> {
    const { means } = this;
    const limit_ms = this.settings.timeout_ms + installing_ms_max;
    const end_ms = means.clock.monotonic() + limit_ms;
    for (;;) {
      let state = 'it is still installing the package';
      try {
        const installation = await means.describe(nodeID);
        if (installation.LastInstall?.State !== 'running') return installation;
      } catch (thrown) {
        if (!isPassingError(thrown)) throw thrown;
        state = `its daemon does not respond (${answerTextOf(thrown)})`;
      }
      if (means.clock.monotonic() >= end_ms) {
        throw new CliError(
          `after ${limit_ms / 1000} s ${state}: see \`journalctl -u shoal\` and /var/lib/shoal/upgrade/output.log there`,
        );
      }
      await means.sleep(upgradePoll_ms, this.cancel);
      this.cancel.throwIfAborted();
    }
  }

  private describe(nodeID: string): Promise<NodeInstallation> {
    return despiteRestarts(this.means, this.cancel, () => this.means.describe(nodeID));
  }

  private async send(nodeID: string): Promise<void> {
    const sha256 = await this.means.pack(nodeID);
    this.cancel.throwIfAborted();
    if ((await this.describe(nodeID)).HeldSHA256 === sha256) return;
    await despiteRestarts(this.means, this.cancel, () => this.means.send(nodeID, this.cancel));
  }
}
