import assert from 'node:assert/strict';
import { type ObservedState, observeNewPorts } from '../../../../src/network/kernel/observed-state.js';
import type { KernelTools } from '../../../../src/network/tools/kernel-tools.js';

describe('the kernel state after a container has started', () => {
  const master = 'shl1';
  const bridge = { ifname: master, linkinfo: { info_kind: 'bridge' }, addr_info: [] };
  const port = (ifname: string, hairpin: boolean) => ({ ifname, master, linkinfo: { info_slave_data: { hairpin } } });
  const observe = (ports: object[], known: Partial<ObservedState> = {}) =>
    observeNewPorts(
      { run: async () => JSON.stringify([bridge, ...ports]) } as unknown as KernelTools,
      { bridges: [master], neighbourProxies: new Set(), ...known } as ObservedState,
    );
  const both = [port('old', true), port('new', false)];

  it('is the known one with the new port, if its bridge was in use', async () => {
    assert.deepEqual((await observe(both))?.portsWithoutHairpin, ['new']);
  });

  it('is read in full for the first port of a bridge, for an unknown bridge, and with IPv6 proxies', async () => {
    assert.equal(await observe([port('new', false)]), undefined);
    assert.equal(await observe(both, { bridges: [] }), undefined);
    assert.equal(await observe(both, { neighbourProxies: new Set([`fd00::2 dev ${master}`]) }), undefined);
  });
});
