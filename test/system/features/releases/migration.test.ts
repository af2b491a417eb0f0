import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import { routed, VisitedCluster } from '../../../helpers/deployments/visited-cluster.js';

describe('a release that 0.5.0 has left open', () => {
  let cluster: VisitedCluster;
  beforeEach(async () => {
    cluster = await new VisitedCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  /** Stores the service as 0.5.0 does, and has a new leader find it. */
  function upgrade(State: 'open' | 'failing'): void {
    const { OpenRelease, ...service } = cluster.stored();
    const { FormerSpecVersion } = OpenRelease!;
    const former = { State, DeploymentID: 'random', StartsFirst: true, RollsBack: true, FormerSpecVersion };
    const Operations = [
      { Action: 'update', Service: { ...service, Release: complete('ReleaseSettings', former) } },
      ...Array.from(cluster.store.list('Release'), ({ ID }) => ({ Action: 'remove', Kind: 'Release', ID })),
    ];
    cluster.api.backend.commit({ Operations });
    cluster.changeLeader();
  }

  for (const [what, build, program, seconds, State, expected] of [
    ['succeeds', '2', {}, 1, 'open', ['2 succeeded', 'succeeded']],
    ['is rolled back if its tasks do not start', 'bad', {}, 0, 'open', ['1 rolled-back', 'failed']],
    ['is still watched', '2', { exitsAfter_s: 40 }, 20, 'open', ['1 rolled-back', 'failed']],
    ['is judged anew if it was failing', '2', { errors: () => 0.5 }, 10, 'failing', ['1 rolled-back', 'failed']],
  ] as const)
    it(what, async () => {
      await cluster.ship('1');
      cluster.visit(320);
      await cluster.ship(build, program, routed());
      cluster.visit(seconds);
      upgrade(State);
      cluster.visit(400, () => cluster.isDecided);
      assert.deepEqual([cluster.state, (await cluster.history()).at(-1)], expected);
    });
});
