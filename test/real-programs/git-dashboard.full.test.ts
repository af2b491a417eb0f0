// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { TestBrowser } from '../helpers/dashboard/browser.js';
import { SocketProxy } from '../helpers/dashboard/socket-proxy.js';
import { eventually } from '../helpers/eventually.js';
import { type GiteaRepository, useGitea } from '../helpers/git/gitea.js';
import { pageOf, shopFiles, shopRelease } from '../helpers/git/shop.js';
import { formCluster, useTestLab } from '../helpers/lab.js';

const command = 'command: [sh, -c, "echo Hello ${NAME}; exec httpd -f -h /www"]\n    init: true';

describe('a stack from a real Gitea, in a real browser', function () {
  this.timeout(240_000);
  const gitea = useGitea(() => lab());
  const lab = useTestLab(1);
  let proxy: SocketProxy;
  let browser: TestBrowser;
  let page: Page;
  let shop: GiteaRepository;
  const click = (name: string) => page.getByRole('button', { name, exact: true }).first().click();
  const runHas = (number: number, outcome: string) =>
    page
      .getByRole('table', { name: /^Runs/ })
      .getByRole('row', { name: new RegExp(`^${number} .*${outcome}`) })
      .waitFor();
  const serves = (text: RegExp) =>
    eventually(async () => text.test(await pageOf(lab(), 'shop')), `the site has ${text}`);
  async function logsHave(text: string) {
    await page.getByRole('link', { name: 'Logs' }).click();
    await page.getByText(`shop_web ${text}`).first().waitFor();
    await page.goBack();
  }

  before(async () => {
    await Promise.all([gitea.start(), formCluster(lab(), 1)]);
    shop = await gitea.createRepository('shop');
    await shop.push({ ...shopFiles('shop', command), ...shopRelease('1', 'RUN echo Compiling && sleep 8') });
    proxy = new SocketProxy(lab().hosts[0]!.apiSocket);
    browser = await TestBrowser.start();
    page = await browser.open(`${await proxy.start()}#/stacks`);
    page.setDefaultTimeout(90_000);
  });
  after(async () => {
    await browser?.close();
    await proxy?.stop();
  });

  it('is added from its URL, and shows its build while it runs, and the logs of its services', async () => {
    await page.getByRole('link', { name: 'Deploy from git' }).click();
    await page.getByLabel('Name of the stack').fill('shop');
    await page.getByLabel('as URL#BRANCH').fill(shop.https);
    await page.getByLabel('Access token').fill(gitea.token);
    await page.getByLabel('Variables').fill('NAME=Alice');
    await page.getByLabel('Let commits build images').check();
    await click('Deploy');
    await page.getByRole('region', { name: 'Log of run 1' }).getByText('Compiling').waitFor();
    await runHas(1, 'running');
    await runHas(1, 'succeeded');
    await logsHave('Hello Alice');
  });

  it('is redeployed with edited variables', async () => {
    await click('Edit variables');
    await page.getByLabel('Variables in .env format').fill('NAME=Bob');
    await click('Save and redeploy');
    await runHas(2, 'succeeded');
    await logsHave('Hello Bob');
  });

  it('is paused, redeployed by hand, rolled back and resumed', async () => {
    await click('Pause');
    await page.getByRole('button', { name: 'Resume' }).waitFor();
    await shop.push(shopRelease('2'), 'Fix the cart');
    await click('Redeploy');
    await runHas(3, 'Alice Ünal: Fix the cart.*succeeded');
    await serves(/^2$/);
    await page.getByRole('row', { name: /^2 / }).getByRole('button', { name: 'Roll back' }).click();
    await page
      .getByRole('dialog')
      .getByRole('button', { name: /^Roll back/ })
      .click();
    await serves(/^1$/);
    await click('Resume');
    await page.getByRole('button', { name: 'Pause' }).waitFor();
    await page.getByText('Drift', { exact: true }).waitFor();
  });

  it('is stopped and started', async () => {
    await click('Stop');
    await click('Stop the stack');
    await serves(/maintenance/i);
    await click('Start');
    await click('Start the stack');
    await serves(/^1$/);
    assert.deepEqual(browser.errors, []);
  });
});
