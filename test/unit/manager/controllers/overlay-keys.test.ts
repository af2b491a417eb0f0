import assert from 'node:assert/strict';
import {
  keyRotation_ms,
  nextKeys,
  nextRotationAt,
  overlayKeysController,
} from '../../../../src/manager/controllers/overlay-keys.js';
import { seededRandom } from '../../../../src/model/random.js';
import { LocalProposer } from '../../../helpers/local-proposer.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { newClusterFields } from '../../../helpers/new-cluster.js';

describe('overlay encryption keys', () => {
  let local: LocalProposer;
  let clock: ManualClock;
  const random = seededRandom(7);
  beforeEach(() => {
    local = new LocalProposer();
    clock = new ManualClock();
    local.commit({ Operations: [{ Action: 'create', Cluster: { ID: 'c', ...newClusterFields() } }] });
  });

  const addNetwork = (Options: Record<string, string> = { encrypted: '' }) =>
    local.commit({
      Operations: [{ Action: 'create', Network: { ID: 'n', Spec: { Name: 'n', DriverConfiguration: { Options } } } }],
    });
  const keys = () => local.store.cluster()?.DataPathKeys ?? [];
  const generations = () => keys().map(({ Generation }) => Generation);
  const write = (DataPathKeys: ReturnType<typeof nextKeys>) =>
    local.commit({ Operations: [{ Action: 'update', Cluster: { ID: 'c', ...newClusterFields(), DataPathKeys } }] });

  it('do not exist without an encrypted network', () => {
    addNetwork({ encrypted: 'false' });
    assert.equal(nextKeys(local.store, clock.now(), random), undefined);
    assert.equal(nextRotationAt(local.store, clock.now()), undefined);
  });

  it('are two at first, then three: each is next, current and previous for twelve hours each', async () => {
    addNetwork();
    const seen: number[][] = [];
    const used = new Set<string>();
    for (let at = 0; at < 5; at++) {
      write(nextKeys(local.store, clock.now(), random));
      seen.push(generations());
      for (const { Key } of keys()) used.add(Buffer.from(Key).toString('hex'));
      assert.equal(nextKeys(local.store, clock.now(), random), undefined);
      assert.equal(nextRotationAt(local.store, clock.now()), clock.now() + keyRotation_ms);
      await clock.advance(keyRotation_ms - 1);
      assert.equal(nextKeys(local.store, clock.now(), random), undefined);
      await clock.advance(1);
    }
    assert.deepEqual(seen, [
      [1, 2],
      [1, 2, 3],
      [2, 3, 4],
      [3, 4, 5],
      [4, 5, 6],
    ]);
    assert.equal(used.size, 6);
    assert.ok([...used].every((key) => key.length === 64));
  });

  it('are rotated at once when the newest is from more than twelve hours in the future', () => {
    addNetwork();
    write(nextKeys(local.store, clock.now() + 3 * keyRotation_ms, random));
    assert.equal(nextKeys(local.store, clock.now(), random)?.at(-1)?.Generation, 3);
  });

  it('are removed with the last encrypted network', () => {
    addNetwork();
    write(nextKeys(local.store, clock.now(), random));
    local.commit({ Operations: [{ Action: 'remove', Kind: 'Network', ID: 'n' }] });
    assert.deepEqual(nextKeys(local.store, clock.now(), random), []);
  });

  it('are created for the first encrypted network, and never logged', () => {
    addNetwork();
    const { transactions, outcome } = overlayKeysController.plan(local.store, clock.now(), random);
    for (const transaction of transactions) local.commit(transaction);
    assert.deepEqual(generations(), [1, 2]);
    assert.deepEqual(outcome, { message: 'overlay encryption keys rotated', details: { generations: [1, 2] } });
    const { wakeAt, ...plan } = overlayKeysController.plan(local.store, clock.now(), random);
    assert.deepEqual([plan, wakeAt], [{ transactions: [] }, clock.now() + keyRotation_ms]);
  });
});
