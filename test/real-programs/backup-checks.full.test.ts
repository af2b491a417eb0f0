import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { splitWords } from '../../src/model/shell-words.js';
import type { StatusReport } from '../../src/model/status/report.js';
import { api, docker, formCluster, shoal, shoalOutput } from '../helpers/lab.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { converged, nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

describe('a restic repository', function () {
  this.timeout(300_000);
  const servers = useBackupServers(() => lab());
  const lab = useSharedLab(1);
  const host = () => lab().hosts[0]!;
  const run = (line: string) => shoalOutput(host(), ...splitWords(line));
  const inVolume = (script: string) =>
    docker(host(), 'engine', 'run', '--rm', '-v', 'data:/data', 'shoal/web:1', 'sh', '-c', script);
  const problems = async () =>
    (await api<StatusReport>(host(), 'GET', '/shoal/status')).body.Problems.filter(({ Code }) =>
      /^(volume|backup)-/.test(Code),
    );
  const advice = async () =>
    (await problems()).find(({ Code }) => Code === 'backup-repository-damaged')!.Command.replace('shoal ', '');
  let first = '';

  async function assertFails(line: string, expected: RegExp): Promise<void> {
    const { code, stdout, stderr } = await shoal(host(), ...splitWords(line));
    assert.equal(code, 1, stdout);
    assert.match(stderr, expected);
  }

  function largestFile(part = 'data'): string {
    const directory = servers.at(`repository/${part}`);
    const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name));
    return paths.sort((a, b) => statSync(b).size - statSync(a).size)[0]!;
  }

  function flipByte(path: string): void {
    const data = readFileSync(path);
    data[100] = ~data[100]!;
    writeFileSync(path, data);
  }

  before(async () => {
    await Promise.all([formCluster(lab(), 1), loadImage([host()], 'restic/restic:0.18.1')]);
    await nodesReady(host(), 1);
    writeFileSync(servers.at('password'), 'known-to-its-owner-alone');
    await run(`secret create password ${servers.at('password')}`);
    const backups = `--volume-backup manual --volume-backup-repository ${servers.at('repository')} --volume-backup-password password`;
    await run(`service create -d --name app --mount source=data,target=/data ${backups} shoal/web:1`);
    await converged(host(), 'app', 1);
    await inVolume('head -c 400000 /dev/urandom >/data/photo');
    first = (await run('volume backup -q data')).trim();
  });

  it('that has lost a data file takes no backup, and its repair heals the older snapshot', async () => {
    rmSync(largestFile());
    await assertFails('volume backup data', /the repository is damaged.*"shoal volume check --repair"/);
    await assertFails('volume verify data', /could not restore/);
    assert.match(await run('volume check --repair'), /no damage found/);
    await run(`volume verify --snapshot ${first} --command 'test -s /data/photo' data`);
    await run('volume verify data');
    assert.deepEqual(await problems(), []);
  });

  for (const part of ['data', 'index']) {
    it(`with a changed byte in its ${part} fails the check despite the cache, and is repaired as status advises`, async () => {
      flipByte(largestFile(part));
      await assertFails('volume check --read-all', /is damaged/);
      await assertFails('volume backup data', /the repository is damaged/);
      await run(await advice());
      assert.match(await run('volume check --read-all'), /no damage found in its structure or in its data/);
      assert.deepEqual(await problems(), []);
    });
  }

  it('whose lost data exists nowhere else is salvaged, and offers no incomplete snapshot afterwards', async () => {
    truncateSync(largestFile(), 1_000);
    await inVolume('head -c 400000 /dev/urandom >/data/photo');
    await assertFails('volume backup data', /the repository is damaged/);
    await assertFails(await advice(), /New backups work.*\n.*--salvage/);
    assert.match(await run(await advice()), new RegExp(`Removed the incomplete snapshot ${first}`));
    assert.match(await run('volume backups -q data'), /^(\w+\n){2}$/, 'those of the repair and of the salvage');
    assert.ok(readdirSync(servers.at('repository/snapshots')).length > 2, 'the salvaged ones stay');
    assert.deepEqual(await problems(), []);
  });
});
