import assert from 'node:assert/strict';
import { shoalVersion } from '../../src/model/version.js';
import { allEnded, copyTo, installCommand, MachineCluster } from './machines/machine-cluster.js';
import { buildPackage } from './machines/package-files.js';

const next = '99.0.0';

// Several managers, load and failures are in upgrade-all-suite.ts.
describe('shoal upgrade --all on a manager and a worker with systemd', function () {
  this.timeout(900_000); // Debian is downloaded the first time
  let cluster: MachineCluster;
  after(() => cluster?.remove());

  it("installs the manager's package on the worker, and restarts no container", async () => {
    cluster = new MachineCluster();
    const build = (version?: string) => buildPackage('deb', cluster.folder, version);
    const [present, newer] = await allEnded([build(), build(next), cluster.start(2)]);
    await cluster.form(present, 1);
    const [manager, worker] = [cluster.machines[0]!, cluster.machines[1]!];
    const containers = await cluster.containers();

    await manager.shell(installCommand(copyTo(manager, newer), 'upgrade'));
    assert.deepEqual(await cluster.versions(), [next, shoalVersion()]);
    await manager.run('shoal', 'upgrade', '--all', '--yes');

    assert.deepEqual(await cluster.versions(), [next, next]);
    assert.equal(await worker.run('dpkg-query', '--show', 'shoal'), `shoal\t${next}\n`);
    assert.deepEqual(await cluster.containers(), containers);
  });
});
