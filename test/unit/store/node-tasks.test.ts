import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { createReconcileContext } from '../../../src/manager/reconcile/create-context.js';
import { nodePoolOf } from '../../../src/manager/reconcile/placement/placement.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { seededRandom } from '../../../src/model/random.js';
import { NodePool } from '../../../src/scheduler/nodes.js';
import { ObjectTables } from '../../../src/store/tables.js';
import { firstSeed, scaled } from '../../helpers/seeds.js';

describe('the allocation that the store keeps for each node', () => {
  const id = fc.constantFrom('a', 'b', 'c', 'd');
  const task = fc.record({
    ID: id,
    NodeID: fc.constantFrom('', 'n1', 'n2'),
    DesiredState: fc.constantFrom('ready', 'running', 'complete', 'shutdown'),
    Status: fc.record({ State: fc.constantFrom('assigned', 'running', 'failed') }),
    Rebalancing: fc.constantFrom('', '', 'moving'),
    Spec: fc.record({
      Resources: fc.record({
        Reservations: fc.record({ NanoCPUs: fc.nat(3), MemoryBytes: fc.constantFrom(0, 5, 2 ** 41) }),
      }),
      EndpointPorts: fc.subarray([{ PublishMode: 'host', PublishedPort: 80 }]),
    }),
  });
  const roomOf = ({ candidates }: NodePool) =>
    candidates.map((one) => [
      [one.tasks, one.nanoCPUs, one.memory_bytes],
      one.endingTasks.map(({ ID }) => ID).sort(),
      one.hasHostPorts({ nanoCPUs: 0, memory_bytes: 0, generic: [], hostPorts: ['tcp/80'] }),
    ]);

  it('leaves a plan the same room as counting every task does', async () => {
    const property = fc.property(fc.array(fc.oneof(task, task, id), { size: 'medium' }), id, (changes, stoppedID) => {
      const tables = new ObjectTables();
      for (const ID of ['n1', 'n2']) tables.put('Node', complete('Node', { ID }));
      for (const change of changes) {
        if (typeof change === 'string') tables.delete('Task', change);
        else tables.put('Task', complete('Task', change));
      }
      const context = createReconcileContext(tables, 0, seededRandom(1));
      const stopped = tables.get('Task', stoppedID);
      if (stopped) context.plan.stopTask(stopped, 'shutdown');
      const counted = new NodePool(tables.list('Node'));
      for (const one of tables.list('Task')) counted.account(one, context.plan.willBeDesiredUp(one));
      assert.deepEqual(roomOf(nodePoolOf(context)), roomOf(counted));
    });
    await fc.assert(property, { seed: firstSeed, numRuns: scaled(100) });
  });
});
