import assert from 'node:assert/strict';
import { createAuthority, createServerCertificate } from '../../../src/security/certificates/authority.js';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { TestBrowser } from '../../helpers/dashboard/browser.js';
import { ManualClock } from '../../helpers/manual-clock.js';

const hour_ms = 3_600_000;

describe('the dashboard with an access token that expires', () => {
  const clock = new ManualClock(Date.now());
  const api = new ApiFixture({}, clock);
  let browser: TestBrowser;
  let url: string;
  before(async () => {
    await api.start();
    api.backend.initCluster();
    const now_ms = clock.now();
    const issued = await createServerCertificate(await createAuthority(now_ms), ['127.0.0.1'], {
      now_ms,
      expiry_ms: hour_ms,
    });
    const tls = { needsToken: true, cert: issued.certificatePEM, key: issued.keyPEM };
    const address = await api.server.listen({ host: '127.0.0.1', port: 0, tls });
    assert.ok('port' in address);
    url = `https://127.0.0.1:${address.port}/shoal/ui/`;
    browser = await TestBrowser.start();
  });
  after(async () => {
    await browser?.close();
    await api.stop();
  });

  it('leaves the open page, says why the token is refused, and goes on there with a new one', async () => {
    const create = async (Name: string): Promise<string> => {
      const ExpiresAt = new Date(clock.now() + hour_ms).toISOString();
      const { status, body, text } = await api.call('POST', '/shoal/tokens/create', { Name, Role: 'view', ExpiresAt });
      assert.equal(status, 201, text);
      return body.Token;
    };
    const page = await browser.open(`${url}#/nodes`, { ignoreHTTPSErrors: true });
    const signIn = async (token: string) => {
      await page.getByLabel('Access token').fill(token);
      await page.getByRole('button', { name: 'Sign in' }).click();
    };
    const nodes = page.getByRole('heading', { name: 'Nodes' });
    const ended = page.getByText('Your session has ended');
    const token = await create('guest');
    await signIn(token);
    await nodes.waitFor();

    // As a machine that was suspended: the periodic timers of an hour would only cost time.
    clock.skip(hour_ms);
    await clock.advance(0);
    await ended.waitFor();
    assert.equal(await nodes.count(), 0);
    await signIn(token);
    await page.getByRole('alert').getByText('the access token guest expired at').waitFor();

    await signIn(await create('next'));
    await nodes.waitFor();
    const second = await page.context().newPage();
    await second.goto(`${url}#/nodes`);
    await second.getByRole('heading', { name: 'Nodes' }).waitFor();
    const signOut = page.getByRole('button', { name: 'Sign out' });
    await page.route('**/shoal/session', (route) => route.abort(), { times: 1 });
    await signOut.click();
    await page.getByRole('alert').getByText('Signing out failed: The manager does not respond.').waitFor();
    await signOut.click();
    await page.getByLabel('Access token').waitFor();
    assert.deepEqual([await ended.count(), await page.title()], [0, 'Shoal']);
    await second.getByText('Your session has ended').waitFor();

    await page.route('**/shoal/live', () => {}); // the next user's first snapshot never arrives
    await signIn(await create('last'));
    await signOut.waitFor();
    assert.equal(await page.getByRole('main').innerText(), '');
  });
});
