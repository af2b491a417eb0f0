import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { Webhook } from 'standardwebhooks';
import { webhookPath } from '../../../../../src/features/https/proxy/webhook-path.js';
import { eventually } from '../../../../helpers/eventually.js';
import { type ProxyFixture, useProxies } from '../../../../helpers/https/proxy-fixture.js';

const secret = `whsec_${Buffer.alloc(32, 7).toString('base64')}`;
const body = '{"ref": "refs/heads/main", "pusher": "Ünal"}';
const hex = createHmac('sha256', secret).update(body).digest('hex');
const byGitHub = { 'X-Hub-Signature-256': `sha256=${hex}` };

describe('a webhook at the proxy', () => {
  const startProxy = useProxies();
  let at: ProxyFixture;
  beforeEach(async () => {
    at = await startProxy();
    at.settings = { Webhooks: { Secrets: { shop: secret, sample: "It's a Secret to Everybody" } } };
    await at.serve();
  });
  const post = async (headers: object, text = body, id = 'shop') =>
    (await at.ask(webhookPath + id, { method: 'POST', headers, body: text })).status;

  const time = new Date(1_800_000_000_000);
  const signatures = {
    GitHub: byGitHub,
    Bitbucket: { 'X-Hub-Signature': `sha256=${hex}` },
    Forgejo: { 'X-Forgejo-Signature': hex },
    Gitea: { 'X-Gitea-Signature': hex },
    "GitLab's signing token": {
      'webhook-id': 'a1',
      'webhook-timestamp': '1800000000',
      'webhook-signature': `v1,other ${new Webhook(secret).sign('a1', time, body)}`,
    },
  };
  for (const [sender, headers] of Object.entries(signatures))
    it(`needs the signature of its body: ${sender}`, async () => {
      assert.deepEqual([await post(headers, `${body} `), at.webhooks], [401, []]);
      assert.deepEqual([await post(headers), at.webhooks], [202, ['shop']]);
    });

  it("accepts the sample of GitHub's documentation, and GitLab's secret token", async () => {
    const sample = { 'X-Hub-Signature-256': 'sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17' };
    assert.equal(await post(sample, 'Hello, World!', 'sample'), 202);
    for (const [token, status] of [
      [secret, 202],
      ['', 401],
      [secret.slice(1), 401],
    ] as const)
      assert.equal(await post({ 'X-Gitlab-Token': token }), status);
  });

  it('is served over HTTP/2, for any hostname, and during maintenance', async () => {
    at.route = { Maintenance: { Page: 'later', RetryAfterSeconds: 1 } };
    at.configure(['a']);
    const stream = at
      .http2()
      .request({ ':method': 'POST', ':path': `${webhookPath}shop`, ...byGitHub })
      .end(body);
    assert.equal((await once(stream, 'response'))[0][':status'], 202);
    assert.equal(await post({ ...byGitHub, host: '192.0.2.9' }), 202);
  });

  it('leaves other IDs to the routes, and takes only POST', async () => {
    for (const id of ['other', 'constructor']) assert.equal((await at.told(webhookPath + id)).task, 'a');
    assert.equal((await at.ask(`${webhookPath}shop`)).status, 405);
  });

  it('refuses a body that is too large or too slow', async () => {
    const head = `POST ${webhookPath}shop HTTP/1.1\r\nHost: shop.test\r\nX-Gitlab-Token: ${secret}\r\n`;
    const size = 5 * 1024 ** 2 + 1;
    const clients = [
      at.raw(`${head}Content-Length: ${size}\r\n\r\n`),
      at.raw(`${head}Transfer-Encoding: chunked\r\n\r\n${size.toString(16)}\r\n${'a'.repeat(size)}\r\n0\r\n\r\n`),
    ];
    for (const client of clients) await eventually(() => client.text.startsWith('HTTP/1.1 413'));
    const slow = at.raw(`${head}Content-Length: 9\r\n\r\na`);
    await eventually(() => at.pass(11_000).then(() => slow.text.startsWith('HTTP/1.1 408')), 'its time is up');
    assert.deepEqual(at.webhooks, []);
  });

  it('limits its rate, which wrong signatures of another client do not use up', async () => {
    const statusesOf = async (headers: object) => {
      const statuses = [];
      for (let count = 0; count < 40; count++) statuses.push(await post({ ...headers, connection: 'close' }));
      return [...new Set(statuses)];
    };
    assert.deepEqual(await statusesOf({}), [401, 429]);
    at.clientAddress = '192.0.2.2';
    assert.deepEqual([await statusesOf(byGitHub), at.webhooks.length], [[202, 429], 10]);
  });
});
