import assert from 'node:assert/strict';
import { prepareUserChange } from '../../../../src/manager/replicated-store/user-changes.js';
import { LocalProposer } from '../../../helpers/local-proposer.js';

describe('a change that a user requests while managers of two versions work together', () => {
  it('is refused, naming the field, if the older ones would drop part of it', () => {
    const local = new LocalProposer();
    local.commit({ Operations: [{ Action: 'create', Cluster: { ID: 'c' } }] }, 2);
    const create = (Resources: object) => () =>
      prepareUserChange(
        { Operations: [{ Action: 'create', Service: { ID: 's', Spec: { TaskTemplate: { Resources } } } }] },
        local.store,
      );
    assert.throws(create({ SwapBytes: 5 }), {
      code: 'failed-precondition',
      message:
        /^Spec\.TaskTemplate\.Resources\.SwapBytes: not available before all managers run shoal 0\.2\.0 or newer/,
    });
    const Labels = { a: 'b', 'shoal.shm-size': '1g' };
    const TaskTemplate = { ContainerSpec: { OptionLabels: { 'shoal.shm-size': '1g' } } };
    const Service = { ID: 's', Spec: { Labels, TaskTemplate } };
    assert.throws(() => prepareUserChange({ Operations: [{ Action: 'create', Service }] }, local.store), {
      message: /^Spec\.Labels\["shoal\.shm-size"\]: not available before all managers run/,
    });
    create({ Limits: { Pids: 5 } })();
    local.commit({ Operations: [{ Action: 'update', Cluster: { ID: 'c', FeatureLevel: 3 } }] });
    create({ SwapBytes: 5 })();
  });

  it('is refused, naming the label, if the older ones would not act on it', () => {
    const local = new LocalProposer();
    local.commit({ Operations: [{ Action: 'create', Cluster: { ID: 'c' } }] }, 2);
    for (const label of ['shoal.schedule', 'shoal.scale.max', 'shoal.canary.replicas', 'shoal.priority']) {
      const Service = { ID: 's', Spec: { Labels: { [label]: '1' } } };
      assert.throws(
        () => prepareUserChange({ Operations: [{ Action: 'create', Service }] }, local.store),
        new RegExp(`"${label}"\\]: not available before all managers run`),
      );
    }
  });
});
