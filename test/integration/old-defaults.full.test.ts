import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shoalOutput, useTestLab } from '../helpers/lab.js';
import { nodesReady } from '../helpers/service.js';
import { argumentsIn } from '../helpers/suggested-commands.js';

describe('a cluster that is created with the defaults of 0.4', function () {
  this.timeout(300_000);
  const lab = useTestLab(1);
  const host = () => lab().host('1');
  const swarm = (...args: string[]) => shoalOutput(host(), 'swarm', ...args);
  const lastLine = /\nDefaults: {2}0\.4; .* newer default\. To review: shoal swarm update --defaults latest\n?$/;
  before(async () => {
    await swarm('init', '--defaults', '0.4');
    await nodesReady(host(), 1);
  });

  it('mentions them at the end of an upgrade', async () => {
    const { code, stdout, stderr } = await host().exec(['shoal', 'upgrade', '--force']);
    assert.equal(code, 0, stderr);
    assert.match(stdout, lastLine);
  });

  it('has them after a restore, which ends with the command that adopts the newest', async () => {
    const at = (name: string) => join(lab().layout.directory, name);
    writeFileSync(at('passphrase'), 'a passphrase that is long enough\n');
    const file = ['--passphrase-file', at('passphrase'), at('backup')];
    await swarm('backup', ...file);
    await swarm('leave', '--force');
    const said = await swarm('restore', ...file);
    assert.match(said, lastLine);
    await shoalOutput(host(), ...argumentsIn(said, 'swarm update'), '--yes');
    assert.equal(await swarm('settings', '--format', '{{.Value}}'), await swarm('settings', '--format', '{{.Latest}}'));
  });
});
