import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { requestNonce } from '../../../../../src/features/https/process/nonce-exchange.js';
import { signedProxyHeader } from '../../../../../src/features/https/process/proxy-header.js';
import { type ConnectionOrigin, Reception } from '../../../../../src/features/https/process/reception.js';
import { TcpForwarder } from '../../../../../src/features/https/process/tcp-forwarder.js';
import { complete } from '../../../../../src/model/encoding/codec.js';
import { eventually } from '../../../../helpers/eventually.js';
import { ManualClock } from '../../../../helpers/manual-clock.js';
import { freePort } from '../../../../helpers/net.js';

const key = Buffer.alloc(32, 7);
/** Of version 2, without further fields: from 192.0.2.7 to 192.0.2.1, port 443. */
const unsigned = Buffer.from('0d0a0d0a000d0a515549540a2111000cc0000207c0000201d43101bb', 'hex');

describe('connections to the entrance', () => {
  const servers: Server[] = [];
  const sockets: Socket[] = [];
  let clock: ManualClock;
  let port: number;
  let messages: string[];
  let accepted: number;
  const log = (message: string) => messages.push(message);

  beforeEach(async () => {
    [clock, port, messages, accepted] = [new ManualClock(), await freePort(), [], 0];
  });
  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.destroy();
    for (const server of servers.splice(0)) server.close();
  });

  async function listen(host: string, accept: (socket: Socket, how: ConnectionOrigin) => void, silent_max = 100) {
    const reception = new Reception({ clock, log, accept, silent_max });
    reception.configure({ ForwardingKey: key, TrustedProxies: ['127.0.1.0/24', '127.0.2.1'] });
    const server = createServer({ pauseOnConnect: true, allowHalfOpen: true }, (socket) => {
      sockets.push(socket);
      accepted += 1;
      reception.receive(socket, false);
    });
    servers.push(server.listen(port, host));
    await once(server, 'listening');
    return reception;
  }
  /** Sends the client's address, and then back all that it gets. */
  const echo = (socket: Socket, { clientAddress }: ConnectionOrigin) => {
    socket.write(`${clientAddress} `);
    socket.pipe(socket);
  };
  async function forwarder(host: string, proxies: string[], connections_max = 100) {
    const dead = new Set<string>();
    const server = new TcpForwarder({
      clock,
      log,
      connections_max,
      sendProbe: ({ host }, done) => clock.after(1, () => dead.has(host) || done('answered')),
    });
    const setProxies = (addresses: string[], IsInTunnel?: true) =>
      server.configure({
        settings: complete('HttpSettings', {
          PlainPort: port,
          ForwardingKey: key,
          Proxies: addresses.map((Address, at) => ({ NodeID: `${at}`, Address, IsInTunnel })),
        }),
      });
    setProxies(proxies);
    await listen(host, (socket, how) => server.accept(socket, how));
    return { server, setProxies, dead };
  }
  function open(localAddress = '127.0.0.9') {
    const socket = connect({ host: '127.0.0.1', port, localAddress });
    sockets.push(socket);
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', () => {});
    const all = new Promise<string>((resolve) =>
      socket.on('close', () => resolve(Buffer.concat(chunks).toString('latin1'))),
    );
    return { socket, chunks, all };
  }
  function exchange(sent: Buffer | string, from?: string): Promise<string> {
    const { socket, all } = open(from);
    socket.end(sent);
    return all;
  }

  it('have the address of a PROXY header only from a node or a trusted proxy', async () => {
    await listen('127.0.0.1', echo);
    const beforeGet = (header: Buffer) => Buffer.concat([header, Buffer.from('GET')]);
    const text = 'PROXY TCP4 192.0.2.7 192.0.2.1 1 2\r\nGET';
    assert.equal(await exchange('GET'), '127.0.0.9 GET');
    const signed = async (by: Buffer) => {
      const { socket, all } = open();
      const nonce = await new Promise<Buffer | undefined>((resolve) => requestNonce(socket, resolve));
      socket.resume().end(beforeGet(signedProxyHeader('2001:db8::7', 1, by, nonce!)));
      return (await all).endsWith('2001:db8::7 GET');
    };
    assert.deepEqual([await signed(key), await signed(Buffer.alloc(32))], [true, false]);
    assert.equal(await exchange(beforeGet(unsigned), '127.0.1.5'), '192.0.2.7 GET');
    assert.equal(await exchange(text, '127.0.2.1'), '192.0.2.7 GET');
    assert.equal(await exchange('GET', '127.0.2.1'), '127.0.2.1 GET');
    for (const sent of [text, beforeGet(unsigned), beforeGet(signedProxyHeader('192.0.2.7', 1, key, Buffer.alloc(0)))])
      assert.equal(await exchange(sent), '');
    assert.deepEqual(
      [...new Set(messages)],
      ['closed a connection of 127.0.0.9: its PROXY header comes from neither a node nor a trusted proxy'],
    );
  });

  it('have it only from the senders of --http-proxy-protocol, if that is set', async () => {
    const reception = await listen('127.0.0.1', echo);
    reception.configure({
      ForwardingKey: key,
      TrustedProxies: ['127.0.1.0/24'],
      ProxyProtocol: { Subnets: ['127.0.2.1'] },
    });
    const text = 'PROXY TCP4 192.0.2.7 192.0.2.1 1 2\r\nGET';
    assert.deepEqual([await exchange(text, '127.0.2.1'), await exchange(text, '127.0.1.5')], ['192.0.2.7 GET', '']);
  });

  it('cannot reuse the signed header of another connection', async () => {
    await listen('127.0.0.1', echo);
    let recorded: Buffer | undefined;
    for (const isAccepted of [true, false]) {
      const { socket, all } = open();
      const nonce = await new Promise<Buffer | undefined>((resolve) => requestNonce(socket, resolve));
      recorded ??= signedProxyHeader('192.0.2.7', 1, key, nonce!);
      socket.resume().end(recorded);
      assert.equal((await all).endsWith('192.0.2.7 '), isAccepted);
    }
    assert.equal(await exchange(recorded!), '');
  });

  it('are reset when their proxy is dead, while those to another go on', async () => {
    const proxies = ['127.0.0.2', '127.0.0.3'];
    for (const host of proxies) await listen(host, echo);
    const { dead } = await forwarder('127.0.0.1', proxies);
    const [lost, kept] = [open(), open()];
    for (const { socket, chunks } of [lost, kept]) {
      socket.write('GET');
      await eventually(() => chunks.join('').endsWith('GET')); // a late part would be a sign of life
    }
    dead.add(proxies[0]!);
    await clock.advance(4000);
    await lost.all;
    assert.match(`${lost.socket.errored}`, /ECONNRESET/);
    kept.socket.end(' more');
    assert.equal(await kept.all, '127.0.0.9 GET more');
  });

  it('are closed when they stay silent, the oldest first when there are too many', async () => {
    await listen('127.0.0.1', echo, 2);
    const silent = [];
    for (let count = 1; count <= 3; count++) {
      silent.push(open());
      await eventually(() => accepted === count);
    }
    await silent[0]!.all;
    silent[1]!.socket.end('GET');
    assert.equal(await silent[1]!.all, '127.0.0.9 GET');
    await clock.advance(10_000);
    assert.equal(await silent[2]!.all, '');
  });

  it('are forwarded unchanged and in turns, also after the client has closed its side', async () => {
    const hosts: string[] = [];
    for (const host of ['127.0.0.2', '127.0.0.3'])
      await listen(host, (socket, how) => hosts.push(host) && echo(socket, how));
    const { server } = await forwarder('127.0.0.1', ['127.0.0.2', '127.0.0.3']);
    for (const size of [1, 4 << 20]) {
      const sent = Buffer.concat([Buffer.from('G'), randomBytes(size)]);
      assert.ok((await exchange(sent)) === `127.0.0.9 ${sent.toString('latin1')}`);
    }
    assert.deepEqual(hosts, ['127.0.0.2', '127.0.0.3']);
    await server.retire();
  });

  it('wait for a proxy that is starting, but not for ever', async () => {
    await forwarder('127.0.0.1', ['127.0.0.2']);
    const advanceUntil = async (answer: Promise<string>, step_ms: number) => {
      let isDone = false;
      void answer.then(() => (isDone = true));
      await eventually(() => clock.advance(step_ms).then(() => isDone), 'the request ends');
      return answer;
    };
    assert.equal(await advanceUntil(exchange('GET'), 1000), '');
    assert.deepEqual(messages, [`no proxy accepts connections at port ${port}; tried: 127.0.0.2`]);
    const waiting = exchange('GET');
    await eventually(() => accepted === 2);
    await listen('127.0.0.2', echo);
    assert.equal(await advanceUntil(waiting, 5), '127.0.0.9 GET');
  });

  it('go to another proxy when one is silent, which is then avoided', async () => {
    // Once its queue of two is full, the kernel ignores further clients, as a node without power does.
    const program = `require('net').createServer().listen({ host: '127.0.0.2', port: ${port}, backlog: 1 }, () => {
      require('fs').writeSync(1, 'listening');
      require('fs').readSync(0, Buffer.alloc(1));
      process.exit();
    })`;
    const silent = spawn(process.execPath, ['-e', program]);
    try {
      await once(silent.stdout, 'data');
      for (let count = 0; count < 2; count++) {
        sockets.push(connect(port, '127.0.0.2').on('error', () => {}));
        await once(sockets.at(-1)!, 'connect');
      }
      await listen('127.0.0.3', echo);
      await forwarder('127.0.0.1', ['127.0.0.2', '127.0.0.3']);
      const first = exchange('GET');
      await eventually(() => clock.waiting === 2); // the rival, and the end of the search
      await clock.advance(300);
      assert.equal(await first, '127.0.0.9 GET');
      for (let count = 0; count < 2; count++) assert.equal(await exchange('GET'), '127.0.0.9 GET');
    } finally {
      silent.kill('SIGKILL');
    }
  });

  it('do not circle between nodes that forward', async () => {
    await forwarder('127.0.0.1', ['127.0.0.2']);
    await forwarder('127.0.0.2', ['127.0.0.1']);
    assert.equal(await exchange('GET'), '');
    assert.deepEqual(messages, ['closed a connection of 127.0.0.9: 2 nodes have forwarded it, and none was a proxy']);
  });

  it('are counted as those of one client when they come from one IPv6 network', async () => {
    await listen('127.0.0.2', echo);
    await forwarder('127.0.0.1', ['127.0.0.2'], 5);
    const from = (address: string) => `PROXY TCP6 ${address} ::1 1 2\r\nGET`;
    for (let count = 1; count <= 4; count++) {
      const { socket, chunks } = open('127.0.2.1');
      socket.write(from(`2001:db8::${count}`));
      await eventually(() => chunks.length > 0);
    }
    assert.equal(await exchange(from('2001:db8::5'), '127.0.2.1'), '');
    assert.equal(await exchange(from('2001:db8:0:1::5'), '127.0.2.1'), '2001:db8:0:1::5 GET');
  });

  it('end 30 seconds after the proxy has closed them, also if the client goes on sending', async () => {
    await listen('127.0.0.2', (socket) => socket.resume().end());
    const { server } = await forwarder('127.0.0.1', ['127.0.0.2']);
    const client = connect({ host: '127.0.0.1', port, allowHalfOpen: true }).on('error', () => {});
    client.write('GET');
    await once(client.resume(), 'end');
    const forwarded = sockets[0]!;
    sockets.push(client);
    await clock.advance(29_000);
    client.write('x');
    await eventually(() => forwarded.bytesRead === 4);
    assert.equal(forwarded.destroyed, false);
    await clock.advance(1000);
    assert.equal(forwarded.destroyed, true);
    await server.retire();
  });

  it('go on when their proxy moves into the tunnel', async () => {
    await listen('127.0.0.2', echo);
    const { setProxies } = await forwarder('127.0.0.1', ['127.0.0.2']);
    const { socket, chunks, all } = open();
    socket.write('GET');
    await eventually(() => chunks.length > 0);
    setProxies(['127.0.0.3'], true);
    await clock.advance(30_000);
    socket.end(' more');
    assert.equal(await all, '127.0.0.9 GET more');
  });

  it('are limited so that one address cannot take all, and end a while after their proxy is gone', async () => {
    await listen('127.0.0.2', echo);
    const { server, setProxies } = await forwarder('127.0.0.1', ['127.0.0.2'], 5);
    const keep = async (from?: string) => {
      const client = open(from);
      client.socket.write('GET');
      await eventually(() => client.chunks.length > 0);
      return client;
    };
    const kept = [await keep(), await keep(), await keep(), await keep()];
    assert.equal(await exchange('GET'), '');
    kept.push(await keep('127.0.0.10'));
    assert.equal(await exchange('GET', '127.0.0.11'), '');
    assert.equal(messages.length, 2);
    setProxies([]);
    await clock.advance(30_000);
    await Promise.all([server.retire(), ...kept.map(({ all }) => all)]);
  });
});
