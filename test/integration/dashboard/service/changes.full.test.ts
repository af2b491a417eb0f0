import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { TestBrowser } from '../../../helpers/dashboard/browser.js';
import { SampleDashboard } from '../../../helpers/dashboard/sample-dashboard.js';

describe('changes in the dashboard', () => {
  const dashboard = new SampleDashboard();
  const { api } = dashboard;
  let browser: TestBrowser;
  let page: Page;
  before(async () => {
    await dashboard.start();
    browser = await TestBrowser.start();
    page = await browser.open(dashboard.url);
  });
  after(async () => {
    await browser?.close();
    await dashboard.stop();
  });

  const replicas = async (): Promise<number> =>
    (await api.call('GET', '/services/whoami')).body.Spec.Mode.Replicated.Replicas;
  const setLabel = async (value: string) => {
    const { Spec, Version } = (await api.call('GET', '/services/whoami')).body;
    Spec.Labels = { value };
    const { status } = await api.call('POST', `/services/whoami/update?version=${Version.Index}`, Spec);
    assert.equal(status, 200);
  };
  const dialog = () => page.getByRole('dialog');

  it('never overwrite what somebody else has changed since the dialog was opened', async () => {
    await page.goto(`${dashboard.url}#/services/whoami?change=scale`);
    await dialog().getByLabel('Replicas').fill('1');
    await dialog()
      .getByText(/^1 task will stop/)
      .waitFor();
    assert.equal(await replicas(), 2);
    await setLabel('from somebody else');
    await dialog().getByRole('button', { name: 'Scale to 1' }).click();
    await dialog().getByText('Somebody else has changed it in the meantime').waitFor();
    assert.equal(await replicas(), 2);
    await dialog().getByRole('button', { name: 'Scale to 1' }).click();
    await dialog().waitFor({ state: 'detached' });
    const { Spec } = (await api.call('GET', '/services/whoami')).body;
    assert.deepEqual([Spec.Labels.value, Spec.Mode.Replicated.Replicas], ['from somebody else', 1]);
  });

  it('are made although the cluster itself has written to the service in between', async () => {
    await page.goto(`${dashboard.url}#/services/whoami?change=restart`);
    await dialog().getByText('1 task will be replaced').waitFor();
    await dialog().getByText('does not respond while its only task is replaced').waitFor();
    const service = api.backend.view.byName('Service', 'whoami')!;
    const UpdateStatus = { State: 'completed' as const, Message: 'update completed' };
    api.backend.commit({
      Operations: [{ Action: 'update', ID: service.ID, Service: { ...service, UpdateStatus } }],
    });
    await dialog().getByRole('button', { name: 'Restart' }).click();
    await dialog().waitFor({ state: 'detached' });
    assert.equal((await api.call('GET', '/services/whoami')).body.Spec.TaskTemplate.ForceUpdate, 1);
  });

  it('are refused in the words of the daemon', async () => {
    await page.goto(`${dashboard.url}#/services/whoami?change=image`);
    await dialog().getByRole('textbox').fill('not an image');
    await dialog().getByRole('alert').getByText('not an image').waitFor();
    assert.equal(await dialog().getByRole('button', { name: 'Update' }).isDisabled(), true);
  });

  it('call it a run where the service is a job', async () => {
    await page.goto(`${dashboard.url}#/services/shop_report`);
    await page.getByRole('button', { name: 'Run now' }).click();
    assert.equal(await page.getByRole('button', { name: 'Restart' }).count(), 0);
    await dialog().getByRole('button', { name: 'Run now' }).click();
    await dialog().waitFor({ state: 'detached' });
    await page.getByText('started manually').waitFor();
  });

  it('are shown with who made them, by whichever client, also after the cluster has written to the service', async () => {
    const { body } = await api.call('POST', '/shoal/tokens/create', { Name: 'alice', Role: 'operate' });
    const extraHTTPHeaders = { Authorization: `Bearer ${body.Token}` };
    const alice = await browser.open(`${dashboard.url}#/services/whoami?change=restart`, { extraHTTPHeaders });
    await alice.getByText('Signed in as alice · operate').waitFor();
    await alice.getByRole('dialog').getByRole('button', { name: 'Restart' }).click();
    await alice.getByText(/ago by alice$/).waitFor();
    const service = api.backend.view.byName('Service', 'whoami')!;
    const UpdateStatus = { State: 'completed' as const, Message: 'update completed' };
    api.backend.commit({ Operations: [{ Action: 'update', Service: { ...service, UpdateStatus } }] });
    await alice.reload();
    await alice.getByText(/ago by alice$/).waitFor();
    await setLabel('through the socket');
    await alice.getByText(/ago by socket of node-1$/).waitFor();
    await alice.goto(`${dashboard.url}#/events?search=alice`);
    await alice.getByRole('row', { name: /whoami.* alice/ }).waitFor();
    await alice.close();
  });

  it('of a node begin with what happens to its tasks', async () => {
    await page.goto(`${dashboard.url}#/nodes`);
    await page.getByRole('link', { name: 'node-3' }).click();
    await page.getByRole('button', { name: 'Drain' }).click();
    await dialog().getByText('Running tasks move to other nodes').waitFor();
    await dialog()
      .getByText(/^Availability/)
      .waitFor();
    await dialog().getByRole('button', { name: 'Drain' }).click();
    await page.getByText('drained').waitFor();
  });

  it('are not offered to users who may only look, who learn what they need if they try', async () => {
    const { body } = await api.call('POST', '/shoal/tokens/create', { Name: 'wall', Role: 'view' });
    const extraHTTPHeaders = { Authorization: `Bearer ${body.Token}` };
    const viewer = await browser.open(`${dashboard.url}#/services/whoami`, { extraHTTPHeaders });
    await viewer.getByRole('link', { name: 'Logs' }).first().waitFor();
    assert.equal(await viewer.getByRole('toolbar').count(), 0);
    assert.equal(await viewer.getByRole('button', { name: 'Shell' }).count(), 0);
    for (const query of ['change=remove', 'shell=any']) {
      await viewer.goto(`${dashboard.url}#/services/whoami?${query}`);
      await viewer.getByText('This needs the role operate; yours is view.').waitFor();
      await viewer.keyboard.press('Escape');
      await viewer.getByRole('dialog').waitFor({ state: 'detached' });
    }
  });
});
