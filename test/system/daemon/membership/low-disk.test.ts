import assert from 'node:assert/strict';
import { managerFacts } from '../../../../src/api/system/status.js';
import { findClusterProblems } from '../../../../src/manager/status/cluster-problems.js';
import { isLowOnDisk } from '../../../../src/model/node/disks.js';
import { Daemons, initRequest } from '../../../helpers/daemons.js';
import { eventually } from '../../../helpers/eventually.js';
import { RaftGroup } from '../../../helpers/raft/raft-group.js';

describe('a node whose engine is low on disk', function () {
  this.timeout(60_000);

  it('stays ready, and needs attention', async () => {
    const daemons = new Daemons(new RaftGroup());
    daemons.statfs = async (directory) => {
      const bavail = directory === '/var/lib/docker' ? 1 : 50;
      return { bsize: 1024 ** 2, blocks: 100, bavail, files: 0, ffree: 0 };
    };
    try {
      const daemon = await daemons.start(await daemons.options());
      const id = await daemon.init(initRequest());
      const manager = daemon.manager()!;
      await eventually(() => isLowOnDisk(manager.view.get('Node', id)!), 'the node is low on disk');
      assert.equal(manager.view.get('Node', id)!.Status?.State, 'ready');
      const [problem] = findClusterProblems(manager.view, managerFacts(daemon, manager, Date.now()), Date.now());
      assert.match(problem!.Message, /is low on disk, and gets no new tasks/);
      assert.equal(problem!.Details, 'the disk of the engine (/var/lib/docker) is nearly full');
    } finally {
      await daemons.close();
    }
  });
});
