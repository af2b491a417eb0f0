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

  it('moves as the only node a minute after the loss of its address, or at once if it starts without it', async () => {
    await start({});
    const file = new NodeStateFile(directory, (await directory.load())!, log);
    let isLost = false;
    const findMove = async () =>
      isLost ? { advertiseAddress: '127.0.0.8:2377', lostAddress: `${gone}:2377` } : undefined;
    const member = new MemberAddresses(file, '', log, findMove);
    const moves: number[] = [];
    for (let time_s = 0; time_s <= 120; time_s += 5) {
      isLost = time_s !== 0 && time_s !== 60;
      if (await member.haveChanged(true, time_s * 1000)) moves.push(time_s);
    }
    assert.deepEqual([moves, file.state.advertiseAddress], [[120], '127.0.0.8:2377']);
    assert.equal(await new MemberAddresses(file, '', log, findMove).haveChanged(true, 0), true);
  });

  it('advertises its listen address as the only node, and remembers the lost one to return to', async () => {
    assert.equal(await (await start(onGoneDevice)).haveChanged(true, 0), true);
    const { advertiseAddress, lostAddress } = (await directory.load())!;
    assert.deepEqual([advertiseAddress, lostAddress], ['127.0.0.4:2377', `${gone}:2377`]);
  });

  describe('and has lost its listen address', () => {
    const lost = { ...onGoneDevice, listenAddress: `${gone}:2377` };
    const listener = {
      listen: async (host: string, port: number) => (host === gone ? Promise.reject(new Error('EADDRNOTAVAIL')) : port),
    };

    it('listens on loopback as the only manager, and on no other network', async () => {
      const member = await start(lost);
      assert.equal((await member.listen(listener, '0.0.0.0:2377'))?.message, 'EADDRNOTAVAIL');
      assert.equal(member.dialAddress(lost.advertiseAddress), '127.0.0.1:2377');
      assert.equal((await directory.load())!.listenAddress, lost.listenAddress);
      await assert.rejects((await start({ ...lost, role: 'worker' })).listen(listener), /EADDRNOTAVAIL/);
    });

    it("waits for it while the daemon's --listen-addr is unchanged, also with the state of 0.4.0", async () => {
      await assert.rejects((await start({ ...lost, role: 'worker' })).listen(listener, '127.0.0.7'), /EADDRNOTAVAIL/);
      const restartWith = async (flag: string) => (await start((await directory.load())!)).listen(listener, flag);
      await assert.rejects(restartWith('127.0.0.7'), /EADDRNOTAVAIL/);
      await assert.rejects(restartWith('0.0.0.0'), /EADDRNOTAVAIL/);
      assert.equal((await directory.load())!.listenAddress, lost.listenAddress);
      await restartWith('127.0.0.7');
      assert.equal((await directory.load())!.listenAddress, '127.0.0.7:2377');
    });

    it("moves for good when the daemon's --listen-addr has changed", async () => {
      const member = await start({ ...lost, configuredListenHost: gone });
      assert.equal(await member.listen(listener, '127.0.0.7:2377'), undefined);
      await member.adopt();
      assert.equal(await member.haveChanged(true, 0), false);
      const { listenAddress, advertiseAddress } = (await directory.load())!;
      assert.deepEqual([listenAddress, advertiseAddress], ['127.0.0.7:2377', '127.0.0.7:2377']);
    });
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
