import assert from 'node:assert/strict';
import { GitFiles } from '../../../../src/cli/base/files/git-files.js';
import { withOwnImageNames } from '../../../../src/features/git-deploy/program/changed-images.js';
import { BuildPlanner } from '../../../../src/features/stacks/cli/build/plan-builds.js';
import { planInMemory } from '../../../helpers/compose-judge/in-memory.js';
import { useProjects } from '../../../helpers/project-directory.js';

for (const origin of ['a laptop', 'git'])
  describe(`the builds that a build from ${origin} needs`, () => {
    const newProject = useProjects();

    /** Each service has an image of its own name. */
    async function inputsOf(builds: Record<string, { dockerfile_inline: string; target?: string }>) {
      const context = newProject({}).path;
      const services = Object.entries(builds).map(([image, build]) => [image, { image, build: { context, ...build } }]);
      const { project } = await planInMemory({
        'compose.yml': JSON.stringify({ services: Object.fromEntries(services) }),
      });
      const named = origin === 'git' ? withOwnImageNames('s', project) : project;
      const plans = new BuildPlanner('s', named, new GitFiles({})).planAll();
      return Object.fromEntries(plans.map(({ key, inputs }) => [key, [...inputs.keys()]]));
    }

    it('do not replace a stage that has the name of an image', async () => {
      const inputs = await inputsOf({
        base: { dockerfile_inline: 'FROM node' },
        api: { dockerfile_inline: 'FROM node AS base\nFROM node\nCOPY --from=base /a /a' },
        web: { dockerfile_inline: 'FROM base AS base\nFROM base' },
      });
      assert.deepEqual(inputs, { base: [], api: [], web: ['base'] });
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
