import assert from 'node:assert/strict';
import { replicaChartData } from '../../../../src/features/usage/panel/chart-data.js';

describe('the chart of replicas', () => {
  const counts = [
    { at: 0, low: 0, running: 2, desired: 2 },
    { at: 25_000, low: 1, running: 2, desired: 2 },
  ];
  const valuesAt = (now_ms: number) => replicaChartData({ since: 0, counts }, now_ms).points.map(({ value }) => value);

  it('shows a short dip, but not that the service began without tasks', () => {
    assert.deepEqual(valuesAt(45_000), [2, 2, 1, 2, 2]);
  });

  it("ends with the present count and covers an hour at most, whatever the browser's clock says", () => {
    assert.deepEqual(valuesAt(-1e9), [2, 2, 1, 2]);
    assert.equal(valuesAt(1e12).length, 361);
  });
});
