import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { packageRoot } from '../../../src/model/package-root.js';
import { TestBrowser } from '../../helpers/dashboard/browser.js';
import { SampleDashboard } from '../../helpers/dashboard/sample-dashboard.js';
import { sampleHistory, serveHistory } from '../../helpers/dashboard/sample-history.js';
import { eventually } from '../../helpers/eventually.js';
import { itInFull } from '../../helpers/seeds.js';

describe('the charts of the dashboard', () => {
  const dashboard = new SampleDashboard();
  let browser: TestBrowser;
  let page: Page;
  before(async () => {
    await dashboard.start();
    browser = await TestBrowser.start();
    page = await browser.open(dashboard.url);
  });
  // Violations of the content security policy are among these.
  afterEach(() =>
    assert.deepEqual(
      browser.errors.filter((text) => !/Failed to load resource/.test(text)),
      [],
    ),
  );
  after(async () => {
    await browser?.close();
    await dashboard.stop();
  });

  async function show(address: string, history = sampleHistory(24 * 60)): Promise<void> {
    await serveHistory(page, history);
    await page.goto(`${dashboard.url}#/${address}`);
  }
  const chart = (name: string) => page.getByRole('figure', { name });
  const says = (name: string, text: string | RegExp) => chart(name).getByText(text).first().waitFor();
  /** Whether the canvas has a pixel in the colour of that CSS variable. */
  const hasColour = (name: string, variable: string) =>
    page.evaluate<boolean>(`(() => {
      const canvas = document.querySelector('figure[aria-label^="${name}"] canvas');
      if (!canvas) return false;
      const colour = parseInt(getComputedStyle(canvas).getPropertyValue('${variable}').trim().slice(1), 16);
      const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
      return data.some((red, at) => at % 4 === 0 && (red << 16) + (data[at + 1] << 8) + data[at + 2] === colour);
    })()`);
  const draws = (name: string, variable: string) =>
    eventually(() => hasColour(name, variable), `${name} has ${variable}`);

  it("show a service's day with its deployments and gaps, in light and dark, and in words", async () => {
    await show('services/shop_web');
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme });
      for (const name of ['CPU', 'Memory', 'Requests', 'Errors', 'Mean latency'])
        for (const variable of ['--chart', '--deployment', '--unmeasured']) await draws(name, variable);
    }
    await draws('CPU', '--partial');
    await says('Memory', /^\d+ MiB to \d+ MiB, peak at \d\d:\d\d; 40 min not measured; 60 min partly measured$/);
    await says('Replicas', '4 of 4');
    await page.getByText('3 deployments in this period').click();
    await page.getByText('rolled back to nginx:1.27-alpine').waitFor();
    await page.getByLabel('Period').selectOption('1');
    await says('Errors', /^steady at 0\/s$/);
    await eventually(async () => !(await hasColour('Errors', '--unmeasured')), 'the gap is outside the period');
  });

  it("show a node's CPU, memory and disk against its capacity", async () => {
    await show('nodes/node-2');
    for (const [name, text] of Object.entries({
      CPU: '3.7 of 8',
      Memory: '15 GiB of 32 GiB',
      Disk: '120 GiB of 200 GiB',
    })) {
      await says(name, text);
      await draws(name, '--chart');
    }
  });

  itInFull('tell zero from not measured in the first minutes, and draw a single sample', async () => {
    const history = sampleHistory(5);
    const none = Array(5).fill(null);
    const zero = Array(5).fill(0);
    history.service.Series = {
      CPUs: none.with(2, 0.0004),
      MemoryBytes: none,
      RequestsPerSecond: zero,
      ErrorsPerSecond: zero,
      LatencySeconds: none,
    };
    history.service.Warnings = ['node-5 is <b>down</b>'];
    await show('services/shop_db', history);
    await says('Requests', /^0\/s$/);
    await says('Mean latency', 'no requests');
    await says('Memory', 'not measured');
    await says('CPU', /^not measured$/);
    await draws('CPU', '--chart');
    await page.getByText('node-5 is <b>down</b>').waitFor();
    await chart('Requests').locator('.u-over').hover();
    await says('CPU', /^\d\d:\d\d 0\.0004$/);
  });

  itInFull('say so before the first sample, and when the manager does not respond', async () => {
    await show('nodes/node-1', sampleHistory(0));
    await says('Disk', 'not measured yet');
    await page.route('**/usage', (route) => route.abort());
    await page.goto(`${dashboard.url}#/nodes/node-3`);
    await page.getByText('Usage is unknown: The manager does not respond.').waitFor();
  });

  it("come with their library's licence", () => {
    assert.match(
      readFileSync(join(packageRoot(), 'dist/bundle/third-party-licences.txt'), 'utf8'),
      /^uplot .* \(MIT\)$/m,
    );
  });
});
