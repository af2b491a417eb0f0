import type { Clock } from '../../../model/async/clock.js';
import { startDeadline } from '../../../model/async/stall-tolerant-clock.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import type { ProgramContainers, RunningProgram } from '../../../worker/helper-containers/program-containers.js';
import type { SwapAnswer, SwapRequest } from './swap-folders.js';

/** It flushes a few folders, perhaps on a disk that has much else to write. */
const swapTimeout_ms = 300_000;

/** The container of swap-program.ts. It starts with the first need. */
export class SwapContainer {
  #running: Promise<RunningProgram> | undefined;

  /** `folder`: the engine's folder of volumes. */
  constructor(
    private readonly containers: ProgramContainers,
    private readonly clock: Clock,
    private readonly name: string,
    private readonly folder: string,
  ) {}

  /** A failure is left to `ask`, which tries again. */
  startEarly(): void {
    this.#running = this.#start();
    this.#running.catch(() => {});
  }

  /** Throws nothing but `unavailable`: folders may have been renamed, now or by an earlier call. */
  async ask(request: SwapRequest): Promise<SwapAnswer> {
    const known = await this.#running?.catch(() => undefined);
    if (known === undefined || known.channel.destroyed || known.channel.readableEnded) this.#running = this.#start();
    const { channel, stop } = await this.#running!.catch(undecided);
    const silence = `the volume directories were not renamed within ${swapTimeout_ms / 1000} s`;
    const cancel = startDeadline(this.clock, swapTimeout_ms, () =>
      channel.destroy(new ShoalError('unavailable', silence)),
    );
    try {
      channel.write(`${JSON.stringify(request)}\n`);
      let text = '';
      for await (const part of channel.iterator({ destroyOnReturn: false })) {
        text += part;
        if (text.endsWith('\n')) return JSON.parse(text);
      }
      throw new ShoalError('unavailable', 'the container that renames volume directories was stopped');
    } catch (error) {
      await stop().catch(undecided);
      return undecided(error);
    } finally {
      cancel();
    }
  }

  close(): void {
    this.#running?.then(
      ({ channel }) => channel.destroy(),
      () => {},
    );
  }

  async #start(): Promise<RunningProgram> {
    const running = await this.containers.start({
      name: this.name,
      program: 'volume-swap',
      args: ['/volumes'],
      capabilities: ['CHOWN', 'DAC_OVERRIDE'],
      mounts: [{ Type: 'bind', Source: this.folder, Target: '/volumes' }],
      actsAsHost: true,
    });
    running.channel.setEncoding('utf8').read(0); // so that its end is noticed while it waits
    return running;
  }
}

export function undecided(cause: unknown): never {
  throw new ShoalError('unavailable', messageOf(cause), { cause });
}
