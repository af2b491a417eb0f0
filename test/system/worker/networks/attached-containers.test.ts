import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import winston from 'winston';
import { NetworkAttachments } from '../../../../src/manager/dispatcher/network-attachments.js';
import { ShoalError } from '../../../../src/model/errors.js';
import { seededRandom } from '../../../../src/model/random.js';
import { isFinal } from '../../../../src/model/task/task-states.js';
import type { AttachNetworkRequestInit, Task } from '../../../../src/model/types.js';
import { KernelNetworks } from '../../../../src/network/kernel/kernel-networks.js';
import { NetworkTable } from '../../../../src/network/routes/network-table.js';
import { AttachedContainers } from '../../../../src/worker/networks/attached-containers.js';
import { NodeNetworks } from '../../../../src/worker/networks/node-networks.js';
import { UnmanagedContainers } from '../../../../src/worker/networks/unmanaged-containers.js';
import { ReconcileHarness } from '../../../helpers/manager/reconcile-harness.js';
import { ManualClock, settled } from '../../../helpers/manual-clock.js';
import { scaled } from '../../../helpers/seeds.js';
import { SilentMachine } from '../../../helpers/silent-machine.js';
import { SimulatedEngine } from '../../../helpers/worker/simulated-engine.js';

const unasked = {
  NetworkID: '',
  ContainerID: '',
  ContainerName: '',
  Hostname: '',
  Aliases: [],
  Nameservers: [],
  Address: '',
  Address6: '',
};
const log = winston.createLogger({ silent: true });

/** One node with its users, and simulated managers that react immediately. */
class Site {
  readonly clock = new ManualClock();
  readonly world = new ReconcileHarness();
  readonly engine = new SimulatedEngine(this.clock);
  readonly networks: NodeNetworks;
  attached!: AttachedContainers;
  own!: UnmanagedContainers;
  isCutOff = false;
  /** The leader plans with a delay: the node receives new tasks before they have an address. */
  isResting = false;
  private readonly attaching: NetworkAttachments;
  private assigned = new Map<string, Task>();

  constructor(subnet = '127.9.0.0/24') {
    const { clock, world, engine } = this;
    world.addNodes(1);
    world.unresponsiveNodes.add('node1');
    for (const [at, name] of ['blue', 'red'].entries()) {
      const [Subnet, Gateway] = [subnet, subnet.replace(/0\/\d+$/, '1')].map((text) => text.replace('9', `${9 + at}`));
      world.commit([
        {
          Action: 'create',
          Network: {
            ID: name,
            Spec: { Name: name, Attachable: true },
            IPAMOptions: { Configs: [{ Subnet, Gateway }] },
          },
        },
      ]);
    }
    world.commit([{ Action: 'create', Network: { ID: 'closed', Spec: { Name: 'closed' } } }]);
    this.networks = new NodeNetworks({
      nodeID: 'node1',
      engine,
      kernel: new KernelNetworks({
        nodeID: 'node1',
        tools: new SilentMachine(engine),
        ingress: undefined,
        clock,
        log,
      }),
      clock,
      random: seededRandom(1),
      log,
    });
    this.attaching = new NetworkAttachments({
      store: world.store,
      proposer: {
        propose: async (transaction) => {
          world.apply(transaction);
          this.managersWork();
          return { index: world.store.index };
        },
      },
      clock,
      random: seededRandom(2),
      checkServing: () => {},
    });
    this.startAgent();
  }

  /** Starts an agent without any previous knowledge. */
  startAgent(): void {
    const { engine, networks, clock } = this;
    this.attached = new AttachedContainers({
      nodeID: 'node1',
      engine,
      networks,
      attach: (request) => this.attach(request),
      reportStatus: (ID, Status) => {
        if (this.isCutOff) return;
        this.world.commit([{ Action: 'observe', Task: { ID, Status } }]);
        this.managersWork();
      },
      clock,
      random: seededRandom(3),
      log,
    });
    this.own = new UnmanagedContainers({ engine, networks, attached: this.attached, log });
    this.assigned = new Map();
    this.tell(true);
  }

  async attach(request: AttachNetworkRequestInit): Promise<Task> {
    if (this.isCutOff) throw new ShoalError('unavailable', 'no manager');
    return (await this.attaching.attach('node1', { ...unasked, ...request })).Task!;
  }

  managersWork(): void {
    if (this.isResting) {
      setImmediate(() => this.tell(false));
      this.clock.after(20, () => {
        this.isResting = false;
        this.managersWork();
        this.isResting = true;
      });
      return;
    }
    this.world.planAll();
    if (!this.isCutOff) setImmediate(() => this.tell(false));
  }

