import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { TestBrowser } from '../../helpers/dashboard/browser.js';
import { layoutFaults } from '../../helpers/dashboard/layout-faults.js';
import { addLongNames, longNames, serveExternalRoute } from '../../helpers/dashboard/long-names.js';
import { SampleDashboard } from '../../helpers/dashboard/sample-dashboard.js';
import { serveHistory } from '../../helpers/dashboard/sample-history.js';
import { eventually } from '../../helpers/eventually.js';
import { hasAllCases } from '../../helpers/seeds.js';

const { stack, service, node, host, cause } = longNames;
/** With text that shows that the page has all its data. */
const pages: Record<string, readonly [address: string, ...texts: string[]]> = {
  overview: ['overview', '535 authentication failed'],
  stacks: ['stacks', 'Without a stack'],
  stack: [`stacks/${stack}`, 'current'],
  deploy: ['deploy', 'Name of the stack'],
  service: [`services/${service}`, 'peak at', 'DNS-01'],
  configuration: [`services/${service}/configuration`, 'DATABASE_CONNECTION'],
  logs: ['services/shop_mail/logs', 'giving up'],
  dialog: [`services/${service}?change=remove`, 'Cancel'],
  schedule: ['services/shop_report', 'Next run'],
  nodes: ['nodes', ' of 8'],
  node: [`nodes/${node}`, 'peak at', cause],
  networks: ['networks', '9090'],
  network: [`networks/${stack}_default`, 'on every port'],
  secrets: ['files', 'cloudflare_dns'],
  routes: ['routes', 'storage-appliance'],
  notifications: ['notifications', 'platform_team'],
  volumes: ['volumes', 'unable to open repository'],
  events: ['events', cause],
};

describe('the dashboard with long names', () => {
  const dashboard = new SampleDashboard();
  let browser: TestBrowser;
  let page: Page;
  before(async () => {
    await dashboard.start();
    await addLongNames(dashboard.api);
    browser = await TestBrowser.start();
    page = await browser.open(dashboard.url);
    await serveHistory(page);
    await serveExternalRoute(page, dashboard.api);
  });
  after(async () => {
    await browser?.close();
    await dashboard.stop();
  });

  async function visit(address: string, ...texts: string[]): Promise<void> {
    await page.goto(`${dashboard.url}#/${address}`);
    for (const text of texts) await page.getByText(text).filter({ visible: true }).first().waitFor();
  }
  const row = (hasText: string) => page.getByRole('row').filter({ hasText }).first();

  for (const width of hasAllCases ? [1280, 800, 360] : [360]) {
    it(`has no page that overflows, cuts off or squeezes text at ${width} pixels`, async () => {
      await page.setViewportSize({ width, height: 800 });
      const faults: string[] = [];
      for (const [name, target] of Object.entries(pages)) {
        await visit(...target);
        if (name === 'dialog') await page.getByText('Task by task').click(); // the preview arrives after the dialog opens
        faults.push(...(await layoutFaults(page)).map((fault) => `${name}: ${fault}`));
        const directory = process.env.DASHBOARD_SCREENSHOTS;
        if (directory)
          await page.screenshot({ path: join(directory, `${name}-${width}.png`), fullPage: name !== 'dialog' });
      }
      assert.deepEqual(faults, []);
      for (const link of await page.getByLabel('Pages').getByRole('link').all()) {
        const linked = await link.getAttribute('href');
        assert.ok(
          Object.values(pages).some(([address]) => linked === `#/${address}`),
          `${linked} is checked`,
        );
      }
    });
  }

  it('is checked by a test that notices squeezed and cut-off text', async () => {
    await visit('events', cause);
    for (const [style, fault] of [
      ['width: 20px', 'squeezed'],
      ['width: 20px; white-space: nowrap; overflow: hidden', 'overflows'],
    ]) {
      await page.evaluate(`document.querySelector('h1').style.cssText = '${style}'`);
      assert.deepEqual(await layoutFaults(page), [`${fault}: Events`]);
    }
  });

  it('lists as rules of a route only what an ordinary one lacks, and names the challenge of a certificate', async () => {
    await visit('routes', 'ACME, DNS-01 (cloudflare)');
    assert.match((await row('www.example.com').textContent())!, /http → https.*served$/);
    assert.match((await row(host).textContent())!, /failingrate limit, forward authentication$/);
  });

  it("names the person, the message and the commit of a deployment, in the events and in the stack's history", async () => {
    for (const [address, ready] of [
      ['events?search=4f9c2ab1', 'deployment 2 started'],
      [`stacks/${stack}`, 'current'],
    ] as const) {
      await visit(address, ready, 'alexandra (github-actions-production)', longNames.message, '4f9c2ab1-dirty');
    }
  });

  it('finds a node by the beginning of its ID, and offers a choice between nodes of one name', async () => {
    await visit('nodes/long0', 'eu-central-1a');
    await visit('nodes/nod-1', 'No node has the name or ID “nod-1”');
    dashboard.api.backend.addNode({ ID: 'twin' }, node);
    await visit(`nodes/${node}`, 'Several nodes match', '(twin)');
  });

  it('shows whole causes in a list of hundreds of events, down to its end', async () => {
    const { backend } = dashboard.api;
    const { ID: ServiceID } = backend.view.byName('Service', service)!;
    const Operations = Array.from({ length: 300 }, (_, at) => {
      const Status = {
        State: 'failed',
        Timestamp: new Date(Date.now() - at * 1000).toISOString(),
        Err: `${cause} #${at}.`,
      } as const;
      return {
        Action: 'create',
        Task: { ID: `failed${at}`, ServiceID, Slot: 1, DesiredState: 'shutdown' as const, Status },
      };
    });
    backend.commit({ Operations });
    await visit('events?search=denied', '#0.');
    const scrollToEnd = `scrollTo(0, 1e6); document.querySelector('[data-key=failed299]')?.getBoundingClientRect().bottom < innerHeight`;
    await eventually(() => page.evaluate<boolean>(scrollToEnd), 'the oldest event is in the window');
    assert.deepEqual(await layoutFaults(page), []);
    assert.ok((await page.getByRole('row').count()) < 100);
  });
});
