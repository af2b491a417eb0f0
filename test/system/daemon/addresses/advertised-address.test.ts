import assert from 'node:assert/strict';
import { type AddressInfo, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import {
  addressSource,
  currentAdvertisedAddress,
  managerConnection,
} from '../../../../src/daemon/addresses/advertised-address.js';
import type { NodeState } from '../../../../src/daemon/state/state-directory.js';
import { freePort } from '../../../helpers/net.js';

describe('the address of a node that was off', () => {
  const manager = createServer((socket) => socket.end());
  before((done) => void manager.listen(0, '127.0.0.1', done));
  after((done) => void manager.close(done));

  /** Of a node that had an address for documentation (RFC 5737), which is none of this machine. */
  const found = (more: Partial<NodeState>, wishes = {}) => {
    const managers = [{ NodeID: 'm', Addr: `127.0.0.1:${(manager.address() as AddressInfo).port}` }];
    const state = { role: 'worker', advertiseAddress: '192.0.2.99:2377', managers, ...more } as NodeState;
    return currentAdvertisedAddress(state, wishes);
  };
  const device = Object.entries(networkInterfaces()).find(([, all]) => all?.some(({ family }) => family === 'IPv4'));

  it('is looked for anew where it was found before, or belongs to a device', async () => {
    for (const role of ['worker', 'manager'] as const)
      assert.equal(await found({ advertiseSource: managerConnection, role }), '127.0.0.1:2377');
    const [name, addresses] = device!;
    const expected = addresses!.find(({ family }) => family === 'IPv4')!.address;
    assert.equal(await found({ advertiseSource: name }), `${expected}:2377`);
  });

  it('stays when it was given, and when it is still there', async () => {
    assert.equal(await found({}), '192.0.2.99:2377');
    const advertiseAddress = '127.0.0.7:2377';
    assert.equal(await found({ advertiseSource: managerConnection, advertiseAddress }), advertiseAddress);
    assert.equal(await found({ advertiseAddress }, { configured: '127.0.0.8' }), advertiseAddress);
  });

  it('is the daemon’s setting once the former one is gone, and at once what a command asks for', async () => {
    assert.equal(await found({}, { configured: '127.0.0.8' }), '127.0.0.8:2377');
    const advertiseAddress = '127.0.0.7:2377';
    const wishes = { configured: '127.0.0.8', requested: '127.0.0.9:3377' };
    assert.equal(await found({ advertiseAddress }, wishes), '127.0.0.9:3377');
  });

  it('stays behind NAT, where a command has overridden the daemon’s setting, until that changes', async () => {
    const state = { overriddenAddress: '127.0.0.8' };
    assert.equal(await found(state, { configured: '127.0.0.8' }), '192.0.2.99:2377');
    assert.equal(await found(state, { configured: '192.0.2.98' }), '192.0.2.98:2377');
  });

  it('is refused when no other is found', async () => {
    await assert.rejects(found({ advertiseSource: 'gone0' }), /advertise address must be/);
    const managers = [{ NodeID: '', Addr: `127.0.0.1:${await freePort()}` }];
    await assert.rejects(found({ advertiseSource: managerConnection, managers }), /cannot be reached/);
  });

  it('is known to be a device’s, found by joining, or given', () => {
    const everywhere = { host: '0.0.0.0', port: 2377 };
    assert.equal(addressSource('eth0:2377', everywhere), 'eth0');
    assert.equal(addressSource('', everywhere), managerConnection);
    assert.equal(addressSource('', { host: '10.0.0.5', port: 2377 }), '');
    for (const given of ['10.0.0.5', '10.0.0.5:2377', '2001:db8::5', '[2001:db8::5]:1'])
      assert.equal(addressSource(given, everywhere), '');
  });
});
