import { writeSync } from 'node:fs';
import { ShoalError } from '../../../src/model/errors.js';
import { planInMemory } from '../compose-judge/in-memory.js';
import { damagedProject } from './damage.js';
import { shapes } from './shapes.js';

// Reads the projects that its arguments name: a shape, or the seed of a damaged project. It prints a line for each, with the refusal or "read".

for (const name of process.argv.slice(2)) {
  const outcome = await planInMemory(shapes[name]?.[0]() ?? damagedProject(Number(name)), ['*']).then(
    () => 'read',
    (thrown) => {
      if (!(thrown instanceof ShoalError)) throw thrown;
      return thrown.message.replace(/(?<=^.{200}).+(?=.{200}$)/s, '…');
    },
  );
  writeSync(1, `${JSON.stringify(outcome)}\n`);
}
