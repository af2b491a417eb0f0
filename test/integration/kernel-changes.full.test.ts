import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { tryRun } from '../../src/lab/run.js';

const program = fileURLToPath(new URL('../helpers/network/kernel-changes.js', import.meta.url));

/** A network namespace, and what the kernel shows of it in /sys. */
const world = ['unshare', '--net', '--mount', 'sh', '-ec', 'mount -t sysfs sysfs /sys; exec "$@"', 'sh'];

describe('the kernel’s part of a cluster’s networking, in a namespace of its own', function () {
  this.timeout(600_000);

  it('is what the state says whatever happens, and touches nothing that is not ours', async () => {
    const mocha = [process.execPath, 'node_modules/.bin/mocha', '--config', '.mocharc.json', program];
    const { code, stdout, stderr } = await tryRun('timeout', ['--kill-after=5', '540', ...world, ...mocha]);
    assert.equal(code, 0, stdout + stderr);
  });
});
