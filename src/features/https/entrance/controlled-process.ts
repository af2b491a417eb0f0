import { spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../../model/async/clock.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { configurationChange } from '../process/configuration-change.js';
import {
  type ControlReport,
  type ControlRequest,
  controlSocketOf,
  type EntranceIdentity,
  handoverSocketOf,
  type ProcessStatus,
  readControlLines,
  writeControlLine,
} from '../process/control-messages.js';
import type { ProxyConfiguration } from '../proxy/configuration.js';
import { checkedReport } from './checked-report.js';

export interface ControlOptions {
  directory: string;
  clock: Clock;
  /** A process that takes longer to start or to answer is killed. */
  answer_ms: number;
  onReport(report: ControlReport): void;
  onEnd(ended: ControlledProcess): void;
}

const report_characters_max = 16 * 2 ** 20;
const poll_ms = 10;

/** The daemon's connection to one process of the entrance. It lasts as long as the process, unless the daemon releases it. */
export class ControlledProcess {
  status: ProcessStatus = { identity: null, isRetiring: false, failedPorts: [], drainingTasks: [] };
  /** What this daemon has sent to it. */
  configuration: ProxyConfiguration | undefined;
  /** Resolves when the process has ended or is released. */
  readonly closed: Promise<void>;
  readonly #awaited = new Map<number, (report: ControlReport) => void>();
  #requests = 0;
  #isReleased = false;

  private constructor(
    /** From the name of its socket, which it chose before it read anything from a client. */
    readonly pid: number,
    private readonly socket: Socket,
    private readonly options: ControlOptions,
  ) {
    readControlLines(socket, report_characters_max, (message) => {
      const report = checkedReport(message);
      this.status = report.status ?? this.status;
      options.onReport(report);
      if (report.answers !== undefined) this.#awaited.get(report.answers)?.(report);
    });
    this.closed = new Promise((resolve) => {
      socket.once('close', () => {
        if (!this.#isReleased) {
          // Closed by this side, for a report that made no sense: it must not go on without control.
          if (!socket.readableEnded && socket.errored === null) killProcess(pid);
          removeSockets(options.directory, pid);
          options.onEnd(this);
        }
        for (const answer of this.#awaited.values()) answer({ error: 'it has exited' });
        resolve();
      });
    });
  }

  /** Connects to a process that a former daemon has left; undefined if it has ended. */
  static async adopt(pid: number, options: ControlOptions): Promise<ControlledProcess | undefined> {
    const socket = await connectTo(controlSocketOf(options.directory, pid));
    if (socket !== undefined) return new ControlledProcess(pid, socket, options);
    removeSockets(options.directory, pid);
    return undefined;
  }

  /** Runs the program, which then waits for `start`. */
  static async spawn(command: readonly string[], options: ControlOptions): Promise<ControlledProcess> {
    const { directory, clock, answer_ms } = options;
    // In a session of its own, which no signal for the daemon's group reaches.
    const child = spawn(process.execPath, command, { detached: true, stdio: 'ignore', env: {}, cwd: '/' });
    let failure: string | undefined;
    child.on('error', (error) => (failure = messageOf(error)));
    child.on('exit', (code, signal) => (failure = `it has exited with ${signal ?? `status ${code}`}`));
    child.unref();
    const end_ms = clock.monotonic() + answer_ms;
    while (failure === undefined && clock.monotonic() < end_ms) {
      await sleep(poll_ms);
      const socket = child.pid === undefined ? undefined : await connectTo(controlSocketOf(directory, child.pid));
      if (socket !== undefined) return new ControlledProcess(child.pid!, socket, options);
    }
    child.kill('SIGKILL');
    throw new ShoalError('unavailable', failure ?? `it has not responded within ${answer_ms / 1000} s`);
  }

  async start(
    identity: EntranceIdentity,
    configuration: ProxyConfiguration,
    predecessor: ControlledProcess | undefined,
  ): Promise<void> {
    this.configuration = configuration;
    await this.request({
      kind: 'start',
      identity,
      predecessor: predecessor?.pid,
      change: configurationChange(undefined, configuration)!,
    });
  }

  /** Sends what has changed, if anything. */
  async configure(configuration: ProxyConfiguration): Promise<void> {
    const change = configurationChange(this.configuration, configuration);
    if (change !== undefined) await this.request({ kind: 'configure', change });
    this.configuration = configuration;
  }

  /** Rejects if the process fails at it or does not answer. It is killed then, since nobody knows where it sends requests. */
  async request(request: ControlRequest): Promise<void> {
    if (this.socket.destroyed) throw new ShoalError('unavailable', 'it has exited');
    const { clock, answer_ms } = this.options;
    const number = ++this.#requests;
    const { promise: answer, resolve } = Promise.withResolvers<ControlReport>();
    this.#awaited.set(number, resolve);
    const cancelTimer = clock.after(answer_ms, () =>
      resolve({ error: `it has not responded within ${answer_ms / 1000} s` }),
    );
    writeControlLine(this.socket, { ...request, number });
    const { error } = await answer;
    cancelTimer();
    this.#awaited.delete(number);
    if (error === undefined) return;
    await this.kill();
    throw new ShoalError('unavailable', error);
  }

  kill(): Promise<void> {
    this.socket.destroy();
    return this.closed;
  }

  /** Leaves it running, for the next daemon. */
  release(): void {
    this.#isReleased = true;
    this.socket.destroy();
  }
}

function connectTo(path: string): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket: Socket = connect(path, () => resolve(socket));
    socket.on('error', () => resolve(undefined));
  });
}

function killProcess(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has just ended, or the daemon lacks CAP_KILL. Without a daemon it ends by itself.
  }
}

/** The process itself has no right to. */
function removeSockets(directory: string, pid: number): void {
  for (const path of [controlSocketOf(directory, pid), handoverSocketOf(directory, pid)]) rmSync(path, { force: true });
}
