import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readNodeUsage } from '../../../../src/worker/usage/node-usage.js';

describe('the usage of a node', () => {
  it('counts what all processors did but idle or wait, and the memory that is not available', () => {
    const proc = mkdtempSync(join(tmpdir(), 'shoal-proc-'));
    try {
      writeFileSync(
        join(proc, 'stat'),
        'cpu  1000 200 300 90000 5000 10 20 70 400 0\ncpu0 500 100 150 45000 2500 5 10 35 200 0\ncpu1 500 100 150 45000 2500 5 10 35 200 0\nintr 1\n',
      );
      writeFileSync(join(proc, 'meminfo'), 'MemTotal:  4000 kB\nMemFree:  100 kB\nMemAvailable:  1000 kB\n');
      writeFileSync(join(proc, 'uptime'), '512.25 900.00\n');
      assert.deepEqual(readNodeUsage(proc), {
        Time: 512.25,
        CPUSeconds: 16,
        CPUs: 2,
        MemoryBytes: 3000 * 1024,
        MemoryTotal: 4000 * 1024,
      });
    } finally {
      rmSync(proc, { recursive: true });
    }
  });
});
