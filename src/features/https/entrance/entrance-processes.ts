import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'winston';
import { Backoff } from '../../../model/async/backoff.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { restartWindow_ms } from '../../../model/node/restart-window.js';
import { packageRoot } from '../../../model/package-root.js';
import type { HttpRole } from '../../../model/types.js';
import { type EntranceIdentity, portsOfIdentity } from '../process/control-messages.js';
import { listeningFailure } from '../process/public-listeners.js';
import type { ProxyConfiguration } from '../proxy/configuration.js';
import { ControlledProcess, type ControlOptions } from './controlled-process.js';

export interface EntranceProcessesOptions extends Omit<ControlOptions, 'directory' | 'onEnd'> {
  /** Undefined: no process can run. */
  directory: string | undefined;
  /** How long a process serves without a daemon. */
  window_ms: number;
  log: Logger;
  onEnd(): void;
}

/** A process that was replaced keeps WebSockets and downloads for this long. */
const retirement_ms = 60 * 60_000;
/** A process that has lived this long is not one of a series of crashes. */
const stable_ms = 60_000;

/** The one process that accepts connections, and those that are retiring. Calls of `adopt`, `converge` and `end` must not overlap. */
export class EntranceProcesses {
  readonly all = new Set<ControlledProcess>();
  current: ControlledProcess | undefined;
  /** Why the process that is wanted does not run. */
  failure = '';
  readonly #backoff = new Backoff(250, 10_000);
  #startedAt_ms = 0;
  #nextStart_ms = Number.NEGATIVE_INFINITY;
  /** Those that have been told to end soon, because the node's role is no longer theirs. */
  readonly #dismissed = new WeakSet<ControlledProcess>();

  constructor(private readonly options: EntranceProcessesOptions) {}

  /** Takes over what a former daemon has left. Never rejects. */
  async adopt(): Promise<void> {
    for (const pid of this.#leftProcesses()) {
      const found = await ControlledProcess.adopt(pid, this.#control());
      if (found === undefined) continue;
      this.all.add(found);
      await this.#attempt(found.request({ kind: 'status' }));
      if (found.status.identity === null) await found.kill();
      else if (!found.status.isRetiring) this.current = found;
    }
  }

  /** Gives all processes the configuration, and has one that is as `wanted`; none if that is undefined. Never rejects. */
  async converge(wanted: EntranceIdentity | undefined, configuration: ProxyConfiguration): Promise<void> {
    const { Role: role } = configuration.settings;
    // One of the other role could do nothing with it. It keeps what it has, and its tasks count as draining.
    const takers = [...this.all].filter(
      ({ status }) => status.identity?.role === role || (role === 'off' && status.identity?.role === 'proxy'),
    );
    await Promise.all(takers.map((one) => this.#attempt(one.configure(configuration))));
    if (this.current?.status.isRetiring) this.current = undefined;
    if (wanted === undefined) {
      this.current = undefined;
      this.failure = '';
    } else if (await this.#isAsWanted(wanted)) this.failure = '';
    else if (this.options.clock.monotonic() >= this.#nextStart_ms) await this.#startSuccessor(wanted, configuration);
    await Promise.all([...this.all].map((one) => this.#attempt(this.#retireIfReplaced(one, role))));
  }

  /** Ends all, after `within_ms` at the latest, and removes their directory. */
  async end(within_ms: number): Promise<void> {
    const { clock, directory } = this.options;
    this.current = undefined;
    const ending = [...this.all].map(async (one) => {
      const cancel = clock.after(within_ms, () => void one.kill());
      await this.#attempt(one.request({ kind: 'retire', within_ms }));
      await one.closed;
      cancel();
    });
    await Promise.all(ending);
    if (directory !== undefined) rmSync(directory, { recursive: true, force: true });
  }

  async #isAsWanted(wanted: EntranceIdentity): Promise<boolean> {
    const { current } = this;
    if (current === undefined || !isDeepStrictEqual(current.status.identity, wanted)) return false;
    // Without root it cannot take a port that has become free. A successor can.
    for (const { port } of current.status.failedPorts.filter(({ port }) => portsOfIdentity(wanted).includes(port))) {
      if ((await listeningFailure(wanted.address, port)) === undefined) return false;
    }
    return true;
  }

  async #startSuccessor(identity: EntranceIdentity, configuration: ProxyConfiguration): Promise<void> {
    const { directory, window_ms, clock, log } = this.options;
    try {
      if (directory === undefined)
        throw new ShoalError('failed-precondition', 'the node has no tmpfs for its socket: mount one at /run');
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      const program = join(packageRoot(), 'dist', 'bundle', 'http-entrance.cjs');
      const flags =
        identity.role === 'proxy' ? ['--max-semi-space-size=16'] : ['--max-semi-space-size=4', '--v8-pool-size=1'];
      const successor = await ControlledProcess.spawn(
        [...flags, program, directory, String(window_ms)],
        this.#control(),
      );
      this.all.add(successor);
      const { current } = this;
      await successor.start(
        identity,
        configuration,
        current?.status.identity?.address === identity.address ? current : undefined,
      );
      if (!this.all.has(successor)) throw new ShoalError('unavailable', 'it has exited');
      this.current = successor;
      this.failure = '';
      this.#startedAt_ms = clock.monotonic();
      log.info('started the process of HTTP routes', { pid: successor.pid, role: identity.role });
    } catch (error) {
      this.failure = `the HTTP proxy process does not start: ${messageOf(error)}`;
      this.#nextStart_ms = clock.monotonic() + this.#backoff.next_ms();
    }
  }

  async #retireIfReplaced(one: ControlledProcess, role: HttpRole): Promise<void> {
    if (one === this.current || this.#dismissed.has(one)) return;
    const isDismissed = one.status.identity?.role !== role;
    if (isDismissed) this.#dismissed.add(one);
    else if (one.status.isRetiring) return;
    await one.request({ kind: 'retire', within_ms: isDismissed ? restartWindow_ms : retirement_ms });
  }

  #ended(one: ControlledProcess): void {
    const { clock, log, onEnd } = this.options;
    this.all.delete(one);
    if (one === this.current) {
      log.warn('the process of HTTP routes has ended unexpectedly', { pid: one.pid });
      this.current = undefined;
      this.failure = 'the HTTP proxy process exited unexpectedly and is being restarted';
      if (clock.monotonic() - this.#startedAt_ms > stable_ms) this.#backoff.reset();
      const delay_ms = this.#backoff.next_ms();
      this.#nextStart_ms = clock.monotonic() + (this.#backoff.failures === 1 ? 0 : delay_ms);
    }
    onEnd();
  }

  /** A process that fails at a request is gone afterwards, which `#ended` deals with. */
  async #attempt(request: Promise<void>): Promise<void> {
    await request.catch((error) =>
      this.options.log.info('lost a process of HTTP routes', { reason: messageOf(error) }),
    );
  }

  #control(): ControlOptions {
    return { ...this.options, directory: this.options.directory!, onEnd: (one) => this.#ended(one) };
  }

  #leftProcesses(): number[] {
    const { directory } = this.options;
    if (directory === undefined || !existsSync(directory)) return [];
    return readdirSync(directory).flatMap((name) =>
      /^[1-9]\d*\.control$/.test(name) ? Number.parseInt(name, 10) : [],
    );
  }
}
