import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import type { Node } from '../../src/model/types.js';
import { api, formCluster, shoalOutput } from '../helpers/lab.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

describe('priorities and binpack on real engines', function () {
  this.timeout(180_000);
  const lab = useSharedLab(2);

  it('fill one node, and keep the important service running when the other is lost, as the dry run says', async () => {
    const [manager, worker] = lab().hosts as [Host, Host];
    const must = (line: string) => shoalOutput(manager, ...line.split(' '));
    await formCluster(lab(), 1);
    await nodesReady(manager, 2);
    const { ID, Description } = (await api<Node>(manager, 'GET', `/nodes/${manager.name}`)).body;
    const create = `service create --detach --reserve-memory ${Math.floor(Description!.Resources!.MemoryBytes / 3)}`;
    await must(`${create} --name base --priority 5 --constraint node.role==manager shoal/web:1`);
    await converged(manager, 'base', 1);
    await must(`${create} --name batch --replicas 2 --placement-pref binpack shoal/web:1`);
    assert.deepEqual(
      (await converged(manager, 'batch', 2)).map(({ NodeID }) => NodeID),
      [ID, ID],
    );
    await must(`${create} --name db --priority 10 shoal/web:1`);
    await converged(manager, 'db', 1);

    const preview = await must(`node update --dry-run --availability drain ${worker.name}`);
    const [, displaced] = /(batch\.\d).*made room for db/.exec(preview) ?? assert.fail(preview);
    await worker.crash();
    await converged(manager, 'db', 1, ({ NodeID }) => NodeID === ID);
    assert.equal((await runningOf(manager, 'batch')).length, 1);
    assert.match(
      await must('service inspect --pretty batch'),
      new RegExp(`Made room for a higher priority: ${displaced}`),
    );
    await must('service rm db');
    await converged(manager, 'batch', 2);
  });
});
