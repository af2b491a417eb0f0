import assert from 'node:assert/strict';
import type { NetworkEndpoint, NetworkService } from '../../../../src/model/types.js';
import { DnsRecords } from '../../../../src/network/dns/dns-records.js';
import { balancingRules, detourRules } from '../../../../src/network/overlay/balancing-rules.js';
import { items, service, task } from '../../../helpers/network/name-records.js';

const networkOf: Record<string, string> = { 10: 'a', 11: 'b', 12: 'c' };
const resolve = (services: NetworkService[], address: string, name: string) =>
  new DnsRecords(items(...services)).resolve({ networkID: networkOf[address.slice(0, 2)]!, address }, name)?.addresses;
const starting = (id: string, address: string, more: Partial<NetworkEndpoint> = {}) =>
  task(id, address, { Serving: false, AwaitsHealth: true, ...more });

describe('a short name that several services have', () => {
  const inStack = (Stack: string, on: string, name: string, virtualIP: string, ...tasks: NetworkEndpoint[]) => ({
    ...service(on, `${Stack}_${name}`, virtualIP, ...tasks),
    Stack,
    Aliases: { Names: [name] },
  });
  const app = [
    inStack('own', 'a', 'app', '10.0.0.250', task('app', '10.0.0.2')),
    inStack('own', 'b', 'app', '11.0.0.250', task('app', '11.0.0.2')),
  ];
  const other = inStack('other', 'a', 'db', '10.0.0.251', task('other', '10.0.0.3', { Hostname: 'db' }));

  it('means the service of the asker’s own stack, on whichever network either is', () => {
    for (const own of [inStack('own', 'a', 'db', '10.0.0.252'), inStack('own', 'b', 'db', '11.0.0.252')]) {
      for (const rival of [other, service('a', 'db', '10.0.0.253')]) {
        for (const from of ['10.0.0.2', '11.0.0.2']) {
          assert.deepEqual(resolve([rival, ...app, own], from, 'db'), [own.VirtualIP]);
          assert.deepEqual(resolve([rival, ...app, own], from, 'tasks.db'), [], 'also while it has no task');
        }
      }
    }
  });

  it('means another stack’s where the own has none, or the network is named', () => {
    assert.deepEqual(resolve([other, ...app], '11.0.0.2', 'db'), ['10.0.0.251']);
    const own = inStack('own', 'b', 'db', '11.0.0.252');
    assert.deepEqual(resolve([other, ...app, own], '11.0.0.2', 'db.a-net'), ['10.0.0.251']);
  });

  it('is otherwise that of the network whose name comes first, whatever came first to the node', () => {
    const services = [...app, other, inStack('third', 'b', 'db', '11.0.0.251')];
    for (const order of [services, services.toReversed()]) {
      assert.deepEqual(resolve(order, '11.0.0.2', 'db'), ['10.0.0.251']);
    }
  });
});

describe('a task that waits for its health check', () => {
  const members = [
    task('m1', '10.0.0.11', { Hostname: 'etcd-1' }),
    starting('m2', '10.0.0.12', { Hostname: 'etcd-2' }),
    task('m3', '10.0.0.13', { Hostname: 'etcd-3', Serving: false }),
  ];
  const others = [
    service('a', 'client', '10.0.0.251', task('c', '10.0.0.2')),
    service('a', 'peer', '', starting('p', '10.0.0.3')),
  ];
  const services = [service('a', 'etcd', '10.0.0.250', ...members), ...others];
  const ask = (from: string) => ['tasks.etcd', 'etcd-2', 'etcd-3'].map((name) => resolve(services, from, name));

  it('is found by the other tasks of its service', () => {
    for (const from of ['10.0.0.11', '10.0.0.12']) {
      assert.deepEqual(ask(from), [['10.0.0.11', '10.0.0.12'], ['10.0.0.12'], undefined]);
    }
  });

  it('is not given to clients', () => {
    assert.deepEqual(ask('10.0.0.2'), [['10.0.0.11'], [], undefined]);
    assert.deepEqual(resolve(services, '10.0.0.2', 'peer'), []);
  });

  it('is found by starting tasks of other services where the name has no healthy one', () => {
    assert.deepEqual(ask('10.0.0.3'), [['10.0.0.11'], ['10.0.0.12'], undefined]);
    assert.deepEqual(resolve(services, '10.0.0.12', 'peer'), ['10.0.0.3']);
  });

  it('is behind the virtual IP for starting tasks alone, until a task is healthy, and is not sent to itself', () => {
    const rules = (...tasks: NetworkEndpoint[]) =>
      balancingRules(service('a', 'etcd', '10.0.0.250', ...tasks), 4).map((rule) => rule.replace(/ct mark .* to /, ''));
    assert.deepEqual(rules(members[1]!, members[2]!, starting('m4', '10.0.0.14')), [
      'ip saddr { 10.0.0.12, 10.0.0.14 } ip saddr map { 10.0.0.12 : 10.0.0.14, 10.0.0.14 : 10.0.0.12 }',
      'ip saddr @awaiting_health numgen inc mod 2 map { 0 : 10.0.0.12, 1 : 10.0.0.14 }',
    ]);
    assert.deepEqual(rules(...members), ['numgen inc mod 1 map { 0 : 10.0.0.11 }']);
    assert.deepEqual(rules(members[2]!), []);
  });
});

describe('a host name that is also a name of the service', () => {
  const local = [starting('t2', '10.0.0.3', { Hostname: 'DB' }), starting('t3', '10.0.0.4', { Hostname: 'db-3' })];
  const db = (...tasks: NetworkEndpoint[]) => ({
    ...service('a', 'shop_db', '10.0.0.250', ...tasks),
    Aliases: { Names: ['db'] },
  });
  const healthy = task('t1', '10.0.0.2', { Hostname: 'db' });

  it('means the virtual IP', () => {
    assert.deepEqual(resolve([db(healthy, ...local)], '10.0.0.9', 'db'), ['10.0.0.250']);
  });

  it('leads clients that the engine gave a starting task’s address to a healthy task', () => {
    const { addresses, rules = [] } = detourRules(db(healthy, ...local), local, 4) ?? {};
    assert.deepEqual(addresses, ['10.0.0.3']);
    assert.equal(rules[0], 'ip saddr { 10.0.0.3, 10.0.0.4 } accept');
    assert.match(rules[1]!, /map \{ 0 : 10\.0\.0\.2 \}$/);
    assert.equal(detourRules(db(healthy), [healthy], 4), undefined);
  });

  it('keeps clients from a starting task while none is healthy, but not from the last one that stops', () => {
    assert.equal(detourRules(db(...local), local, 4)?.rules.at(-1), 'ip saddr != @awaiting_health drop');
    const stopping = { ...healthy, Serving: false };
    assert.equal(detourRules(db(stopping), [stopping], 4), undefined);
  });
});