  /** Sends networks, then tasks, like a session. */
  tell(isFull: boolean): void {
    const { world, networks, attached } = this;
    void networks.apply(new NetworkTable(world.store));
    const tasks = new Map(this.tasks().map((task) => [task.ID, task]));
    for (const task of tasks.values()) {
      if (isFull || this.assigned.get(task.ID)?.Version?.Index !== task.Version?.Index)
        attached.assignTask(task, isFull);
    }
    for (const id of this.assigned.keys()) if (!tasks.has(id)) attached.releaseTask(id);
    if (isFull) attached.keepOnly(new Set(tasks.keys()));
    this.assigned = tasks;
  }

  tasks(): Task[] {
    return [...this.world.store.list('Task')];
  }

  /** Creates a container like our API: on the network's bridge, without an address. */
  async create(name: string, network = 'blue', wish = ''): Promise<string> {
    const bridge = await this.own.ensureNetwork(this.networks.find(network)!);
    const id = await this.engine.create(name, { Image: 'web', Labels: {}, HostConfig: {} });
    await this.engine.connectNetwork(bridge.id, id, { address: wish, address6: '' });
    return id;
  }

  start(id: string): Promise<void> {
    return this.own.startWithAddresses(id, () => this.engine.start(id));
  }

  async settle(): Promise<void> {
    await this.clock.advance(65_000);
    await settled();
  }

  /** `name network address` of running containers; `held` is the same for the managers' tasks. */
  running(): string[] {
    return this.engine
      .running()
      .flatMap((one) => one.summary().networks.map((on) => `${one.name} ${on.name} ${on.address}`))
      .sort();
  }

  held(): string[] {
    return this.tasks()
      .filter((task) => !isFinal(task.Status?.State ?? ''))
      .map(
        (task) =>
          `${task.Name} ${task.Spec!.Networks[0]!.Target} ${task.NetworksAttachments[0]?.Addresses[0]?.split('/')[0]}`,
      )
      .sort();
  }

  async close(): Promise<void> {
    await this.attached.stop();
    await this.networks.close();
  }
}

