import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ShoalError } from '../../model/errors.js';
import { tryReadFile } from '../../model/optional-file.js';
import { tryParseJSON } from '../../model/text.js';
import { protectionLabel } from '../../model/volume/copies.js';
import { answersPing } from '../http.js';
import type { HostLayout } from '../layout.js';
import { findProcess, identifyProcess, isProcessAlive, type ProcessIdentity, signalProcess } from '../processes.js';
import { type CommandOutput, runInteractive, startDetached, tryRun, waitFor } from '../run.js';
import { BaseHost } from './base-host.js';
import { daemonCommand } from './daemon-command.js';
import type { Host, HostOptions } from './host.js';

const boot_ms_max = 60_000;
const end_ms_max = 30_000;

/**
 * A host that does not require root: a daemon on its own loopback address that shares an engine with the others. Containers are
 * labelled with the node ID, so daemons ignore those of other nodes.
 */
export class SharedEngineHost extends BaseHost implements Host {
  constructor(
    layout: HostLayout,
    readonly engineSocket: string,
    options: HostOptions,
  ) {
    super(layout, options);
  }

  get address() {
    return `127.0.0.${10 + this.layout.index}`; // all of 127/8 is loopback on Linux
  }

  async start(): Promise<void> {
    await this.startDaemon();
  }

  async startDaemon(): Promise<void> {
    if (this.isUp() || this.options.daemonFlags === undefined) return;
    mkdirSync(this.layout.directory, { recursive: true });
    const [program, ...args] = daemonCommand(
      {
        stateDirectory: this.layout.stateDirectory,
        apiSocket: this.apiSocket,
        engineSocket: this.engineSocket,
        address: this.address,
        sharesNetwork: true,
      },
      ['--hostname', this.name, ...this.options.daemonFlags],
    ) as [string, ...string[]];
    const identity = identifyProcess(startDetached(program, args, this.daemonLog));
    if (identity !== undefined) this.saveProcess(identity);
    const ready = await waitFor(
      async () => (this.isUp() ? (await answersPing(this.apiSocket)) || undefined : false),
      boot_ms_max,
    );
    if (!ready) throw new ShoalError('internal', `the daemon of ${this.name} did not start; see ${this.daemonLog}`);
  }

  async signalDaemon(name: NodeJS.Signals): Promise<void> {
    const identity = this.savedProcess();
    signalProcess(identity, name);
    if (name === 'SIGSTOP' || name === 'SIGCONT') return;
    if (!(await waitFor(() => !isProcessAlive(identity) || undefined, end_ms_max))) {
      throw new ShoalError('internal', `the daemon of ${this.name} did not exit after ${name}`);
    }
  }

  /** Kills only the daemon: containers belong to the shared engine. */
  async crash(): Promise<void> {
    await this.signalDaemon('SIGKILL');
    rmSync(this.apiSocket, { force: true });
  }

  /** Also removes the node's containers from the shared engine. */
  async stop(): Promise<void> {
    await this.signalDaemon('SIGTERM').catch(() => this.signalDaemon('SIGKILL'));
    await removeNodeContainers(this.layout.stateDirectory, this.engineSocket);
  }

  partition(): Promise<void> {
    return Promise.reject(this.unsupported('partition'));
  }
  heal(): Promise<void> {
    return Promise.reject(this.unsupported('heal'));
  }
  setDelay(): Promise<void> {
    return Promise.reject(this.unsupported('delay'));
  }
  readonly engine = undefined;
  replaceEngine(): Promise<void> {
    return Promise.reject(this.unsupported('engine'));
  }
  readonly installation = undefined;
  install(): Promise<void> {
    return Promise.reject(this.unsupported('install'));
  }
  readonly hasOwnClock = false;
  setClock(): void {
    throw this.unsupported('clock');
  }
  private unsupported(what: string): ShoalError {
    return new ShoalError(
      'not-supported',
      `${what}: not supported with --shared-engine, where all hosts are on the loopback interface`,
    );
  }

  exec(command: readonly string[]): Promise<CommandOutput> {
    const [program = 'true', ...args] = command;
    return tryRun(program, args);
  }

  execInteractive(command: readonly string[]): Promise<number> {
    return runInteractive(command);
  }

  async isDaemonUp(): Promise<boolean> {
    return this.isUp();
  }

  /** After `shoal upgrade` the daemon's process is another one than was saved. */
  protected override savedProcess(): ProcessIdentity | undefined {
    const saved = super.savedProcess();
    if (saved === undefined || isProcessAlive(saved)) return saved;
    const successor = findProcess(['daemon', '--state-dir', this.layout.stateDirectory]);
    if (successor !== undefined) this.saveProcess(successor);
    return successor ?? saved;
  }
}

const nodeLabel = 'com.docker.swarm.node.id';

/** Removes the containers of a node from the shared engine, if both exist. */
export async function removeNodeContainers(stateDirectory: string, engineSocket: string): Promise<void> {
  const nodeID = readNodeID(stateDirectory);
  if (nodeID === undefined) return;
  const docker = (...args: string[]) => tryRun('docker', ['-H', `unix://${engineSocket}`, ...args]);
  for (const label of [protectionLabel, nodeLabel]) {
    const { stdout } = await docker('ps', '-aq', '--filter', `label=${label}=${nodeID}`);
    const ids = stdout.split('\n').filter(Boolean);
    if (ids.length > 0) await docker('rm', '--force', '--volumes', ...ids);
  }
}

function readNodeID(stateDirectory: string): string | undefined {
  const { nodeID } = (tryParseJSON(tryReadFile(join(stateDirectory, 'node.json'))) ?? {}) as { nodeID?: unknown };
  return typeof nodeID === 'string' ? nodeID : undefined;
}
