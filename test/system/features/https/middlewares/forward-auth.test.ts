import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { text } from 'node:stream/consumers';
import { WebSocket, WebSocketServer } from 'ws';
import type { HttpForwardAuthInit } from '../../../../../src/model/types.js';
import { eventually } from '../../../../helpers/eventually.js';
import { type ProxyFixture, telling, useProxies } from '../../../../helpers/https/proxy-fixture.js';

describe('forward authentication', () => {
  const start = useProxies();
  const signedIn = { cookie: 'session=ann' };
  let at: ProxyFixture;
  let asked: IncomingMessage[];
  let reached: number;

  const bySession: RequestListener = ({ headers }, response) => {
    if (headers.cookie === signedIn.cookie) response.setHeader('Remote-User', 'ann').end('OK');
    else response.writeHead(302, { Location: '/login', 'Set-Cookie': ['a=1', 'b=2'] }).end('sign in');
  };

  async function guard(server = bySession, options: HttpForwardAuthInit = {}) {
    [at, asked, reached] = [await start(), [], 0];
    const Backend = await at.stepBackend('auth', (request, response) => {
      asked.push(request);
      server(request, response);
    });
    at.setSteps({
      ForwardAuth: {
        Backend,
        URL: 'http://auth:9091/verify?a',
        ResponseHeaders: ['Remote-User', 'Remote-Groups'],
        ...options,
      },
    });
    await at.serve((request, response) => telling(`${++reached}`)(request, response));
  }

  it("gives the client the server's refusal, and keeps one connection to the server", async () => {
    await guard();
    const { status, headers, body } = await at.ask();
    assert.deepEqual(
      [status, headers.location, headers['set-cookie'], body],
      [302, '/login', ['a=1', 'b=2'], 'sign in'],
    );
    assert.equal((await at.ask('/', { method: 'HEAD' })).status, 302);
    assert.equal(reached, 0);
    for (const method of ['GET', 'POST']) assert.equal((await at.ask('/', { method, headers: signedIn })).status, 200);
    assert.equal(new Set(asked.map(({ socket }) => socket)).size, 1);
  });

  it('logs the path at which the server responds with 404, and lets nobody in', async () => {
    await guard((_, response) => response.writeHead(404).end());
    assert.deepEqual([(await at.ask()).status, reached], [404, 0]);
    assert.match(JSON.stringify(at.messages), /auth:9091 responds with 404: check the path \/verify/);
  });

  for (const options of [{}, { ResponseHeaders: [], ResponseHeaderPattern: '^Remote-' }]) {
    it(`lets no client set or remove an identity header that is given by ${options.ResponseHeaders ? 'pattern' : 'name'}`, async () => {
      await guard(bySession, options);
      const forged = {
        'REMOTE-user': ['root', 'root'],
        Remote_User: 'root',
        'Remote.User': 'root',
        'Remote-Groups': 'root',
      };
      for (const connection of ['keep-alive', 'Remote-User, X-Forwarded-Uri']) {
        const { headers } = await at.told('/', { headers: { ...signedIn, ...forged, connection } });
        assert.deepEqual(
          Object.entries(headers).filter(([name]) => name.startsWith('remote')),
          [['remote-user', 'ann']],
        );
        assert.equal(asked.at(-1)!.headers['x-forwarded-uri'], '/');
      }
    });
  }

  it('describes the request as it was routed, whatever a client behind a trusted proxy claims', async () => {
    await guard();
    at.settings.TrustedProxies = [at.clientAddress];
    at.configure(['a']);
    const names =
      'X-Forwarded-Uri X-Forwarded-Host X-Forwarded-Method X-Forwarded-Prefix X.Forwarded.Uri X-Original-URL X_Replaced_Path';
    const forged = Object.fromEntries(names.split(' ').map((name) => [name, 'public']));
    const headers = { ...forged, host: 'SHOP.test.', 'x-forwarded-for': '10.0.0.1, 198.51.100.7' };
    await at.ask('/public/../%61dmin?b', { method: 'PUT', headers, body: 'text' });
    assert.deepEqual([asked[0]!.method, asked[0]!.url], ['GET', '/verify?a']);
    assert.deepEqual(
      { ...asked[0]!.headers },
      {
        host: 'auth:9091',
        'x-real-ip': '198.51.100.7',
        'x-forwarded-for': '198.51.100.7',
        'x-forwarded-method': 'PUT',
        'x-forwarded-proto': 'http',
        'x-forwarded-host': 'shop.test',
        'x-forwarded-port': '80',
        'x-forwarded-uri': '/admin?b',
      },
    );
  });

  it('fails closed if the server hangs up, speaks no HTTP, breaks off its approval, or is unknown', async () => {
    let sent = '';
    await guard(({ socket }) => socket.end(sent));
    for (sent of ['', '200 OK\r\n\r\n', 'HTTP/1.1 100 Continue\r\n\r\n']) assert.equal((await at.ask()).status, 500);
    sent = 'HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nOK';
    await assert.rejects(at.ask());
    at.stepBackends.clear();
    at.configure(['a']);
    assert.deepEqual([(await at.ask()).status, reached], [500, 0]);
    assert.match(at.messages.join(), /forward authentication at auth:9091 failed/);
  });

  it('ends the subrequest after 30 s, or when the client leaves', async () => {
    await guard(() => {});
    const response = at.ask();
    const leaving = at.raw('GET / HTTP/1.1\r\nHost: shop.test\r\n\r\n');
    await eventually(() => asked.length === 2);
    leaving.socket.destroy();
    await eventually(() => asked.some(({ socket }) => socket.destroyed));
    await at.pass(30_000);
    assert.deepEqual([(await response).status, reached], [500, 0]);
  });

  it('passes uploads on to the task, and asks for none that it refuses', async () => {
    await guard();
    const body = 'x'.repeat(2_000_000);
    assert.equal((await at.told('/', { method: 'POST', headers: signedIn, body })).body, body);
    const stream = at.http2().request({ ':method': 'POST', ':authority': 'shop.test', ...signedIn });
    assert.equal(JSON.parse(await text(stream.end(body))).body, body);
    assert.equal((await at.ask('/', { method: 'POST', body })).status, 302);
    const waiting = at.raw('PUT / HTTP/1.1\r\nHost: shop.test\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n');
    await eventually(() => waiting.text.startsWith('HTTP/1.1 302'));
  });

  it('guards WebSockets', async () => {
    await guard();
    const server = createServer();
    new WebSocketServer({ server }).on('connection', (peer, { headers }) =>
      peer.on('message', (data) => peer.send(`${data} ${headers['remote-user']}`)),
    );
    await at.task('b', server);
    at.configure(['b']);
    const open = (headers = {}) =>
      new WebSocket(`ws://127.0.0.1:${at.plainPort}/`, { headers: { host: 'shop.test', ...headers } });
    await assert.rejects(once(open(), 'open'), /302/);
    const client = open(signedIn).on('open', () => client.send('hello'));
    assert.equal(`${(await once(client, 'message'))[0]}`, 'hello ann');
    client.terminate();
  });
});
