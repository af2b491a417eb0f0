import assert from 'node:assert/strict';
import type { Daemon } from '../../../../src/daemon/daemon.js';
import { Daemons, initRequest, joinRequest } from '../../../helpers/daemons.js';

describe('a node that is told to join its own cluster', function () {
  this.timeout(120_000);
  const daemons = new Daemons();
  afterEach(() => daemons.close());
  const join = async (daemon: Daemon, manager: Daemon, role: 'Worker' | 'Manager' = 'Worker') => {
    const { JoinTokens } = manager.manager()!.view.cluster()!;
    await daemon.join(joinRequest(JoinTokens![role], daemons.optionsOf(manager).listenAddress));
  };

  it('refuses that right after it began the cluster, and right after its daemon started', async () => {
    const first = await daemons.start(await daemons.options());
    await first.init(initRequest());
    await assert.rejects(join(first, first, 'Manager'), { code: 'already-in-swarm' });

    const worker = await daemons.start(await daemons.options());
    await join(worker, first);
    await worker.stop();
    await assert.rejects(join(await daemons.start(daemons.optionsOf(worker)), first), { code: 'already-in-swarm' });
  });
});
