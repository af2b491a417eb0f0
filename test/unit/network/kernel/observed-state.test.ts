import assert from 'node:assert/strict';
import { type ObservedState, withNewPorts } from '../../../../src/network/kernel/observed-state.js';

describe('the kernel state after a container has started', () => {
  const master = 'shl1';
  const bridge = { ifname: master, linkinfo: { info_kind: 'bridge' }, addr_info: [] };
  const port = (ifname: string, hairpin: boolean) => ({ ifname, master, linkinfo: { info_slave_data: { hairpin } } });
  const observe = (ports: object[], known: Partial<ObservedState> = {}) =>
    withNewPorts(
      { bridges: [master], neighbourProxies: new Set(), ...known } as ObservedState,
      [bridge, ...ports] as never,
    );
  const both = [port('old', true), port('new', false)];

  it('is the known one with the new port, if its bridge was in use', () => {
    assert.deepEqual(observe(both)?.portsWithoutHairpin, ['new']);
  });

  it('is read in full for the first port of a bridge, for an unknown bridge, and with IPv6 proxies', () => {
    assert.equal(observe([port('new', false)]), undefined);
    assert.equal(observe(both, { bridges: [] }), undefined);
    assert.equal(observe(both, { neighbourProxies: new Set([`fd00::2 dev ${master}`]) }), undefined);
  });
});
