import { writeSync } from 'node:fs';
import { planStack } from '../../../src/compose/convert/plan.js';
import { withPreStartJobs } from '../../../src/compose/convert/pre-start.js';
import { loadProject } from '../../../src/compose/load.js';
import type { Surroundings } from '../../../src/compose/surroundings.js';
import { ShoalError } from '../../../src/model/errors.js';
import { shellVariables } from '../compose-judge/texts.js';
import { damagedProject } from './damage.js';
import { type Files, shapes } from './shapes.js';

// Reads the projects that its arguments name: a shape, or the seed of a damaged project. It prints a line for each, with the refusal or "read".

async function read(files: Files): Promise<void> {
  const surroundings: Surroundings = {
    directory: '/',
    home: '/home',
    env: shellVariables,
    input: [],
    err: { write() {} },
    async readFile(path) {
      if (Object.hasOwn(files, path.slice(1))) return Buffer.from(files[path.slice(1)]!);
      throw Object.assign(new Error(path), { code: 'ENOENT' });
    },
  };
  const project = await loadProject(surroundings, ['compose.yml'], { profiles: ['*'] });
  await planStack(surroundings, 's', withPreStartJobs(project));
}

for (const name of process.argv.slice(2)) {
  const outcome = await read(shapes[name]?.[0]() ?? damagedProject(Number(name))).then(
    () => 'read',
    (thrown) => {
      if (!(thrown instanceof ShoalError)) throw thrown;
      return thrown.message.replace(/(?<=^.{200}).+(?=.{200}$)/s, '…');
    },
  );
  writeSync(1, `${JSON.stringify(outcome)}\n`);
}
