import assert from 'node:assert/strict';
import { KnownManagers } from '../../../../src/daemon/membership/known-managers.js';
import { ShoalError } from '../../../../src/model/errors.js';

describe('the managers that a worker knows', () => {
  it('are called once each, and one that announces itself meanwhile comes before the remaining ones', async () => {
    const reported = ['a', 'b', 'c'].map((NodeID) => ({ NodeID, Addr: `${NodeID}:2377` }));
    const state = { nodeID: 'w', advertiseAddress: 'w:2377', managers: reported };
    const managers = new KnownManagers(
      () => state,
      () => undefined,
    );
    const called: string[] = [];
    const calls = managers.callAny(async (address) => {
      called.push(address);
      managers.announced = { nodeID: 'heir', address: 'heir:2377' };
      throw new ShoalError(address === 'heir:2377' ? 'forbidden' : 'unavailable', address);
    });
    await assert.rejects(calls, { code: 'forbidden' });
    assert.deepEqual(called, ['a:2377', 'heir:2377', 'b:2377', 'c:2377']);
  });
});
