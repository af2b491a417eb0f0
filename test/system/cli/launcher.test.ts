import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { tryRun } from '../../../src/lab/run.js';
import { packageRoot } from '../../../src/model/package-root.js';
import { type FakeDaemon, startFakeDaemon } from '../../helpers/fake-daemon.js';

const program = join(packageRoot(), 'bin', 'shoal');

describe('bin/shoal', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'shoal-launcher-'));
  let daemon: FakeDaemon;
  before(async () => {
    daemon = await startFakeDaemon({ 'GET /services': [{ ID: 'x', Spec: { Name: 'web' } }] });
  });
  after(async () => {
    await daemon.close();
    rmSync(folder, { recursive: true });
  });

  const run = (file: string, ...args: string[]) => tryRun(file, args, { env: { SHOAL_HOST: daemon.host } });

  it('works through a link', async () => {
    const link = join(folder, 'shoal');
    symlinkSync(program, link);
    assert.equal((await run(link, 'service', 'ls', '--format', '{{.Name}}')).stdout, 'web\n');
  });

  it('ends without an error when nobody reads on, and with one when the output cannot be written', async () => {
    const script = async (line: string) => (await run('/bin/bash', '-c', line, program)).code;
    assert.equal(await script('set -o pipefail; "$0" service ls | exit'), 0);
    assert.equal(await script('"$0" service ls > /dev/full'), 1);
  });
});
