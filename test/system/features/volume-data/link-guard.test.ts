import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { packageRoot } from '../../../../src/model/package-root.js';

describe("the program in restic's container", () => {
  it('fails before it reads a job if the kernel refuses nosymfollow', () => {
    const bundle = join(packageRoot(), 'dist/bundle');
    // The directory is no mount point, so the kernel refuses root too.
    const { stdout } = spawnSync(process.execPath, [join(bundle, 'volume-restic.cjs'), bundle], { encoding: 'utf8' });
    const { is, code, message } = JSON.parse(stdout);
    assert.deepEqual([is, code], ['failed', 'failed-precondition']);
    assert.match(message, /cannot keep restic from following symbolic links.*need Linux 5.14/);
  });
});
