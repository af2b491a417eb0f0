import { join } from 'node:path';
import { packageRoot } from '../../../src/model/package-root.js';
import { TestBrowser } from './browser.js';
import { SampleDashboard } from './sample-dashboard.js';
import { serveHistory } from './sample-history.js';

// Takes the pictures of the dashboard that the documentation shows: npm run docs:pictures.

interface Picture {
  file: string;
  page: string;
  colorScheme: 'light' | 'dark';
  height: number;
}

const pictures: readonly Picture[] = [
  { file: 'overview.png', page: 'overview', colorScheme: 'light', height: 618 },
  { file: 'overview-dark.png', page: 'overview', colorScheme: 'dark', height: 618 },
  { file: 'nodes.png', page: 'nodes', colorScheme: 'light', height: 330 },
];

const dashboard = await new SampleDashboard().start();
const browser = await TestBrowser.start();
try {
  for (const { file, page: name, colorScheme, height } of pictures) {
    const page = await browser.open(`${dashboard.url}#/${name}`, { colorScheme, viewport: { width: 1120, height } });
    await page
      .locator(name === 'overview' ? '.last-lines' : '.meter')
      .first()
      .waitFor();
    await page.screenshot({ path: join(packageRoot(), 'docs/guide/pictures', file) });
    await page.close();
  }
  const page = await browser.open(dashboard.url);
  await serveHistory(page);
  await page.goto(`${dashboard.url}#/services/shop_web`);
  await page.locator('canvas').nth(5).waitFor();
  await page
    .getByRole('region', { name: 'Usage' })
    .screenshot({ path: join(packageRoot(), 'docs/guide/pictures/usage.png') });
} finally {
  await browser.close();
  await dashboard.stop();
}
