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
    await run('swarm update --volume-backup-keep-within 0s');
    const backups = `--volume-backup manual --volume-backup-repository ${servers.at('repository')} --volume-backup-password password`;
    await run(`service create -d --name app --mount source=data,target=/data ${backups} shoal/web:1`);
    await converged(host(), 'app', 1);
    await inVolume('head -c 400000 /dev/urandom >/data/photo');
    first = (await run('volume backup -q data')).trim();
  });

  async function assertBacksUpWithWarning(volume: string): Promise<void> {
    const { stdout, stderr } = await shoal(host(), 'volume', 'backup', '--keep', 'last=1', volume);
    assert.match(stdout + stderr, /^Backed up .*\nWarning: the repository is damaged/m);
  }

  it('that has lost a data file gets it again by the next backup, which heals the older snapshot', async () => {
    rmSync(largestFile());
    await assertFails('volume verify data', /could not restore/);
    await assertBacksUpWithWarning('data');
    await run(`volume verify --snapshot ${first} --command 'test -s /data/photo' data`);
    await run('volume verify data');
    assert.match(await run(await advice()), /no damage found/);
    assert.deepEqual(await problems(), []);
  });

  it('with corrupt data fails only the backups that need it, and is repaired as status advises', async () => {
    flipByte(largestFile());
    await assertFails('volume check --read-all', /is damaged: pack \w+ contains 2 errors[^;]*\nRetention/);
    const before = readdirSync(servers.at('repository/snapshots'));
    await assertFails('volume backup data', /"shoal volume check --repair"; the new snapshot cannot be read back/);
    assert.deepEqual(readdirSync(servers.at('repository/snapshots')), before);
    assert.match(await run("volume backup --command 'echo other data' data"), /^Backed up/m);
    await run('volume check --repair');
    assert.match(await run('volume check --read-all'), /no damage found in its structure or in its data/);
    assert.deepEqual(await problems(), []);
  });

  it('with a corrupt index fails the check despite the cache, and the next backup rebuilds it', async () => {
    flipByte(largestFile('index'));
    await assertFails('volume check', /is damaged/);
    await assertBacksUpWithWarning('data');
    await run('volume check');
    assert.deepEqual(await problems(), []);
  });

  it('whose lost data exists nowhere else is salvaged, and offers no incomplete snapshot afterwards', async () => {
    truncateSync(largestFile(), 1_000);
    await inVolume('head -c 400000 /dev/urandom >/data/photo');
    await assertBacksUpWithWarning('data');
    await assertFails(await advice(), /New backups work.*\n.*--salvage/);
    assert.match(await run(await advice()), new RegExp(`Removed the incomplete snapshot ${first}`));
    const kinds = await run('volume backups --format {{.Kind}} data');
    assert.equal(kinds.match(/files/g)?.length, 3, 'those of the new photo');
    assert.ok(
      readdirSync(servers.at('repository/snapshots')).length > kinds.trim().split('\n').length,
      'the salvaged ones stay',
    );
    assert.deepEqual(await problems(), []);
  });
});
