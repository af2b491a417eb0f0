import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { restoreSELinuxLabels } from '../../../../src/cli/upgrade/selinux-labels.js';
import { installSmallTarball } from '../../../helpers/upgrades/small-installation.js';
import { withEnvironment } from '../../../helpers/with-environment.js';

describe('the SELinux labels of an upgraded installation', () => {
  let prefix: string;
  beforeEach(() => {
    prefix = mkdtempSync(join(tmpdir(), 'shoal-selinux-'));
  });
  afterEach(() => rmSync(prefix, { recursive: true }));

  function restoreWith(script: string, hasSELinux = true): Promise<string | undefined> {
    writeFileSync(join(prefix, 'restorecon'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    if (hasSELinux) writeFileSync(join(prefix, 'enforce'), '1');
    return withEnvironment({ PATH: prefix }, () => restoreSELinuxLabels(installSmallTarball(prefix, '1.0.0'), prefix));
  }

  it('are set for its own files only', async () => {
    assert.equal(await restoreWith('echo "$@" >"$0.called"'), undefined);
    assert.equal(
      readFileSync(join(prefix, 'restorecon.called'), 'utf8'),
      `-R ${prefix}/bin/shoal ${prefix}/lib/shoal\n`,
    );
  });

  it('are a problem if they cannot be set', async () => {
    assert.match(`${await restoreWith('echo denied >&2; exit 1')}`, /could not be set.*denied$/);
  });

  it('are left alone without SELinux', async () => {
    assert.equal(await restoreWith('exit 1', false), undefined);
  });
});
