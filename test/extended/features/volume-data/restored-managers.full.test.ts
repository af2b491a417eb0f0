import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { addStandby, awaitProblem, createDatabase, inDatabase, onEngine } from '../../../helpers/data-lab.js';
import { eventually } from '../../../helpers/eventually.js';
import { formCluster, shoal, shoalOutput, useTestLab } from '../../../helpers/lab.js';
import { nodesReady } from '../../../helpers/service.js';

describe('a manager that is restored from before a change of volumes', function () {
  this.timeout(300_000);
  const lab = useTestLab(3);
  const host = (number: number) => lab().hosts[number - 1]!;
  const run = (line: string) => shoalOutput(host(1), ...line.replace(/^shoal /, '').split(' '));
  const file = (name: string) => join(dirname(host(1).apiSocket), name);
  const backUp = (name: string) => run(`swarm backup --passphrase-file ${file('passphrase')} ${file(name)}`);
  const restore = (name: string) =>
    run(`swarm restore --advertise-addr ${host(1).address} --passphrase-file ${file('passphrase')} ${file(name)}`);

  const awaitSetAside = () =>
    eventually(async () => !(await onEngine(host(3), 'volume', 'ls', '-q')).includes('data'), 'data is set aside');
  const awaitOldCopy = () =>
    eventually(async () => {
      const listed = await run('volume ls --no-size --format={{.Name}},{{.Node}},{{.State}}');
      return /-old-data,node3,Old copy/.test(listed) ? undefined : listed + (await run('service ps --no-trunc db'));
    }, 60_000);

  before(async () => {
    writeFileSync(file('passphrase'), 'only for this test\n', { mode: 0o600 });
    await formCluster(lab(), 1);
    await nodesReady(host(1), 3);
    // Each host has a file system of its own there.
    mkdirSync(file('files'));
    for (const one of lab().hosts)
      assert.equal((await one.exec(['mount', '-t', 'tmpfs', 'tmpfs', file('files')])).code, 0);
    const directory = [
      `--mount=type=bind,source=${file('files')},target=/files`,
      `--volume-directories=${file('files')}`,
    ];
    await createDatabase(host(1), host(3), '--mount=type=volume,target=/tables', ...directory);
  });

  it('finds a named volume, an anonymous one and a directory that were moved to a worker', async () => {
    await eventually(async () => (await run('volume ls --no-size')).includes('db.1.anon.tables'), 'all are known');
    await inDatabase(host(3), 'echo old | tee /data/file /tables/file /files/file');
    await backUp('first');
    await run(`volume move data ${host(2).name}`);
    await awaitSetAside();
    await inDatabase(host(2), 'echo moved | tee /data/file /tables/file /files/file');
    await run('swarm leave --force');
    await restore('first');
    await awaitOldCopy();
    await eventually(async () => /node2 +Running +Running/.test(await run('service ps db')), 'a task follows the data');
    assert.equal(await inDatabase(host(2), 'cat /data/file /tables/file /files/file'), 'moved\nmoved\nmoved');
    const listCopies = async () => [...new Set((await run('volume ls --no-size --format={{.Copy}}')).match(/\S+/g))];
    const old = await listCopies();
    await run('service rm db');
    await run(`volume discard ${old.join(' ')}`);
    const findRetired = async () => (await listCopies()).find((id) => !old.includes(id));
    await eventually(async () => (await findRetired()) !== undefined, 'the anonymous volume is kept as a copy');
    await run(`volume discard ${await findRetired()}`);
    await run('volume rm data');
    await run('trash empty');
    await eventually(async () => (await listCopies())[0]);
  });

  it('finds the data that was moved to its own machine', async () => {
    await createDatabase(host(1), host(3));
    await inDatabase(host(3), 'echo old >/data/file');
    await eventually(async () => /node1 +Down/.test(await run('node ls')), 'the former manager is down');
    await backUp('before-move');
    await run(`volume move data ${host(1).name}`);
    await awaitSetAside();
    await inDatabase(host(1), 'echo moved >/data/file');
    await run('swarm leave --force');
    await restore('before-move');
    await awaitOldCopy();
    assert.equal(await inDatabase(host(1), 'cat /data/file'), 'moved');
    await run('volume discard data');
  });

  it('waits for the node of a promotion, and keeps its data if the owner stops waiting', async () => {
    await run(`volume move data ${host(3).name}`);
    await run('volume discard data');
    await run(`service update --constraint-add=node.hostname!=${host(1).name} db`);
    await addStandby(host(1));
    await backUp('before-promotion');
    await host(3).crash();
    await eventually(
      async () => (await shoal(host(1), 'volume', 'promote', '--dry-run', 'data')).code === 0,
      'a promotion is offered',
      60_000,
    );
    await run(`node update --label-add shoal.powered-off=${new Date().toISOString()} ${host(3).name}`);
    await run('volume promote data');
    await inDatabase(host(2), 'echo promoted >/data/file; sync');
    await run('swarm leave --force');
    await host(2).crash();
    await restore('before-promotion');
    await host(3).start();
    const { Command } = await awaitProblem(host(1), 'volumes-unconfirmed');
    const reason = `and ${host(2).name} may have newer data`;
    await eventually(async () => (await run('service ps --no-trunc db')).includes(reason), 'the task waits', 60_000);
    assert.deepEqual(await onEngine(host(3), 'ps', '-q', '--filter=name=^db'), []);

    await run(Command);
    assert.equal(await inDatabase(host(3), 'cat /data/file'), 'moved');
    await host(2).start();
    await run((await awaitProblem(host(1), 'volume-copy-found')).Command); // activates the node
    const dryRun = (await awaitProblem(host(1), 'volume-copy-found')).Command;
    await run(dryRun);
    await run(dryRun.replace(' --dry-run', ''));
    assert.equal(await inDatabase(host(2), 'cat /data/file'), 'promoted');
  });
});
