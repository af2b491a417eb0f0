import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { GuardFiles } from '../../../../src/features/leases/watchdog/guard-files.js';
import { ProcessWatchdog } from '../../../../src/features/leases/watchdog/process-watchdog.js';
import { eventually } from '../../../helpers/eventually.js';
import { silentLog } from '../../../helpers/worker/worker-node.js';

// Its kills need real containers: test/failure-detection/at-most-one.full.test.ts, test/package/debian.full.test.ts.
describe('the process lease-watchdog', function () {
  this.timeout(60_000);
  let folder: string;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-watchdog-'));
  });
  after(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));

  it('is replaced when it was killed, ends a lease at its deadline, and all when it is told to stop', async () => {
    const files = new GuardFiles(join(folder, 'leases'));
    const watchdog = new ProcessWatchdog(files.directory, silentLog);
    const [early, late] = [files.writePermit('early'), files.writePermit('late')];
    const isRemoved = (permit: string) => eventually(async () => (existsSync(permit) ? `${permit} exists` : undefined));
    /** Resolves with its process id. */
    const atWork = async (former = 0) => {
      let pid = former;
      await eventually(async () => {
        watchdog.keepRunning();
        pid = files.watcher ?? former;
        return pid === former ? 'there is no new one' : undefined;
      });
      return pid;
    };
    watchdog.guard('late', { containerID: 'none', deadline_ms: watchdog.now_ms() + 3_600_000 });
    const first = await atWork();
    process.kill(first, 'SIGKILL');
    const second = await atWork(first);

    files.write('early', { containerID: 'none', deadline_ms: watchdog.now_ms() });
    await isRemoved(early);
    assert.ok(existsSync(late));
    process.kill(second, 'SIGTERM');
    await isRemoved(late);
  });
});
