import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WebSocketServer } from 'ws';
import { run } from '../../../../../src/lab/run.js';
import { TestBrowser } from '../../../../helpers/dashboard/browser.js';
import { testRoot, useProxies } from '../../../../helpers/https/proxy-fixture.js';

describe('a real Chromium that trusts the private authority', () => {
  const start = useProxies();
  let home: string;
  let browser: TestBrowser;
  before(async () => {
    home = mkdtempSync(join(tmpdir(), 'shoal-browser-'));
    const store = join(home, '.pki', 'nssdb');
    mkdirSync(store, { recursive: true });
    await run('certutil', ['-d', `sql:${store}`, '-N', '--empty-password']);
    await run('certutil', ['-d', `sql:${store}`, '-A', '-a', '-n', 'Shoal', '-t', 'C,,'], { input: testRoot });
    browser = await TestBrowser.start({ localNames: ['shop.test', 'other.test'], home });
  });
  after(async () => {
    await browser?.close();
    rmSync(home, { recursive: true, force: true });
  });

  it('gets a page by HTTP/2, with its cookies and a WebSocket, but none under a name without a certificate', async () => {
    const proxy = await start();
    const task = createServer((_, response) =>
      response.writeHead(200, { 'content-type': 'text/html', 'set-cookie': ['a=1', 'b=2'] }).end('<h1>Shop</h1>'),
    );
    new WebSocketServer({ server: task }).on('connection', (socket, { headers }) =>
      socket.on('message', (text) => socket.send(`${text} ${headers['x-forwarded-proto']} ${headers.cookie}`)),
    );
    await proxy.serve(task);

    const page = await browser.open(`https://shop.test:${proxy.securePort}/`);
    await page.getByRole('heading', { name: 'Shop' }).waitFor();
    assert.equal(await page.evaluate("performance.getEntriesByType('navigation')[0].nextHopProtocol"), 'h2');
    const echo = await page.evaluate(`new Promise((resolve) => {
      const socket = new WebSocket('wss://' + location.host + '/chat');
      socket.onopen = () => socket.send('hello');
      socket.onmessage = ({ data }) => resolve(data);
      socket.onclose = ({ code }) => resolve('closed with ' + code);
    })`);
    assert.equal(echo, 'hello https a=1; b=2');
    assert.deepEqual(browser.errors, []);
    await assert.rejects(page.goto(`https://other.test:${proxy.securePort}/`), /ERR_(CERT|SSL)_/);
    await page.context().close();
  });
});
