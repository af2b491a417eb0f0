import assert from 'node:assert/strict';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';

describe('a completed job in an unchanged stack', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  const file = (labels = '') =>
    cluster.deployment(`services:
      migrate: {image: job, deploy: {mode: replicated-job, labels: {${labels}}}}
      seed: {image: job, deploy: {mode: replicated-job}}
      nightly: {image: job, deploy: {labels: {shoal.schedule: "0 3 * * *"}}}
      web: {image: web}`);
  /** What the command printed, and the services that got new tasks. */
  const effectsOf = async (line: string) => {
    const { index } = cluster.store;
    const { code, out, err } = await cluster.wait(line);
    assert.equal(code, 0, err);
    const tasks = [...cluster.store.list('Task')].filter(({ CreatedIndex }) => CreatedIndex > index);
    return { out, started: tasks.map(({ ServiceName }) => ServiceName).sort() };
  };

  it('is skipped, and runs with the flag or the label that the output names', async () => {
    await effectsOf(file());
    const { out, started } = await effectsOf(file());
    assert.deepEqual([started, out.match(/(?<=Skipping job )\w+/g)], [[], ['shop_migrate', 'shop_seed']]);
    const [, flag, label, value] = /deploy with (\S+), or give it the label (\S+)=(\S+)/.exec(out)!;
    assert.match((await effectsOf(`${file()} ${flag} --dry-run`)).out, /shop_seed\n {2}is a job, and runs again/);
    assert.deepEqual((await effectsOf(`${file()} ${flag}`)).started, ['shop_migrate', 'shop_seed']);
    await effectsOf(file(`${label}: ${value}`));
    assert.deepEqual((await effectsOf(file(`${label}: ${value}`))).started, ['shop_migrate']);
  });

  it('does not push the deployment before it out of the history by running again', async () => {
    const job = 'deploy: {mode: replicated-job, labels: {shoal.job.run: always}}';
    for (const tag of ['1', ...Array(11).fill('2')]) await cluster.deploy(tag, job, 3);
    await cluster.change('stack rollback -d shop');
    assert.equal(cluster.build, '1');
  });

  it('cannot have both shoal.job.run=always and a schedule', async () => {
    const { code, err } = await cluster.shoal(file('shoal.job.run: always, shoal.schedule: "0 3 * * *"'));
    assert.match(`${code} ${err}`, /^1 .*shoal.job.run.*applies only to jobs without a schedule/s);
  });
});
