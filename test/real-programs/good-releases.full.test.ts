import assert from 'node:assert/strict';
import { type ReleasedSite, useReleasedSites } from '../helpers/real-programs/released-sites.js';

/** Half a minute of them: longer than the watch takes for a verdict. */
const watchedRequests = 600;

describe('good releases of Django, Express and nginx with default settings', function () {
  this.timeout(600_000);
  const { django, forEachSite } = useReleasedSites();

  async function stays(site: ReleasedSite): Promise<void> {
    await site.serves(site.release, watchedRequests);
    assert.doesNotMatch(await site.shoal(`stack history ${site.name}`), /failed/);
  }

  it('fail no request, also with a slow start or behind a login', () =>
    forEachSite(async (site) => {
      const [ends_ms, waits_ms]: [number[], number[]] = [[], []];
      for (const behaviour of [...Array(9).fill('good'), 'slow', 'login', 'slow-login', 'login', 'good']) {
        ends_ms.push(await site.succeed(behaviour));
        waits_ms.push(...site.visits.map(({ took_ms }) => took_ms));
        assert.deepEqual(site.failures, [], `${site.name} ${site.release}`);
      }
      const end = `${Math.min(...ends_ms)} to ${Math.max(...ends_ms)} ms after the switch`;
      console.log(`      ${site.name}: the command ends ${end}; the longest request took ${Math.max(...waits_ms)} ms`);
    }));

  it('stay when the database restarts during the watch', async () => {
    await django.succeed('good');
    await django.shoal('service restart django_db');
    await stays(django);
    assert.notDeepEqual(django.failures, [], 'no visitor has noticed the restart');
  });

  it('stay on a site that already failed 5 % of its requests', () =>
    forEachSite(async (site) => {
      await site.shoal(`service rm ${site.name}_web`);
      await site.succeed('flaky');
      await stays(site);
      for (let release = 0; release < 2; release++) await site.succeed('flaky');
      await stays(site);
    }));
});
