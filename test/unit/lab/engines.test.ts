import assert from 'node:assert/strict';
import { engineRelease, satisfiesPackage } from '../../../src/lab/engines/releases.js';
import type { HostOptions } from '../../../src/lab/hosts/host.js';
import { engineCommand } from '../../../src/lab/hosts/init-script.js';
import { LabLayout } from '../../../src/lab/layout.js';
import { suites } from '../../runner/shards.js';

describe('engines from Debian testing', () => {
  const accepted = (engine: string) =>
    ['', 'unknown', '9.1.0', '28.4.9', '28.5.2', '28.10.0', '29.1.3'].filter((found) =>
      satisfiesPackage(found, engineRelease(engine).package!),
    );

  it('may be later than 28.5, unless exactly that version was chosen', () => {
    assert.deepEqual(accepted('28.5'), ['28.5.2']);
    for (const engine of ['28.5+', '29']) assert.deepEqual(accepted(engine), ['28.5.2', '28.10.0', '29.1.3']);
  });

  it('are needed in no exact version by the shards', () => {
    for (const { name, env } of suites.full) {
      const source = engineRelease(env?.SHOAL_LAB_ENGINE).package;
      assert.ok(source?.suite !== 'testing' || source.orLater, name);
    }
  });
});

describe('an engine from a directory', () => {
  it('chooses its own image store', () => {
    const options: Partial<HostOptions> = { engineFlags: [] };
    const command = (engine?: string) =>
      engineCommand(new LabLayout('a').host(1), options as HostOptions, engine).join(' ');
    assert.match(command(), /--storage-driver overlay2/);
    assert.doesNotMatch(command('/opt/docker'), /--storage-driver|--feature/);
  });
});
