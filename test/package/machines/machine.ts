import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createHostNetwork, removeHostNetwork } from '../../../src/lab/bridge.js';
import type { HostConditions } from '../../../src/lab/conditions.js';
import type { HostLayout } from '../../../src/lab/layout.js';
import {
  childProcesses,
  identifyProcess,
  isProcessAlive,
  type ProcessIdentity,
  signalProcess,
} from '../../../src/lab/processes.js';
import { type CommandOutput, run, startDetached, tryRun } from '../../../src/lab/run.js';
import { eventually } from '../../helpers/eventually.js';
import { cgroupCleanupScript, switchRootScript, unshareScript } from './boot-scripts.js';

const boot_ms_max = 120_000;
const shutdown_ms_max = 90_000;
const end_ms_max = 30_000;

/** A Debian machine with systemd as process 1, in namespaces of its own. Its disk is a layer above a tree that stays as it is. */
export class Machine {
  private process: ProcessIdentity | undefined;

  constructor(
    private readonly layout: HostLayout,
    private readonly tree: string,
    /** For its boot, and for every command that runs in it. */
    private readonly commandPrefix: readonly string[] = [],
    private readonly network: HostConditions = {},
  ) {}

  get name(): string {
    return this.layout.name;
  }
  get address(): string {
    return this.layout.address;
  }

  /** Resolves once all of its services have been started. */
  async start(): Promise<void> {
    const { directory, namespaceFile } = this.layout;
    mkdirSync(directory, { recursive: true });
    await createHostNetwork(this.layout, this.network);
    const second = join(directory, 'switch-root.sh');
    writeFileSync(second, switchRootScript(this.layout, this.tree));
    const first = join(directory, 'unshare.sh');
    writeFileSync(first, unshareScript(this.layout, second));
    const namespaces = ['--mount', '--pid', '--uts', '--ipc', '--fork', '--kill-child', '--mount-proc'];
    const command = [`--net=${namespaceFile}`, 'unshare', ...namespaces, '/bin/sh', first];
    this.process = identifyProcess(startDetached(...this.nsenter(command), this.log));
    let state = 'starting';
    const hasBooted = async () => {
      if (!isProcessAlive(this.process)) state = 'ended';
      else if (this.init !== undefined) state = (await this.tryRun('systemctl', 'is-system-running')).stdout.trim();
      return ['ended', 'running', 'degraded'].includes(state); // `degraded`: a service has failed
    };
    await eventually(hasBooted, 'the boot', boot_ms_max).catch((error) => {
      state += `; ${error.message}`;
    });
    if (state === 'running') return;
    const { stdout } = await this.tryRun('systemctl', '--no-pager', '--failed', 'list-jobs');
    throw new Error(
      `${this.name} does not start (${state}): ${readFileSync(this.log, 'utf8').slice(-2000)}\n${stdout}`,
    );
  }

  /** Shuts the machine down as its operator does, and starts it again. */
  async restart(): Promise<void> {
    await this.tryRun('systemctl', 'reboot');
    await eventually(() => !isProcessAlive(this.process), `the shutdown of ${this.name}`, shutdown_ms_max);
    await this.start();
  }

  /** Ends all of its processes, and removes its network and its disk. */
  async remove(): Promise<void> {
    const init = identifyProcess(this.init ?? -1);
    signalProcess(init, 'SIGKILL');
    signalProcess(this.process, 'SIGKILL');
    try {
      const hasEnded = () => !isProcessAlive(init) && !isProcessAlive(this.process);
      await eventually(hasEnded, `the end of ${this.name} (process ${init?.pid})`, end_ms_max);
    } finally {
      await removeHostNetwork(this.layout, this.network);
      await tryRun('unshare', ['--mount', '/bin/sh', '-c', cgroupCleanupScript(this.layout)]);
    }
    rmSync(this.layout.directory, { recursive: true, force: true });
  }

  /** The path of one of its files, as this process sees it. */
  path(path: string): string {
    return `/proc/${this.init}/root${path}`;
  }

  tryRun(...command: string[]): Promise<CommandOutput> {
    return tryRun(...this.nsenter(this.enter(command)));
  }

  /** Returns the command's output. Throws its error output when it fails. */
  run(...command: string[]): Promise<string> {
    return run(...this.nsenter(this.enter(command)));
  }

  /** Runs a line of a shell, as an operator types it. */
  shell(line: string): Promise<string> {
    return this.run('bash', '-c', line);
  }

  private nsenter(args: readonly string[]): [program: string, args: string[]] {
    const [program = '', ...rest] = [...this.commandPrefix, 'nsenter', ...args];
    return [program, rest];
  }

  private enter(command: readonly string[]): string[] {
    if (this.init === undefined) throw new Error(`${this.name} is down`);
    const environment = [
      'HOME=/root',
      'LC_ALL=C.UTF-8',
      'SHOAL_ACME_DIRECTORY=off',
      'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
    ];
    return [
      '-t',
      String(this.init),
      '-m',
      '-n',
      '-p',
      '-u',
      '-i',
      '-C',
      '--',
      '/usr/bin/env',
      '-i',
      ...environment,
      ...command,
    ];
  }

  /** Process 1 of the machine. */
  private get init(): number | undefined {
    return isProcessAlive(this.process) ? childProcesses(this.process.pid)[0] : undefined;
  }

  private get log(): string {
    return join(this.layout.directory, 'console.log');
  }
}
