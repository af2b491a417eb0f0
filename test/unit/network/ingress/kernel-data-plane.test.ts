import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { createLogger } from 'winston';
import { ShoalError } from '../../../../src/model/errors.js';
import { NodeLimitations } from '../../../../src/model/node/node-limitations.js';
import type { Route } from '../../../../src/model/types.js';
import { KernelDataPlane, type ListeningPlane } from '../../../../src/network/ingress/kernel-data-plane.js';
import { KernelNetworks } from '../../../../src/network/kernel/kernel-networks.js';
import type { KernelTools } from '../../../../src/network/tools/kernel-tools.js';
import { ManualClock } from '../../../helpers/manual-clock.js';
import { route } from '../../../helpers/network/data-plane-contract.js';

/** A machine that remembers what nft was told, and refuses when it shall. */
class Machine implements KernelTools {
  readonly told: string[] = [];
  refuses = false;
  hasTimeouts = true;
  /** As conntrack lists them. */
  connections = '';
  async run(command: string, args: readonly string[], input = ''): Promise<string> {
    if (command === 'nft' && this.refuses) throw new ShoalError('unavailable', 'nft: no');
    if (input.includes('ct timeout')) {
      if (this.hasTimeouts) return '';
      throw new ShoalError('unavailable', 'nft: No such file or directory');
    }
    if (/^table \w+ shoal_requests\ndelete .*\n$/.test(input)) return ''; // that of a former daemon, on which no traffic depends
    if (command === 'nft' && args[0] === '-f') this.told.push(input);
    if (command === 'conntrack') return this.connections;
    if (command !== 'ip' || !args.includes('addr')) return '';
    return JSON.stringify([{ ifname: 'eth0', mtu: 1500, flags: [], addr_info: [] }]);
  }
  async setSysctl() {}
  sysctl(): undefined {}
  hasDevice = () => false;
  legacyTables = () => [];
}

class Listeners implements ListeningPlane {
  readonly missing = new Set<string>();
  wasHad = () => {};
  async apply(routes: readonly Route[]) {
    const failed = routes.filter(({ ID }) => this.missing.has(ID)).map(({ ID }) => ({ routeID: ID, reason: 'in use' }));
    return { failed };
  }
  drainingTasks = () => ['b'];
  onDrained = () => () => {};
  listensAt = (routeID: string) => (this.missing.has(routeID) ? undefined : []);
  onListening(call: () => void) {
    this.wasHad = call;
  }
  async close() {}
}

const removed = /^table ip shoal\ndelete table ip shoal\ntable ip shoal_compared\n/;

