import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import winston from 'winston';
import { complete } from '../../../../src/model/encoding/codec.js';
import { DnsRecords } from '../../../../src/network/dns/dns-records.js';
import { type Diversion, LocalClients } from '../../../../src/network/dns/local-clients.js';
import { noResolverSettings, type ResolverSettings } from '../../../../src/network/dns/resolv-conf.js';
import type { Container } from '../../../../src/worker/engine/container.js';
import type { Engine } from '../../../../src/worker/engine/engine.js';
import { ContainerResolvers } from '../../../../src/worker/networks/container-resolvers.js';
import { shadowingNames } from '../../../../src/worker/networks/shadowing-names.js';
import { items, service, task } from '../../../helpers/network/name-records.js';

const settings = (given: Partial<ResolverSettings>) => ({ ...noResolverSettings, ...given });
const [one, two, three, inner] = ['192.0.2.1', '192.0.2.2', '192.0.2.3', '10.0.0.53'];
const engineNetworks = [
  { id: 'docker0', name: 'bridge', options: {} },
  { id: 'own', name: 'own', options: {} },
  { id: 'closed', name: 'closed', options: {}, isInternal: true },
  { id: 'lan', name: 'lan', options: { parent: 'eth0' } },
];

/** A node whose host asks 198.51.100.1, unless `host` says otherwise. */
function nodeWith({ engine = {}, host = {}, version = '26.1.5' } = {}) {
  const overlays = items(service('a', 'old', '', task('old', '10.0.0.7', { Nameservers: [three] })));
  const lan = complete('Network', { ID: 'lan', Spec: { DriverConfiguration: { Name: 'macvlan' } } });
  const topology = { ...overlays, networks: new Map(overlays.networks).set('lan', lan) };
  const clients = new LocalClients();
  const kernel = { diversions: [] as readonly Diversion[] };
  const resolvers = new ContainerResolvers({
    engine: { info: async () => ({ version }), networks: async () => engineNetworks } as unknown as Engine,
    clients,
    topology: () => topology,
    defaults: async () => ({ engine: settings(engine), host: settings({ Nameservers: ['198.51.100.1'], ...host }) }),
    divert: async (diversions) => void Object.assign(kernel, { diversions }),
    log: winston.createLogger({ silent: true }),
  });
  const lookupOf = (address: string, networkID = 'a') =>
    new DnsRecords(topology, clients).externalLookupFor({ networkID, address });
  /** The engine's servers for a new task, and who asks for external names that reach the node. */
  const create = async (own: Partial<ResolverSettings>, [networkID, subnet] = ['a', '10.0.0']) => {
    const { HostConfig, Labels } = await resolvers.configFor(settings(own), `${subnet}.1`);
    resolvers.releaseTask('t');
    resolvers.expect('t', Labels, [`${subnet}.2`]);
    return { ...HostConfig, lookup: lookupOf(`${subnet}.2`, networkID) };
  };
  return { resolvers, kernel, lookupOf, create };
}

