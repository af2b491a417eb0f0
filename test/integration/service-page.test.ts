import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import type { Host } from '../../src/lab/hosts/host.js';
import { TestBrowser } from '../helpers/dashboard/browser.js';
import { SocketProxy } from '../helpers/dashboard/socket-proxy.js';
import { eventually } from '../helpers/eventually.js';
import { api, formCluster } from '../helpers/lab.js';
import { converged, nodesReady, webSpec } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { runInTask } from '../helpers/task-shell.js';

describe('a service in the dashboard', function () {
  this.timeout(180_000);
  const lab = useSharedLab(2);
  const manager = () => lab().hosts[0] as Host;
  let proxy: SocketProxy;
  let browser: TestBrowser;
  let url: string;
  let page: Page;

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
    proxy = new SocketProxy(manager().apiSocket);
    url = await proxy.start();
    browser = await TestBrowser.start();
    const UpdateConfig = { Parallelism: 1, FailureAction: 'rollback', Monitor: 2e9 };
    const { status } = await api(manager(), 'POST', '/services/create', { ...webSpec('web', 2), UpdateConfig });
    assert.equal(status, 201);
    await converged(manager(), 'web', 2);
    page = await browser.open(`${url}#/services/web`);
  });
  after(async () => {
    await browser?.close();
    await proxy?.stop();
  });

  const dialog = () => page.getByRole('dialog');
  const press = (name: string) => page.getByRole('toolbar').getByRole('button', { name }).click();

  it('is scaled after the user has seen what that does', async () => {
    await press('Scale');
    await dialog().getByLabel('Replicas').fill('3');
    await dialog().getByText('1 task will start').waitFor();
    await dialog().getByRole('button', { name: 'Scale to 3' }).click();
    await page.locator('.page-title').getByText('3 of 3').waitFor();
    await converged(manager(), 'web', 3);
  });

  it('shows a bad update, why it failed, and that it was rolled back', async () => {
    await press('Change image');
    await dialog().getByRole('textbox').fill('shoal/none:1');
    await dialog().getByText('3 tasks will be replaced, one at a time').waitFor();
    await dialog().getByRole('button', { name: 'Update' }).click();
    await page.getByRole('region', { name: 'Update', exact: true }).getByText('Rolled back').waitFor();
    await page.getByText(/^web\.\d of shoal\/none:1 failed: .*No such image/i).waitFor();
    await page.getByRole('button', { name: /Show 1 earlier task \(1 failed\)/ }).click();
    await converged(manager(), 'web', 3, ({ Spec }) => Spec.ContainerSpec.Image.startsWith('shoal/web:1'));
  });

  it('has a shell in a task on any node, which ends with the dialog', async () => {
    const tasks = await converged(manager(), 'web', 3);
    for (const task of [tasks[0]!, tasks.find(({ NodeID }) => NodeID !== tasks[0]!.NodeID)!]) {
      await page.goto(`${url}#/services/web?shell=${task.ID}`);
      await page.locator('.xterm-rows').getByText('#').first().waitFor();
      await page.keyboard.type('echo $((6 * 7)) > /tmp/answer; sleep 12345\n');
      await eventually(async () => {
        const shown = await runInTask(lab(), task, 'cat /tmp/answer; ps');
        return /^42$/m.test(shown) && shown.includes('sleep 12345') ? undefined : shown;
      });
      await dialog().getByRole('button', { name: 'Close' }).click();
      await eventually(async () => {
        const shown = await runInTask(lab(), task, 'ps');
        return shown.includes('sleep 12345') ? shown : undefined;
      });
    }
  });

  it('has the logs of all tasks, in which a line is found', async () => {
    const tasks = await converged(manager(), 'web', 3);
    const write = (text: string) => `echo '${text}' > /proc/1/fd/1`;
    for (const task of tasks) await runInTask(lab(), task, write('GET /cart 200'));
    await runInTask(lab(), tasks[1]!, write('POST /checkout 500 <b>declined</b>'));
    await page.getByRole('link', { name: 'Logs', exact: true }).first().click();
    await page.getByRole('searchbox').fill('checkout 500');
    const line = page.locator('.log-line');
    await line.getByText('<b>declined</b>').waitFor();
    assert.equal(await line.count(), 1);
    await runInTask(lab(), tasks[0]!, write('POST /checkout 500 again'));
    await line.getByText('again').waitFor();
  });

  it('keeps to the content policy of the page', () => {
    assert.deepEqual(browser.errors, []);
  });
});
