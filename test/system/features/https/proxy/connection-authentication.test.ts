import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { createServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import { text } from 'node:stream/consumers';
import { eventually } from '../../../../helpers/eventually.js';
import { type ProxyFixture, useProxies } from '../../../../helpers/https/proxy-fixture.js';

type Client = (headers?: Record<string, string>, method?: string) => Promise<string>;

describe('a connection to a task that NTLM or Negotiate has authenticated', () => {
  const start = useProxies();
  let site: ProxyFixture;
  /** By open connection; '' during the handshake. */
  let users: Map<object, string>;

  /** The token `hello` begins a handshake, and the next token on that connection is the user. */
  async function windowsServer(
    message: IncomingMessage | Http2ServerRequest,
    response: ServerResponse | Http2ServerResponse,
  ) {
    const connection: NodeJS.EventEmitter = 'stream' in message ? message.stream.session! : message.socket;
    const token = message.headers.authorization?.split(' ')[1];
    connection.once('close', () => users.delete(connection));
    await text(message);
    if (token === 'hello') users.set(connection, '');
    else if (token && users.get(connection) === '') users.set(connection, token);
    response.statusCode = users.get(connection) ? 200 : 401;
    response.end(users.get(connection) || 'nobody');
  }

  function http1(): Client {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    site.atEnd(() => agent.destroy());
    return async (headers, method) => {
      const sent = request({
        host: '127.0.0.1',
        port: site.plainPort,
        agent,
        method,
        headers: { host: 'shop.test', ...headers },
      });
      return text((await once(sent.end(method && 'body'), 'response'))[0]);
    };
  }

  function http2(): Client {
    const session = site.http2();
    return (headers) => text(session.request({ ':authority': 'shop.test', ...headers }));
  }

  async function serve(Protocol: 'http' | 'h2c' = 'http') {
    for (const id of ['a', 'b', 'c'])
      await site.task(id, Protocol === 'h2c' ? createServer(windowsServer) : windowsServer);
    site.backend = { Protocol };
    site.configure(['a', 'b', 'c']);
  }

  beforeEach(async () => {
    [site, users] = [await start(), new Map()];
  });

  for (const [scheme, connect, protocol] of [
    ['NTLM', http1, 'http'],
    ['negotiate', http2, 'http'],
    ['Kerberos', http1, 'h2c'],
  ] as const) {
    it(`serves only its client: ${scheme} from ${connect.name} to ${protocol}`, async () => {
      await serve(protocol);
      const [ann, bob, other] = [connect(), connect(), connect()];
      for (const client of [ann, bob]) await client({ authorization: `${scheme} hello` });
      assert.equal(await ann({ authorization: `${scheme} ann` }), 'ann');
      assert.equal(await bob({ authorization: `${scheme} bob` }), 'bob');
      for (let task = 0; task < 3; task++)
        assert.deepEqual([await other(), await ann(), await bob()], ['nobody', 'ann', 'bob']);
    });
  }

  for (const isTrusted of [true, false]) {
    it(`ends with its handshake behind a proxy that is ${isTrusted ? '' : 'not '}trusted`, async () => {
      site.settings = { TrustedProxies: isTrusted ? [site.clientAddress] : [] };
      await serve();
      const front = http1();
      const [ann, bob] = [{ 'x-forwarded-for': '198.51.100.1' }, { 'x-forwarded-for': '198.51.100.2' }];
      for (const visitor of [ann, bob]) await front({ ...visitor, authorization: 'NTLM hello' });
      assert.equal(await front({ ...ann, authorization: 'NTLM ann' }), 'ann');
      for (const visitor of [ann, bob, {}, { ...ann, authorization: 'NTLM eve' }])
        assert.equal(await front(visitor), 'nobody');
      assert.equal(await front({ ...bob, authorization: 'NTLM bob' }), 'bob');
      await eventually(() => users.size === 0);
    });
  }

  it('outlasts a slow handshake with request bodies, and closes with its client or its task', async () => {
    await serve();
    const [ann, bob] = [http1(), http1()];
    for (const client of [ann, bob]) await client({ authorization: 'NTLM hello' }, 'PROPFIND');
    await site.pass(5000);
    assert.equal(await ann({ authorization: 'NTLM ann', connection: 'close' }, 'PROPFIND'), 'ann');
    await eventually(() => users.size === 1);
    site.configure([]);
    await eventually(() => users.size === 0);
  });

  it('is closed if only Persistent-Auth reveals it, while bearer tokens share connections', async () => {
    await site.serve(({ socket, headers }, response) =>
      response.setHeader('Persistent-Auth', `${headers.authorization === 'Other'}`).end(`${socket.remotePort}`),
    );
    const port = await http1()({ authorization: 'Bearer a' });
    assert.equal(await http1()({ authorization: 'Other' }), port);
    assert.notEqual(await http1()(), port);
  });
});
