import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { packageRoot } from '../../../../src/model/package-root.js';

/** Takes the lock `times` times in a process of its own; resolves with whether it could each time. */
const lock = async (name: string, times: number) => {
  const program = `import { lockKernelNetworking } from '${packageRoot()}/dist/src/daemon/host/kernel-lock.js';
for (let time = 0; time < ${times}; time++) console.log(await lockKernelNetworking('\\0${name}'));`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program]);
  return stdout.trim().split('\n');
};

describe('the lock of the kernel’s networking', () => {
  it('is held by one daemon at a time, and free again once that has ended', async () => {
    const name = `shoal-test-${process.pid}`;
    assert.deepEqual(await lock(name, 2), ['true', 'false']);
    assert.deepEqual(await lock(name, 1), ['true']);
  });
});
