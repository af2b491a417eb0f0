import assert from 'node:assert/strict';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('the listen timeout of a start-first update', () => {
  for (const Availability of ['drain', 'active'] as const) {
    it(`${Availability === 'drain' ? 'stops' : 'keeps'} the old task on a node set to ${Availability}`, () => {
      const world = new ReconcileHarness();
      world.addNodes(2);
      world.create('web', 1, {
        Labels: { 'shoal.listen': 'required', 'shoal.listen.timeout': '12s' },
        UpdateConfig: { Order: 'start-first' },
        EndpointSpec: { Ports: [{ PublishedPort: 8080, TargetPort: 80 }] },
      });
      world.settle();
      const old = world.running('web')[0]!;
      world.report(old, 'running', { Listening: { Ports: [80] } });
      world.setImage('web', 'web:2');
      world.planAll();
      world.setNode(old.NodeID, { Availability });
      world.planAll();
      const staysAfter = (WaitedMilliseconds: number) => {
        const successor = world.desiredUp('web').find(({ ID }) => ID !== old.ID)!;
        world.report(successor, 'running', { Listening: { Closed: [80], Awaited: [80], WaitedMilliseconds } });
        world.planAll();
        return world.desiredUp('web').some(({ ID }) => ID === old.ID);
      };
      assert.deepEqual([11_000, 12_000].map(staysAfter), [true, Availability === 'active']);
      assert.equal(world.service('web').UpdateStatus?.State, 'paused');
    });
  }
});
