import assert from 'node:assert/strict';
import { GitFiles } from '../../../../src/cli/base/files/git-files.js';
import type { Project } from '../../../../src/compose/project.js';
import { withOwnImageNames } from '../../../../src/features/git-deploy/program/changed-images.js';
import { BuildPlanner, type PlannedBuild } from '../../../../src/features/stacks/cli/build/plan-builds.js';
import { planInMemory } from '../../../helpers/compose-judge/in-memory.js';
import { useProjects } from '../../../helpers/project-directory.js';

for (const origin of ['a laptop', 'git'])
  describe(`the builds that a build from ${origin} needs`, () => {
    const newProject = useProjects();
    const plansOf = (project: Project) =>
      new BuildPlanner('s', origin === 'git' ? withOwnImageNames('s', project) : project, new GitFiles({})).planAll();

    /** Each service has an image of its own name. */
    async function inputsOf(builds: Record<string, { dockerfile_inline: string; target?: string }>) {
      const context = newProject({}).path;
      const services = Object.entries(builds).map(([image, build]) => [image, { image, build: { context, ...build } }]);
      const { project } = await planInMemory({
        'compose.yml': JSON.stringify({ services: Object.fromEntries(services) }),
      });
      return Object.fromEntries(plansOf(project).map(({ key, inputs }) => [key, [...inputs.keys()]]));
    }

    it('do not replace a stage that has the name of an image', async () => {
      const inputs = await inputsOf({
        base: { dockerfile_inline: 'FROM node' },
        api: { dockerfile_inline: 'FROM node AS base\nFROM node\nCOPY --from=base /a /a' },
        web: { dockerfile_inline: 'FROM base AS base\nFROM base' },
      });
      assert.deepEqual(inputs, { base: [], api: [], web: ['base'] });
    });

    it('have only the files of an additional context that it copies', async () => {
      const root = newProject({ '.env': 'secret', 'a.json': '', 'lib/b': '', 'other/c': '' }).path;
      const dockerfile_inline = 'FROM node\nCOPY --from=root *.json /\nCOPY --from=root \\\n  lib /lib';
      const build = { context: `${root}/other`, dockerfile_inline, additional_contexts: { root } };
      const { project } = await planInMemory({ 'compose.yml': JSON.stringify({ services: { web: { build } } }) });
      const files = await (plansOf(project)[0]!.inputs.get('root') as PlannedBuild).files!.list();
      assert.deepEqual(
        files.map(({ name }) => String(name)),
        ['a.json', 'lib', 'lib/b'],
      );
    });

    it('are not those of the stages after its target', async () => {
      const dockerfile_inline = 'FROM node AS one\nFROM base AS two\nFROM web AS three';
      const inputs = await inputsOf({
        base: { dockerfile_inline, target: 'one' },
        web: { dockerfile_inline, target: 'two' },
      });
      assert.deepEqual(inputs, { base: [], web: ['base'] });
    });
  });
