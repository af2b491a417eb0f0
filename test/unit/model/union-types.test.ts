import assert from 'node:assert/strict';
import protobuf from 'protobufjs';
import { isOneOf } from '../../../src/model/collections.js';
import { complete, decode, encode, protobufRoot } from '../../../src/model/encoding/codec.js';
import { isFinal } from '../../../src/model/task/task-states.js';
import type { OperationInit } from '../../../src/model/types.js';

describe('states and phases', () => {
  it('do not compile with a typo', () => {
    const task = complete('Task', { DesiredState: 'running', Status: { State: 'running' } });
    // @ts-expect-error: in a comparison
    assert.ok(task.DesiredState !== 'runing');
    // @ts-expect-error: in an argument
    isFinal('faild');
    // @ts-expect-error: in a list
    isOneOf(task.DesiredState, ['ready', 'runing']);
    // @ts-expect-error: in a partial message
    complete('Node', { Status: { State: 'donw' } });
    // @ts-expect-error: in an operation
    ({ VolumeChange: { Phase: 'finshing' } }) satisfies OperationInit;
  });

  it('keep a value that only a later release knows', () => {
    assert.equal(decode('VolumeChange', encode('VolumeChange', { Phase: 'verifying' })).Phase, 'verifying');
  });

  it('have their values declared in every message', () => {
    const { nestedArray } = protobufRoot().lookup('shoal') as protobuf.Namespace;
    const undeclared = nestedArray
      .flatMap((one) => (one instanceof protobuf.Type ? one.fieldsArray : []))
      .filter(
        ({ name, type, options }) => /(State|Phase|Stage)$/.test(name) && type === 'string' && !options?.['(values)'],
      )
      .map(({ fullName }) => fullName);
    assert.deepEqual(undeclared, []);
  });
});
