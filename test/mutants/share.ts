import { messageOf } from '../../src/model/errors.js';
import { firstSeed } from '../helpers/seeds.js';
import { allMutants } from '../simulation/hunts.js';
import { MutantRunner } from './runner.js';

/** So many that one takes about four minutes of CPU time. */
const shares = 8;
/** Neighbours stay together: the same seed often finds them, and then runs only once without a mutant. */
const neighbours = 5;

/** Declares a test for each mutant in one half of the share that TEST_SEED chooses. Each half has a file, and so a core. */
export function describeShare(half: 0 | 1): void {
  const share = firstSeed % shares;
  const mutants = allMutants.filter((_, at) => Math.floor(at / neighbours) % (2 * shares) === half * shares + share);

  describe(`deliberate bugs, share ${share} of ${shares}`, function () {
    this.timeout(0); // the runner has its own
    let runner: MutantRunner;
    before(() => {
      runner = new MutantRunner();
    });
    after(() => runner.close());

    for (const mutant of mutants) {
      it(`the tests of ${mutant.kind} find ${mutant.name}`, () =>
        runner.find(mutant).catch((error) => {
          throw new Error(
            `replay it: npm run simulate:mutants -- ${mutant.kind} "${mutant.name}"\n${messageOf(error)}`,
          );
        }));
    }
  });
}
