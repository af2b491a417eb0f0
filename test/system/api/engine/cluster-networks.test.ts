import assert from 'node:assert/strict';
import { ApiFixture, type FakeEngine } from '../../../helpers/api-fixture.js';

const [first, second, plain] = ['a', 'b', 'c'].map((digit) => digit.repeat(64)) as [string, string, string];
const bridge = (Id: string, Name: string, segment: number) => ({
  Id,
  Name,
  Driver: 'bridge',
  Options: { 'com.docker.network.bridge.enable_ip_masquerade': 'false' },
  Labels: { 'shoal.network.id': 'blueid', 'shoal.network.segment': String(segment) },
});
const container = (NetworkMode: string, networks: Record<string, string>) => ({
  HostConfig: { NetworkMode },
  NetworkSettings: {
    Networks: Object.fromEntries(Object.entries(networks).map(([name, NetworkID]) => [name, { NetworkID }])),
  },
});

describe('the bridges of overlay networks in an engine’s answers', () => {
  let api: ApiFixture;
  let engine: FakeEngine;
  let answer: string;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    engine = await api.addEngine();
    answer = '[]';
    engine.handle = ({ url = '' }, response) => {
      const bridges = [bridge(first, 'blue', 0), bridge(second, 'blue.1', 1)];
      response
        .setHeader('Content-Type', 'application/json')
        .end(url.startsWith('/networks') ? JSON.stringify(bridges) : answer);
    };
  });
  afterEach(() => api.stop());
  const withFilters = (path: string, filters: object) =>
    api.call('GET', `${path}?filters=${encodeURIComponent(JSON.stringify(filters))}`);
  const lastFilters = (path: string) => {
    const { url } = engine.requests.findLast((request) => request.url.startsWith(path))!;
    return JSON.parse(new URL(url, 'http://engine').searchParams.get('filters')!);
  };

  it('are shown as the cluster’s network, in every segment and before a container’s first start', async () => {
    answer = JSON.stringify([
      container(first, { blue: first, own: plain }),
      container('blue.1', { 'blue.1': second }),
      container(first, { [first]: '' }),
    ]);
    assert.deepEqual((await api.call('GET', '/containers/json')).body, [
      container('blueid', { blue: 'blueid', own: plain }),
      container('blue', { blue: 'blueid' }),
      container('blueid', { blue: 'blueid' }),
    ]);
  });

  it('leave large integers as they are, and cost one question to the engine', async () => {
    const withLimit = (shown: object) => `{"Hard":9223372036854775807,${JSON.stringify(shown).slice(1)}\n`;
    answer = withLimit(container('blue', { blue: first, own: plain }));
    const expected = withLimit(container('blue', { blue: 'blueid', own: plain }));
    for (const _ of [1, 2]) assert.equal((await api.call('GET', '/containers/web/json')).text, expected);
    assert.equal(engine.requests.filter(({ url }) => url.startsWith('/networks')).length, 1);
  });

  it('are what the filter of containers means by the network’s name or ID, in both forms of filters', async () => {
    await withFilters('/containers/json', { network: ['bluei'], status: ['running'] });
    assert.deepEqual(lastFilters('/containers'), { network: ['bluei', first, second], status: ['running'] });
    await withFilters('/containers/json', { network: { blue: true } });
    assert.deepEqual(lastFilters('/containers'), { network: { blue: true, [first]: true, [second]: true } });
    await withFilters('/containers/json', { network: ['own'] });
    assert.deepEqual(lastFilters('/containers'), { network: ['own'] });
  });

  it('are the cluster’s network in events, and to their filter', async () => {
    const event = (ID: string, name: string, type: string) =>
      `{"Type":"network","Actor":{"ID":"${ID}","Attributes":{"name":"${name}","type":"${type}"}},"timeNano":1700000000123456789}\n`;
    const [blue, own] = [event('blueid', 'blue', 'overlay'), event(plain, 'own', 'bridge')];
    answer = event(second, 'blue.1', 'bridge') + own;
    assert.equal((await api.call('GET', '/events')).text, blue + own);
    assert.equal((await withFilters('/events', { network: ['blueid'], type: ['network'] })).text, blue);
    assert.deepEqual(lastFilters('/events'), { type: ['network'] });
    assert.equal((await withFilters('/events', { network: ['own'] })).text, own);
  });
});
