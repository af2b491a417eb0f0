import assert from 'node:assert/strict';
import { proxyLimits } from '../../../../../src/features/https/proxy/limits.js';
import { useProxies } from '../../../../helpers/https/proxy-fixture.js';
import { freePort } from '../../../../helpers/net.js';

describe('a proxy whose service waits for a successor', () => {
  const start = useProxies();
  const HoldsClients = true;

  /** Sends three uploads to a proxy that holds two: the refusal of the last shows that the others have arrived. */
  async function holding() {
    const at = await start({ overall: { ...proxyLimits.overall, requests: 4 } });
    at.configure([], { HoldsClients });
    const responses = [1, 2, 3].map(() => at.ask('/', { method: 'POST', body: 'order' }));
    assert.equal((await Promise.race(responses)).status, 503);
    return { at, statuses: async () => (await Promise.all(responses)).map(({ status }) => status).sort() };
  }

  it('holds requests up to half of its capacity, until a task accepts them', async () => {
    const { at, statuses } = await holding();
    await at.task('closed', await freePort());
    at.configure(['closed'], { HoldsClients });
    await at.pass(60_000);
    await at.task('a');
    at.configure(['a'], { HoldsClients });
    await at.clock.advance(1000);
    assert.deepEqual([await statuses(), at.proxy.takeTraffic().awaited], [[200, 200, 503], []]);
  });

  it('responds with 503 as soon as the hold ends', async () => {
    const { at, statuses } = await holding();
    at.configure([]);
    assert.deepEqual(await statuses(), [503, 503, 503]);
  });

  it('gives held and new requests the maintenance page, counts none as failed, and still proves its hostnames', async () => {
    const { at, statuses } = await holding();
    at.proxy.takeTraffic();
    at.route.Maintenance = { Page: '<p>Bientôt', RetryAfterSeconds: 90 };
    at.settings.Challenges = [{ Token: 'token', KeyAuthorization: 'proof' }];
    at.configure([]);
    assert.deepEqual(await statuses(), [503, 503, 503]);
    const { status, headers, body } = await at.ask();
    assert.deepEqual(
      [status, headers['retry-after'], headers['cache-control'], body],
      [503, '90', 'no-store', '<p>Bientôt'],
    );
    assert.deepEqual(at.proxy.takeTraffic().hosts, []);
    assert.equal((await at.ask('/.well-known/acme-challenge/token')).body, 'proof');
  });

  it('responds with 504 after two minutes if no daemon ends the hold', async () => {
    const { at, statuses } = await holding();
    await at.pass(120_000);
    assert.deepEqual(await statuses(), [503, 504, 504]);
  });
});
