// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { TestBrowser } from '../../helpers/dashboard/browser.js';
import { SampleDashboard } from '../../helpers/dashboard/sample-dashboard.js';

const file = `services:
  web:
    image: web:\${TAG}
    secrets: [key]
  cache:
    image: cache:1
secrets:
  key:
    environment: KEY
`;

describe('stacks in the dashboard', () => {
  const dashboard = new SampleDashboard();
  const { api } = dashboard;
  let browser: TestBrowser;
  let page: Page;
  const openAs = async (Name: string, Role: string, address: string) => {
    const { body } = await api.call('POST', '/shoal/tokens/create', { Name, Role });
    return browser.open(`${dashboard.url}${address}`, {
      timezoneId: 'UTC',
      extraHTTPHeaders: { Authorization: `Bearer ${body.Token}` },
    });
  };
  before(async () => {
    await dashboard.start();
    browser = await TestBrowser.start();
    page = await openAs('alice', 'operate', '#/stacks');
  });
  after(async () => {
    await browser?.close();
    await dashboard.stop();
  });

  const dialog = () => page.getByRole('dialog');
  const showDryRun = () => page.getByRole('button', { name: 'Preview changes' }).click();
  const imageOf = (name: string) => api.backend.view.byName('Service', name)?.Spec?.TaskTemplate?.ContainerSpec?.Image;

  it('are deployed from pasted text, after its dry run', async () => {
    await page.getByRole('link', { name: 'Deploy a stack' }).click();
    await page.getByLabel('Name of the stack').fill('blog');
    await page.getByLabel('Compose file').fill(file);
    await showDryRun();
    await page.getByRole('alert').getByText('services.web.image: TAG is not set').waitFor();
    await page.getByLabel('Variables').fill('TAG=1\nKEY=hidden');
    await showDryRun();
    await dialog().getByText('secret blog_key is created').waitFor();
    await dialog().getByLabel('service blog_web').getByText('1 task will start').waitFor();
    assert.equal(imageOf('blog_web'), undefined);
    await dialog().getByRole('button', { name: 'Deploy' }).click();
    await page.getByRole('row', { name: /^1 .*UTC alice created .*web \(/ }).waitFor();
    assert.equal(imageOf('blog_web'), 'web:1');
  });

  it('are edited as their exported file, which by itself changes nothing', async () => {
    await page.getByRole('link', { name: 'Edit' }).click();
    await showDryRun();
    await dialog().getByText('Nothing would change.').waitFor();
    await dialog().getByRole('button', { name: 'Cancel' }).click();
    const text = await page.getByLabel('Compose file').inputValue();
    await page.getByLabel('Compose file').fill(text.replace('web:1', 'web:2').replace(/ {2}cache:\n( {4}.*\n)+/, ''));
    await showDryRun();
    await dialog().getByText('service blog_cache is removed').waitFor();
    await dialog().getByLabel('service blog_web').getByText('web:2').first().waitFor();
  });

  it('never lose what somebody else has changed since the dry run, unless the user has seen that', async () => {
    const { Spec, Version } = (await api.call('GET', '/services/blog_web')).body;
    Spec.TaskTemplate.ContainerSpec.User = 'somebody';
    await api.call('POST', `/services/blog_web/update?version=${Version.Index}`, Spec);
    await dialog().getByRole('button', { name: 'Deploy' }).click();
    await dialog().getByText('The stack has changed in the meantime').waitFor();
    await dialog().getByText('somebody', { exact: true }).waitFor();
    assert.equal(imageOf('blog_web'), 'web:1');
    await dialog().getByRole('button', { name: 'Deploy' }).click();
    await page.getByRole('row', { name: /^2 .*updated web.*; removed cache pending/ }).waitFor();
    await page.getByRole('row', { name: /^1 .* pending/ }).waitFor();
    assert.deepEqual([imageOf('blog_web'), imageOf('blog_cache')], ['web:2', undefined]);
  });

  it('are rolled back from their history, after its dry run', async () => {
    await page.getByRole('row', { name: /^1 / }).getByRole('button', { name: 'Roll back' }).click();
    await dialog().getByText('service blog_cache is created').waitFor();
    await dialog().getByText('Deployment 1 is not known to have worked').waitFor();
    assert.equal(imageOf('blog_web'), 'web:2');
    await dialog().getByRole('button', { name: 'Roll back' }).click();
    await page.getByRole('row', { name: /^3 .*alice back to 1: .*current/ }).waitFor();
    assert.deepEqual([imageOf('blog_web'), imageOf('blog_cache')], ['web:1', 'cache:1']);
  });

  it('are deployed with a loss only once the user has accepted it', async () => {
    const deploy = async (more: string) => {
      await page.goto(`${dashboard.url}#/stacks`);
      await page.getByRole('link', { name: 'Deploy a stack' }).click();
      await page.getByLabel('Name of the stack').fill('wiki');
      await page.getByLabel('Compose file').fill(`services: {web: {image: "web:1", ${more}}}`);
      await showDryRun();
    };
    const button = () => dialog().getByRole('button', { name: 'Deploy' });
    await deploy('deploy: {labels: {shoal.http.host: wiki.test, shoal.http.allow: 10.0.0.0/8}}');
    await button().click();
    await page.getByRole('row', { name: /^1 .*created/ }).waitFor();
    await deploy('ports: ["8099:80"]');
    await dialog().getByRole('alert').getByText('ends the protected route of wiki_web').waitFor();
    assert.equal(await button().isDisabled(), true);
    await dialog().getByLabel('Accept this loss').check();
    await button().click();
    await page.getByRole('row', { name: /^2 .*updated web/ }).waitFor();
  });

  it('show their history, but no way to change them, to users who may only look; also on a phone', async () => {
    const viewer = await openAs('wall', 'view', '#/stacks/blog');
    await viewer.setViewportSize({ width: 390, height: 800 });
    await viewer.getByRole('row', { name: /^3 .*UTC alice/ }).waitFor();
    assert.equal(await viewer.evaluate('document.documentElement.scrollWidth'), 390);
    assert.equal(await viewer.getByRole('button', { name: 'Roll back' }).count(), 0);
    assert.equal(await viewer.getByRole('link', { name: 'Edit' }).count(), 0);
    await viewer.goto(`${dashboard.url}#/deploy/blog`);
    await viewer.getByText('This needs the role operate; yours is view.').waitFor();
  });
});
