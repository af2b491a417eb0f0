import { PassThrough, Writable } from 'node:stream';
import { CliError, DaemonError } from '../../../src/cli/base/errors.js';
import { type UpgradeAllOptions, upgradeAllNodes } from '../../../src/features/cluster-upgrade/cli/upgrade-all.js';
import type { UpgradeMeans } from '../../../src/features/cluster-upgrade/run/means.js';
import type { UpgradeTarget } from '../../../src/features/cluster-upgrade/run/plan.js';
import { pause } from '../../../src/model/async/pause.js';
import { type ErrorCode, errorCodes } from '../../../src/model/errors.js';
import type { NodeInstallation } from '../../../src/model/types.js';
import { processClock, type World } from '../../simulation/world.js';

export const oldBuild = { Version: '0.3.0', Build: 'old' };
export const newBuild = { Version: '0.4.0', Build: 'new' };
export const playedTimes = { pack_ms: 3_000, send_ms: 2_000, unpack_ms: 4_000 };
const sha256 = 'a'.repeat(64);

export const daemonError = (code: ErrorCode, message: string = code) =>
  Object.assign(new DaemonError(errorCodes[code], message), { code });

/** What a node does with a package, in simulated time. */
export class PlayedNode {
  installation: NodeInstallation = {
    Running: oldBuild,
    Installed: oldBuild,
    Kind: 'deb',
    Architecture: 'amd64',
    Accepts: true,
    HasSystemd: true,
    HeldSHA256: '',
    LastInstall: null,
  };
  isAnswering = true;
  /** Of its next installation. `late`: after the new daemon has started; `fatal`: that does not start. */
  failure: 'early' | 'late' | 'fatal' | undefined;
  /** The new daemon starts, and does not become ready. */
  isNeverReady = false;
  received = 0;
  lateFailures = 0;

  constructor(
    private readonly world: World,
    /** Resolves when the new daemon is ready. */
    private readonly restartDaemon: () => Promise<void>,
  ) {}

  get isNew(): boolean {
    return this.installation.Running?.Build === newBuild.Build;
  }

  change(changes: Partial<NodeInstallation>): void {
    this.installation = { ...this.installation, ...changes };
  }

  async restart(): Promise<void> {
    this.isAnswering = false;
    await this.restartDaemon();
    this.change({ Running: newBuild, Installed: newBuild });
    this.isAnswering = true;
  }

  /** As `shoal upgrade`, it restarts a daemon that is up to date only by force, and waits only for one that it has restarted. */
  async install(force: boolean): Promise<void> {
    const restarts = force || !this.isNew;
    const failure = this.failure ?? (restarts && this.isNeverReady ? 'late' : undefined);
    this.failure = undefined;
    const Package = { ...newBuild, Kind: 'deb', Architecture: 'amd64', SHA256: sha256, Size: 1 };
    this.change({ LastInstall: { Package, State: 'running', Cause: '' } });
    await this.world.sleep(playedTimes.unpack_ms);
    if (failure === 'fatal') this.isAnswering = false;
    else if (failure !== 'early' && restarts) await this.restart();
    if (failure === 'late') this.lateFailures++;
    const Cause = failure ? 'dpkg: no space left\non \x1b[2Jdevice' : '';
    this.change({ LastInstall: { Package, State: failure ? 'failed' : 'done', Cause } });
  }
}

/** One `shoal upgrade --all` over played nodes. It goes on while the world runs. */
export class PlayedUpgrade {
  out = '';
  /** With the error that it ends with. */
  err = '';
  code: number | undefined;
  /** It is a terminal if `isTTY` is set. */
  readonly input: PassThrough & { isTTY?: boolean } = new PassThrough();
  pressCtrlC = () => {};
  /** As by kill -9. */
  isKilled = false;
  readonly means: UpgradeMeans;

  constructor(
    world: World,
    nodes: ReadonlyMap<string, PlayedNode>,
    ownID: string,
    managers: Pick<UpgradeMeans, 'overview' | 'record' | 'forget'>,
  ) {
    const clock = processClock(world, 1, () => !this.isKilled);
    const sleep = (delay_ms: number, cancel = new AbortController().signal) => pause(clock, delay_ms, cancel);
    const own = nodes.get(ownID)!;
    const reach = async (id = ownID) => {
      await sleep(2);
      if (!own.isAnswering) throw new CliError('cannot connect to the daemon');
      if (!nodes.get(id)!.isAnswering) throw daemonError('unavailable', 'connection refused');
      return nodes.get(id)!;
    };
    const finishThisNode = async () => {
      if (own.isNeverReady) throw new CliError('the new daemon runs, but is not ready');
    };
    let packed: Promise<string> | undefined;
    this.means = {
      clock,
      sleep,
      overview: () => reach().then(managers.overview),
      record: (run) => reach().then(() => managers.record(run)),
      forget: () => reach().then(managers.forget),
      ownDaemon: async () => ({ ...(await reach()).installation.Running!, Ready: !own.isNeverReady }),
      upgradeThisNode: async () => (await reach()).restart().then(finishThisNode),
      finishThisNode,
      describe: async (id) => (await reach(id)).installation,
      pack: () => (packed ??= sleep(playedTimes.pack_ms).then(() => sha256)),
      async send(id, cancel) {
        await sleep(playedTimes.send_ms, cancel);
        cancel.throwIfAborted();
        const node = await reach(id);
        node.received++;
        node.change({ HeldSHA256: sha256 });
      },
      async install(id, _sha256, { force }) {
        const node = await reach(id);
        if (node.installation.LastInstall?.State === 'running') throw daemonError('conflict');
        if (node.installation.HeldSHA256 !== sha256) throw daemonError('failed-precondition');
        void node.install(force);
      },
    };
  }

  /** Resolves when the command has ended; rejects for an error that is not meant for users. */
  async start(target: Partial<UpgradeTarget>, options: Partial<UpgradeAllOptions> = {}): Promise<void> {
    const sink = (name: 'out' | 'err') =>
      new Writable({
        write: (chunk, _encoding, done) => {
          this[name] += chunk;
          done();
        },
      });
    const onInterrupt = (call: () => void) => {
      this.pressCtrlC = call;
      return () => {};
    };
    try {
      await upgradeAllNodes(
        { out: sink('out'), err: sink('err'), input: this.input, onInterrupt },
        this.means,
        { ...newBuild, Kind: 'deb', Architecture: 'amd64', FeatureLevel: 4, ...target },
        {
          isDryRun: false,
          isConfirmed: false,
          isQuiet: false,
          format: '',
          force: false,
          timeout_ms: 30_000,
          ...options,
        },
      );
      this.code = 0;
    } catch (thrown) {
      if (!(thrown instanceof CliError)) throw thrown;
      this.err += `${thrown.message}\n`;
      this.code = thrown.exitCode;
    }
  }
}
