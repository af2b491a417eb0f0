import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoalOutput } from '../helpers/lab.js';
import { converged, nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

describe('shoal.at-most-one on real engines', function () {
  this.timeout(240_000);
  const lab = useSharedLab(3);
  /** Storage that all hosts share. It looks like a local disk to them, so a label frees the replicas. */
  let folder: string;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-shared-'));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  /** The tasks of the replica in the order of their writes, each once for as long as no other wrote in between. */
  const writersOf = (slot: number) =>
    readFileSync(join(folder, String(slot)), 'utf8')
      .split('\n')
      .filter((line, at, lines) => line !== '' && line !== lines[at - 1]);

  it('lets no task write after its successor, when nodes are cut off without firewall rules, and their daemons hang or are dead', async () => {
    const [manager, hanging, dead] = lab().hosts as [Host, Host, Host];
    const must = (line: string, ...more: string[]) => shoalOutput(manager, ...line.split(' '), ...more);
    await formCluster(lab(), 1);
    await nodesReady(manager, 3);
    await must(`node update --availability pause ${manager.name}`);
    chmodSync(folder, 0o755);
    for (const slot of ['1', '2']) {
      writeFileSync(join(folder, slot), '');
      chmodSync(join(folder, slot), 0o666);
    }
    await must(
      'service create --detach --name db --replicas 2 --at-most-one --at-most-one-lease 10s --user 1000:0 ' +
        '--label shoal.volume.unpinned=/data ' +
        `--stop-grace-period 0s --env TASK={{.Task.ID}} --env SLOT={{.Task.Slot}} --mount type=bind,source=${folder},target=/data shoal/web:1 sh -c`,
      '(while :; do echo $TASK >>/data/$SLOT; sleep 0.1; done) & wait',
    );
    const first = await converged(manager, 'db', 2);
    assert.equal(new Set(first.map(({ NodeID }) => NodeID)).size, 2);
    assert.match(await must('service inspect --pretty db'), /At most one:\n Lease:\t+10s/);
    await must(`node update --availability active ${manager.name}`);
    await eventually(async () =>
      [1, 2].every((slot) => writersOf(slot).length > 0) ? undefined : 'nothing is written',
    );

    await Promise.all([hanging.signalDaemon('SIGSTOP'), dead.signalDaemon('SIGKILL')]);
    try {
      await dead.partition();
      assert.equal((await dead.exec(['nft', 'flush', 'ruleset'])).code, 0);
      await converged(manager, 'db', 2, ({ ID }) => first.every((one) => one.ID !== ID));
      await eventually(async () =>
        [1, 2].every((slot) => writersOf(slot).length > 1) ? undefined : 'no successor writes',
      );
      for (const host of [hanging, dead]) {
        assert.equal((await docker(host, 'engine', 'ps', '--quiet')).stdout.trim(), '');
        const id = (await docker(host, 'engine', 'ps', '--quiet', '--latest')).stdout.trim();
        assert.match((await docker(host, 'engine', 'start', id)).stderr, /\.permit/);
      }
      for (const slot of [1, 2]) assert.equal(writersOf(slot).length, 2, writersOf(slot).join());
    } finally {
      await hanging.signalDaemon('SIGCONT');
      await dead.crash(); // its engine has lost its rules
    }
  });
});
