import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { ApiFixture, type FakeEngine, smallSpec } from '../../../helpers/api-fixture.js';

const own = '{"Type":"container","Action":"start","scope":"local"}\n';

describe('the events endpoint', () => {
  let api: ApiFixture;
  let engine: FakeEngine;
  let stream: http.ServerResponse | undefined;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    engine = await api.addEngine();
    engine.handle = (_request, response) => {
      stream = response;
      response.writeHead(200, { 'Content-Type': 'application/json' });
      response.flushHeaders();
    };
  });
  afterEach(() => api.stop());

  const follow = async (query: string) => {
    const request = http.get({ socketPath: api.socket, path: `/events${query}`, agent: false });
    const [answer] = (await once(request, 'response')) as [http.IncomingMessage];
    let text = '';
    answer.on('data', (chunk: Buffer) => {
      text += chunk.toString();
    });
    answer.on('error', () => undefined);
    return {
      stop: () => request.destroy(),
      lines: async (count: number) => {
        while (text.split('\n').length <= count) await once(answer, 'data');
        return text
          .trim()
          .split('\n')
          .map((line) => JSON.parse(line));
      },
      ended: () => once(answer, 'end').then(() => text),
    };
  };
  const filters = (value: unknown) => `?filters=${encodeURIComponent(JSON.stringify(value))}`;

  it('tells the cluster’s events and the engine’s in one stream, line by line', async () => {
    const events = await follow('');
    stream!.write(own.slice(0, 10));
    await api.call('POST', '/services/create', smallSpec('web'));
    await events.lines(1);
    stream!.write(own.slice(10));
    const [first, second] = await events.lines(2);
    assert.deepEqual(
      [first.Type, first.Action, first.Actor.Attributes.name, first.scope],
      ['service', 'create', 'web', 'swarm'],
    );
    assert.equal(second.Type, 'container');
    const update = smallSpec('web', { Mode: { Replicated: { Replicas: 3 } } });
    const version = (await api.call('GET', '/services/web')).body.Version.Index;
    await api.call('POST', `/services/web/update?version=${version}`, update);
    await api.call('DELETE', '/services/web');
    const [, , changed, removed] = await events.lines(4);
    assert.deepEqual(
      [changed.Action, changed.Actor.Attributes['replicas.old'], changed.Actor.Attributes['replicas.new']],
      ['update', '1', '3'],
    );
    assert.equal(removed.Action, 'remove');
    events.stop();
  });

  it('tells the past when asked for it, and ends when the engine ends', async () => {
    await api.call('POST', '/secrets/create', { Name: 's', Data: 'aGk=' });
    const events = await follow(`?since=0&until=${Math.ceil(Date.now() / 1000) + 1}`);
    stream!.end(own);
    const text = await events.ended();
    assert.match(text, /"Type":"secret","Action":"create"/);
    assert.ok(text.endsWith(own));
    assert.match(engine.requestsWithoutPings[0]!.url, /^\/events\?since=0&until=/);
  });

  it('remembers what happened before anybody asked, and when, also of entries that are applied again', async () => {
    api.backend.commit({
      Operations: [{ Action: 'create', Service: { ID: 'early', Spec: { Name: 'early' } } }],
      Time: '2026-01-02T03:04:05.678Z',
    });
    const events = await follow(`?since=0&until=2000000000&${filters({ type: ['service'] }).slice(1)}`);
    stream!.end();
    const event = JSON.parse(await events.ended());
    assert.deepEqual(
      [event.Actor.Attributes.name, event.time, event.timeNano],
      ['early', 1767323045, 1767323045678 * 1e6],
    );
  });

  it('has a shell only for clients that ask for that action', async () => {
    api.backend.commit({ Activity: { ID: '1', Type: 'service', Action: 'exec', ObjectID: 'web' } });
    const past = async (filter: object) => {
      const events = await follow(`${filters(filter)}&since=0`);
      stream!.end();
      return events.ended();
    };
    assert.equal(await past({ type: ['service'] }), '');
    assert.equal(JSON.parse(await past({ event: ['exec'] })).Actor.ID, 'web');
  });

  it('forgets when the node is no manager any more', async () => {
    await api.call('POST', '/secrets/create', { Name: 's', Data: 'aGk=' });
    api.backend.isManager = false;
    const events = await follow('?since=0&until=2000000000');
    stream!.end(own);
    assert.equal(await events.ended(), own);
  });

  it('filters the cluster’s events as the engine filters its own', async () => {
    const events = await follow(filters({ type: ['service'], event: ['remove'] }));
    await api.call('POST', '/services/create', smallSpec('web'));
    await api.call('POST', '/secrets/create', { Name: 's', Data: 'aGk=' });
    await api.call('DELETE', '/secrets/s');
    await api.call('DELETE', '/services/web');
    const lines = await events.lines(1);
    assert.deepEqual(
      lines.map((one) => [one.Type, one.Action]),
      [['service', 'remove']],
    );
    events.stop();
    const ofOne = await follow(filters({ service: ['other'] }));
    await api.call('POST', '/services/create', smallSpec('one'));
    await api.call('POST', '/services/create', smallSpec('other'));
    assert.deepEqual(
      (await ofOne.lines(1)).map((one) => one.Actor.Attributes.name),
      ['other'],
    );
    ofOne.stop();
  });

  it('finds objects by the beginning of their name or id, of whatever type, as Docker does', async () => {
    const create = async (path: string, body: object) => (await api.call('POST', `${path}/create`, body)).body.ID;
    const ids = [
      await create('/services', smallSpec('web_1')),
      await create('/secrets', { Name: 'web_key', Data: 'aGk=' }),
    ];
    await create('/services', smallSpec('shop_web'));
    const names = async (filter: object) => {
      const events = await follow(`?since=0&until=2000000000&${filters(filter).slice(1)}`);
      stream!.end();
      const text = await events.ended();
      return text.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line).Actor.Attributes.name]));
    };
    assert.deepEqual(await names({ service: ['web'] }), ['web_1', 'web_key']);
    assert.deepEqual(await names({ service: ['web'], type: ['service'] }), ['web_1']);
    assert.deepEqual(await names({ service: ['eb_1'] }), []);
    assert.deepEqual(await names({ secret: [ids[1]!.slice(0, 12)] }), ['web_key']);
    assert.deepEqual(await names({ event: ['creat'] }), []);
    assert.deepEqual(await names({ label: ['name=web_1'] }), ['web_1']);
    assert.deepEqual(await names({ label: ['name='] }), []);
    assert.deepEqual(await names({ image: ['web'] }), []);
    assert.equal((await names({ service: [], type: ['service'] })).length, 2, 'a filter without a value is none');
  });

  it('refuses filters and times that make no sense', async () => {
    assert.equal((await api.call('GET', '/events?filters=x')).status, 400);
    assert.equal((await api.call('GET', '/events?since=yesterday')).status, 400);
    assert.equal(engine.requestsWithoutPings.length, 0);
  });
});
