import { createHash } from 'node:crypto';

/** Choices that follow from a seed. */
export class Dice {
  #throws = 0;

  constructor(private readonly seed: number) {}

  below(limit: number): number {
    return (
      createHash('sha1')
        .update(`${this.seed} ${this.#throws++}`)
        .digest()
        .readUInt32BE() % limit
    );
  }

  chance(percent: number): boolean {
    return this.below(100) < percent;
  }

  one<T>(...choices: readonly T[]): T {
    return choices[this.below(choices.length)]!;
  }

  /** One to `most` different ones. */
  some<T>(choices: readonly T[], most = 3): T[] {
    return [...new Set(this.times(1, most, () => this.one(...choices)))];
  }

  times<T>(least: number, most: number, make: () => T): T[] {
    return Array.from({ length: least + this.below(most - least + 1) }, make);
  }
}
