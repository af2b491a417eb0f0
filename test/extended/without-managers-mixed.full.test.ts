import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, getFromClient, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';
import { releases, useRelease } from '../helpers/upgrades/releases.js';
import { upgrade } from '../helpers/upgrades/upgrade-node.js';

describe('an upgraded worker beside one of 0.3.0, while their only manager is off', function () {
  this.timeout(300_000);
  const lab = useTestLab(3, { installation: useRelease(releases.find(({ version }) => version === '0.3.0')!) });

  it('restarts its crashed task and keeps using that of the other, and the manager adopts both', async () => {
    const [manager, newer, older] = lab().hosts as readonly [Host, Host, Host];
    const taskIDs = async () => (await runningOf(manager, 'web')).map(({ ID }) => ID).sort();
    const reachesBothTasks = ({ address }: Host) =>
      eventually(async () => {
        const responses = await Promise.all(Array.from({ length: 6 }, () => getFromClient(lab(), address, 8080)));
        return !responses.includes(undefined) && new Set(responses).size === 2 ? undefined : JSON.stringify(responses);
      });
    await formCluster(lab(), 1);
    await nodesReady(manager, 3);
    for (const host of [manager, newer]) await upgrade(host);
    await eventually(async () => void (await shoalOutput(manager, 'swarm', 'update', '--local-restarts', 'on')));
    const flags = ['--name=web', '--mode=global', '--constraint=node.role==worker', '-p8080:80'];
    await dockerOutput(manager, 'service', 'create', '-d', ...flags, 'shoal/web:1');
    await converged(manager, 'web', 2);
    for (const host of [newer, older]) await reachesBothTasks(host);
    const first = await taskIDs();

    await manager.crash();
    await docker(newer, 'engine', 'kill', (await docker(newer, 'engine', 'ps', '-q')).stdout.trim());
    await eventually(async () => {
      const { stdout } = await shoal(newer, 'status');
      assert.match(stdout, /running +restarted 1 time without a manager/);
      assert.match(stdout, new RegExp(`${older.address} +goes to its last known tasks`));
      return undefined;
    }, 90_000);
    for (const host of [newer, older]) await reachesBothTasks(host);

    await manager.start();
    await eventually(
      async () =>
        void assert.match(await dockerOutput(manager, 'service', 'ps', '--no-trunc', 'web'), /restarted 1 time/),
    );
    for (const host of lab().hosts) await reachesBothTasks(host);
    assert.deepEqual(await taskIDs(), first);
  });
});
