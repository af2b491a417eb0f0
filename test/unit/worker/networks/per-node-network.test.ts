import assert from 'node:assert/strict';
import { complete } from '../../../../src/model/encoding/codec.js';
import { networkLabel } from '../../../../src/worker/networks/network-labels.js';
import { ensurePerNodeNetwork, needsPortsNetwork } from '../../../../src/worker/networks/per-node-network.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';

describe('a per-node network on a node', () => {
  const network = (driver: string, more = {}) =>
    complete('Network', { ID: 'id', Spec: { Name: 'lan', DriverConfiguration: { Name: driver }, ...more } });

  it('is created once, from the configuration that the node has', async () => {
    const engine = new SimulatedEngine(new ManualClock());
    const lan = network('ipvlan', { ConfigFrom: 'office', Labels: { b: '2' } });
    await assert.rejects(
      ensurePerNodeNetwork(lan, engine),
      /network lan: configuration network "office" does not exist/,
    );
    const settings = {
      EnableIPv6: false,
      IPAM: { Config: [{ Subnet: '192.168.1.0/24' }] },
      Options: { parent: 'eth1' },
    };
    engine.configurations.set('office', { ...settings, Labels: { a: '1' } });
    const { id } = await ensurePerNodeNetwork(lan, engine);
    assert.deepEqual(engine.bridges.get(id)!.config, {
      ...settings,
      Name: 'lan',
      Driver: 'ipvlan',
      CheckDuplicate: true,
      Internal: false,
      Labels: { a: '1', b: '2', [networkLabel]: 'id' },
    });
    assert.equal((await ensurePerNodeNetwork(lan, engine)).id, id);
  });

  it('leaves published ports to a network of their own, unless it is a bridge and the task’s only network', () => {
    const needs = (ports: number, ...drivers: string[]) =>
      needsPortsNetwork(
        complete('Task', { Spec: { EndpointPorts: Array.from({ length: ports }, () => ({ TargetPort: 80 })) } }),
        drivers.map((driver) => network(driver)),
      );
    assert.deepEqual(
      [needs(1, 'macvlan'), needs(1, 'ipvlan', 'overlay'), needs(1, 'overlay', 'bridge')],
      [true, true, true],
    );
    assert.deepEqual([needs(0, 'macvlan'), needs(1, 'bridge'), needs(1, 'overlay', 'overlay')], [false, false, false]);
  });
});
