import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createDatabase, inDatabase } from '../helpers/data-lab.js';
import { formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import { onHost } from '../helpers/power-cuts.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useProgram } from '../helpers/real-programs/programs.js';

describe('a daemon on a Node.js that is linked to shared libraries, as those of distributions are', function () {
  this.timeout(400_000);
  const node = useProgram('nodejs');
  const lab = useTestLab(1);

  it('copies, backs up and restores a volume', async () => {
    const host = lab().host('node1');
    const wrapper = join(lab().layout.directory, 'node');
    writeFileSync(wrapper, `#!/bin/sh\nexec ${node}/bin/node "$@"\n`, { mode: 0o755 });
    await host.signalDaemon('SIGTERM');
    await onHost(host, `mount --bind ${wrapper} ${process.execPath}`); // only the host sees this mount
    await host.startDaemon();
    await onHost(host, 'grep -q libnode.so /proc/$(cat /run/shoal.pid)/maps');
    await Promise.all([formCluster(lab(), 1), loadImage([host], 'restic/restic:0.18.1')]);
    await onHost(host, 'echo password | shoal secret create password -');
    const repository = `--volume-backup-repository=${lab().layout.directory}/backups`;
    await createDatabase(host, host, '--volume-backup=@yearly', '--volume-backup-password=password', repository);
    await inDatabase(host, 'echo good >/data/rows');
    await shoalOutput(host, 'volume', 'backup', 'data');
    await inDatabase(host, 'echo mistake >/data/rows');
    await shoalOutput(host, 'volume', 'restore', '--force', 'data');
    assert.equal(await inDatabase(host, 'cat /data/rows'), 'good');
  });
});
