import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Webhook } from 'standardwebhooks';
import { createClient } from '../../../../src/cli/base/client/client.js';
import { createAuthority } from '../../../../src/security/certificates/authority.js';
import { cli } from '../../../helpers/cli.js';
import { DaemonProcess } from '../../../helpers/daemon-process.js';
import { eventually } from '../../../helpers/eventually.js';
import { freePort } from '../../../helpers/net.js';
import { sampleSigningKey } from '../../../helpers/notifications/messages.js';
import { issueServerCertificate } from '../../../helpers/security/simulated-external-ca.js';

describe('a daemon with receivers', () => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-notify-'));
  const received: { method: string; url: string; headers: Record<string, string>; body: string }[] = [];
  /** Below `/refuse` it repeats what it was asked, as servers do. */
  const answer: RequestListener = async (request, response) => {
    const { method = '', url = '' } = request;
    const headers = request.headers as Record<string, string>;
    received.push({ method, url, headers, body: await text(request) });
    if (!url.startsWith('/refuse')) return response.end();
    return response.writeHead(404).end(`Cannot ${method} ${url} with ${headers.authorization}`);
  };
  const servers = [createServer(answer)];
  const files: Record<string, string> = { token: 'TokenQ7x2LmA9', key: sampleSigningKey };
  let daemon: DaemonProcess;
  let [plain, secure] = ['', ''];
  const host = () => `unix://${daemon.socket}`;
  const shoal = (line: string) => cli({ host: host() }, line.split(' '), { files });
  const testAt = (url: string) => received.findLast((one) => one.url === url && one.body.includes('"test"'))!;

  before(async () => {
    const authority = await createAuthority(Date.now());
    const { keyPEM: key, certificatePEM: cert } = await issueServerCertificate(authority, '127.0.0.1');
    files.ca = authority.certificatePEM;
    servers.push(createSecureServer({ key, cert }, answer));
    const ports = [await freePort(), await freePort()];
    await Promise.all(servers.map((server, at) => once(server.listen(ports[at], '127.0.0.1'), 'listening')));
    [plain, secure] = [`127.0.0.1:${ports[0]}`, `127.0.0.1:${ports[1]}`];
    daemon = new DaemonProcess(folder, `127.0.0.1:${await freePort()}`, 'api.sock', [], ['--log-level', 'debug']);
    await daemon.start();
    await daemon.ok('POST', '/swarm/init', { ListenAddr: daemon.address });
  });
  after(async () => {
    await daemon?.end('SIGKILL');
    for (const server of servers) server.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('signs a test with the key that it has printed, and after an update with the next', async () => {
    const first = (
      await shoal(`notify add hook --format webhook --url http://${plain}/hook --token-file token`)
    ).out.trim();
    const verifiedBy = async (key: string) => {
      assert.match((await shoal('notify test hook')).out, /^hook: delivered from \S+\n$/);
      const { body, headers } = testAt('/hook');
      assert.equal(headers.authorization, `Bearer ${files.token}`);
      return new Webhook(key).verify(body, headers) as { type: string };
    };
    assert.equal((await verifiedBy(first)).type, 'test');
    const second = (await shoal('notify update hook --new-signing-key')).out.trim();
    assert.equal((await verifiedBy(second)).type, 'test');
    await assert.rejects(verifiedBy(first), /signature/);
    assert.equal(received.filter(({ body }) => body.includes('"test"')).length, 3);
  });

  it('says why a test fails, until the address and the certificates are right', async () => {
    await shoal(`notify add chat --format slack --url http://${plain}/chat`);
    for (const [change, says] of [
      [`--url http://127.0.0.1:${await freePort()}/chat`, /^chat: not delivered from \S+ connect ECONNREFUSED/],
      [`--url https://${plain}/chat`, /does not speak TLS/],
      [`--url https://${secure}/refuse`, /certificate/],
      ['--ca-file ca', /HTTP 404: Cannot POST/],
    ] as const) {
      await shoal(`notify update chat ${change}`);
      const { code, err } = await shoal('notify test chat');
      assert.match(err, says);
      assert.equal(code, 1);
    }
    await shoal(`notify update chat --url https://${secure}/chat`);
    assert.match((await shoal('notify test')).out, /^chat: delivered .*\nhook: delivered /);
  });

  it('requests the address of a heartbeat by itself', async () => {
    await shoal(`notify add up --format heartbeat --url http://ann:p%40ss@${plain}/ping?status=up`);
    await eventually(async () => (await daemon.ok('GET', '/shoal/receivers/up')).State === 'ok', 'the receiver is ok');
    const { method, headers } = received.find(({ url }) => url === '/ping?status=up')!;
    assert.deepEqual([method, headers.authorization], ['GET', `Basic ${btoa('ann:p@ss')}`]);
  });

  it('gives away no address, token or key, though the receiver repeats them', async () => {
    const secrets = [
      'PathK3v8Zr1T',
      'QueryW5n6Yb4',
      'PassD2c9Hj7F',
      btoa('ann:PassD2c9Hj7F'),
      files.token!,
      sampleSigningKey.slice(6),
    ];
    const path = `refuse/${secrets[0]}?key=${secrets[1]}`;
    const adds = [
      `notify add signed --format webhook --url http://${plain}/${path} --token-file token --signing-key-file key`,
      `notify add beat --format heartbeat --url http://ann:${secrets[2]}@${plain}/${path}`,
    ];
    const places = new Map<string, string>();
    const run = async (line: string, says: RegExp) => {
      const { out, err } = await shoal(line);
      assert.match(out + err, says);
      places.set(`${places.size}: ${line.split(' ', 2).join(' ')}`, out + err);
    };
    for (const add of adds) {
      await run(`${add} --dry-run`, /would get/);
      await run(add, /^(signed|beat)$/m);
      await run(add, /already exists/);
    }
    await run('notify update signed --severity error', /^signed$/m);
    await run('notify test signed beat', /signed: .*HTTP 404.*\nbeat: .*HTTP 404/);
    await eventually(() => /beat fails: HTTP 404/.test(daemon.output));
    await run('notify ls', /Failing.*HTTP 404/);
    await run('notify inspect signed beat', /"HasToken": true/);
    await run('notify test --dry-run', /would send/);
    await run('notify rm --dry-run signed beat', /would no longer/);
    await run(`raft dump --state-dir ${folder}/state`, /receiver/i);

    const client = createClient(host());
    try {
      for (const page of ['/shoal/receivers', '/shoal/status', '/shoal/metrics', '/shoal/daemon', '/swarm'])
        places.set(page, await text(await client.stream(page)));
      // All that the dashboard gets, apart from the list of receivers.
      places.set('/shoal/live', String((await once(await client.stream('/shoal/live'), 'data'))[0]));
    } finally {
      client.close();
    }
    const beatID = (JSON.parse(places.get('/shoal/receivers')!) as { ID: string; Name: string }[]).find(
      ({ Name }) => Name === 'beat',
    )!.ID;
    assert.ok(places.get('/shoal/metrics')!.includes(`receiver="${beatID}"} 1`));
    await daemon.end('SIGTERM');
    places.set('log', daemon.output);
    for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
      if (statSync(join(folder, name)).isFile()) places.set(name, readFileSync(join(folder, name), 'latin1'));
    }
    const found = [...places].flatMap(([place, content]) =>
      secrets.filter((secret) => content.includes(secret)).map((secret) => `${secret} in ${place}`),
    );
    assert.deepEqual(found, []);
  });
});