describe('the kernel data plane', () => {
  let machine: Machine;
  let base: Listeners;
  let clock: ManualClock;
  let kernel: KernelNetworks;
  let plane: KernelDataPlane;
  const web = (port: number) => route(port, [{ task: 'a', port: 9 }]);
  const counted = (port: number, task: string) => route(port, [{ task, port }], { CountsTraffic: true });
  let limitations: NodeLimitations;
  beforeEach(async () => {
    machine = new Machine();
    base = new Listeners();
    clock = new ManualClock();
    const log = createLogger({ silent: true });
    limitations = new NodeLimitations(clock);
    kernel = new KernelNetworks({
      limitations,
      nodeID: 'node',
      tools: machine,
      ingress: { publishAddress: '', closesKeepAlive: true },
      clock,
      log,
    });
    const self = {
      ID: 'node',
      Number: 1,
      Address: '127.0.0.1',
      DataPathPort: 4789,
      EncryptionEpoch: 0,
      OtherAddresses: [],
      TunnelSubnets: ['100.96.0.0/14'],
    };
    await kernel.apply({ peers: new Map([[self.ID, self]]), networks: new Map(), services: new Map() });
    plane = new KernelDataPlane({ userSpace: base, kernel, ownRoutes: () => ['tcp/2377'] });
  });
  afterEach(() => plane.close());

  it('waits with its first routes for a topology that is held back', async () => {
    const ingress = { publishAddress: '', closesKeepAlive: true };
    const log = createLogger({ silent: true });
    const late = new KernelNetworks({ nodeID: 'node', tools: machine, ingress, clock, log });
    late.firstTopology = setImmediate();
    const topology = { peers: new Map(), networks: new Map(), services: new Map() };
    await Promise.all([
      late.firstTopology.then(() => late.apply(topology)),
      late.publish([web(80)]).then(() => assert.ok(late.isCurrent)),
    ]);
    await late.close();
  });

  it('reports rules and policies that it cannot apply, until it can', async () => {
    const codes = () => clock.advance(70_000).then(() => limitations.list().map(({ Code }) => Code));
    const run = machine.run.bind(machine);
    machine.run = (command, args, input) =>
      args.includes('xfrm') ? Promise.reject(new Error('not supported')) : run(command, args, input);
    machine.refuses = true;
    const Endpoints = [{ ...web(80).Endpoints[0]!, NodeID: 'node', ContainerAddress: '172.17.0.2' }];
    await kernel.publish([{ ...web(80), Endpoints }]);
    assert.deepEqual(await codes(), ['network-rules-failed']);
    machine.refuses = false;
    assert.deepEqual(await codes(), ['flush-isolation-unavailable']);
    machine.run = run;
    assert.deepEqual(await codes(), []);
  });

  it('gives its listeners no tasks before the first rules exist', async () => {
    const steps: [number, boolean][] = [];
    base.missing.add('tcp/80');
    base.apply = async (routes) => {
      base.missing.clear();
      steps.push([routes[0]!.Endpoints.length, machine.told.join().includes('pub_tcp_80')]);
      return { failed: [] };
    };
    await plane.apply([web(80)]);
    assert.deepEqual(steps, [
      [0, false],
      [1, true],
    ]);
  });

  it('makes its rules from the routes that it counts, whatever is published meanwhile', async () => {
    const run = machine.run.bind(machine);
    let later: Promise<void> | undefined;
    machine.run = (command, args, input = '') => {
      if (input.includes('counter requests_a')) later ??= kernel.publish([counted(80, 'a'), counted(81, 'b')]);
      return run(command, args, input);
    };
    await kernel.publish([counted(80, 'a')]);
    await later;
    const first = (text: string) => machine.told.findIndex((told) => told.includes(text));
    assert.ok(first('requests_b') >= 0 && first('requests_b') < first('pub_tcp_81'));
  });

  it('publishes its routes, and leaves a port to the program that has it until that ends', async () => {
    base.missing.add('tcp/81');
    const { failed } = await plane.apply([web(80), web(81)]);
    assert.deepEqual(failed, [{ routeID: 'tcp/81', reason: 'in use' }]);
    assert.match(machine.told.at(-1)!, /tcp \. 80 : goto pub_tcp_80/);
    assert.doesNotMatch(machine.told.at(-1)!, /pub_tcp_81/);
    base.missing.clear();
    base.wasHad();
    await clock.advance(0);
    assert.match(machine.told.at(-1)!, /tcp \. 81 : goto pub_tcp_81/);
    assert.deepEqual(plane.drainingTasks(), ['b']);
  });

  it('replaces the program that has a port, if the service is to, while it has running tasks', async () => {
    base.missing.add('tcp/81');
    await plane.apply([{ ...web(81), TakesBusyPort: true }]);
    assert.match(machine.told.at(-1)!, /tcp \. 81 : goto pub_tcp_81/);
    await plane.apply([{ ...web(81), TakesBusyPort: true, Endpoints: [] }]);
    assert.match(machine.told.at(-1)!, /delete element ip shoal ports \{ tcp \. 81/);
  });

  it('publishes on a kernel without timeouts for single connections', async () => {
    machine.hasTimeouts = false;
    await plane.apply([web(80)]);
    assert.deepEqual([kernel.error, machine.told.length], ['', 1]);
  });

  it('never takes a port that the node itself needs', async () => {
    for (const id of ['tcp/81', 'tcp/2377']) base.missing.add(id);
    await plane.apply([81, 2377].map((port) => ({ ...web(port), TakesBusyPort: true })));
    assert.match(machine.told.at(-1)!, /tcp \. 81 : goto pub_tcp_81/);
    assert.doesNotMatch(machine.told.at(-1)!, /pub_tcp_2377/);
  });

  it('lets other nodes reach tasks of a port that it does not publish itself', async () => {
    base.missing.add('tcp/81');
    const served = web(81);
    await plane.apply([
      { ...served, Endpoints: served.Endpoints.map((one) => ({ ...one, ContainerAddress: '172.17.0.2' })) },
    ]);
    assert.match(machine.told.at(-1)!, /map inside \{[^}]*tcp \. 9 : 172\.17\.0\.2 \. 80/);
    assert.doesNotMatch(machine.told.at(-1)!, /pub_tcp_81/);
  });

  it('forwards to a task that has started, before any route has it', async () => {
    await plane.apply([route(80, [])]);
    const address = { Protocol: 'udp', TargetPort: 53, Host: '127.0.0.1', Port: 32_768, LocalOnly: false };
    await kernel.forwardTo([{ ...address, ContainerAddress: '172.17.0.2' }]);
    assert.match(machine.told.at(-1)!, /add element ip shoal inside \{ udp \. 32768 : 172\.17\.0\.2 \. 53/);
  });

  it('keeps the rules of a former daemon until it has routes', async () => {
    assert.deepEqual(machine.told, []);
    await plane.apply([]);
    assert.match(machine.told.at(0)!, removed);
  });

  it('does not report a change as applied while former rules may be in force', async () => {
    await plane.apply([web(80)]);
    machine.refuses = true;
    await assert.rejects(plane.apply([web(82)]), /the nftables rules could not be updated: nft: no/);
    machine.refuses = false;
    await plane.apply([web(82)]);
    assert.match(machine.told.at(-1)!, /^table ip shoal\ndelete table ip shoal\n.*pub_tcp_82/s);
  });

  it('keeps the rules that connections need after the last port is gone, until they have ended', async () => {
    machine.connections =
      'tcp      6 431999 ESTABLISHED src=10.0.0.9 dst=127.0.0.1 sport=5 dport=80 src=127.0.0.1 dst=10.0.0.9 sport=9 dport=5 mark=1392508928 use=1';
    await plane.apply([web(80)]);
    machine.told.length = 0;
    await plane.apply([]);
    assert.doesNotMatch(machine.told.at(-1)!, /goto pub_tcp_80/);
    assert.deepEqual(plane.drainingTasks(), ['b', 'a']);
    const isGone = () => machine.told.some((text) => removed.test(text));
    await clock.advance(2_500);
    assert.equal(isGone(), false);
    machine.connections = '';
    for (let passed = 0; passed < 8_000; passed += 100) await clock.advance(100);
    assert.deepEqual([isGone(), plane.drainingTasks()], [true, ['b']]);
  });

  it('removes its rules when it is closed', async () => {
    await plane.apply([web(80)]);
    await plane.close();
    assert.match(machine.told.at(-1)!, removed);
  });

  it('leaves its rules to the next daemon in a restart, for as long as managers expect that', async () => {
    await plane.apply([web(80)]);
    machine.told.length = 0;
    await plane.close({ isRestart: true });
    assert.equal(machine.told.length, 1);
    assert.match(machine.told[0]!, /add element ip shoal unexpired \{.* 6 timeout 30s/);
    assert.match(machine.told[0]!, /insert rule ip shoal prerouting meta l4proto != @unexpired accept/);
    assert.doesNotMatch(machine.told[0]!, /delete/);
  });

  it('leaves the rules of a former daemon as they are if it never had routes itself', async () => {
    await plane.close({ isRestart: true });
    assert.deepEqual(machine.told, []);
  });
});
