import assert from 'node:assert/strict';
import { CheckedDeployer } from '../../../helpers/deployments/checked-deployer.js';
import { StackCluster } from '../../../helpers/deployments/stack-cluster.js';

describe('an update of the service whose network a sidecar shares', () => {
  let deployer: CheckedDeployer;
  beforeEach(async () => {
    deployer = new CheckedDeployer(await new StackCluster(1).start());
  });
  afterEach(() => deployer.cluster.api.stop());

  for (const [mode, count] of Object.entries({ replicated: 1, global: 3 }))
    for (const restart of ['no', 'on-failure', 'always'])
      it(`replaces the tasks of a ${mode} sidecar with restart: ${restart}`, async () => {
        const deploy = { mode };
        const sidecar = { image: 'app:1', network_mode: 'service:vpn', restart, deploy };
        for (const image of ['app:1', 'app:2']) {
          deployer.write({ 'compose.yml': JSON.stringify({ services: { vpn: { image, deploy }, sidecar } }) });
          const { tasks } = await deployer.deploy();
          assert.equal(tasks.filter((line) => line.startsWith('start shop_sidecar.')).length, count);
        }
      });
});
