import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../../../src/model/package-root.js';

describe("the Debian package's /etc/default/shoal", () => {
  // If the owner and the package have both changed it, dpkg asks whose to keep: an unattended upgrade fails, and the wrong answer drops the node's flags.
  it('is that of 0.2.0, byte for byte', () => {
    const file = readFileSync(join(packageRoot(), 'deploy/package/debian/shoal.default'));
    assert.equal(createHash('md5').update(file).digest('hex'), '7239d10f2f9b068a1879fd0953809cb9');
  });
});