describe('external names of a container on an overlay network', () => {
  it('are asked by the node, at the host’s servers, unless the container or the engine names some', async () => {
    assert.deepEqual(await nodeWith().create({}), { Dns: ['10.0.0.1'], lookup: [] });
    const { create } = nodeWith({ engine: { Nameservers: [one, two] } });
    assert.deepEqual(await create({}), { Dns: ['10.0.0.1', one, two], lookup: 'client' });
    assert.deepEqual(await create({ Nameservers: [inner] }), { Dns: ['10.0.0.1', inner], lookup: 'client' });
  });

  it('reach all of three servers, unless only the container can reach the first', async () => {
    const { create } = nodeWith();
    assert.deepEqual(await create({ Nameservers: [one, two, three, inner] }), {
      Dns: ['10.0.0.1', two, three],
      lookup: [one],
    });
    for (const first of [inner, '127.0.0.1']) {
      assert.deepEqual(await create({ Nameservers: [first, one, two] }), {
        Dns: ['10.0.0.1', first, one],
        lookup: 'client',
      });
    }
  });

  it('do not leave an internal network, but reach a server on it', async () => {
    const lookup = async (...Nameservers: string[]) =>
      (await nodeWith().create({ Nameservers }, ['c', '12.0.0'])).lookup;
    assert.deepEqual([await lookup(), await lookup(one), await lookup('12.0.0.53')], ['nobody', 'nobody', 'client']);
  });

  it('are asked for a task on an internal network and a macvlan one, also by the next daemon', async () => {
    const [first, next] = [nodeWith(), nodeWith()];
    first.resolvers.expect('t', {}, ['12.0.0.2'], ['c', 'lan']);
    const networks = [
      { id: 'bridge-c', address: '12.0.0.2' },
      { id: 'engine-lan', address: '192.168.1.9' },
    ];
    const listed = { id: 'x', phase: 'running', labels: { 'com.docker.swarm.task.id': 't' }, networks };
    await next.resolvers.updateAll(
      [listed as unknown as Container],
      new Map([
        ['bridge-c', 'c'],
        ['engine-lan', 'lan'],
      ]),
    );
    for (const { lookupOf } of [first, next]) assert.deepEqual(lookupOf('12.0.0.2', 'c'), []);
  });

  it('are still asked by the node for a container of a former version, which has no other server', () => {
    assert.deepEqual(nodeWith({ engine: { Nameservers: [one] } }).lookupOf('10.0.0.7'), [three]);
  });
});

describe('short names of a container with the option ndots', () => {
  it('reach the node by a last search domain, wherever the option comes from', async () => {
    const Options = ['ndots:2'];
    const host = { Search: ['lan'] };
    assert.deepEqual((await nodeWith({ host }).create({ Options, Search: ['.'] })).DnsSearch, ['shoal.internal']);
    assert.deepEqual((await nodeWith({ host, engine: { Options } }).create({})).DnsSearch, ['lan', 'shoal.internal']);
    assert.deepEqual((await nodeWith({ host: { Options } }).create({})).DnsSearch, ['shoal.internal']);
    assert.equal((await nodeWith({ host: { Options } }).create({ Options: ['rotate'] })).DnsSearch, undefined);
  });

  it('reach it as they are with ndots:0, which the engine is not told', async () => {
    const { create } = nodeWith({ host: { Options: ['ndots:0'] } });
    assert.deepEqual((await create({ Options: ['edns0', 'ndots:0'] })).DnsOptions, ['edns0']);
    assert.deepEqual((await create({})).DnsOptions, ['attempts:2']);
  });
});

