import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ShoalError } from '../../model/errors.js';
import { packageRoot } from '../../model/package-root.js';
import { quoteShellCommand, quoteShellWord } from '../../model/shell-words.js';
import { createHostNetwork, removeHostNetwork, setHostLink } from '../bridge.js';
import { faketimeEnvironment } from '../conditions.js';
import { setHostDelay } from '../delay.js';
import { installEngine } from '../engines/install.js';
import { answersPing } from '../http.js';
import { childProcesses, findProcess, identifyProcess, isProcessAlive, signalProcess } from '../processes.js';
import { type CommandOutput, run, runInteractive, startDetached, tryRun, waitFor } from '../run.js';
import { BaseHost } from './base-host.js';
import { daemonCommand } from './daemon-command.js';
import type { Host } from './host.js';
import { HostDisk } from './host-disk.js';
import { cgroupCleanScript, engineCommand, initScript, thawScript } from './init-script.js';
import { keeperScript, usesKeeper } from './keeper-script.js';
import { memoryLimitScript } from './memory-limit.js';
import { machinePathOnHost } from './private-directories.js';

const boot_ms_max = 60_000; // several engines may start at once on few CPUs
const end_ms_max = 30_000;
const engineStop_ms_max = 60_000; // dockerd gives containers 15 s, or longer if one asks for it
const daemonPidFile = '/run/shoal.pid'; // in the host's own /run

const runWithOwnMounts = (script: string) => tryRun('unshare', ['--mount', '/bin/sh', '-c', script]);

/** A host made of Linux namespaces, with its own Docker Engine. */
export class NamespaceHost extends BaseHost implements Host {
  private readonly disk = this.options.disks ? new HostDisk(this.layout) : undefined;

  get address() {
    return this.layout.address;
  }
  get engineSocket() {
    return this.layout.engineSocket;
  }

  async start(): Promise<void> {
    if (!this.isUp()) {
      mkdirSync(this.layout.dataDirectory, { recursive: true });
      rmSync(this.engineSocket, { force: true });
      await this.disk?.prepare();
      await createHostNetwork(this.layout, this.options);
      const script = join(this.layout.directory, 'init.sh');
      const beforeEngine = `${this.disk?.mountScript ?? ''}\n${this.keeperScript}`;
      writeFileSync(script, initScript(this.layout, this.options, this.engine, beforeEngine));
      const pid = startDetached(
        'nsenter',
        [
          `--net=${this.layout.namespaceFile}`,
          'unshare',
          '--mount',
          '--pid',
          '--uts',
          '--ipc',
          '--fork',
          '--kill-child',
          '--mount-proc',
          '--propagation',
          'private',
          '/bin/sh',
          script,
        ],
        join(this.layout.directory, 'init.log'),
      );
      const identity = identifyProcess(pid);
      if (identity === undefined) throw this.bootFailure('init.log');
      this.saveProcess(identity);
      await this.waitForEngine();
      await this.mountInstallation();
    } else if (!(await answersPing(this.engineSocket))) {
      // The host is up, but the engine was killed or hangs.
      await this.killEngine();
      await this.startEngine();
    }
    if (this.options.daemonFlags !== undefined) await this.startDaemon();
  }

  private async waitForEngine(): Promise<void> {
    const ready = await waitFor(async () => {
      if (!this.isUp()) return false;
      return (await answersPing(this.engineSocket)) || undefined;
    }, boot_ms_max);
    if (ready === undefined) throw this.bootFailure('dockerd.log');
    if (!ready) throw this.bootFailure('init.log');
  }

  private bootFailure(logName: string, reason = ''): ShoalError {
    const log = join(this.layout.directory, logName);
    const tail = existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(-6).join('\n') : '';
    return new ShoalError(
      'internal',
      `${this.name} did not start${reason && `: ${reason}`}; last lines of ${log}:\n${tail}`,
    );
  }

  crash(): Promise<void> {
    return this.powerOff({ losesWrites: true });
  }

  private async powerOff({ losesWrites }: { losesWrites: boolean }): Promise<void> {
    const unshareProcess = this.savedProcess();
    const initProcess = unshareProcess && identifyProcess(this.initPid() ?? -1);
    // A machine without power closes no connections, which the kernel does for killed processes.
    if (this.isUp()) await setHostLink(this.layout, false).catch(() => {});
    if (losesWrites && initProcess) await this.disk?.dropUnflushedWrites(`/proc/${initProcess.pid}/root`);
    signalProcess(initProcess, 'SIGKILL');
    signalProcess(unshareProcess, 'SIGKILL');
    const hasExited = await waitFor(async () => {
      if (!isProcessAlive(initProcess) && !isProcessAlive(unshareProcess)) return true;
      await runWithOwnMounts(thawScript(this.layout)); // each time: a pause may be under way
      return undefined;
    }, end_ms_max);
    if (!hasExited) throw new ShoalError('internal', `${this.name} (process ${unshareProcess?.pid}) did not exit`);
    this.removeSavedProcess();
    rmSync(this.engineSocket, { force: true });
    rmSync(this.apiSocket, { force: true });
    await removeHostNetwork(this.layout, this.options);
    await runWithOwnMounts(cgroupCleanScript(this.layout));
  }

