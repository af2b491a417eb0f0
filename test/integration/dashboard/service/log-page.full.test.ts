import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { encodeLogFrame, stdoutStream } from '../../../../src/model/encoding/log-frames.js';
import { TestBrowser } from '../../../helpers/dashboard/browser.js';
import { SampleDashboard } from '../../../helpers/dashboard/sample-dashboard.js';

/** Of each of the two tasks: fewer than the page reads at first. */
let lines_count = 600;

describe('the logs of a service in the dashboard', () => {
  const dashboard = new SampleDashboard();
  const { api } = dashboard;
  let browser: TestBrowser;
  let page: Page;
  before(async () => {
    await dashboard.start();
    const start_ms = Date.now() - 3_600_000;
    for (const { ID } of api.backend.view.list('Node')) {
      (await api.addEngine(ID)).handle = (request, response) => {
        const tail = Number(/[?&]tail=(\d+)/.exec(request.url ?? '')?.[1] ?? lines_count);
        response.writeHead(200, { 'Content-Type': 'application/vnd.docker.multiplexed-stream' });
        for (let at = Math.max(0, lines_count - tail); at < lines_count; at++) {
          const time = new Date(start_ms + at * 1000).toISOString().replace('Z', '000000Z');
          const text = at === 200 ? 'GET /cart 500' : `GET /items/500${at} 200`;
          response.write(encodeLogFrame(stdoutStream, Buffer.from(`${time}  ${text}\n`)));
        }
        response.end();
      };
    }
    browser = await TestBrowser.start();
    page = await browser.open(`${dashboard.url}#/services/whoami/logs`);
    await page.getByText('1,200 lines').waitFor();
  });
  after(async () => {
    await browser?.close();
    await dashboard.stop();
  });

  const search = () => page.getByRole('searchbox');

  it('stay at the line that was found when the search is cleared', async () => {
    await search().fill(' 500');
    await page.getByText('2 of 1,200 lines').waitFor();
    await search().fill('');
    await page.locator('.log-line.selected').getByText('GET /cart 500').waitFor();
    await page.getByText('GET /items/500199 200').first().waitFor();
    await page.getByRole('button', { name: /^Continue/ }).click();
    await page.getByText('GET /items/500599 200').first().waitFor();

    await search().fill('/items/500300');
    await page.locator('.log-line').first().click();
    await search().fill('');
    await page.getByText('GET /items/500299 200').first().waitFor();
  });

  it('offer older lines only if a task may have some', async () => {
    assert.equal(await page.getByRole('button', { name: /older lines/ }).count(), 0);
  });

  it('are those of all tasks once the task of a link is gone', async () => {
    await page.goto(`${dashboard.url}#/services/whoami/logs?task=gone`);
    await page.getByText('has left the task history').waitFor();
    await page.getByText('1,200 lines').waitFor();
    assert.equal(await page.getByLabel('Task', { exact: true }).inputValue(), '');
    await page.getByRole('button', { name: 'OK' }).click();
    await page.getByText('has left the task history').waitFor({ state: 'detached' });
    assert.deepEqual(browser.errors, []);
  });

  it('say that only the latest lines were searched, in place of the result', async () => {
    lines_count = 1_300;
    await page.reload();
    await search().fill('/cart');
    const list = page.getByLabel('Log lines');
    await list.getByText('None of the latest lines matches').waitFor();
    await list.getByRole('button', { name: 'Search older lines' }).click();
    await list.getByText('GET /cart 500').first().waitFor();
  });

  it('ignore a scroll event that arrives after the view was left', async () => {
    const list = (await page.getByLabel('Log lines').elementHandle())!;
    await page.goto(`${dashboard.url}#/services/whoami`);
    await page.getByLabel('Log lines').waitFor({ state: 'detached' });
    await list.evaluate((element) => element.dispatchEvent(new Event('scroll')));
    assert.deepEqual(browser.errors, []);
  });
});
