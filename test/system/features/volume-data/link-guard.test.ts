import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { packageRoot } from '../../../../src/model/package-root.js';

describe("the program in restic's container", () => {
  const bundle = join(packageRoot(), 'dist/bundle');
  // The directory is no mount point, so the kernel refuses root too.
  const run = (env = {}) =>
    spawnSync(process.execPath, [join(bundle, 'volume-restic.cjs'), bundle], { encoding: 'utf8', env });

  it('fails before it reads a job if the kernel refuses nosymfollow', () => {
    const { is, code, message } = JSON.parse(run().stdout);
    assert.deepEqual([is, code], ['failed', 'failed-precondition']);
    assert.match(message, /cannot keep restic from following symbolic links.*need Linux 5.14/);
  });

  it('goes on without nosymfollow in the recovery of a cluster', () => {
    const { status, stdout, stderr } = run({ SHOAL_LINK_GUARD: 'optional' });
    assert.deepEqual([status, stdout, stderr], [0, '', '']);
  });
});