  async stop(): Promise<void> {
    if (this.isUp()) await this.signalDaemon('SIGTERM').catch(() => {}); // powerOff() ends what remains
    await this.powerOff({ losesWrites: false }).finally(() => this.setDelay(0));
  }

  async startDaemon(): Promise<void> {
    if (this.options.daemonFlags === undefined || (await this.isDaemonUp())) return;
    const command = quoteShellCommand([
      ...this.clockEnvironment(),
      ...daemonCommand(
        {
          installation: this.installationOnHost,
          stateDirectory: this.layout.stateDirectory,
          apiSocket: this.apiSocket,
          engineSocket: this.engineSocket,
          address: this.detectsAddress ? undefined : this.address,
          sharesNetwork: false,
        },
        this.options.daemonFlags,
      ),
    ]);
    const limitMemory = memoryLimitScript(this.layout, this.options.daemonMemory_bytes);
    await this.runInHost([
      'sh',
      '-c',
      `${this.keeperScript}\n${limitMemory}\nsetsid ${command} </dev/null >>${quoteShellCommand([this.daemonLog])} 2>&1 & echo $! >${daemonPidFile}`,
    ]);
    const ready = await waitFor(async () => {
      if (!(await this.isDaemonUp())) return false;
      return (await answersPing(this.apiSocket)) || undefined;
    }, boot_ms_max);
    if (ready) return;
    throw this.bootFailure('shoal.log', `its daemon ${(await this.isDaemonUp()) ? 'does not respond' : 'exited'}`);
  }

  private get keeperScript(): string {
    return this.options.daemonFlags === undefined ? '' : keeperScript(this.layout, this.installation);
  }

  /** Whether the daemon detects the host's only address itself. */
  private get detectsAddress(): boolean {
    const { uplink, addresses = [] } = this.options;
    return uplink !== undefined && addresses.length === 0;
  }

  get hasOwnClock(): boolean {
    return existsSync(this.layout.clockFile);
  }

  setClock(offset: string): void {
    mkdirSync(this.layout.directory, { recursive: true });
    writeFileSync(this.layout.clockFile, `${offset}\n`);
  }

  /** Command prefix that gives the daemon its own clock. */
  private clockEnvironment(): string[] {
    const { clockFile } = this.layout;
    if (!this.hasOwnClock) {
      if (this.options.clock === undefined) return [];
      this.setClock(this.options.clock);
    }
    return ['env', ...Object.entries(faketimeEnvironment(clockFile)).map(([name, value]) => `${name}=${value}`)];
  }

  async signalDaemon(name: NodeJS.Signals): Promise<void> {
    await this.exec(['sh', '-c', `${this.findDaemon}; kill -s ${name.slice('SIG'.length)} "$p"`]);
    if (name === 'SIGSTOP' || name === 'SIGCONT') return;
    const ended = await waitFor(async () => !(await this.isDaemonUp()) || undefined, end_ms_max);
    if (!ended) throw new ShoalError('internal', `the daemon of ${this.name} did not exit after ${name}`);
  }

  /** Kills engine and containerd; containers keep running. */
  async killEngine(): Promise<void> {
    await this.exec([
      'sh',
      '-c',
      'for p in /proc/[0-9]*; do case "$(cat $p/comm 2>/dev/null)" in dockerd|containerd) kill -9 "$(basename $p)";; esac; done; rm -f /run/docker.pid',
    ]);
    await waitFor(async () => !(await answersPing(this.engineSocket)) || undefined, end_ms_max);
  }

  async startEngine(): Promise<void> {
    const command = quoteShellCommand(engineCommand(this.layout, this.options, this.engine));
    await this.runInHost([
      'sh',
      '-c',
      `rm -f /run/docker.pid; setsid ${command} </dev/null >>${quoteShellCommand([this.layout.engineLog])} 2>&1 &`,
    ]);
    await this.waitForEngine();
  }

  get engine(): string | undefined {
    const { engineFile } = this.layout;
    return existsSync(engineFile) ? readFileSync(engineFile, 'utf8') : this.options.engine;
  }

  async replaceEngine(engine: string): Promise<void> {
    await installEngine(engine);
    if (this.isUp()) await this.stopEngine();
    writeFileSync(this.layout.engineFile, engine);
    if (this.isUp()) await this.startEngine();
  }

