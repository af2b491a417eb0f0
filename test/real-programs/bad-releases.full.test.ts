import assert from 'node:assert/strict';
import { eventually } from '../helpers/eventually.js';
import { type ReleasedSite, useReleasedSites } from '../helpers/real-programs/released-sites.js';

describe('a bad release of Django, Express and nginx with default settings', function () {
  this.timeout(600_000);
  const { django, forEachSite } = useReleasedSites();
  const good = '1-good';

  async function isBack(site: ReleasedSite): Promise<void> {
    await site.serves(good);
    for (const name of site === django ? ['worker', 'scheduler'] : [])
      await eventually(
        async () => (await site.shoal(`exec django_${name} printenv RELEASE`)).trim() === good,
        `the ${name} is rolled back`,
      );
  }

  async function isRefused(site: ReleasedSite, behaviour: string, cause: RegExp): Promise<void> {
    const { code, output } = await site.deploy(behaviour);
    assert.equal(code, 1, output);
    assert.match(output, cause);
    await isBack(site);
    assert.deepEqual(site.failures, [], site.name);
  }

  const early: [string, string, RegExp][] = [
    ['exits at once', 'exits', /no module named stripe/],
    ['crashes during a slow start', 'slow-crash', /no module named stripe/],
    ['never listens', 'deaf', /listens on no TCP port/],
    ['responds only with 500', 'only-500', /[^-]500\b/],
    ['fits no node', 'huge', /insufficient resources/],
  ];
  for (const [what, behaviour, cause] of early)
    it(`that ${what} fails the command and no request`, () => forEachSite((site) => isRefused(site, behaviour, cause)));

  it('whose migration fails, fails the command and no request', () =>
    isRefused(django, 'migration', /relation "invoices" does not exist/));

  const late = { 'crashes after 40 s': 'late-crash', 'fails half of the real requests': 'half' };
  for (const [what, behaviour] of Object.entries(late)) {
    it(`that ${what} is rolled back after the command has ended`, () =>
      forEachSite(async (site) => {
        await site.succeed(behaviour);
        const history = () => site.shoal(`stack history --format {{.State}} ${site.name}`);
        await eventually(async () => /failed\n$/.test(await history()), 'the release has failed', 300_000);
        await isBack(site);
        // After a crash, requests are held instead of failing.
        const first = site.visits.findIndex(({ status, took_ms }) => status !== 200 || took_ms > 3_000);
        const back = site.visits
          .slice(
            Math.max(
              first,
              site.visits.findLastIndex(({ body }) => body === site.release),
            ),
          )
          .find(({ body }) => body === good)!;
        const time_s = (back.sentAt_ms + back.took_ms - site.visits.at(first)!.sentAt_ms) / 1000;
        console.log(`      ${site.name}: back after ${time_s.toFixed(1)} s, ${site.failures.length} requests failed`);
      }));
  }
});

describe('a release of Express with an uploads volume, beside a worker or behind nginx,', function () {
  this.timeout(600_000);
  const { forEachSite } = useReleasedSites(['uploads', 'proxied']);

  it('that responds only with 500 is rolled back', () =>
    forEachSite(async (site) => {
      await site.succeed('good');
      const { code, output } = await site.deploy('only-500');
      assert.equal(code, 1, output);
      assert.match(output, /_web.* fails the request GET \S+ with status 500/);
      assert.doesNotMatch(output, /paused/);
      await site.serves('2-good');
      if (site.name === 'uploads') assert.match(await site.shoal('exec uploads_worker printenv RELEASE'), /2-good/);
    }));

  it('that has also changed an existing file is paused, and keeps running', () =>
    forEachSite(async (site) => {
      const { code, output } = await site.deploy('writes-only-500');
      assert.equal(code, 1, output);
      assert.match(output, /paused.*shoal service rollback/s);
      const service = site.name === 'uploads' ? 'uploads_web' : 'proxied_app';
      assert.match(await site.shoal(`exec ${service} printenv RELEASE`), /writes/);
    }));
});
