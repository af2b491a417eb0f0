/**
 * The turns of the event loop, taken over for as long as a simulation runs: what asks for the next one gets it once no promise has
 * anything left to do, at a fraction of what real turns cost.
 */
export class Turns {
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

/** Runs a seed of the scenario with this name. What goes wrong is thrown, with the seed in the message. */
export async function runSeed<T>(scenario: string, seed: number, run: (turns: Turns) => Promise<T>): Promise<T> {
  // In a turn of the event loop of its own: what the caller's turn has left to do would come in between.
  await new Promise((resolve) => setTimeout(resolve, 1));
  const turns = new Turns();
  try {
    return await run(turns);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    // Reports cut long messages short, so the command comes before the details.
    const [summary, ...details] = reason.split('\n');
    const replay = `replay it: npm run simulate -- ${scenario} --seed ${seed}`;
    throw new Error(`seed ${seed}: ${summary}\n${[replay, ...details].join('\n')}`, {
      cause: error,
    });
  } finally {
    turns.giveBack();
  }
}
