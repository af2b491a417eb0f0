import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { packageRoot } from '../../src/model/package-root.js';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { releases, useRelease } from '../helpers/upgrades/releases.js';

describe('a backup repository that 0.4.0 has written', function () {
  this.timeout(300_000);
  useProgram('restic');
  const lab = useTestLab(2, { installation: useRelease(releases.find(({ version }) => version === '0.4.0')!) });
  const type = (host: Host, line: string) => shoalOutput(host, ...splitWords(line));

  it('restores the cluster with its data, and adds backups to it', async () => {
    const [old, fresh] = lab().hosts as [Host, Host];
    const at = (name: string) => join(lab().layout.directory, name);
    writeFileSync(at('password'), 'for-restic');
    await loadImage(lab().hosts, 'restic/restic:0.18.1');
    await old.exec(['mkdir', '/srv/notes']);
    const mounts = '--mount src=data,dst=/a --mount dst=/b --mount type=bind,src=/srv/notes,dst=/c';
    for (const line of [
      'swarm init',
      `secret create password ${at('password')}`,
      `service create -q --no-resolve-image --name db ${mounts} --volume-directories /srv/notes shoal/web:1`,
      "exec db sh -c 'echo 1 >/a/rows; echo 2 >/b/rows; echo 3 >/c/rows'",
      `swarm update --backup manual --backup-repository ${at('backups')} --backup-password password`,
      'swarm backup',
    ])
      await type(old, line);
    await Promise.all([old.crash(), fresh.crash()]);
    await fresh.install(packageRoot());
    await fresh.start();

    const restore = `swarm restore --force --repository ${at('backups')} --password-file ${at('password')}`;
    assert.match(await type(fresh, restore), /The restore is complete/);
    await eventually(async () => (await shoal(fresh, 'exec', 'db', 'true')).code === 0, 'a task of db');
    assert.match(await type(fresh, 'exec db cat /a/rows /b/rows /c/rows'), /^1\n2\n3/);
    await type(fresh, 'swarm backup');
  });
});
