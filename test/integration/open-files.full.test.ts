import assert from 'node:assert/strict';
import { descriptorLimit } from '../../src/network/user-space/connection-limit.js';
import { formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';

describe('an engine that gives containers 1,024 open files, as Engine 29 does', function () {
  this.timeout(180_000);
  const lab = useTestLab(1, { engineFlags: ['--default-ulimit=nofile=1024:4096'] });

  it('runs tasks with the limit that they have on other engines', async () => {
    const run = (...args: string[]) => shoalOutput(lab().hosts[0]!, ...args);
    await formCluster(lab(), 1);
    await run('service', 'create', '--no-resolve-image', '--name', 'web', 'shoal/web:1');
    const limit = Math.min(descriptorLimit(), 524_288);
    assert.equal(await run('exec', 'web', 'sh', '-c', 'ulimit -Sn; ulimit -Hn'), `${limit}\n${limit}\n`);
  });
});
