import assert from 'node:assert/strict';
import { join } from 'node:path';
import { run } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';

describe('the fleet benchmark', () => {
  // Its nodes have stand-ins for parts of the worker, which the compiler does not check.
  it('runs to its end with a small fleet', async function () {
    this.timeout(300_000);
    const flags = ['--nodes=10', '--tasks=20', '--services=2', '--heartbeat=3', '--idle=0.1'];
    const output = await run(process.execPath, [join(packageRoot(), 'dist/bench/main.js'), 'fleet', ...flags]);
    assert.match(output, /all their tasks run elsewhere/);
  });
});
