import assert from 'node:assert/strict';
import { refuseCreationBesideFullTrash, trashLimits } from '../../../src/features/trash/change-checks.js';
import { createTrashController } from '../../../src/features/trash/controller.js';
import { trashGroupsOf } from '../../../src/features/trash/objects/groups.js';
import { previousLevel } from '../../../src/model/feature-level.js';
import { seededRandom } from '../../../src/model/random.js';
import type { OperationInit } from '../../../src/model/types.js';
import { Store } from '../../../src/store/store.js';
import { encodeTransaction } from '../../../src/store/transaction-codec.js';

describe('the removed objects in the state', () => {
  const Time = '2030-01-01T00:00:00.000Z';
  let store: Store;
  beforeEach(() => {
    store = new Store();
  });

  function createAndRemove(Kind: string, ID: string, Spec: object = {}, token = '', level?: number): void {
    const Operations = [
      { Action: 'create', [Kind]: { ID, Spec: { Name: ID, ...Spec } } },
      { Action: 'remove', Kind, ID, ToTrash: true },
    ];
    const Actor = { Kind: token ? 'token' : 'socket', Name: token };
    assert.ok(store.apply(store.index + 1, encodeTransaction({ Operations, Time, Actor }, level)).ok);
  }

  function namesAfterPlan(): string[] {
    const controller = createTrashController({ raftStatus: () => undefined })!;
    for (const one of controller.plan(store, Date.parse(Time), seededRandom(1)).transactions)
      store.applyOrThrow(one, 'the plan was rejected');
    return trashGroupsOf(store).map(({ entry }) => entry.Name);
  }

  const creation = { Action: 'create', Secret: { ID: 'new' } };
  const check = (token: string, ...operations: OperationInit[]) =>
    refuseCreationBesideFullTrash(store, operations, 0, token);

  it('all stay when a token exceeds its limit, which stops only its own creations', () => {
    for (let at = 1; at <= trashLimits.objects; at++) createAndRemove('Secret', `key-${at}`, {}, 'ci');
    check('ci', creation);
    createAndRemove('Secret', 'last', {}, 'ci');
    assert.equal(namesAfterPlan().length, trashLimits.objects + 1);
    assert.throws(() => check('ci', creation), /the access token ci has moved more than.*shoal trash empty/);
    for (const other of ['', 'team']) check(other, creation);
    check('ci', { Action: 'remove', Kind: 'Secret', ID: 'leaked' }, { Action: 'update', Service: { ID: 'web' } });
    check('ci', creation, { Action: 'remove', Kind: 'TrashedObject', ID: 'new' });
  });

  it('count for the token that has deployed a stack, if they are its history', () => {
    const Operations = [
      { Action: 'create', Deployment: { ID: 'one', Spec: { Name: 'one' }, Author: { Kind: 'token', Name: 'ci' } } },
      { Action: 'remove', Kind: 'Deployment', ID: 'one', ToTrash: true },
    ];
    store.applyOrThrow({ Operations, Time }, 'the removal was rejected');
    assert.equal(store.get('TrashedObject', 'one')!.TokenName, 'ci');
  });

  it('are not stored while a manager of the previous release would not know them', () => {
    createAndRemove('Secret', 'key', {}, '', previousLevel);
    assert.deepEqual([store.count('Secret'), store.count('TrashedObject')], [0, 0]);
  });
});
