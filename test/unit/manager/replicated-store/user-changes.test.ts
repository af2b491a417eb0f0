import assert from 'node:assert/strict';
import { prepareUserChange } from '../../../../src/manager/replicated-store/user-changes.js';
import { messageType } from '../../../../src/model/encoding/codec.js';
import { newestLevel, previousLevel } from '../../../../src/model/feature-level.js';
import type { OperationInit } from '../../../../src/model/types.js';
import { LocalProposer } from '../../../helpers/local-proposer.js';

describe('a change that a user requests while managers of two versions work together', () => {
  const prepare = (FeatureLevel: number, operation: OperationInit) => {
    const local = new LocalProposer();
    local.commit({ Operations: [{ Action: 'create', Cluster: { ID: 'c', FeatureLevel } }] });
    prepareUserChange({ Operations: [operation] }, local.store);
  };

  it('is refused, naming the field, if the older ones would drop part of it', () => {
    const create = (Resources: object) => ({
      Action: 'create',
      Service: { ID: 's', Spec: { TaskTemplate: { Resources } } },
    });
    const field = messageType('ResourceRequirements').fields.SwapBytes!;
    const { options } = field;
    field.options = { ...options, '(since)': newestLevel };
    try {
      assert.throws(() => prepare(previousLevel, create({ SwapBytes: 5 })), {
        code: 'failed-precondition',
        message:
          /^Spec\.TaskTemplate\.Resources\.SwapBytes: not available before all managers run shoal 0\.6\.0 or newer/,
      });
      prepare(previousLevel, create({ Limits: { Pids: 5 } }));
      prepare(newestLevel, create({ SwapBytes: 5 }));
    } finally {
      field.options = options;
    }
  });

  it('is refused, naming the label, if the older ones would not act on it', () => {
    const update = { Action: 'update', Cluster: { ID: 'c', Spec: { Labels: { 'shoal.log-archive': 'off' } } } };
    assert.throws(() => prepare(previousLevel, update), /"shoal.log-archive"\]: not available before all managers run/);
    prepare(newestLevel, update);
  });
});
