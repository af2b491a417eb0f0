import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { checkedReport } from '../../../../../src/features/https/entrance/checked-report.js';
import { ResolvedBackends } from '../../../../../src/features/https/entrance/resolved-backends.js';
import {
  changedConfiguration,
  configurationChange,
} from '../../../../../src/features/https/process/configuration-change.js';
import { LogBudget } from '../../../../../src/features/https/process/log-budget.js';
import { entranceUser } from '../../../../../src/features/https/process/privileges.js';
import type { ProxyConfiguration } from '../../../../../src/features/https/proxy/configuration.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';

describe('the control of the process of HTTP routes', () => {
  const routeOf = (ID: string, Priority = 1) =>
    complete('HttpRoute', {
      ID,
      Priority,
      Steps: [{ Headers: { Request: { a: '' } } }],
      Match: { Kind: 'not', Parts: [{ Kind: 'path' }] },
    });
  const byID = <T extends { ID: string }>(...items: T[]) => new Map(items.map((item) => [item.ID, item]));
  const first: ProxyConfiguration = {
    settings: complete('HttpSettings', {
      Role: 'proxy',
      TicketKey: Buffer.from([0, 255]),
      ForwardingKey: Buffer.from([1]),
    }),
    routes: byID(routeOf('a'), routeOf('b'), routeOf('c')),
    backends: new Map(),
    certificates: byID({ ID: 'shop.test', ChainPEM: 'chain', KeyPEM: 'key' }),
  };
  const send = (before: ProxyConfiguration | undefined, after: ProxyConfiguration) =>
    JSON.parse(JSON.stringify(configurationChange(before, after)));

  it('sends changes only, and the process keeps the objects of the rest', () => {
    const received = changedConfiguration(undefined, send(undefined, first));
    assert.deepEqual(received, first);
    assert.equal(configurationChange(first, { ...first, routes: new Map(first.routes) }), undefined);
    const second = { ...first, routes: byID(first.routes.get('a')!, routeOf('b', 2)) };
    assert.deepEqual(send(first, second), { isFull: false, routes: { changed: [routeOf('b', 2)], removed: ['c'] } });
    for (const change of [send(first, second), send(undefined, second)]) {
      const next = changedConfiguration(received, change);
      assert.deepEqual(next, second);
      assert.equal(next.routes.get('a'), received.routes.get('a'));
    }
    assert.equal(
      changedConfiguration(received, send(undefined, { ...first, certificates: new Map() })).certificates.size,
      0,
    );
  });

  it('leads to tasks here at their container, and to others through the tunnel once its address is known', () => {
    let tunnel: string | undefined;
    const backends = new ResolvedBackends({ nodeID: 'self', tunnelAddressOf: () => tunnel });
    const Endpoints = ['self', 'other'].map((id) => ({
      TaskID: id,
      NodeID: id,
      Host: '192.0.2.1',
      Port: 61000,
      ContainerAddress: '172.18.0.2',
      LocalOnly: true,
    }));
    const route = complete('Route', { ID: 'http/shop/80', TargetPort: 80, Endpoints });
    const here = { TaskID: 'self', Host: '172.18.0.2', Port: 80 };
    const resolved = backends.resolve([route]);
    assert.deepEqual(resolved.get(route.ID)?.Endpoints, [here]);
    assert.equal(backends.resolve([{ ...route }]), resolved);
    tunnel = '246.196.0.2';
    assert.deepEqual(backends.resolve([route]).get(route.ID)?.Endpoints, [
      here,
      { TaskID: 'other', Host: tunnel, Port: 61000 },
    ]);
  });

  it('takes no report that has another shape', () => {
    const wrong = [
      null,
      'text',
      { status: {} },
      { log: { access: [{}], messages: [], dropped: 0 } },
      { traffic: { tasks: [], awaited: [], hosts: [null] } },
    ];
    for (const message of wrong) assert.throws(() => checkedReport(message), /an invalid report/);
  });

  it('limits the lines for the log, and counts the others', () => {
    const clock = new ManualClock();
    const budget = new LogBudget(clock);
    const flood = () => {
      for (let count = 0; count < 1500; count++) budget.add('access', 'x'.repeat(5000));
      const { access, dropped } = budget.take()!;
      return [access.length, dropped, access[0]!.length];
    };
    assert.deepEqual(flood(), [1000, 500, 2048]);
    clock.skip(1000);
    assert.deepEqual(flood(), [200, 1300, 2048]);
    assert.equal(budget.take(), undefined);
  });

  it('offers log lines until they are taken, and has no timer without lines', async () => {
    const clock = new ManualClock();
    const taken: string[] = [];
    let hasDaemon = false;
    const budget = new LogBudget(clock, () => void (hasDaemon && taken.push(...budget.take()!.access)));
    assert.equal(clock.waiting, 0);
    for (const line of ['a', 'b']) budget.add('access', line);
    await clock.advance(1000);
    hasDaemon = true;
    await clock.advance(250);
    assert.deepEqual([taken, clock.waiting], [['a', 'b'], 0]);
    budget.add('access', 'c');
    await clock.advance(250);
    assert.deepEqual(taken, ['a', 'b', 'c']);
  });

  it('loads no package until the process becomes a proxy', () => {
    const service = new URL('../../../../../src/features/https/process/entrance-service.js', import.meta.url);
    const program = `import('${service}').then(() => console.log(JSON.stringify(Object.keys(require.cache))))`;
    assert.equal(execFileSync(process.execPath, ['-e', program], { encoding: 'utf8' }), '[]\n');
  });

  it('prefers a user of its own to nobody, unless that is root', () => {
    assert.deepEqual(entranceUser('root:x:0:0::/:\nshoal-http:x:991:990::/:\n'), { uid: 991, gid: 990 });
    for (const passwd of ['', 'shoal-http:x:0:0::/:', 'no-shoal-http:x:5:5::/:'])
      assert.deepEqual(entranceUser(passwd), { uid: 65534, gid: 65534 });
  });
});
