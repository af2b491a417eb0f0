import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { TestBrowser } from '../../helpers/dashboard/browser.js';
import { SocketProxy } from '../../helpers/dashboard/socket-proxy.js';
import { PromotingCluster, standbyStateAt } from '../../helpers/promoting-cluster.js';

describe('the data of volumes in the dashboard', () => {
  let api: PromotingCluster;
  let proxy: SocketProxy;
  let browser: TestBrowser;
  let url: string;
  let page: Page;
  before(async () => {
    browser = await TestBrowser.start();
  });
  beforeEach(async () => {
    api = await new PromotingCluster().start();
    proxy = new SocketProxy(api.socket);
    url = await proxy.start();
  });
  afterEach(async () => {
    await page?.close();
    await proxy.stop();
    await api.stop();
  });
  after(() => browser?.close());

  const row = (name: string, hasText: RegExp) =>
    page.getByRole('table', { name, exact: true }).getByRole('row').filter({ hasText }).waitFor();

  it('is shown with its copies and backups, and continues from a copy once its node is down', async () => {
    const LastGood = { ID: 'good', EndedAt: standbyStateAt, SnapshotID: 'abc', Size: 2 ** 20 };
    const Last = { ID: 'bad', EndedAt: '2020-01-02T00:00:00Z', Error: 'wrong <b>password</b>' };
    const of = { Stack: 'shop', ServiceName: 'shop_db', Slot: 1, Volumes: ['shop_data'], NodeID: 'n2' };
    api.commit({ Action: 'create', VolumeBackup: { ID: 'backup', ...of, Location: '/backups', Last, LastGood } });
    api.setState('node2', 'down');
    page = await browser.open(`${url}#/volumes`, { extraHTTPHeaders: await api.tokenOf('ci', 'operate', 'shop') });
    await row('volumes', /shop_data.*node2.*node is down.*node3 \(.* ago\).* ago.*shop_db/);
    await row('copies', /shop_data.*node3.*300 MiB.*standby for node2.* ago/);
    await row('backups', /shop_data.*\/backups.* ago.*never.*never.*1(\.0)? MiB.* ago: wrong <b>password<\/b>/);
    await page.getByRole('button', { name: 'Promote a standby of shop_data of node2' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText(/from the copy of .* days old\. Later writes will be missing/).waitFor();
    await dialog.getByText('if node2 is only unreachable').waitFor();
    assert.deepEqual(api.changes, []);
    api.powerOff('node2');
    await dialog.getByRole('button', { name: 'Continue on node3' }).click();
    await row('moves', /shop_data.*promotion.*node2 → node3.*waiting/);
    api.stopTasks();
    api.install();
    await row('moves', /promoted: at most \d+ days of writes are lost/);
    await row('copies', /shop_data.*node2.*outdated/);
    assert.deepEqual(browser.errors, []);
  });

  it('goes back to a copy that is chosen while its node is up', async () => {
    page = await browser.open(`${url}#/volumes`);
    await page.getByRole('button', { name: 'Promote the copy of shop_data on node3' }).click();
    await page.getByRole('button', { name: 'Continue on node3' }).click();
    await row('volumes', /shop_data.*node2.*continues from a copy on node3/);
    assert.equal(api.change.CopyID, 'standby3');
  });

  it('goes along when its node is drained, unless the user wants it to stay', async () => {
    page = await browser.open(`${url}#/nodes/n2?change=drain`);
    const dialog = page.getByRole('dialog');
    const moves = dialog.getByText(/^shop_data \(300 MiB\) will move to node/);
    await moves.waitFor();
    await dialog.getByRole('checkbox').uncheck();
    await dialog.getByText(/shop_db\.1 will have to wait/).waitFor();
    await dialog.getByRole('checkbox').check();
    await moves.waitFor();
    await dialog.getByRole('button', { name: 'Drain' }).click();
    await dialog.waitFor({ state: 'detached' });
    const { Spec } = api.backend.view.get('Node', 'n2')!;
    assert.deepEqual([Spec?.Availability, api.change.Kind, api.change.DefersDrain], ['drain', 'move', true]);
  });
});
