import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import { TestBrowser } from '../../helpers/dashboard/browser.js';
import { SampleDashboard } from '../../helpers/dashboard/sample-dashboard.js';
import { itInFull } from '../../helpers/seeds.js';

describe('the dashboard in a browser', () => {
  const dashboard = new SampleDashboard();
  const { proxy } = dashboard;
  const fixture = dashboard.api;
  let browser: TestBrowser;
  let url: string;
  let page: Page;

  before(async () => {
    ({ url } = await dashboard.start());
    browser = await TestBrowser.start();
    page = await browser.open(url);
  });
  after(async () => {
    await browser?.close();
    await dashboard.stop();
  });

  it('shows a change without being asked again', async () => {
    await page.goto(`${url}#/nodes`);
    const row = page.getByRole('row', { name: /node-2/ });
    await row.getByText('ready').waitFor();
    const node = fixture.backend.view.get('Node', 'node200000000000000000000')!;
    for (const State of ['down', 'ready'] as const) {
      fixture.backend.commit({
        Operations: [{ Action: 'observe', Node: { ID: node.ID, Status: { ...node.Status, State } } }],
      });
      await row.getByText(State).waitFor();
    }
  });

  it('says what is wrong, what the failed task wrote, and what to do', async () => {
    await page.goto(`${url}#/overview`);
    const failing = page.getByRole('listitem').filter({ hasText: 'shop_mail.1 failed 3 times, last with exit code 1' });
    await failing.getByText('535 authentication failed: password expired').waitFor();
    const waiting = page.getByRole('listitem').filter({ hasText: '2 tasks of shop_api cannot be scheduled' });
    await waiting.getByText(/Reserve less, remove other tasks, or add a node/).waitFor();
  });

  it('links a stack to its networks, those to their services, and a secret to its users', async () => {
    await page.goto(`${url}#/stacks/shop`);
    await page.getByRole('link', { name: 'shop_data' }).click();
    await page
      .getByRole('row', { name: /shop_api/ })
      .getByRole('link', { name: 'shop_front' })
      .click();
    await page.getByRole('heading', { name: 'shop_front' }).waitFor();
    await page.goto(`${url}#/files`);
    await page
      .getByRole('row', { name: /shop_payment_key/ })
      .getByRole('link', { name: 'shop_api' })
      .click();
    await page.getByRole('heading', { name: 'shop_api' }).waitFor();
  });

  it('shows a stack as a compose file', async () => {
    await page.goto(`${url}#/stacks/shop`);
    await page.getByText('Current state of the stack').click();
    await page.getByText(/^services:\n {2}api:\n {4}image: /).waitFor();
  });

  it('shows the schedule of a service, and how each run went as soon as it has ended', async () => {
    const service = fixture.backend.view.byName('Service', 'shop_report')!;
    const [earlier, later] = ['2026-01-01T03:00:00.000Z', '2026-01-02T03:00:00.000Z'];
    const Runs = [
      { PlannedAt: earlier, State: 'missed' as const, Message: 'the cluster could not start it' },
      { PlannedAt: later, StartedAt: later, State: 'running' as const, Iteration: 1, Completions: 1 },
    ];
    const ScheduleStatus = { ...service.ScheduleStatus, Iteration: 1, Runs };
    fixture.backend.commit({ Operations: [{ Action: 'update', Service: { ...service, ScheduleStatus } }] });
    await page.goto(`${url}#/services/shop_report`);
    const schedule = page.getByRole('region', { name: /^(Schedule|Runs)$/ });
    for (const text of ['0 3 * * *', 'Next run', 'could not start it', 'running'])
      await schedule.getByText(text).waitFor();
    const run = {
      ID: 'run',
      ServiceID: service.ID,
      Slot: 1,
      JobIteration: { Index: 1 },
      DesiredState: 'complete' as const,
    };
    fixture.backend.addTask({ ...run, Status: { State: 'complete', Timestamp: later } });
    await schedule.getByText('complete').waitFor();
  });

  it('shows the labels of nodes, and finds nodes by them', async () => {
    await page.goto(`${url}#/nodes?search=disk=ssd`);
    await page.getByRole('row', { name: /node-4.*disk=ssd/ }).waitFor();
    assert.equal(await page.getByRole('row', { name: /node-1/ }).count(), 0);
    await page.getByRole('link', { name: 'node-4' }).click();
    await page.getByRole('definition').getByText('disk=ssd').waitFor();
  });

  it('names the time zone of the reader, and that of a schedule', async () => {
    const { Spec, Version } = (await fixture.call('GET', '/services/shop_report')).body;
    Spec.Labels['shoal.schedule'] = 'TZ=Asia/Tokyo 0 12 * * *';
    await fixture.call('POST', `/services/shop_report/update?version=${Version.Index}`, Spec);
    const abroad = await browser.open(`${url}#/services/shop_report`, { timezoneId: 'Asia/Kolkata' });
    await abroad.getByText('Asia/Tokyo', { exact: true }).waitFor();
    await abroad.getByRole('region', { name: 'Schedule' }).getByText('08:30 GMT+5:30').waitFor();
    await abroad.goto(`${url}#/events`);
    await abroad.getByText('Time (GMT+5:30)').waitFor();
    await abroad.close();
  });

  itInFull('gives most of the width of a phone to the text of a log line', async () => {
    const phone = await browser.open(`${url}#/services/shop_mail/logs`, { viewport: { width: 390, height: 800 } });
    const { x } = (await phone.getByText('mail 2.3.1 starts').first().boundingBox())!;
    assert.ok(x < 60, `the text begins at ${x}`);
    await phone.close();
  });

  it('shows text from users as text', async () => {
    const { ID } = fixture.backend.view.byName('Service', 'whoami')!;
    const Err = '<img src="x" onerror="alert(1)">';
    const Status = { State: 'failed' as const, Timestamp: new Date().toISOString(), Err };
    const task = {
      ID: 'task0000000000000000000000',
      ServiceID: ID,
      Slot: 1,
      DesiredState: 'shutdown' as const,
      Status,
    };
    fixture.backend.addTask(task);
    await page.goto(`${url}#/events`);
    await page
      .getByRole('row', { name: /whoami\.1/ })
      .getByText(Err)
      .waitFor();
  });

  it('marks Services in the navigation on the page of a service', async () => {
    await page.goto(`${url}#/services/shop_api`);
    await page.getByRole('heading', { name: 'shop_api' }).waitFor();
    assert.equal(await page.getByLabel('Pages').locator('[aria-current]').textContent(), 'Services');
  });

  it('can be used by keyboard, and keeps the focus while rows change', async () => {
    await page.goto(`${url}#/nodes`);
    await page.getByRole('heading', { name: 'Nodes' }).waitFor();
    await page.keyboard.press('/');
    await page.keyboard.type('node-3');
    await page.getByRole('row', { name: /node-1/ }).waitFor({ state: 'detached' });
    const focused = page.locator(':focus');
    while ((await focused.textContent()) !== 'node-3') await page.keyboard.press('Tab');
    const node = [...fixture.backend.view.list('Node')].find(({ Description }) => Description?.Hostname === 'node-3')!;
    const Status = { ...node.Status, State: 'down' as const };
    fixture.backend.commit({ Operations: [{ Action: 'observe', Node: { ID: node.ID, Status } }] });
    await page.getByRole('row', { name: /node-3 down/ }).waitFor();
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'node-3' }).waitFor();
    await page.goBack();
    await page.getByRole('heading', { name: 'Nodes' }).waitFor();
  });

  it('draws only what is visible of a long table', async () => {
    const { ID: ServiceID } = fixture.backend.view.byName('Service', 'whoami')!;
    const NodeID = 'node200000000000000000000';
    const Status = { State: 'running' as const, Timestamp: new Date().toISOString() };
    const tasks = Array.from({ length: 3_000 }, (_, at) => ({
      Action: 'create',
      Task: {
        ID: `many${String(at).padStart(21, '0')}`,
        ServiceID,
        Slot: 1_000 + at,
        NodeID,
        DesiredState: 'running' as const,
        Status,
      },
    }));
    fixture.backend.commit({ Operations: tasks });
    await page.goto(`${url}#/nodes/${NodeID}`);
    const table = page.getByRole('table', { name: 'Tasks', exact: true });
    await page.getByRole('button', { name: 'Task', exact: true }).first().click();
    await table.getByRole('row').nth(25).waitFor();
    assert.ok((await table.getByRole('row').count()) < 200);
    await page.getByRole('heading', { name: 'Task history' }).scrollIntoViewIfNeeded();
    await table.getByRole('row', { name: /whoami\.3999/ }).waitFor();
    assert.ok((await table.getByRole('row').count()) < 200);
  });

  it('goes on with what the manager has when the connection was lost', async () => {
    await page.goto(`${url}#/stacks`);
    await page.getByRole('link', { name: 'whoami' }).waitFor();
    proxy.disconnect();
    const { ID } = fixture.backend.view.byName('Service', 'whoami')!;
    fixture.backend.commit({ Operations: [{ Action: 'remove', Kind: 'Service', ID }] });
    await page.getByRole('link', { name: 'whoami' }).waitFor({ state: 'detached' });
  });

  itInFull('needs no connection while its tab is hidden, however many tabs there are', async () => {
    // Without a window the browser takes each tab for a visible one.
    const setHidden = (tab: Page, isHidden: boolean) =>
      tab.evaluate(`Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'));`);
    const tabs = [page];
    for (let at = 0; at < 7; at++) {
      await setHidden(tabs.at(-1)!, true);
      const tab = await page.context().newPage();
      tabs.push(tab);
      await tab.goto(`${url}#/nodes`);
      await tab.getByRole('row', { name: /node-2/ }).waitFor();
    }
    const first = tabs[1]!;
    const node = fixture.backend.view.get('Node', 'node200000000000000000000')!;
    const Status = { ...node.Status, State: 'disconnected' as const };
    fixture.backend.commit({ Operations: [{ Action: 'observe', Node: { ID: node.ID, Status } }] });
    await tabs
      .at(-1)!
      .getByRole('row', { name: /node-2 disconnected/ })
      .waitFor();
    assert.equal(await first.getByRole('row', { name: /node-2 disconnected/ }).count(), 0);
    assert.equal(await first.locator('.connection').textContent(), '');
    await setHidden(first, false);
    await first.getByRole('row', { name: /node-2 disconnected/ }).waitFor();
    for (const tab of tabs.slice(1)) await tab.close();
    await setHidden(page, false);
  });

  it('keeps to its content policy', () => {
    const expected = /Failed to load resource/; // of the connection that was lost, and the session that the API has none of
    assert.deepEqual(
      browser.errors.filter((text) => !expected.test(text)),
      [],
    );
  });
});
