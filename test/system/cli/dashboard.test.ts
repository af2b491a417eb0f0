import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import http from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WebSocket, WebSocketServer } from 'ws';
import { createAuthority, createServerCertificate } from '../../../src/security/certificates/authority.js';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { type CliEnvironment, cli } from '../../helpers/cli.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';
import { localNodeID } from '../../helpers/memory-backend.js';

interface Reply {
  status: number;
  cookie: string;
  text: string;
}

/** What a browser sends for the page itself. */
const fromPage = { 'Sec-Fetch-Site': 'same-origin' };

function request(url: string, method = 'GET', headers: http.OutgoingHttpHeaders = {}): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const outgoing = http.request(url, { method, headers, agent: false }, (response) => {
      let text = '';
      response.on('data', (chunk) => {
        text += chunk;
      });
      response.on('end', () => {
        const [cookie = ''] = response.headers['set-cookie'] ?? [];
        resolve({ status: response.statusCode ?? 0, cookie, text });
      });
    });
    outgoing.on('error', reject).end();
  });
}

const session = { role: 'admin', stack: '', name: '', expires: '' };

/** Runs `shoal dashboard` while `use` gets the address that it prints. */
async function withDashboard(
  daemon: Pick<FakeDaemon, 'host'>,
  args: readonly string[],
  use: (url: URL) => Promise<void>,
  environment: CliEnvironment = {},
) {
  let interrupt = () => {};
  let failure: unknown;
  const result = await cli(daemon, ['dashboard', '--no-open', ...args], {
    ...environment,
    interrupt: (press) => {
      interrupt = press;
    },
    onOutput: (text) => {
      const [url] = /http:\S+/.exec(text) ?? [];
      if (url === undefined) return;
      use(new URL(url))
        .catch((error) => {
          failure = error;
        })
        .finally(() => interrupt());
    },
  });
  if (failure !== undefined) throw failure;
  return result;
}

