import assert from 'node:assert/strict';
import { allMutants } from '../simulation/hunts.js';
import { MutantRunner } from './runner.js';

const real = { ...allMutants.find(({ name }) => name === 'a vote for a candidate whose log is behind')!, seeds: 1 };
/** Runs this code in the place of the real mutant. */
const inserting = (code: string) => ({ ...real, replace: `${code}; ${real.find}` });

describe('the runner of mutants', () => {
  let runner: MutantRunner;
  before(() => {
    runner = new MutantRunner();
  });
  after(() => runner.close());

  for (const [check, unitTest] of [
    ['seed', undefined],
    ['unit test', 'unit/raft/dissertation-log.test.js'],
  ]) {
    const find = (code: string) => runner.find({ ...inserting(code), unitTest });

    it(`reports a mutant that survives its ${check}`, () => assert.rejects(find(''), /survives/));

    it(`does not count a ${check} that cannot load the mutant`, () =>
      assert.rejects(find(')'), /crashes.*SyntaxError/s));

    it(`does not count a ${check} that fails without the mutant too`, () =>
      runner.withMutant(inserting('throw new Error("broken")'), () =>
        assert.rejects(find(''), /fails without the mutant too/),
      ));
  }

  it('does not count a mutant that uses a name which is gone', () =>
    assert.rejects(runner.find(inserting('renamed')), /in no check.*renamed is not defined/));

  it('does not count a hang', async () => {
    const impatient = new MutantRunner(500);
    await assert.rejects(impatient.find(inserting('for (;;)')), /hangs/).finally(() => impatient.close());
  });
});
