import assert from 'node:assert/strict';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';

describe('a deployment that leaves a service unchanged', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  const deploy = (tag: string, settings: string) =>
    cluster.wait(cluster.deployment(`services: {web: {image: "${cluster.push(tag)}", deploy: {${settings}}}}`));

  it('says that it still does not listen where its route leads', async () => {
    const route = 'labels: {shoal.http.host: shop.test, shoal.http.port: "80"}';
    await deploy('1', route);
    const Listening = { Closed: [80], Sockets: ['127.0.0.1:3000'], WaitedMilliseconds: 25_000 };
    cluster.report({ State: 'running', Listening });
    assert.match((await deploy('1', route)).err, /listens on 127.0.0.1:3000/);
  });

  it('does not warn of the rollback that has led to what the file says', async () => {
    const settings = 'update_config: {failure_action: rollback}';
    await deploy('1', settings);
    assert.match((await deploy('bad', settings)).err, /rolled back/);
    const { code, err } = await deploy('1', settings);
    assert.deepEqual([code, err], [0, '']);
  });
});
