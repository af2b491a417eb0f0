import type { Page } from 'playwright-core';
import type { NodeHistory, ServiceHistory } from '../../../src/features/usage/history/responses.js';

const GiB = 2 ** 30;

/** The last `minutes` of a day with a bad deployment, its rollback, 40 minutes without samples, and an hour without one node. */
export function sampleHistory(minutes: number): { service: ServiceHistory; node: NodeHistory } {
  const now_s = Math.floor(Date.now() / 60_000) * 60;
  const ages = Array.from({ length: minutes }, (_, at) => minutes - 1 - at);
  const isBad = (age: number) => age > 270 && age <= 300;
  const series = (valueAt: (load: number, age: number) => number) =>
    ages.map((age) =>
      age > 900 && age <= 940 ? null : valueAt(1.3 + Math.cos(age / 230) + Math.sin(age * age) / 12, age),
    );
  const partial = ages.flatMap((age, at) => (age > 600 && age <= 660 ? at : []));
  const common = { StepSeconds: 60, Times: ages.map((age) => now_s - age * 60), Warnings: [] };
  return {
    service: {
      ...common,
      Series: {
        CPUs: series((load, age) => load * (isBad(age) ? 0.7 : 0.3)),
        MemoryBytes: series((load, age) => (0.6 + load / 30 - (age % 270) / 2_000) * GiB),
        RequestsPerSecond: series((load) => load * 55),
        ErrorsPerSecond: series((load, age) => (isBad(age) ? load * 4 : 0)),
        LatencySeconds: series((load, age) => (isBad(age) ? 0.2 : 0.02) + load / 100),
      },
      Partial: { CPUs: partial, MemoryBytes: partial, RequestsPerSecond: [], ErrorsPerSecond: [], LatencySeconds: [] },
      Deployments: [
        { Time: now_s - 300 * 60, Kind: 'update', Image: 'nginx:1.28-alpine' },
        { Time: now_s - 270 * 60, Kind: 'rollback', Image: 'nginx:1.27-alpine' },
        { Time: now_s - 2 * 60, Kind: 'image-update', Image: 'nginx:1.27.3-alpine' },
      ],
    },
    node: {
      ...common,
      Series: {
        CPUs: series((load) => load * 1.6),
        MemoryBytes: series((load) => (13 + load) * GiB),
        DiskBytes: series((_, age) => (120 - age / 100) * GiB),
      },
      Partial: { CPUs: [], MemoryBytes: [], DiskBytes: [] },
      Capacity: { CPUs: 8, MemoryBytes: 32 * GiB, DiskBytes: 200 * GiB },
    },
  };
}

/** The page gets these in place of the manager's, which would need a day to collect them. */
export async function serveHistory(page: Page, { service, node } = sampleHistory(24 * 60)): Promise<void> {
  await page.route('**/shoal/services/*/usage', (route) => route.fulfill({ json: service }));
  await page.route('**/shoal/nodes/*/usage', (route) => route.fulfill({ json: node }));
}
