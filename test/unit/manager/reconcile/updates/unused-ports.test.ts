import assert from 'node:assert/strict';
import type { Task } from '../../../../../src/model/types.js';
import { ReconcileHarness } from '../../../../helpers/manager/reconcile-harness.js';

describe('a port that is neither published nor routed', () => {
  let world: ReconcileHarness;
  beforeEach(() => {
    world = new ReconcileHarness();
    world.addNodes(1);
  });

  const report = (task: Task, IsUnused: boolean) =>
    world.report(task, 'running', { Listening: { Ports: [80], IsUnused } });
  function mayBeDropped(): boolean {
    world.planAll();
    return world.desiredUp('web').some(({ Status, Readiness }) => Status?.State !== 'running' && Readiness?.IsUnused);
  }
  function update(isUnused: boolean, image = 'worker:1'): void {
    world.settle();
    report(world.running('web')[0]!, isUnused);
    world.setImage('web', image);
  }

  it('may be dropped by an update until the old task gets its first client', () => {
    world.create('web', 1);
    update(true);
    assert.equal(mayBeDropped(), true);
    report(world.running('web')[0]!, false);
    assert.equal(mayBeDropped(), false);
  });

  it('stays expected if an earlier task has had a client', () => {
    world.create('web', 1);
    update(false, 'web:2');
    update(true);
    assert.equal(mayBeDropped(), false);
  });

  it('stays expected with shoal.listen=required', () => {
    world.create('web', 1, { Labels: { 'shoal.listen': 'required' } });
    update(true);
    assert.equal(mayBeDropped(), false);
  });
});
