import assert from 'node:assert/strict';
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NodeKeyStore } from '../../../../src/daemon/state/node-key-store.js';
import { createAuthority } from '../../../../src/security/certificates/authority.js';
import { newUnlockKey } from '../../../../src/security/storage/unlock-key.js';
import { issueKeyPair, nodeID } from '../../../helpers/security/certificates.js';
import { recordingSyncs } from '../../../helpers/synced-files.js';

describe("a node's keys", () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'shoal-vault-'));
  });
  afterEach(() => rm(directory, { recursive: true, force: true }));

  const isLocked = () =>
    NodeKeyStore.open(directory).then(
      () => false,
      ({ code }) => code === 'locked',
    );

  it('stay encrypted during other changes, and when outdated requests are repeated', async () => {
    const authority = await createAuthority(Date.now());
    await NodeKeyStore.create(directory, await issueKeyPair(authority, nodeID(1), 'manager'));
    const vault = await NodeKeyStore.open(directory);
    const ring = await vault.sealer();
    const sealed = ring.seal(Buffer.from('before'), 'x');
    const [key, renewed] = [newUnlockKey(), await issueKeyPair(authority, nodeID(1), 'manager')];
    const both = await Promise.all([
      vault.setUnlockKey(key, 10),
      vault.saveKeyPair(renewed),
      vault.setUnlockKey('', 9),
    ]);
    assert.deepEqual(both, [true, undefined, false]);
    assert.equal(await isLocked(), true);
    assert.equal(await vault.setUnlockKey('', 10), false);
    const again = await NodeKeyStore.open(directory, key);
    assert.equal(again.material.keyPEM.trim(), renewed.keyPEM.trim());
    const after = await again.sealer();
    assert.equal(after.open(sealed, 'x').toString(), 'before');
    assert.equal(after.keys.length, 2, 'a new lock brings a new data key');
    assert.equal(ring.open(after.seal(Buffer.from('now'), 'x'), 'x').toString(), 'now');
    await again.dropUnusedKeys();
    assert.equal((await (await NodeKeyStore.open(directory, key)).sealer()).keys.length, 2, 'both are still needed');
    const late = await NodeKeyStore.open(directory, key);
    await late.sealer();
    await late.dropUnusedKeys();
    assert.equal((await (await NodeKeyStore.open(directory, key)).sealer()).keys.length, 1);
    await late.resetForWorker();
    assert.equal(await isLocked(), false);
  });

  async function createWithDataKey(): Promise<NodeKeyStore> {
    await NodeKeyStore.create(directory, await issueKeyPair(await createAuthority(Date.now()), nodeID(1), 'manager'));
    await (await NodeKeyStore.open(directory)).sealer();
    return NodeKeyStore.open(directory);
  }

  it('keep a data key that has only encrypted since the start', async () => {
    const [vault, key] = [await createWithDataKey(), newUnlockKey()];
    const sealed = (await vault.sealer()).seal(Buffer.from('entry'), 'x');
    await vault.setUnlockKey(key, 10);
    await vault.dropUnusedKeys();
    assert.equal((await (await NodeKeyStore.open(directory, key)).sealer()).open(sealed, 'x').toString(), 'entry');
  });

  it('are made durable before the log uses them, also if an earlier process has written them', async () => {
    const vault = await createWithDataKey();
    await recordingSyncs(async (inodes) => {
      await vault.sealer();
      assert.deepEqual(inodes, [(await stat(directory)).ino]);
    });
  });
});
