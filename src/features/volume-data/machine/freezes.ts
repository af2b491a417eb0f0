import type { Clock } from '../../../model/async/clock.js';
import { SerialQueue } from '../../../model/async/serial-queue.js';
import { ShoalError } from '../../../model/errors.js';
import { ignoreStatuses } from '../../../worker/engine/engine-requests.js';
import type { Freeze } from '../../../worker/volumes/volume-machine.js';
import type { CopyVolumes } from './copy-volumes.js';
import type { EngineCalls } from './engine-calls.js';

interface Hold {
  /** Those that it keeps paused. */
  containers: Set<string>;
  hasExpired: boolean;
}

/** Pauses the containers that mount volumes. */
export class Freezes {
  readonly #holds = new Set<Hold>();
  readonly #queue = new SerialQueue();

  constructor(
    private readonly engine: EngineCalls,
    private readonly volumes: CopyVolumes,
    private readonly clock: Clock,
  ) {}

  async freeze(names: readonly string[], limit_ms: number): Promise<Freeze> {
    const hold: Hold = { containers: new Set(), hasExpired: false };
    const cancel = this.clock.after(limit_ms, () => {
      for (const other of this.#holds) other.hasExpired = true;
      for (const other of this.#holds) this.#release(other).catch(() => {});
    });
    const running = async () => (await this.volumes.users(names)).filter(({ isRunning }) => isRunning);
    try {
      await this.#queue.run(async () => {
        this.#holds.add(hold);
        for (const { id, isPaused } of await running()) {
          if (isPaused && !this.#isHeld(id)) continue;
          hold.containers.add(id);
          if (!isPaused) await this.engine.request('a pause', 'POST', `/containers/${id}/pause`);
        }
      });
    } catch (error) {
      cancel();
      await this.#release(hold);
      throw error;
    }
    return {
      thaw: async () => {
        cancel();
        const users = await running().finally(() => this.#release(hold));
        if (hold.hasExpired || users.some(({ isPaused }) => !isPaused))
          throw new ShoalError('conflict', `${names.join(', ')} may have been written to during the pause`);
      },
    };
  }

  #isHeld(id: string): boolean {
    return [...this.#holds].some(({ containers }) => containers.has(id));
  }

  #release(hold: Hold): Promise<void> {
    return this.#queue.run(async () => {
      if (!this.#holds.delete(hold)) return;
      for (const id of hold.containers) {
        if (this.#isHeld(id)) continue;
        await this.engine.request('an unpause', 'POST', `/containers/${id}/unpause`).catch(ignoreStatuses(404, 409));
      }
    });
  }
}
