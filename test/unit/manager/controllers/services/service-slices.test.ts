import assert from 'node:assert/strict';
import { ServiceController } from '../../../../../src/manager/controllers/services/service-controller.js';
import { ServiceSlices } from '../../../../../src/manager/controllers/services/service-slices.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('planning in slices', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(3);
  });
  const createLarge = (name: string, Labels = {}) => world.create(name, 5_000, { Labels }).ID;

  it('plans a few services at a time, and asks to go on until all have their tasks', () => {
    for (let at = 0; at < 5; at++) world.create(`web${at}`, 600);
    const controller = new ServiceController();
    const sizes: (number | undefined)[] = [];
    for (let isDue = true; isDue;) {
      const { transactions, services, wakeAt } = controller.plan(world.store, world.now, world.random);
      for (const transaction of transactions) world.apply(transaction);
      sizes.push(services?.size);
      isDue = wakeAt === world.now;
    }
    assert.deepEqual(sizes, [2, 2, 1]);
    assert.equal(world.desiredUp().length, 3_000);
  });

  it('gets to every service, though all are due again and again', () => {
    const due = new Set(['a', 'b', 'c', 'd'].map((name) => createLarge(name)));
    const slices = new ServiceSlices();
    const planned = Array.from({ length: 2 * due.size }, () => [...slices.take(due, world.store).slice]);
    assert.deepEqual(new Set(planned.flat()), due);
  });

  it('takes a new change within two plans, however long the backlog', () => {
    for (const plansBefore of [1, 2]) {
      let due: readonly string[] = Array.from({ length: 8 }, (_, at) => createLarge(`web${plansBefore}${at}`));
      const slices = new ServiceSlices();
      const plan = (times: number) => {
        for (let at = 0; at < times; at++) due = slices.take(new Set(due), world.store).rest;
      };
      plan(plansBefore);
      due = [...due, 'changed'];
      plan(2);
      assert.ok(!due.includes('changed'));
    }
  });

  it('plans higher priorities first, in slices too, without starving the lower ones', () => {
    const low = createLarge('low', { 'shoal.priority': '-1' });
    const due = new Set([low, createLarge('a'), createLarge('b')]);
    const slices = new ServiceSlices();
    const planned = Array.from({ length: 16 }, () => [...slices.take(due, world.store).slice]).flat();
    assert.deepEqual([planned.length, planned.indexOf(low)], [16, 15]);
  });
});
