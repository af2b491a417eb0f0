import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:tls';
import { createProxy } from '../../../../../src/features/https/proxy/proxy.js';
import { hashInThread } from '../../../../../src/features/https/proxy/routing/hashing-thread.js';
import { systemClock } from '../../../../../src/model/async/clock.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { NodeLimitations } from '../../../../../src/model/node/node-limitations.js';
import { eventually } from '../../../../helpers/eventually.js';
import { useEntrances } from './entrance-fixture.js';

describe('a node with HTTP routes reports', function () {
  this.timeout(120_000);
  const fixture = useEntrances();

  function start() {
    const limitations = new NodeLimitations(systemClock);
    const codes = () => limitations.list().map(({ Code }) => Code);
    const reports = (code: string) =>
      eventually(() => codes().join() === code, `the limitations are "${code}"`, 60_000);
    return { node: fixture.daemon('a', { limitations }), limitations, reports };
  }

  it('a route that it does not understand, until that is replaced', async () => {
    const { node, limitations, reports } = start();
    const desired = fixture.desired();
    const Match = complete('HttpMatch', { Kind: 'of-a-later-version' });
    await node.apply(
      { ...desired, routes: new Map([...desired.routes].map(([id, route]) => [id, { ...route, Match }])) },
      [],
    );
    await reports('http-route-refused');
    assert.deepEqual(limitations.list()[0]?.Subjects, ['shop']);
    await node.apply(desired, []);
    await reports('');
  });

  it('a certificate that it cannot load, until that is gone', async () => {
    const { node, reports } = start();
    const certificates = new Map([['shop.test', { ID: 'shop.test', ChainPEM: 'damaged', KeyPEM: 'damaged' }]]);
    await node.apply({ ...fixture.desired(), certificates }, []);
    await once(connect({ host: '127.0.0.1', port: fixture.ports.SecurePort, servername: 'shop.test' }), 'error');
    await reports('http-certificate-unusable');
    await node.apply(fixture.desired(), []);
    await reports('');
  });

  it('that it reaches no proxy, until one accepts connections', async () => {
    const { node, reports } = start();
    const { Proxies } = complete('HttpSettings', { Proxies: [{ Address: '127.0.0.2' }] });
    await node.apply(fixture.desired({ Role: 'forward', Proxies }), []);
    await fixture.ask();
    await reports('http-proxy-unreachable');
    await fixture.daemon('b', { publishAddress: '127.0.0.2' }).apply(fixture.desired(), []);
    await reports('');
  });

  it('that it cannot hash passwords, until it can', async () => {
    const proxy = createProxy({ clock: systemClock, log() {}, logAccess() {} });
    await assert.rejects(hashInThread('password', '$2 ends the thread'));
    assert.ok(proxy.limitations()['basic-auth-failing']);
    await hashInThread('password', '$apr1$salt$');
    assert.equal(proxy.limitations()['basic-auth-failing'], undefined);
  });

  it('routes that it has failed to apply, until it succeeds', async () => {
    const { node } = start();
    await node.apply(fixture.desired(), [null as never]);
    assert.match(`${node.state?.Problem}`, /^the routes could not be applied/);
    await node.apply(fixture.desired(), []);
    assert.equal(node.state?.Problem, '');
  });
});
