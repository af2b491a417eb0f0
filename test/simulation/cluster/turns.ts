import { seededRandom } from '../../../src/model/random.js';
import type { Settings } from '../settings.js';
import { World } from '../world.js';

/**
 * The turns of the event loop, taken over for as long as a simulation runs: what asks for the next one gets it once no promise has
 * anything left to do, at a fraction of what real turns cost.
 */
class Turns {
  private readonly real = globalThis.setImmediate;
  private waiting: (() => void)[] = [];

  constructor() {
    const put = (call: (...values: unknown[]) => void, ...values: unknown[]) => {
      this.waiting.push(() => call(...values));
    };
    globalThis.setImmediate = put as unknown as typeof setImmediate;
  }

  /** Lets everything run that waits for no simulated time. */
  async settled(): Promise<void> {
    for (;;) {
      await new Promise<void>((resolve) => process.nextTick(resolve));
      if (this.waiting.length === 0) return;
      for (const call of this.waiting.splice(0)) call();
    }
  }

  giveBack(): void {
    globalThis.setImmediate = this.real;
  }
}

/** Gives a scenario the world of its seed, with simulated turns. */
export function inWorld<T>(simulate: (world: World, seed: number) => Promise<T>) {
  return async (seed: number, settings: Settings): Promise<T> => {
    // In a turn of the event loop of its own: what the caller's turn has left to do would come in between.
    await new Promise((resolve) => setTimeout(resolve, 1));
    const turns = new Turns();
    try {
      return await simulate(new World(seededRandom(seed), () => turns.settled(), settings), seed);
    } finally {
      turns.giveBack();
    }
  };
}
