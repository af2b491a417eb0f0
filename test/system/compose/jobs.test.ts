import assert from 'node:assert/strict';
import { ReleasingCluster } from '../../helpers/deployments/releasing-cluster.js';

describe('the top-level jobs of a compose file', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  const runsOf = (key: string) =>
    [...cluster.store.tasksOfService(cluster.store.byName('Service', `shop_${key}`)!.ID)].length;

  it('run on their schedule or on request, and never because they are deployed', async () => {
    const file = (tag: string) => {
      const job = (triggers: string) => `{image: "${cluster.push(tag)}", depends_on: [web], triggers: {${triggers}}}`;
      const jobs = `jobs: {asked: ${job('manual: true')}, hourly: ${job('schedule: ["@every 1h"]')}}`;
      return cluster.deployment(`services: {web: {image: "${cluster.push('web')}"}}\n${jobs}`);
    };
    await cluster.exits(0, file('1'));
    await cluster.exits(0, file('2'));
    assert.deepEqual([runsOf('asked'), runsOf('hourly')], [0, 0]);
    cluster.pass(3600);
    assert.deepEqual([runsOf('asked'), runsOf('hourly')], [0, 1]);
    await cluster.change('service run -d shop_asked');
    assert.equal(runsOf('asked'), 1);
    assert.match(await cluster.change('service runs shop_asked'), /by hand .*no run is scheduled/s);
  });
});
