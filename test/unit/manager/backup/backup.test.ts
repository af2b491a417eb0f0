import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { createBackup } from '../../../../src/manager/backup/create-backup.js';
import { type BackedUpState, openBackup, replaceManagers } from '../../../../src/manager/backup/open-backup.js';
import { objectKinds } from '../../../../src/store/kinds.js';
import { Store } from '../../../../src/store/store.js';
import type { View } from '../../../../src/store/view.js';
import { LocalProposer } from '../../../helpers/local-proposer.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { newClusterFields } from '../../../helpers/new-cluster.js';

describe('a backup', () => {
  const local = new LocalProposer();
  const passphrase = 'Grüße 🐟';
  let file: Buffer;
  before(async () => {
    const Data = Buffer.from('hunter2');
    local.commit({
      Operations: [
        { Action: 'create', Cluster: { ID: 'c', ...newClusterFields(), RootCA: { KeyPEM: 'the root key' } } },
        { Action: 'create', Secret: { ID: 's', Spec: { Name: 's', Data } } },
        ...Array.from({ length: 3_000 }, (_, at) => ({ Action: 'create', Task: { ID: `t${at}`, ServiceID: 'web' } })),
      ],
    });
    file = await buffer(createBackup(local.store, passphrase, new ManualClock()));
  });
  /** In pieces of another size than it was written in. */
  async function* pieces(bytes: Buffer) {
    for (let at = 0; at < bytes.length; at += 1_000) yield bytes.subarray(at, at + 1_000);
  }
  const open = (bytes: Buffer, phrase = passphrase) => openBackup(pieces(bytes), phrase);

  it('has the whole state, and shows nothing of it', async () => {
    const { store, header } = await open(file);
    for (const kind of objectKinds) assert.deepEqual([...store.list(kind)], [...local.store.list(kind)]);
    assert.equal(store.index, local.store.index);
    assert.equal(header.clusterID, 'c');
    assert.ok(!file.includes('the root key') && !file.includes('hunter2'));
  });

  it('is of the moment at which it began, whatever is written while it is read', async () => {
    const { index } = local.store;
    const chunks: Uint8Array[] = [];
    for await (const chunk of createBackup(local.store, passphrase, new ManualClock())) {
      local.commit({
        Operations: [{ Action: 'create', Task: { ID: `later${chunks.push(chunk)}`, ServiceID: 'web' } }],
      });
    }
    const { store } = await open(Buffer.concat(chunks));
    assert.deepEqual([store.index, store.count('Task')], [index, 3_000]);
  });

  it('opens with a passphrase that was typed on another system', async () => {
    await open(file, passphrase.normalize('NFD'));
  });

  it('does not open with another passphrase, changed, cut off, or with something after it', async () => {
    const headerEnd = file.indexOf('\n') + 1;
    const changed = (at: number) => {
      const copy = Buffer.from(file);
      copy[at]! ^= 1;
      return copy;
    };
    const cases: [string, () => Promise<unknown>, RegExp][] = [
      ['another passphrase', () => open(file, 'other'), /the passphrase is wrong/],
      [
        'a changed header',
        () => open(Buffer.from(file.toString('latin1').replace('"c"', '"d"'), 'latin1')),
        /wrong, or/,
      ],
      ['a changed frame', () => open(changed(file.length - 30)), /frame \d+ was changed|invalid length/],
      ['without its end', () => open(file.subarray(0, -20)), /truncated/],
      ['without its last frame', () => open(file.subarray(0, file.length - 22)), /truncated/],
      ['with its header only', () => open(file.subarray(0, headerEnd)), /truncated/],
      ['followed by something', () => open(Buffer.concat([file, Buffer.from('x')])), /trailing data/],
      ['another file', () => open(Buffer.from('hello\nworld')), /not a backup/],
      ['another file without an end of line', () => open(Buffer.alloc(200_000, 7)), /not a backup/],
      ['an empty file', () => open(Buffer.alloc(0)), /not a backup/],
    ];
    for (const [what, act, message] of cases) await assert.rejects(act, message, what);
  });

  it('can be restored again when the restored cluster is lost too: nodes know the later one by its higher index', async () => {
    const clock = new ManualClock();
    const restore = (view: View, nodeID: string) => {
      const store = Store.copyOf(view);
      const state = { store, cluster: store.cluster()! } as BackedUpState;
      const index = replaceManagers(state, { nodeID, raftID: 2, address: 'a:1', certificateExpiry: '' }, clock);
      return { store, index };
    };
    const first = restore(local.store, 'm1');
    assert.ok(first.index > local.store.index + 10 ** 6);
    await clock.advance(60_000);
    const seen = first.index + 50_000;
    assert.ok(restore(local.store, 'm2').index > seen, 'from the same backup');
    const third = restore(first.store, 'm3');
    assert.ok(third.index > seen, 'from one of the restored cluster');
    await clock.advance(60_000);
    assert.ok(restore(first.store, 'm4').index > third.index + 50_000, 'from that one again');
  });

  it('is restored without its moves of volumes, so that no volume is set aside that has current data again', () => {
    const moving = new LocalProposer();
    moving.commit({
      Operations: [
        { Action: 'create', Cluster: { ID: 'c', ...newClusterFields() } },
        { Action: 'create', VolumeChange: { ID: 'move', Phase: 'installing' } },
        { Action: 'create', VolumeWork: { ID: 'move.install' } },
        { Action: 'create', VolumeCopy: { ID: 'in place', Purpose: 'moved', IsInPlace: true } },
        { Action: 'create', VolumeCopy: { ID: 'aside', Purpose: 'moved' } },
        { Action: 'create', VolumeCopy: { ID: 'incoming', Purpose: 'incoming' } },
      ],
    });
    const store = Store.copyOf(moving.store);
    const manager = { nodeID: 'm1', raftID: 2, address: 'a:1', certificateExpiry: '' };
    replaceManagers({ store, cluster: store.cluster()! } as BackedUpState, manager, new ManualClock());
    assert.deepEqual([store.count('VolumeChange'), store.count('VolumeWork')], [0, 0]);
    const copies = [...store.list('VolumeCopy')].map(({ ID, IsDiscarded }) => `${ID} ${IsDiscarded}`);
    assert.deepEqual(copies, ['aside false', 'incoming true']);
  });

  it('names the version that it needs, if that is a later one', async () => {
    const later = Buffer.from('{"shoalBackup":2,"neededVersion":"7.0.0"}\n');
    await assert.rejects(open(later), /needs shoal 7\.0\.0 or newer/);
  });
});
