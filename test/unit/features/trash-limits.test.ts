import assert from 'node:assert/strict';
import { createTrashController, trashLimits } from '../../../src/features/trash/controller.js';
import { trashGroupsOf } from '../../../src/features/trash/objects/groups.js';
import { previousLevel } from '../../../src/model/feature-level.js';
import { seededRandom } from '../../../src/model/random.js';
import { stackLabel } from '../../../src/model/service/stack-label.js';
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

  it('stay bounded for a client that rotates secrets, which pushes out only its own oldest ones', () => {
    createAndRemove('Service', 'shop_web', { Labels: { [stackLabel]: 'shop' } }, 'ci');
    createAndRemove('Secret', 'of-owner');
    for (let at = 1; at <= trashLimits.objects + 500; at++) createAndRemove('Secret', `key-${at}`, {}, 'ci');
    const names = namesAfterPlan();
    assert.deepEqual([names.length, names.slice(0, 3)], [trashLimits.objects + 3, ['shop', 'of-owner', 'key-500']]);
  });

  it('stay bounded in size', () => {
    createAndRemove('Secret', 'key');
    for (let at = 1; at <= 80; at++) createAndRemove('Config', `file-${at}`, { Data: Buffer.alloc(500_000) });
    const names = namesAfterPlan();
    assert.deepEqual([names.length, names[0], names.at(-1)], [69, 'key', 'file-80']);
  });

  it("are not pushed out by another token's stack that exceeds the limit by itself", () => {
    for (const name of ['first', 'second']) createAndRemove('Secret', name);
    const Labels = { [stackLabel]: 'large' };
    for (let at = 1; at <= 80; at++)
      createAndRemove('Config', `large_${at}`, { Labels, Data: Buffer.alloc(500_000) }, 'ci');
    createAndRemove('Service', 'large_web', { Labels }, 'ci');
    assert.deepEqual(namesAfterPlan().slice(0, 2), ['first', 'second']);
  });

  it('are not stored while a manager of the previous release would not know them', () => {
    createAndRemove('Secret', 'key', {}, '', previousLevel);
    assert.deepEqual([store.count('Secret'), store.count('TrashedObject')], [0, 0]);
  });
});
