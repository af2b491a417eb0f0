import assert from 'node:assert/strict';
import { unknownPathReports } from '../../../../src/manager/dry-run/cluster-simulation.js';
import { hasReason } from '../../../../src/model/reasons/reasons.js';
import { mounting, VolumeHarness } from '../../../helpers/manager/volume-harness.js';

describe('the host path reports of a dry run', () => {
  const nodes = ['node1', 'node2', 'node3'];

  /** For a task that waits because the `silent` nodes have not reported its path. Only node1 has the file. */
  function reportsWhile(silent: readonly string[]) {
    const cluster = new VolumeHarness();
    cluster.addNodes(nodes.length);
    cluster.hostFiles.set('node1', '/srv/site.conf', 'file');
    for (const node of silent) cluster.unresponsiveNodes.add(node);
    cluster.create('web', 1, mounting([{ Type: 'bind', Source: '/srv/site.conf', Target: '/site.conf' }]));
    cluster.settleNow();
    const tasks = cluster.tasks('web');
    assert.ok(hasReason(tasks[0]!.Status, 'host-paths-awaited'));
    return unknownPathReports(cluster.store, tasks).map(({ NodePaths }) => NodePaths!.Paths);
  }

  it('say for each node that the content of a new path is unknown', () => {
    assert.deepEqual(
      reportsWhile(nodes),
      nodes.map(() => [{ Path: '/srv/site.conf', Kind: 'unknown' }]),
    );
  });

  it('leave out a file that a node has reported, which would count as present on the others', () => {
    assert.deepEqual(reportsWhile(['node3']), []);
  });
});
