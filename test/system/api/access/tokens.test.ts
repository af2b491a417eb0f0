import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import https from 'node:https';
import net from 'node:net';
import { createAuthority, createServerCertificate } from '../../../../src/security/certificates/authority.js';
import { Store } from '../../../../src/store/store.js';
import { type Answer, ApiFixture, smallSpec } from '../../../helpers/api-fixture.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

const start_ms = Date.parse('2026-05-04T12:00:00Z');
const day_ms = 24 * 3_600_000;
const inDays = (days: number) => new Date(start_ms + days * day_ms).toISOString();

describe('an access token', () => {
  let api: ApiFixture;
  let clock: ManualClock;
  beforeEach(async () => {
    clock = new ManualClock(start_ms);
    api = await new ApiFixture({}, clock).start();
    api.backend.initCluster();
  });
  afterEach(() => api.stop());

  const create = async (spec: Record<string, unknown>): Promise<string> => {
    const { status, body, text } = await api.call('POST', '/shoal/tokens/create', {
      Name: 'ci',
      Role: 'operate',
      ...spec,
    });
    assert.equal(status, 201, text);
    return body.Token;
  };
  const callWith = (token: string, method: string, path: string, body?: unknown): Promise<Answer> =>
    api.call(method, path, body, { Authorization: `Bearer ${token}` });

  it('is refused after its removal by a manager whose full disk keeps that from it', async () => {
    const token = await create({});
    const outdated = Store.copyOf(api.backend.view);
    assert.equal((await api.call('DELETE', '/shoal/tokens/ci')).status, 204);
    Object.defineProperties(api.backend.manager(), { view: { value: outdated }, diskProblem: { value: 'full' } });
    assert.equal((await callWith(token, 'GET', '/services')).status, 401);
  });

  it('is shown once, and kept as a hash', async () => {
    const token = await create({ Description: 'deploys' });
    assert.match(token, /^SHLTKN-1-[0-9a-z]{25}-[0-9a-z]{50}$/);
    const secret = token.slice(-50);
    const [listed] = (await api.call('GET', '/shoal/tokens')).body;
    assert.deepEqual(listed.Spec, { Name: 'ci', Role: 'operate', Description: 'deploys' });
    assert.ok(!JSON.stringify([...api.backend.view.list('AccessToken')]).includes(secret));
    assert.equal((await api.call('GET', '/shoal/tokens/ci')).body.ID, listed.ID);
  });

  it('is part of snapshots, and so of backups', async () => {
    await create({ Stack: 'shop-*' });
    const restored = new Store();
    await restored.restore(1, api.backend.proposer.store.snapshot());
    const [before, after] = [api.backend.view, restored].map((view) => view.byName('AccessToken', 'ci'));
    assert.deepEqual([after?.ID, after?.Spec], [before?.ID, before?.Spec]);
    assert.deepEqual(Buffer.from(after!.SecretHash), Buffer.from(before!.SecretHash));
  });

  it('has the rights of its role', async () => {
    const token = await create({});
    assert.equal((await callWith(token, 'POST', '/services/create', smallSpec('web'))).status, 201);
    const refused = await callWith(token, 'GET', '/shoal/tokens');
    assert.equal(refused.status, 403);
    assert.match(
      refused.body.message,
      /^GET \/shoal\/tokens needs the role admin; the access token ci has the role operate$/,
    );
    const { role, name, stack, expires } = (await callWith(token, 'GET', '/shoal/session')).body;
    assert.deepEqual([role, name, stack, expires], ['operate', 'ci', '', '']);
  });

  it('is refused when it is wrong, removed or expired, with the reason', async () => {
    const token = await create({ ExpiresAt: inDays(30) });
    const wrong = await callWith(`${token.slice(0, -1)}${token.endsWith('0') ? '1' : '0'}`, 'GET', '/services');
    assert.deepEqual([wrong.status, wrong.headers['www-authenticate']], [401, 'Bearer realm="shoal"']);
    assert.match(wrong.body.message, /^unknown access token/);
    await clock.advance(31 * day_ms);
    const late = await callWith(token, 'GET', '/services');
    assert.equal(late.status, 401);
    assert.match(late.body.message, /^the access token ci expired at 2026-06-03T12:00:00.000Z$/);
    assert.equal((await api.call('DELETE', '/shoal/tokens/ci')).status, 204);
    assert.equal((await callWith(token, 'GET', '/services')).status, 401);
  });

  it('cannot be guessed by trying, and is accepted from an address that has sent many wrong ones', async () => {
    const token = await create({});
    const wrong = `${token.slice(0, -10)}0000000000`;
    for (let tries = 0; tries < 20; tries++) assert.equal((await callWith(wrong, 'GET', '/services')).status, 401);
    const blocked = await callWith(wrong, 'GET', '/services');
    assert.equal(blocked.status, 429);
    assert.match(blocked.body.message, /wait \d+ s$/);
    assert.equal((await callWith(token, 'GET', '/services')).status, 200);
    assert.equal((await callWith(wrong, 'GET', '/services')).status, 429);
    await clock.advance(61_000);
    assert.equal((await callWith(wrong, 'GET', '/services')).status, 401);
  });

  it('needs a name, a known role, and a time to come', async () => {
    const refused: [Record<string, unknown>, RegExp][] = [
      [{ Name: '' }, /name must be provided/],
      [{ Role: 'root' }, /Spec.Role: "root" is not known; expected one of view, operate, admin/],
      [{ Role: '' }, /Spec.Role/],
      [{ ExpiresAt: inDays(-1) }, /Spec.ExpiresAt: .* is in the past/],
      [{ ExpiresAt: 'tomorrow' }, /Spec.ExpiresAt: "tomorrow" is not an RFC 3339 time/],
      [{ Stack: 'a b' }, /Spec.Stack/],
      [{ Stack: 'shop', Role: 'admin' }, /the role admin always applies to the whole cluster/],
      [{ Description: 'a\nb' }, /control characters/],
    ];
    for (const [spec, message] of refused) {
      const { status, body } = await api.call('POST', '/shoal/tokens/create', { Name: 'x', Role: 'view', ...spec });
      assert.equal(status, 400);
      assert.match(body.message, message);
    }
    await create({});
    const again = await api.call('POST', '/shoal/tokens/create', { Name: 'ci', Role: 'view' });
    assert.deepEqual([again.status, again.body.message], [409, 'access token ci already exists']);
  });

  it('ends open streams when it is removed', async () => {
    const token = await create({});
    const stream = callWith(token, 'GET', '/events');
    stream.catch(() => undefined);
    while ((await api.call('GET', '/shoal/session')).status !== 200) assert.fail();
    await api.call('DELETE', '/shoal/tokens/ci');
    await assert.rejects(stream, { code: 'ECONNRESET' });
  });

  it('ends the stream of a pipelined request when it is removed', async () => {
    const token = await create({});
    const connection = net.connect(api.socket);
    const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ${token}\r\n\r\n`;
    connection.write(get('/services') + get('/events'));
    let text = '';
    for await (const piece of on(connection, 'data')) {
      text += piece;
      if (text.split('HTTP/1.1 200 OK').length === 3) break;
    }
    const closed = once(connection, 'close');
    await api.call('DELETE', '/shoal/tokens/ci');
    await closed;
  });

  it('is named by the events of what it changes, as the node’s socket is', async () => {
    const token = await create({});
    await callWith(token, 'POST', '/services/create', smallSpec('web'));
    await api.call('POST', '/services/create', smallSpec('db'));
    const admin = await create({ Name: 'viewer', Role: 'view' });
    const { text } = await callWith(admin, 'GET', `/events?since=1&until=${start_ms / 1000}`);
    const actors = text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).Actor.Attributes)
      .filter(({ name }) => name === 'web' || name === 'db')
      .map((attributes) => [attributes.name, attributes['actor.kind'], attributes['actor.name']]);
    assert.deepEqual(actors, [
      ['web', 'token', 'ci'],
      ['db', 'socket', 'node1'],
    ]);
  });

  describe('at an address that needs one', () => {
    let port: number;
    let ca: string;
    let token: string;
    beforeEach(async () => {
      const authority = await createAuthority(Date.now());
      ca = authority.certificatePEM;
      const issued = await createServerCertificate(authority, ['127.0.0.1'], { now_ms: Date.now(), expiry_ms: day_ms });
      const tls = { needsToken: true, cert: issued.certificatePEM, key: issued.keyPEM };
      const address = await api.server.listen({ host: '127.0.0.1', port: 0, tls });
      port = 'port' in address ? address.port : 0;
      token = await create({ Role: 'view' });
    });

    const request = (method: string, path: string, headers: Record<string, string> = {}, body?: unknown) =>
      new Promise<{ status: number; cookie: string; body: { message?: string; role?: string } }>((resolve, reject) => {
        const options = { host: '127.0.0.1', port, ca, method, path, agent: false as const };
        const outgoing = https.request(
          { ...options, headers: { 'Content-Type': 'application/json', ...headers } },
          (response) => {
            let text = '';
            response.on('data', (chunk) => {
              text += chunk;
            });
            response.on('end', () => {
              const [cookie = ''] = response.headers['set-cookie'] ?? [];
              const isJSON = response.headers['content-type'] === 'application/json';
              resolve({ status: response.statusCode ?? 0, cookie, body: isJSON ? JSON.parse(text) : {} });
            });
          },
        );
        outgoing.on('error', reject).end(body === undefined ? undefined : JSON.stringify(body));
      });

    it('opens the API, which nobody has without it', async () => {
      assert.equal((await request('GET', '/_ping')).status, 200);
      for (const headers of [{}, { Authorization: 'Basic eA==' }] as Record<string, string>[]) {
        const { status, body } = await request('GET', '/services', headers);
        assert.equal(status, 401);
        assert.match(body.message!, /^an access token is needed/);
      }
      assert.equal((await request('GET', '/services', { Authorization: 'Bearer x' })).status, 401);
      assert.equal((await request('GET', '/services', { Authorization: `Bearer ${token}` })).status, 200);
    });

    it('opens a session, for the dashboard’s own page alone', async () => {
      assert.equal((await request('GET', '/shoal/session')).status, 401);
      assert.equal((await request('POST', '/shoal/session', {}, { token: 'wrong' })).status, 401);
      const { status, cookie, body } = await request('POST', '/shoal/session', {}, { token });
      assert.deepEqual([status, body.role], [200, 'view']);
      assert.match(cookie, /^__Host-shoal-session=.*; Max-Age=43200; Path=\/; Secure; HttpOnly; SameSite=Strict$/);
      assert.ok(!cookie.includes(token.slice(-50)));
      const session = { Cookie: cookie.split(';', 1)[0]! };
      assert.equal((await request('GET', '/services', session)).status, 200);
      assert.equal((await request('GET', '/services', { ...session, 'Sec-Fetch-Site': 'cross-site' })).status, 403);
      assert.equal((await request('GET', '/services', { ...session, Origin: 'https://attacker.example' })).status, 403);
      assert.equal((await request('POST', '/services/create', session, {})).status, 403);
      const own = { ...session, Origin: `https://127.0.0.1:${port}` };
      assert.match((await request('POST', '/services/create', own, {})).body.message!, /needs the role operate/);
    });

    it('loses the streams of a session with its logout, also at another manager, and keeps those of other sessions', async () => {
      const follow = async () => {
        const { cookie } = await request('POST', '/shoal/session', {}, { token });
        const headers = { Cookie: cookie.split(';', 1)[0]!, 'Sec-Fetch-Site': 'same-origin' };
        const outgoing = https.get({ host: '127.0.0.1', port, ca, path: '/shoal/live', headers, agent: false });
        const [stream] = await once(outgoing, 'response');
        const closed = new Promise((resolve) =>
          stream
            .on('error', () => {})
            .on('close', resolve)
            .resume(),
        );
        return { headers, stream, closed, nonce: headers.Cookie.split('.')[2]! };
      };
      const [here, there] = [await follow(), await follow()];
      assert.equal((await request('DELETE', '/shoal/session', here.headers)).status, 204);
      await here.closed;
      const stored = api.backend.view.byName('AccessToken', 'ci')!;
      assert.deepEqual([Object.keys(stored.ClosedSessions), there.stream.destroyed], [[here.nonce], false]);

      const AccessToken = { ...stored, ClosedSessions: { [there.nonce]: start_ms + day_ms } }; // as another manager stores it
      api.backend.commit({ Operations: [{ Action: 'update', ID: stored.ID, AccessToken }] });
      await there.closed;
      assert.equal((await request('GET', '/services', there.headers)).status, 401);
    });

    it('has no session after a logout, after twelve hours, and after its removal', async () => {
      const open = async () => {
        const { cookie } = await request('POST', '/shoal/session', {}, { token });
        return { Cookie: cookie.split(';', 1)[0]!, 'Sec-Fetch-Site': 'same-origin' };
      };
      const [first, second] = [await open(), await open()];
      assert.equal((await request('DELETE', '/shoal/session', first)).status, 204);
      assert.equal((await request('GET', '/shoal/session', first)).status, 401);
      assert.equal((await request('GET', '/shoal/session', second)).status, 200);
      await clock.advance(day_ms / 2 + 1);
      assert.equal((await request('GET', '/services', second)).body.message, 'the session has ended: log in again');
      const third = await open();
      await api.call('DELETE', '/shoal/tokens/ci');
      assert.equal((await request('GET', '/services', third)).status, 401);
      const forged = { ...third, Cookie: third.Cookie.replace(/\.[\w-]+$/, `.${'A'.repeat(43)}`) };
      assert.equal((await request('GET', '/services', forged)).status, 401);
    });
  });
});