describe('shoal dashboard', () => {
  let daemon: FakeDaemon;
  beforeEach(async () => {
    daemon = await startFakeDaemon({
      'GET /shoal/session': session,
      'GET /shoal/ui/': 'the page',
      'POST /services/create': {},
    });
  });
  afterEach(() => daemon.close());

  it('forwards requests of the page to the daemon, without cookies', async () => {
    const { code, out } = await withDashboard(daemon, [], async (url) => {
      const opened = await request(url.href);
      assert.equal(opened.status, 200);
      assert.match(opened.cookie, /; HttpOnly; SameSite=Strict; Path=\/$/);
      const cookie = opened.cookie.split(';', 1)[0]!;
      assert.match((await request(`${url.origin}/shoal/ui/`, 'GET', { cookie })).text, /the page/);
      const created = await request(`${url.origin}/services/create`, 'POST', { cookie, ...fromPage });
      assert.equal(created.status, 200);
    });
    assert.equal(code, 0);
    assert.match(out, /ssh -L (\d+):127\.0\.0\.1:\1 /);
    const { headers } = daemon.requests.findLast(({ path }) => path === '/services/create')!;
    assert.equal(headers.cookie, undefined);
  });

  it('opens once by the same address, and again for the browser that has the session', async () => {
    await withDashboard(daemon, [], async (url) => {
      const cookie = (await request(url.href)).cookie.split(';', 1)[0]!;
      const second = await request(url.href);
      assert.equal(second.status, 403);
      assert.match(second.text, /<h1>This address was opened before.*<code>shoal dashboard<\/code>/s);
      const bookmark = await request(`${url.origin}/shoal/ui/`);
      assert.equal(bookmark.status, 401);
      assert.match(bookmark.text, /<h1>This browser has no session.*<code>shoal dashboard<\/code>/s);
      assert.equal((await request(url.href, 'GET', { cookie })).status, 200);
      assert.equal((await request(`${url.origin}/?key=wrong`)).status, 403);
    });
  });

  it('refuses other pages, other names of this machine, and requests without a session', async () => {
    await withDashboard(daemon, [], async (url) => {
      const cookie = (await request(url.href)).cookie.split(';', 1)[0]!;
      const refused: [number, string, http.OutgoingHttpHeaders][] = [
        [401, 'GET', {}],
        [401, 'GET', { cookie: `${cookie}x` }],
        [403, 'GET', { cookie, host: 'attacker.example' }],
        [403, 'GET', { cookie, 'Sec-Fetch-Site': 'same-site' }],
        [403, 'POST', { cookie }],
        [403, 'POST', { cookie, origin: 'http://attacker.example' }],
        [403, 'POST', { cookie, origin: 'null' }],
      ];
      for (const [status, method, headers] of refused) {
        assert.equal((await request(`${url.origin}/services/create`, method, headers)).status, status);
      }
      assert.equal(daemon.sent('POST /services/create'), undefined);
      assert.ok(!daemon.requests.some(({ path }) => path === '/services/create'));
    });
  });

  it('forwards the WebSocket of a shell, for its own page alone', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'shoal-dashboard-test-'));
    const socketPath = join(directory, 'api.sock');
    const echo = http.createServer((_request, response) => response.end(JSON.stringify(session)));
    const webSockets = new WebSocketServer({ server: echo });
    webSockets.on('connection', (page, { url, headers }) => {
      page.send(`${url} ${headers.cookie}`);
      page.on('message', (data, isBinary) => page.send(data, { binary: isBinary }));
    });
    await new Promise<void>((resolve) => echo.listen(socketPath, resolve));
    try {
      await withDashboard(daemon, ['--manager', `unix://${socketPath}`], async (url) => {
        const cookie = (await request(url.href)).cookie.split(';', 1)[0]!;
        await daemon.close();
        const address = `${url.origin.replace('http', 'ws')}/shoal/tasks/x/shell?columns=80`;
        const page = new WebSocket(address, { headers: { cookie }, origin: url.origin });
        const messages = on(page, 'message');
        const next = async () => String((await messages.next()).value![0]);
        assert.equal(await next(), '/shoal/tasks/x/shell?columns=80 undefined');
        page.send('typed');
        assert.equal(await next(), 'typed');
        page.close();
        const foreign = new WebSocket(address, { headers: { cookie }, origin: 'http://attacker.example' });
        await assert.rejects(once(foreign, 'open'), /Unexpected server response: 403/);
      });
    } finally {
      webSockets.close();
      await new Promise((resolve) => echo.close(resolve));
      await rm(directory, { recursive: true, force: true });
      daemon = await startFakeDaemon();
    }
  });

  it('uses the access token that the command has', async () => {
    const now_ms = Date.now();
    const authority = await createAuthority(now_ms);
    const issued = await createServerCertificate(authority, ['127.0.0.1'], { now_ms, expiry_ms: 3_600_000 });
    const api = await new ApiFixture().start();
    try {
      api.backend.initCluster();
      // Its address is that of no manager in this test.
      api.backend.commit({ Operations: [{ Action: 'remove', Kind: 'Node', ID: localNodeID }] });
      const tls = { needsToken: true, cert: issued.certificatePEM, key: issued.keyPEM };
      const address = await api.server.listen({ host: '127.0.0.1', port: 0, tls });
      const { Token } = (await api.call('POST', '/shoal/tokens/create', { Name: 'ops', Role: 'operate' })).body;
      const host = `tcp://127.0.0.1:${'port' in address ? address.port : 0}`;
      const environment = {
        env: { SHOAL_TOKEN: Token },
        tls: { ca: authority.certificatePEM, rejectUnauthorized: true },
      };
      const use = async (url: URL) => {
        const cookie = (await request(url.href)).cookie.split(';', 1)[0]!;
        for (const headers of [{ cookie }, { cookie, authorization: 'Bearer other' }]) {
          const { status, text } = await request(`${url.origin}/shoal/session`, 'GET', headers);
          assert.deepEqual([status, JSON.parse(text).name], [200, 'ops']);
        }
      };
      assert.equal((await withDashboard({ host }, [], use, environment)).code, 0);
    } finally {
      await api.stop();
    }
  });

  it('ends the session with DELETE /shoal/session', async () => {
    await withDashboard(daemon, [], async (url) => {
      const cookie = (await request(url.href)).cookie.split(';', 1)[0]!;
      const path = `${url.origin}/shoal/session`;
      assert.equal((await request(path, 'DELETE', { cookie, ...fromPage })).status, 204);
      const { status, text } = await request(path, 'GET', { cookie });
      assert.equal(status, 401);
      assert.match(JSON.parse(text).message, /Run "shoal dashboard" for a new one/);
    });
  });

  it('goes on with another manager when the first has ended, and says when none is left', async () => {
    const other = await startFakeDaemon({ 'GET /nodes': ['other'] });
    await withDashboard(daemon, ['--manager', other.host], async (url) => {
      const cookie = (await request(url.href)).cookie.split(';', 1)[0]!;
      await daemon.close();
      assert.match((await request(`${url.origin}/nodes`, 'GET', { cookie })).text, /other/);
      await other.close();
      const { status, text } = await request(`${url.origin}/nodes`, 'GET', { cookie });
      assert.equal(status, 502);
      assert.match(JSON.parse(text).message, /^No manager responds: /);
    });
    daemon = await startFakeDaemon();
  });
});
