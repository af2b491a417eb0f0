import { planStack } from '../../../src/compose/convert/plan.js';
import { withPreStartJobs } from '../../../src/compose/convert/pre-start.js';
import { loadProject } from '../../../src/compose/load.js';
import { selectProfiles } from '../../../src/compose/project.js';
import type { Surroundings } from '../../../src/compose/surroundings.js';
import { shellVariables } from './texts.js';

/** Files by their path below the root directory; `compose.yml` is read. */
export type Files = Readonly<Record<string, string>>;

/** Reads a project and converts it for the stack `s`. `said` has the notes and warnings. */
export async function planInMemory(files: Files, profiles: readonly string[] = []) {
  const said: string[] = [];
  const surroundings: Surroundings = {
    directory: '/',
    home: '/home',
    env: shellVariables,
    input: [],
    err: { write: (text) => said.push(text) },
    async readFile(path) {
      if (Object.hasOwn(files, path.slice(1))) return Buffer.from(files[path.slice(1)]!);
      throw Object.assign(new Error(path), { code: 'ENOENT' });
    },
  };
  const { project } = selectProfiles(await loadProject(surroundings, ['compose.yml'], { profiles }), profiles);
  const plan = await planStack(surroundings, 's', withPreStartJobs(project));
  project.notes.print(surroundings, plan.project.services);
  const specs = new Map(plan.services.map(([spec, [key]]) => [key, spec]));
  return { project, plan, specs, said };
}
