import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { machineAcmeAccess } from '../../src/features/https/acme/authority/machine-access.js';
import { namePath } from '../../src/features/https/acme/authority/name-check.js';
import { registryReachOn } from '../../src/features/image-updates/registry/machine/engine-reach.js';
import { setDefaultProxy } from '../../src/model/network/default-proxy.js';
import { selectProxy } from '../../src/model/network/proxy-settings.js';
import { askWeb } from '../../src/security/ask-web.js';
import { checkExternalCAReachable } from '../../src/security/certificates/external-ca.js';
import { noLego } from '../helpers/acme/local-lego.js';
import { cli } from '../helpers/cli.js';
import { DaemonProcess } from '../helpers/daemon-process.js';
import { eventually } from '../helpers/eventually.js';
import { buyCertificate, rootPEM } from '../helpers/https/bought-certificates.js';
import { logLines } from '../helpers/log-lines.js';
import { freePort } from '../helpers/net.js';
import { proxyPassword, tinyproxy, tinyproxyReady } from '../helpers/real-programs/tinyproxy.js';
import { withEnvironment } from '../helpers/with-environment.js';

describe('outbound requests behind Tinyproxy', function () {
  this.timeout(120_000);
  const directory = mkdtempSync(join(tmpdir(), 'shoal-proxy-'));
  const servers: Server[] = [];
  const daemons: DaemonProcess[] = [];
  const received: IncomingMessage[] = [];
  let proxy: ChildProcess;
  let [proxyURL, log, plain, secure] = ['', '', '', ''];
  const shoal = (line: string) =>
    cli({ host: `unix://${daemons[0]!.socket}` }, line.split(' '), { files: { ca: rootPEM } });
  const useProxy = (url: string) =>
    setDefaultProxy((target) => selectProxy(target, { HTTP_PROXY: url, HTTPS_PROXY: url }));

  async function listen(server: Server): Promise<number> {
    const port = await freePort();
    server.on('request', (request, response) => received.push(request) && response.end('ok'));
    servers.push(server.listen(port, '127.0.0.1'));
    await once(server, 'listening');
    return port;
  }

  before(async () => {
    const { file } = await buyCertificate(['outside.test']);
    plain = `http://outside.test:${await listen(createServer())}`;
    secure = `https://outside.test:${await listen(createSecureServer({ key: file, cert: file }))}`;
    const { command, url } = tinyproxy(directory, '127.0.0.1', await freePort());
    proxyURL = url;
    proxy = spawn(command[0]!, command.slice(1));
    proxy.stdout!.on('data', (chunk) => (log += chunk));
    await eventually(() => log.includes(tinyproxyReady), 'the proxy listens');
  });
  afterEach(() => setDefaultProxy(() => undefined));
  after(async () => {
    for (const daemon of daemons) await daemon.end('SIGKILL');
    proxy?.kill('SIGKILL');
    for (const server of servers) server.close();
    rmSync(directory, { recursive: true, force: true });
  });

  it('deliver notifications, while nodes and loopback are reached directly, and no log has the password', async () => {
    const variables = { http_proxy: proxyURL, HTTPS_PROXY: proxyURL, grpc_proxy: proxyURL, NODE_USE_ENV_PROXY: '1' };
    for (const name of ['first', 'second']) {
      const address = `127.0.0.1:${await freePort()}`;
      daemons.push(
        new DaemonProcess(mkdtempSync(join(directory, name)), address, 'api.sock', [], ['--log-level', 'debug']),
      );
      await withEnvironment({ ...variables, HTTP_PROXY: '', NO_PROXY: '', no_proxy: '' }, () =>
        daemons.at(-1)!.start(),
      );
    }
    const [first, second] = daemons as [DaemonProcess, DaemonProcess];
    await first.ok('POST', '/swarm/init', { ListenAddr: first.address });
    const JoinToken = (await first.ok('GET', '/swarm')).JoinTokens.Manager;
    await second.ok('POST', '/swarm/join', { ListenAddr: second.address, RemoteAddrs: [first.address], JoinToken });
    await shoal(`notify add local --format slack --url ${plain.replace('outside.test', '127.0.0.1')}`);
    await shoal(`notify add plain --format slack --url ${plain}/hook?a=b`);
    await shoal(`notify add secure --format slack --url ${secure}/hook --ca-file ca`);
    const { out, err } = await shoal('notify test');
    assert.equal(out.match(/: delivered/g)?.length, 3, err);
    const requests = [...log.matchAll(/Request \(.*\): (\S+ \S+)/g)].map(([, line]) => line);
    assert.deepEqual(new Set(requests), new Set([`POST ${plain}/hook?a=b`, `CONNECT ${new URL(secure).host}`]));
    assert.ok(received.every(({ headers }) => !('proxy-authorization' in headers)));
    assert.ok(!(first.output + second.output).includes(proxyPassword.slice(4)));
  });

  it('reach an ACME server, an external CA, and a registry whose engine has no proxy', async () => {
    useProxy(proxyURL);
    const acme = machineAcmeAccess({ directory: secure, dnsCommand: '', startLego: noLego, log: logLines().log });
    assert.equal((await acme.request({ method: 'GET', url: secure, rootsPEM: [rootPEM] })).body, 'ok');
    const { keyPEM, leafPEM: certificatePEM } = await buyCertificate([]);
    await checkExternalCAReachable([secure], { keyPEM, certificatePEM }, rootPEM);
    const reach = registryReachOn({
      askEngine: async () => ({}),
      certificateFolder: directory,
      rootFiles: [],
      environment: {},
    });
    assert.equal((await (await reach('outside.test')).ask(get(plain))).body, 'ok');
  });

  it("still verify the server's certificate", async () => {
    useProxy(proxyURL);
    await assert.rejects(askWeb(get(secure)), /issuer certificate/);
  });

  it('name the proxy when it refuses or is down, but not its credentials', async () => {
    useProxy(proxyURL.replace('ann', 'bob'));
    await assert.rejects(askWeb(get(secure)), /^Error: the proxy [\d.:]+ responded with status 40[17]$/);
    useProxy(new URL(proxyURL).origin);
    await assert.rejects(askWeb(get(plain)), /^Error: the proxy [\d.:]+ responded with status 407$/);
    useProxy(proxyURL.replace(/\d+$/, String(await freePort())));
    await assert.rejects(
      askWeb(get(secure)),
      /^Error: the connection to the proxy [\d.:]+ failed: connect ECONNREFUSED [\d.:]+$/,
    );
  });

  it('time out if the proxy never responds', async () => {
    const silent = createServer().on('connect', (_, socket) => socket.resume().on('end', () => socket.end()));
    useProxy(`127.0.0.1:${await listen(silent)}`);
    await assert.rejects(askWeb({ ...get(secure), timeout_ms: 200 }), /no response within 0.2 s through the proxy/);
  });

  it('do not include the check of a name, which must reach the address that it has checked', async () => {
    setDefaultProxy(() => assert.fail('a proxy was looked up'));
    assert.equal(await namePath(Number(new URL(plain).port)).fetch('127.0.0.1', 'shop.test', '/'), 'ok');
  });
});

const get = (url: string) => ({ method: 'GET', url, timeout_ms: 60_000, answer_bytes_max: 10 }) as const;
