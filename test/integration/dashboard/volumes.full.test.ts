import assert from 'node:assert/strict';
import { TestBrowser } from '../../helpers/dashboard/browser.js';
import { SocketProxy } from '../../helpers/dashboard/socket-proxy.js';
import { MovingCluster } from '../../helpers/moving-cluster.js';

describe('volumes in the dashboard', () => {
  const api = new MovingCluster();
  const proxy = new SocketProxy(api.socket);
  let browser: TestBrowser;
  let url: string;
  before(async () => {
    await api.start();
    url = await proxy.start();
    browser = await TestBrowser.start();
  });
  after(async () => {
    await browser?.close();
    await proxy.stop();
    await api.stop();
  });

  const openAs = async (role: string) =>
    browser.open(`${url}#/volumes`, { extraHTTPHeaders: await api.tokenOf(role, role, 'shop') });

  it('are shown with place and size, move with progress, and leave an old copy', async () => {
    const page = await openAs('operate');
    const row = (table: string, hasText: RegExp) =>
      page.getByRole('table', { name: table, exact: true }).getByRole('row').filter({ hasText }).waitFor();
    await row('volumes', /shop_data.*node2.*300 MiB.*in use.*shop_db/);
    await page.getByRole('button', { name: 'Move shop_data from node2' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('combobox').selectOption({ label: 'node3' });
    await dialog.getByText('shop_data (300 MiB) will be copied from node2 to node3').waitFor();
    assert.deepEqual(api.changes, []);
    await dialog.getByRole('button', { name: 'Move to node3' }).click();
    await row('moves', /shop_data.*node2 → node3.*waiting/);
    api.fill();
    await row('moves', /pass 2, 40%; expected pause: a restart and 1\.2 s/);
    await page.getByRole('progressbar', { name: 'Pass of shop_data' }).waitFor();
    api.complete();
    api.startSuccessor();
    api.setAside();
    await row('moves', /moved: 310 MiB sent, paused for 2\.5 s/);
    await row('volumes', /shop_data.*node3/);
    await row('copies', /shop_data.*node2.*300 MiB.*left by a move/);

    await page.getByRole('button', { name: 'Move shop_data from node3' }).click();
    await dialog.getByRole('button', { name: /^Move to node/ }).click();
    await page.getByRole('button', { name: 'Cancel the move of shop_data' }).click();
    await row('moves', /cancelling/);
    api.advance();

    const viewed = await openAs('view');
    await viewed.getByRole('cell', { name: 'in use' }).waitFor();
    assert.equal(await viewed.getByRole('button', { name: /^Move/ }).count(), 0);
    assert.deepEqual(browser.errors, []);
  });
});