describe('unmanaged containers on overlay networks', () => {
  let site: Site;
  beforeEach(async () => {
    site = new Site();
    await site.clock.advance(0);
  });
  afterEach(() => site.close());

  it('have addresses while they run and release them when they end', async () => {
    const id = await site.create('db');
    assert.deepEqual(site.held(), []);
    await site.start(id);
    assert.deepEqual([site.running(), site.held()], [['db blue 127.9.0.2'], ['db blue 127.9.0.2']]);
    await site.settle();
    const [task] = site.tasks();
    assert.equal(task!.Status?.State, 'running');
    const [endpoint] = [...new NetworkTable(site.world.store).services.values()].flatMap((one) => one.Endpoints);
    assert.deepEqual([endpoint!.Name, endpoint!.Address, endpoint!.Serving], ['db', '127.9.0.2', true]);
    site.engine.exit(id, 0);
    await site.clock.advance(1_000);
    assert.deepEqual(site.tasks(), []);
  });

  it('are not reported as ended while the managers are assigning an address', async () => {
    const id = await site.create('db');
    await site.start(id);
    site.engine.exit(id, 0);
    await site.clock.advance(1_000);
    site.isResting = true;
    await site.engine.start(id); // without our API
    await site.clock.advance(2_000);
    assert.deepEqual([site.running(), site.held()], [['db blue 127.9.0.2'], ['db blue 127.9.0.2']]);
    const [task] = site.tasks();
    assert.equal(task!.Status?.State, 'running');
  });

  it('can be on several networks, and join another one while they run', async () => {
    const id = await site.create('db');
    const { id: red } = await site.own.ensureNetwork(site.networks.find('red')!);
    await site.engine.connectNetwork(red, id, { address: '', address6: '' });
    await site.start(id);
    assert.deepEqual(site.held(), ['db blue 127.9.0.2', 'db red 127.10.0.2']);
    await site.own.disconnect('db', site.networks.find('red')!);
    await site.clock.advance(1_000);
    assert.deepEqual([site.running(), site.held()], [['db blue 127.9.0.2'], ['db blue 127.9.0.2']]);
    await site.own.connect('db', site.networks.find('red')!, {
      address6: '',
      address: '127.10.0.9',
      aliases: ['base'],
    });
    assert.deepEqual(site.running(), ['db blue 127.9.0.2', 'db red 127.10.0.9']);
    assert.deepEqual(site.running(), site.held());
  });

  it('keep their host names and aliases, even if they were started while the agent was down', async () => {
    const { id: blue } = await site.own.ensureNetwork(site.networks.find('blue')!);
    const create = async (name: string, Hostname: string, address = '') => {
      const id = await site.engine.create(name, { Image: 'web', Hostname, Labels: {}, HostConfig: {} });
      await site.engine.connectNetwork(blue, id, { address, address6: '' }, [`${name}-alias`, id.slice(0, 12)]);
      return id;
    };
    await site.start(await create('db', 'boss'));
    await site.attached.stop();
    await site.engine.start(await create('web', 'two words', '127.9.0.9'));
    site.startAgent();
    await site.settle();
    const known = [...new NetworkTable(site.world.store).services.values()].flatMap((one) => one.Endpoints);
    assert.deepEqual(known.map(({ Name, Hostname, Aliases }) => [Name, Hostname, ...Aliases]).sort(), [
      ['db', 'boss', 'db-alias'],
      ['web', '', 'web-alias'],
    ]);
  });

  it('are refused with Docker’s errors: network not attachable, address taken, no address left', async () => {
    await assert.rejects(site.own.ensureNetwork(site.networks.find('closed')!), {
      message:
        'Could not attach to network closed: rpc error: code = PermissionDenied desc = network closed not manually attachable',
    });
    await site.start(await site.create('db'));
    const second = await site.create('second', 'blue', '127.9.0.2');
    await assert.rejects(site.start(second), /Could not attach to network blue: Address already in use/);
    assert.deepEqual(site.held(), ['db blue 127.9.0.2']);
    await site.close();
    site = new Site('127.9.0.0/29');
    await site.clock.advance(0);
    for (let at = 0; at < 5; at++) await site.start(await site.create(`c${at}`));
    const message =
      "Could not attach to network blue: no available IPv4 addresses on this network's address pools: blue (blue)";
    await assert.rejects(site.start(await site.create('sixth')), { message });
  });

  it('that start without the daemon are disconnected if their previous address is in use', async () => {
    const id = await site.create('db');
    await site.start(id);
    site.engine.exit(id, 0);
    await site.clock.advance(1_000);
    await site.start(await site.create('thief', 'blue', '127.9.0.2'));
    await site.engine.start(id); // without our API, with its previous address
    await site.settle();
    assert.deepEqual(site.running(), ['thief blue 127.9.0.2']);
    assert.deepEqual(site.held(), ['thief blue 127.9.0.2']);
  });

  it('release all their addresses when the node leaves, and keep running', async () => {
    for (const name of ['db', 'web']) await site.start(await site.create(name));
    await site.settle();
    await site.own.disconnectAll();
    await site.clock.advance(1_000);
    assert.deepEqual([site.running(), site.held(), site.engine.running().length], [[], [], 2]);
  });

  it('keep their network’s bridge, even while they are stopped', async () => {
    const id = await site.create('db');
    await site.settle();
    assert.equal(site.engine.bridges.size, 1);
    await site.engine.remove(id);
    await site.settle();
    assert.equal(site.engine.bridges.size, 0);
  });

  it('always have exactly the addresses that the managers hold for them', async function () {
    this.timeout(120_000);
    const kinds = [
      'create',
      'start',
      'exit',
      'rawStart',
      'remove',
      'disconnect',
      'agent',
      'cut',
      'mute',
      'rest',
      'pass',
    ] as const;
    const step = fc.record({ kind: fc.constantFrom(...kinds), at: fc.nat(3), ms: fc.nat(2_000) });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 25 }), async (steps) => {
        const at = new Site('127.9.0.0/29');
        await at.clock.advance(0);
        try {
          for (const { kind, at: which, ms } of steps) await take(at, kind, `c${which}`, ms);
          at.isCutOff = false;
          at.engine.losesEvents = false;
          at.isResting = false;
          at.tell(true);
          for (let round = 0; round < 4; round++) await at.settle();
          assert.deepEqual(at.running(), at.held());
          assert.equal(new Set(at.held().map((line) => line.split(' ')[2])).size, at.held().length);
        } finally {
          await at.close();
        }
      }),
      { numRuns: scaled(30) },
    );
  });
});

async function take(site: Site, kind: string, name: string, ms: number): Promise<void> {
  const { engine } = site;
  const found = [...engine.containers.values()].find((one) => one.name === name);
  const may = (work: Promise<unknown> | undefined) => work?.catch(() => {});
  if (kind === 'create' && found === undefined) await may(site.create(name));
  else if (kind === 'start' && found !== undefined) {
    const started = may(site.start(found.id));
    await site.clock.advance(6_000);
    await started;
  } else if (kind === 'exit' && found !== undefined) engine.exit(found.id, 0);
  else if (kind === 'rawStart' && found?.networks().length && found.summary().networks[0]?.requestedAddress !== '') {
    await may(engine.start(found.id));
  } else if (kind === 'remove' && found !== undefined) await engine.remove(found.id);
  else if (kind === 'disconnect' && found !== undefined) {
    await may(site.own.disconnect(name, site.networks.find('blue')!));
  } else if (kind === 'agent') {
    await site.attached.stop();
    site.startAgent();
  } else if (kind === 'cut') {
    site.isCutOff = !site.isCutOff;
    if (!site.isCutOff) site.tell(true);
  } else if (kind === 'rest') site.isResting = !site.isResting;
  else if (kind === 'mute') engine.losesEvents = !engine.losesEvents;
  await site.clock.advance(kind === 'pass' ? ms * 20 : ms);
}
