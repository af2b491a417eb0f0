import assert from 'node:assert/strict';
import { smallSpec } from '../../../helpers/api-fixture.js';
import { TestBrowser } from '../../../helpers/dashboard/browser.js';
import { SampleDashboard } from '../../../helpers/dashboard/sample-dashboard.js';

describe('an autoscaled service in the dashboard', () => {
  const dashboard = new SampleDashboard();
  let browser: TestBrowser;
  before(async () => {
    await dashboard.start();
    browser = await TestBrowser.start();
  });
  after(async () => {
    await browser?.close();
    await dashboard.stop();
  });

  it('has its range, state and changes, and no button to scale it', async () => {
    const Spec = { ...smallSpec('auto'), Labels: { 'shoal.scale.max': '5', 'shoal.scale.cpu': '0.5' } };
    const ScaleStatus = {
      State: 'at-maximum' as const,
      Changes: [{ At: new Date().toISOString(), From: 2, To: 5, Reason: '4 CPUs' }],
    };
    dashboard.api.backend.commit({ Operations: [{ Action: 'create', Service: { ID: 'auto', Spec, ScaleStatus } }] });
    const page = await browser.open(`${dashboard.url}#/services/auto`);
    for (const text of ['1 to 5', 'cpu 0.5', 'at-maximum', /2 → 5, .* ago: 4 CPUs/])
      await page.getByText(text).first().waitFor();
    await page.getByRole('button', { name: 'Restart', exact: true }).waitFor();
    assert.equal(await page.getByRole('button', { name: 'Scale', exact: true }).count(), 0);
  });

  it('is idle without tasks, and refuses no requests', async () => {
    const Ports = [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8099, PublishMode: 'ingress' }];
    const Labels = { 'shoal.scale.min': '0', 'shoal.scale.max': '1' };
    const Spec = smallSpec('sleepy', { Labels, Mode: { Replicated: { Replicas: 0 } }, EndpointSpec: { Ports } });
    dashboard.api.backend.commit({
      Operations: [{ Action: 'create', Service: { ID: 'sleepy', Spec, Endpoint: { Ports } } }],
    });
    const page = await browser.open(`${dashboard.url}#/networks`);
    await page.getByRole('row', { name: /8099.*the next connection starts it/ }).waitFor();
    await page.goto(`${dashboard.url}#/stacks`);
    await page.getByRole('row', { name: /sleepy idle/ }).waitFor();
  });
});
