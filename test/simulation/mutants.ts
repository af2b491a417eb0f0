import { parseArgs } from 'node:util';
import { messageOf } from '../../src/model/errors.js';
import { MutantRunner } from '../mutants/runner.js';
import { allMutants, hunts } from './hunts.js';

// npm run simulate:mutants -- [one of `hunts`] [--seeds N] [NAME…]: puts one deliberate bug after the other into a copy of the built
// program and runs the simulation on it; all of them without arguments. A bug that it does not find is a hole in the simulation.

export interface Mutant {
  name: string;
  file: string;
  find: string;
  replace: string;
  /** A seed that has found it. It is tried first, which only saves time. */
  seed?: number;
  /** It takes a chain of events so long that chance does not find it in reasonable time: this test below test/ must. */
  unitTest?: string;
}

const { values, positionals: names } = parseArgs({ options: { seeds: { type: 'string' } }, allowPositionals: true });
const kind = Object.hasOwn(hunts, names[0] ?? '') ? names.shift() : undefined;
const chosen = allMutants
  .filter((mutant) => kind === undefined || mutant.kind === kind)
  .filter(({ name }) => names.length === 0 || names.some((part) => name.includes(part)));
if (chosen.length === 0 || !/^[1-9]\d*$/.test(values.seeds ?? '1')) {
  const kinds = Object.keys(hunts).join('|');
  console.error(`usage: npm run simulate:mutants -- [${kinds}] [--seeds N] [NAME…], NAME a part of a mutant's name`);
  process.exit(2);
}

const runner = new MutantRunner();
process.on('exit', () => runner.close());
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
let found = 0;
for (const mutant of chosen) {
  try {
    const { by, message } = await runner.find({ ...mutant, seeds: Number(values.seeds ?? mutant.seeds) });
    console.log(`found  ${mutant.name}\n         ${`${by}: ${message.split('\n')[0]}`.slice(0, 200)}`);
    found++;
  } catch (error) {
    console.log(`MISSED ${mutant.name}\n         ${messageOf(error)}`);
  }
}
console.log(`${found} of ${chosen.length} deliberate bugs found`);
process.exit(found === chosen.length ? 0 : 1);
