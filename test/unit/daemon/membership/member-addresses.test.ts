import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createLogger } from 'winston';
import { firstManagerState } from '../../../../src/daemon/membership/first-manager.js';
import { MemberAddresses } from '../../../../src/daemon/membership/member-addresses.js';
import { NodeStateFile } from '../../../../src/daemon/state/node-state-file.js';
import { type NodeState, StateDirectory } from '../../../../src/daemon/state/state-directory.js';
import { newestLevel } from '../../../../src/model/feature-level.js';

describe('a member that was given its addresses', () => {
  const log = createLogger({ silent: true });
  const identity = { nodeID: 'node000000000000000000001', clusterID: 'cluster00000000000000000a', raftID: 1 };
  const gone = '203.0.113.7';
  const onGoneDevice = { advertiseAddress: `${gone}:2377`, ownAddresses: [gone] };
  let directory: StateDirectory;
  beforeEach(async () => {
    directory = new StateDirectory(await mkdtemp(join(tmpdir(), 'shoal-state-')));
  });
  afterEach(() => rm(directory.path, { recursive: true, force: true }));

  async function start(given: Partial<NodeState>, requested = ''): Promise<MemberAddresses> {
    const addresses = { listenAddress: '127.0.0.4:2377', advertiseAddress: '127.0.0.4:2377', dataPathAddress: '' };
    await directory.save({ ...firstManagerState({ ...identity, featureLevel: newestLevel }, addresses), ...given });
    const member = new MemberAddresses(new NodeStateFile(directory, (await directory.load())!, log), '', log);
    await member.adopt(requested);
    return member;
  }
  const saved = async () => (await directory.load())!.ownAddresses ?? [];

  it('remembers those that its machine has, and none of a NAT', async () => {
    await start({ dataPathAddress: '127.0.0.5' });
    assert.deepEqual(await saved(), ['127.0.0.4', '127.0.0.5']);
    const behindNat = await start({ advertiseAddress: `${gone}:2377` });
    assert.deepEqual([behindNat.local.address, await saved()], ['127.0.0.4', []]);
  });

  it('does not move to another address while the device of its own is away', async () => {
    const member = await start(onGoneDevice);
    assert.deepEqual(member.local, { address: gone, dataPathAddress: gone });
    assert.equal(await member.haveChanged(false, 0), false);
    assert.deepEqual(await saved(), [gone]);
    const withDataPath = await start({ dataPathAddress: gone, ownAddresses: [gone] });
    assert.deepEqual(withDataPath.local, { address: '127.0.0.4', dataPathAddress: gone });
  });

  it('returns to the address that it had lost, but not once other nodes know the new one', async () => {
    const member = await start({ lostAddress: '127.0.0.9:2377' });
    assert.deepEqual([await member.haveChanged(false, 0), await member.haveChanged(true, 0)], [false, true]);
    const { advertiseAddress, lostAddress, managers } = (await directory.load())!;
    assert.deepEqual(
      [advertiseAddress, lostAddress, managers[0]?.Addr],
      ['127.0.0.9:2377', undefined, '127.0.0.9:2377'],
    );
  });

  it('stays at a lost address at which it listens, also as the only node', async () => {
    const member = await start({ ...onGoneDevice, listenAddress: `${gone}:2377` });
    assert.equal(await member.haveChanged(true, 3_600_000), false);
  });

  it('starts at a new address although it cannot save that', async () => {
    await start({ ...onGoneDevice, advertiseSource: '127.0.0.6' });
    const file = new NodeStateFile(directory, { ...(await directory.load())!, ...onGoneDevice }, log);
    directory.save = () => Promise.reject(new Error('ENOSPC'));
    await new MemberAddresses(file, '', log).adopt();
    assert.equal(file.state.advertiseAddress, '127.0.0.6:2377');
  });

  it('takes a former address of its own for that of a NAT when a command gives it again', async () => {
    const member = await start(onGoneDevice, gone);
    assert.deepEqual([member.local.address, await saved()], ['127.0.0.4', []]);
  });
});