  /** Stops the engine as a service manager does. Containers stop too, unless it runs with `--live-restore`. */
  async stopEngine(): Promise<void> {
    const signal = (name: string) => this.exec(['sh', '-c', `kill -s ${name} "$(cat /run/docker.pid)"`]);
    await signal('TERM');
    const ended = await waitFor(async () => (await signal('0')).code !== 0 || undefined, engineStop_ms_max);
    if (!ended)
      throw new ShoalError('internal', `the engine of ${this.name} did not stop; see ${this.layout.engineLog}`);
  }

  get installation(): string | undefined {
    const { installationFile } = this.layout;
    return existsSync(installationFile) ? readFileSync(installationFile, 'utf8') : this.options.installation;
  }

  private get installationOnHost() {
    const { installation: folder } = this;
    return folder === undefined ? undefined : { folder, path: this.layout.installationPath };
  }

  async install(folder: string): Promise<void> {
    writeFileSync(this.layout.installationFile, folder);
    if (!this.isUp()) return;
    await this.mountInstallation();
    // `shoal upgrade` must find the keeper. One that is not needed any more goes with the next daemon's start.
    if (usesKeeper(folder)) await this.runInHost(['sh', '-c', this.keeperScript]);
  }

  /** The path stays the same, as with a package: a running daemon that reads a file of its own gets the new one. */
  private async mountInstallation(): Promise<void> {
    if (this.installation === undefined) return;
    const { installationPath } = this.layout;
    mkdirSync(installationPath, { recursive: true });
    const [from, path] = [machinePathOnHost(this.installation), installationPath].map(quoteShellWord);
    // Private: / is shared, and would propagate the next mount to below this one.
    const mount = `mount -o bind,ro ${from} ${path} && mount --make-private ${path}`;
    await this.runInHost(['sh', '-c', `if mountpoint -q ${path}; then umount -l ${path}; fi; ${mount}`]);
  }

  async partition(): Promise<void> {
    await setHostLink(this.layout, false);
  }

  async heal(): Promise<void> {
    await setHostLink(this.layout, true);
  }

  setDelay(delay_ms: number): Promise<void> {
    return setHostDelay(this.layout, delay_ms);
  }

  async exec(command: readonly string[]): Promise<CommandOutput> {
    return tryRun('nsenter', this.nsenterArguments(command), { env: this.environment });
  }

  execInteractive(command: readonly string[]): Promise<number> {
    return runInteractive(['nsenter', ...this.nsenterArguments(command)], this.environment);
  }

  /** On a host, `shoal` is the installed one and speaks to the host's daemon. */
  private get environment(): NodeJS.ProcessEnv {
    const bin = join(this.installationOnHost?.path ?? packageRoot(), 'bin');
    return { PATH: `${bin}:${process.env.PATH}`, SHOAL_HOST: `unix://${this.apiSocket}` };
  }

  async isDaemonUp(): Promise<boolean> {
    const init = this.initPid();
    if (init === undefined) return false;
    // Read through the host's own root instead of by a program there: callers ask every few milliseconds.
    const root = `/proc/${init}/root`;
    try {
      const pid = Number(readFileSync(`${root}${daemonPidFile}`, 'utf8'));
      // The command line is empty for a moment while the daemon replaces the shell that starts it.
      const isSaved = /daemon|^$/.test(readFileSync(`${root}/proc/${pid}/cmdline`, 'latin1'));
      if (isSaved && identifyProcess(pid, `${root}/proc`)) return true;
    } catch {} // that process has ended
    return findProcess(['daemon', '--state-dir', this.layout.stateDirectory], `${root}/proc`) !== undefined;
  }

  /** Sets `$p` to the daemon's process ID on the host. After `shoal upgrade` it is another one than was saved. */
  private get findDaemon(): string {
    const pattern = quoteShellWord(`-e${this.layout.stateDirectory}`);
    const search = `grep -lzxF ${pattern} /proc/[0-9]*/cmdline 2>/dev/null | head -n 1 | cut -d / -f 3`;
    return `p=$(cat ${daemonPidFile}); grep -qa daemon "/proc/$p/cmdline" 2>/dev/null || p=$(${search})`;
  }

  private runInHost(command: readonly string[]): Promise<string> {
    return run('nsenter', this.nsenterArguments(command));
  }

  private nsenterArguments(command: readonly string[]): string[] {
    const init = this.initPid();
    if (init === undefined)
      throw new ShoalError('unavailable', `${this.name} is down; start it with \`shoal lab start ${this.name}\``);
    return ['-t', String(init), '-m', '-n', '-p', '-u', '-i', '--', ...command];
  }

  /** The process ID of the host's init process. */
  private initPid(): number | undefined {
    const outer = this.savedProcess();
    return isProcessAlive(outer) ? childProcesses(outer.pid)[0] : undefined;
  }
}