describe('a container that is connected to an overlay network later', () => {
  const bridges = new Map([
    ['bridge-a', 'a'],
    ['bridge-c', 'c'],
  ]);
  const original = 'nameserver 127.0.0.11\noptions ndots:0\n';
  let folder: string;
  let path: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-resolvers-'));
    path = join(folder, 'resolv.conf');
    writeFileSync(path, original);
  });
  afterEach(() => rmSync(folder, { recursive: true }));
  const [own, overlay] = [
    { id: 'docker0', address: '172.17.0.2' },
    { id: 'bridge-a', address: '10.0.0.2' },
  ];
  const running = (networks: object[], Nameservers: string[] = []) =>
    ({
      id: 'c',
      pid: 7,
      phase: 'running',
      labels: {},
      networks,
      resolver: { Nameservers, path },
    }) as unknown as Container;
  const place = { address: '10.0.0.2', gateway: '10.0.0.1' };

  it('has the queries to its first server diverted while it is connected and runs', async () => {
    const { resolvers, kernel, lookupOf } = nodeWith();
    const connected = running([own, overlay]);
    for (const after of [running([own]), { ...connected, phase: 'exited' as const }, undefined]) {
      await resolvers.update('c', connected, bridges);
      assert.deepEqual(kernel.diversions, [
        { ...place, sources: [own.address, overlay.address], server: '198.51.100.1' },
      ]);
      assert.deepEqual(lookupOf(overlay.address), ['198.51.100.1']);
      await resolvers.update('c', after, bridges);
      assert.deepEqual(kernel.diversions, []);
    }
    assert.equal(readFileSync(path, 'utf8'), original);
  });

  it('keeps its names after it has left the network that it was created on', async () => {
    const { resolvers, kernel } = nodeWith();
    await resolvers.update('c', running([overlay], ['11.0.0.1']), bridges);
    assert.deepEqual(kernel.diversions, [{ ...place, sources: [overlay.address], server: '11.0.0.1' }]);
  });

  it('keeps external names when the network is internal, unless its other one is too', async () => {
    const { resolvers, lookupOf } = nodeWith();
    await resolvers.update('c', running([own, { id: 'bridge-c', address: '12.0.0.2' }], [one]), bridges);
    assert.deepEqual(lookupOf('12.0.0.2', 'c'), [one]);
    await resolvers.update(
      'c',
      running(
        [
          { ...own, id: 'closed' },
          { id: 'bridge-c', address: '12.0.0.2' },
        ],
        [one],
      ),
      bridges,
    );
    assert.equal(lookupOf('12.0.0.2', 'c'), 'nobody');
  });

  it('is told to ask the node first when it is on a macvlan network, whose packets pass no rule', async () => {
    await nodeWith().resolvers.update('c', running([{ id: 'lan', address: '192.168.1.9' }, overlay]), bridges);
    assert.match(readFileSync(path, 'utf8'), /^nameserver 10\.0\.0\.1$/m);
  });

  it('is told to ask the node first where the engine asks from the host', async () => {
    for (const { resolvers, kernel, lookupOf } of [
      nodeWith({ version: '28.5.2' }),
      nodeWith({ host: { Nameservers: ['127.0.0.53'] } }),
    ]) {
      for (const _ of [1, 2]) await resolvers.update('c', running([{ ...own, id: 'own' }, overlay]), bridges);
      assert.deepEqual(readFileSync(path, 'utf8').match(/^nameserver .*/gm), [
        'nameserver 10.0.0.1',
        'nameserver 127.0.0.11',
      ]);
      assert.deepEqual([kernel.diversions, lookupOf(overlay.address)], [[], 'client']);
      await resolvers.update('c', running([own, overlay]), bridges);
      assert.deepEqual(lookupOf(overlay.address), [], 'on the default bridge the engine knows no other names');
      await resolvers.update('c', running([own]), bridges);
      assert.equal(readFileSync(path, 'utf8'), original);
    }
  });
});

describe('names that a task’s engine must not answer itself', () => {
  it('are, on a shared network, those of its stack and those of other containers on its node', () => {
    const Labels = { 'com.docker.stack.namespace': 'own' };
    const app = complete('Task', { NodeID: 'n', Spec: { ContainerSpec: { Labels } } });
    const topology = items(
      { ...service('b', 'own_db', ''), Stack: 'own', Aliases: { Names: ['db'] } },
      service(
        'a',
        'other',
        '',
        task('t1', '10.0.0.2', { Hostname: 'cache' }),
        task('t2', '10.0.0.3', { Hostname: 'far', NodeID: 'm' }),
      ),
      service('a', '', '', task('t3', '10.0.0.4', { Name: 'plain', Aliases: ['queue'] })),
    );
    assert.deepEqual(shadowingNames(app, 'a', topology), ['cache', 'db', 'plain', 'queue']);
    const networks = new Map([['a', complete('Network', { Spec: { Labels } })]]);
    assert.deepEqual(shadowingNames(app, 'a', { ...topology, networks }), []);
    assert.deepEqual(shadowingNames(complete('Task', { NodeID: 'n' }), 'a', topology), []);
  });
});
