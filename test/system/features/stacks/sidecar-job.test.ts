import assert from 'node:assert/strict';
import { CheckedDeployer } from '../../../helpers/deployments/checked-deployer.js';
import { StackCluster } from '../../../helpers/deployments/stack-cluster.js';

describe('a job that is never restarted', () => {
  it('runs once if it is deployed together with an update of the service whose volumes it shares', async () => {
    const deployer = new CheckedDeployer(await new StackCluster(1).start());
    const deploy = { mode: 'replicated-job', restart_policy: { condition: 'none' } };
    try {
      for (const image of ['app:1', 'app:2']) {
        const services = { base: { image }, job: { image, volumes_from: ['base'], deploy } };
        deployer.write({ 'compose.yml': JSON.stringify({ services }) });
        const { tasks } = await deployer.deploy();
        assert.deepEqual(
          tasks.filter((line) => line.includes('shop_job')),
          ['start shop_job.0'],
        );
      }
    } finally {
      await deployer.cluster.api.stop();
    }
  });
});
