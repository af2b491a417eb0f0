// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import { brokenImage } from '../../../helpers/deployments/stack-cluster.js';
import { GitCluster } from '../../../helpers/git/git-cluster.js';
import { itInFull } from '../../../helpers/seeds.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

const web = (image: string, variable = 'COLOUR') => ({
  'compose.yaml': `services: {web: {image: "${image}", environment: ["${variable}"]}}`,
});

describe('a change of the variables of a git stack', () => {
  let cluster: GitCluster;
  beforeEach(async () => {
    cluster = await new GitCluster(1).start();
    cluster.tree.commit(web('web:1'));
    await cluster.shoal(`stack deploy --git ${cluster.url} --watch --env-file a.env shop`, {
      files: { 'a.env': 'COLOUR=red' },
    });
  });
  afterEach(() => cluster.stop());

  const state = () => [cluster.containerOf('shop_web')!.Image.split('@')[0], ...cluster.containerOf('shop_web')!.Env];
  /** With time for the next poll. */
  async function setVariables(text = 'COLOUR=blue'): Promise<string> {
    const { code, err } = await cluster.tryShoal('git redeploy --env-file a.env shop', { files: { 'a.env': text } });
    assert.equal(code, 0, err);
    await cluster.rest(61);
    return err;
  }

  it('does not deploy the commit that a pause holds back', async () => {
    await cluster.shoal('git pause shop');
    cluster.tree.commit(web('web:2'));
    await setVariables();
    assert.deepEqual(state(), ['web:1', 'COLOUR=blue']);
    await cluster.shoal('git resume shop');
    await cluster.rest();
    assert.deepEqual(state(), ['web:2', 'COLOUR=blue']);
  });

  itInFull('does not undo a rollback, and names the command that deploys the latest commit', async () => {
    await cluster.push(web('web:2'));
    await cluster.shoal('stack rollback shop');
    const warnings = await setVariables();
    assert.deepEqual(state(), ['web:1', 'COLOUR=blue']);
    await cluster.shoal(argumentsIn(warnings, 'git redeploy'));
    assert.deepEqual(state(), ['web:2', 'COLOUR=blue']);
  });

  itInFull('does not try a failed commit again', async () => {
    await cluster.push(web(brokenImage));
    await setVariables();
    assert.deepEqual([state(), cluster.store.count('Deployment')], [['web:1', 'COLOUR=blue'], 3]);
  });

  itInFull('applies to a commit that has changed nothing but begun to use the variable', async () => {
    await cluster.push(web('web:1', 'COLOUR=${SHADE:-red}'));
    await setVariables('SHADE=green');
    assert.deepEqual(state(), ['web:1', 'COLOUR=green']);
  });
});
