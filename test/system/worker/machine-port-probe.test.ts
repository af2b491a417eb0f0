import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Server as TcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { fallbackCertificate } from '../../../src/features/https/proxy/clients/self-signed.js';
import { systemClock } from '../../../src/model/async/clock.js';
import { MachinePortProbe } from '../../../src/worker/readiness/machine-port-probe.js';
import { ManualClock } from '../../helpers/manual-clock.js';

describe("the probe of a machine's ports", () => {
  const container = { id: 'c0ffee', pid: 7, address: '127.0.0.1' };
  const visit = { Protocol: 'http', Host: 'shop.test', Path: '/up', Headers: ['X-Forwarded-Proto', 'https'] };
  const servers: Server[] = [];
  let proc: string;
  let probe: MachinePortProbe;
  beforeEach(() => {
    proc = mkdtempSync(`${tmpdir()}/shoal-proc-`);
    mkdirSync(`${proc}/7`);
    symlinkSync('/proc/self/net', `${proc}/7/net`);
    writeFileSync(`${proc}/7/cgroup`, '0::/system.slice/docker-c0ffee.scope\n');
    writeFileSync(`${proc}/7/cmdline`, 'nginx\0');
    probe = new MachinePortProbe(systemClock, proc);
  });
  afterEach(() => {
    for (const server of servers.splice(0)) server.close().closeAllConnections();
    rmSync(proc, { recursive: true });
  });

  async function listen(host: string, respond?: RequestListener): Promise<number> {
    const server = createServer(respond).listen(0, host);
    servers.push(server);
    await once(server, 'listening');
    return (server.address() as AddressInfo).port;
  }

  it("reads the kernel's tables, without the engine's DNS server", async () => {
    const port = await listen('127.0.0.2');
    const mapped = await listen(existsSync('/proc/net/tcp6') ? '::ffff:127.0.0.3' : '127.0.0.3');
    await listen('127.0.0.11');
    const found = (await probe.readSockets(container)).map((one) => `${one.address}:${one.port}`);
    assert.ok(found.includes(`127.0.0.2:${port}`) && found.includes(`127.0.0.3:${mapped}`), String(found));
    assert.ok(!found.some((one) => one.startsWith('127.0.0.11:')));
  });

  for (const [version, groups, cpuFile] of [
    [1, '2:cpu,cpuacct:/docker/c0ffee\n0::/', 'cpuacct/docker/c0ffee/cpuacct.usage'],
    [2, '0::/docker-c0ffee.scope/init.scope', 'docker-c0ffee.scope/cpu.stat'],
  ] as const) {
    it(`reads a table again only if the container may have changed it, with cgroup v${version}`, async () => {
      const clock = new ManualClock();
      probe = new MachinePortProbe(clock, proc, proc);
      const write = (file: string, text: string) => {
        mkdirSync(dirname(`${proc}/${file}`), { recursive: true });
        writeFileSync(`${proc}/${file}`, text);
      };
      const portAfterMoveTo = async (port: number) => {
        write('7/net/tcp', `0: 00000000:000${port} 00000000:0000 0A \n`);
        clock.skip(3_600_000);
        return (await probe.readSockets(container))[0]?.port;
      };
      unlinkSync(`${proc}/7/net`);
      write('7/cgroup', groups);
      write('7/net/sockstat', 'TCP: inuse 1');
      write(cpuFile, '100');
      assert.deepEqual([await portAfterMoveTo(1), await portAfterMoveTo(2)], [1, 1]);
      write(cpuFile, '101');
      assert.equal(await portAfterMoveTo(3), 3);
      write('7/net/sockstat', 'TCP: inuse 2');
      assert.equal(await portAfterMoveTo(4), 4);
      rmSync(`${proc}/${cpuFile}`);
      assert.deepEqual([await portAfterMoveTo(5), await portAfterMoveTo(6)], [5, 6]);
    });
  }

  it('takes neither another process nor a sandbox for the container', async () => {
    await assert.rejects(probe.readSockets({ ...container, id: 'other' }), /does not see/);
    await assert.rejects(probe.readSockets({ ...container, pid: 8 }), /does not see/);
    writeFileSync(`${proc}/7/cmdline`, 'runsc-sandbox\0boot\0');
    await assert.rejects(probe.readSockets(container), /sandbox/);
  });

  it('tells an accepted connection from a refused one', async () => {
    const port = await listen('127.0.0.1');
    assert.equal(await probe.accepts(container, port), true);
    assert.equal(await probe.accepts({ ...container, address: '127.0.0.9' }, port), false);
    await assert.rejects(probe.accepts({ ...container, address: '' }, port), /no IPv4 address/);
  });

  it('gets the status of a response, follows no redirect, and gives up on a silent server', async () => {
    const port = await listen('127.0.0.1', ({ url }, response) => {
      if (url === '/up') response.writeHead(302, { Location: '/silent' }).end('x'.repeat(3 << 20));
    });
    assert.equal((await probe.request(container, port, visit, 30_000)).status, 302);
    await assert.rejects(probe.request(container, port, { ...visit, Path: '/silent' }, 50), /no response within/);
  });

  for (const Protocol of ['http', 'https', 'h2c']) {
    it(`sends a visitor's headers over ${Protocol}, and survives a server that is silent, gone or speaks another protocol`, async () => {
      const { ChainPEM: cert, KeyPEM: key } = fallbackCertificate();
      const server: TcpServer =
        Protocol === 'h2c'
          ? createHttp2Server()
          : Protocol === 'https'
            ? createTlsServer({ cert, key })
            : createServer();
      server.on('request', ({ url, headers }, response) => {
        const location = `${headers['x-forwarded-proto']}://${headers.host ?? headers[':authority']}${url}`;
        if (url === '/up') response.writeHead(301, { location }).end('moved');
      });
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const { port } = server.address() as AddressInfo;
      const send = (own = {}, timeout_ms = 30_000) =>
        probe.request(container, port, { ...visit, Protocol, ...own }, timeout_ms);
      try {
        assert.equal((await send()).headers.location, 'https://shop.test/up');
        await assert.rejects(send({ Path: '/silent' }, 50));
        for (const other of ['http', 'https', 'h2c'])
          if (other !== Protocol) await assert.rejects(send({ Protocol: other }, 200));
      } finally {
        await new Promise((resolve) => server.close(resolve));
      }
      await assert.rejects(send(), { code: 'ECONNREFUSED' });
    });
  }
});
