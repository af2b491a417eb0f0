// The only two variables that change what randomised tests try. Without them every run tries the same cases.

function positiveInteger(name: string): number {
  const text = process.env[name] || '1';
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new Error(`${name}=${text}: expected a whole number from 1 to 999999999`);
  return Number(text);
}

/** The seed of a randomised test, or the first of its seeds. */
export const firstSeed = positiveInteger('TEST_SEED');

const scale = positiveInteger('TEST_SCALE');

/** How many seeds, rounds or generated cases a test runs: `count` times TEST_SCALE. */
export const scaled = (count: number): number => count * scale;

/** Whether the rare and slow cases of a file run too, as in `npm run test:full`. */
export const hasAllCases = scale > 1;

/** `it` for such cases. */
export const itInFull = (title: string, test: Mocha.AsyncFunc) => hasAllCases && it(title, test);
