import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import winston from 'winston';
import { expiredSnapshots } from '../../src/features/volume-data/backups/retention.js';
import { noShellText } from '../../src/features/volume-data/backups/shell-syntax.js';
import type { RepositoryUse, SaveRequest } from '../../src/features/volume-data/machine/backup-machine.js';
import { CopyVolumes } from '../../src/features/volume-data/machine/copy-volumes.js';
import { readCommandOutput } from '../../src/features/volume-data/restic/command-output.js';
import { ResticMachine } from '../../src/features/volume-data/restic/restic-machine.js';
import { type Clock, systemClock as clock } from '../../src/model/async/clock.js';
import { newID } from '../../src/model/ids.js';
import { defaultDiskReserve, parseDiskReserve } from '../../src/model/node/disks.js';
import { systemRandom } from '../../src/model/random.js';
import type { BackupSnapshot } from '../../src/model/types.js';
import { copyVolumeName } from '../../src/model/volume/copies.js';
import { labelNames } from '../../src/worker/container/labels.js';
import { DockerEngine } from '../../src/worker/engine/docker-engine.js';
import { ProgramContainers } from '../../src/worker/helper-containers/program-containers.js';
import { assertSameTree, bashIn } from '../helpers/copier-trees.js';
import { eventually } from '../helpers/eventually.js';
import { docker } from '../helpers/lab.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { tinyproxy, tinyproxyReady } from '../helpers/real-programs/tinyproxy.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { withEnvironment } from '../helpers/with-environment.js';

const image = 'restic/restic:0.18.1';
const password = 'a $(long) "password"';
const id = () => newID(systemRandom);

const fileKinds = `mkdir -p deep/er empty; head -c 3000000 /dev/urandom >deep/er/random; printf one >same; touch -d @1000000000.123456789 same
  truncate -s 200M holes; printf end >>holes; ln same deep/hard; ln -s /nowhere link; mkfifo pipe; mknod null c 1 3; printf x >$'odd \\xff\\n'
  chown -h 70:71 . deep link same; chmod 4750 same; chmod 2700 .; chmod 0 deep/er; setfattr -n user.note -v kept . same`;

describe('restic in a container of the engine', function () {
  this.timeout(300_000);
  const servers = useBackupServers(() => lab());
  const lab = useSharedLab(1);
  let engine: DockerEngine;
  let volumes: CopyVolumes;
  let backups: ResticMachine;

  async function run(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await docker(lab().hosts[0]!, 'engine', ...args);
    assert.equal(code, 0, stderr);
    return stdout.trim();
  }

  function machineOf(nodeID: string, diskReserve = defaultDiskReserve): ResticMachine {
    const [calls, log] = [engine.access, winston.createLogger({ silent: true })];
    const containers = new ProgramContainers(calls, nodeID, log, diskReserve);
    return new ResticMachine({ nodeID, engine: calls, volumes, containers, clock, log, alone: (_, work) => work() });
  }

  function useOf(location: string, { credentials = '', Password = password, Image = image } = {}): RepositoryUse {
    const access = {
      Image,
      Password: Buffer.from(Password),
      Credentials: Buffer.from(credentials),
      Passphrase: Buffer.alloc(0),
      OtherPassword: Buffer.alloc(0),
      IsReadOnly: false,
      UsesHostNetwork: false,
      UsesProxy: false,
    };
    const { signal } = new AbortController();
    return { workID: id(), location, access, rate: 0, signal, onProgress() {}, onLockedOut() {} };
  }

  const folderOf = async (copyID: string, name?: string) =>
    (await volumes.find(copyVolumeName(copyID, name)))!.Mountpoint;

  /** A complete copy of the volumes `data` and `empty`. */
  async function staged(script: string) {
    const copyID = id();
    await volumes.createCopy(copyID, ['data', 'empty']);
    bashIn(await folderOf(copyID), 'touch complete');
    bashIn(await folderOf(copyID, 'empty'), 'chown 5:6 .');
    bashIn(await folderOf(copyID, 'data'), script);
    return { copyID };
  }

  const save = (use: RepositoryUse, source: SaveRequest['source'], series = 'db') =>
    backups.save(use, { series, stack: 'shop', time_ms: Date.now(), volumes: ['data', 'empty'], source });

  async function restored(use: RepositoryUse, snapshotID: string, sources = ['data', 'empty']): Promise<string> {
    const copyID = id();
    await backups.restore(use, {
      snapshotID,
      copyID,
      volumes: sources.map((source) => ({ name: `new-${source}`, source })),
    });
    assert.ok(existsSync(join(await folderOf(copyID), 'complete')));
    return copyID;
  }

  const containers = () => run('ps', '--all', '--quiet', '--filter=name=shoal-copier-restic');
  const filesIn = (part: string) => readdirSync(join(servers.at('folder'), part));
  const folder = () => useOf(servers.at('folder'));
  const dump = (script: string) => ({ taskID: 'task', secrets: [], command: ['sh', '-c', script] });

  before(async () => {
    await loadImage(lab().hosts, image);
    engine = new DockerEngine(lab().hosts[0]!.engineSocket, clock);
    volumes = new CopyVolumes(engine.access);
    backups = machineOf('one');
    await run(
      'run',
      '-d',
      '--name=task',
      '--network=none',
      `--label=${labelNames.taskID}=task`,
      '--entrypoint=sleep',
      image,
      '9999',
    );
    await backups.prepare(folder(), { series: 'db', mayCreate: true });
  });
  afterEach(() => eventually(async () => (await containers()) || undefined));
  after(() => engine?.reset());

  it('restores all kinds of files as they were, and so does restic alone', async () => {
    const source = await staged(fileKinds);
    const first = await save(folder(), source);
    // Only its content tells.
    bashIn(await folderOf(source.copyID, 'data'), 'printf two >same; touch -d @1000000000.123456789 same');
    const second = await save({ ...folder(), isDamaged: true }, source); // is read back too
    assert.deepEqual(await backups.list(folder()), [first, second]);
    assert.deepEqual([second.Volumes, second.Stack, second.IsDump], [['data', 'empty'], 'shop', false]);

    const copyID = await restored(folder(), second.ID);
    for (const name of ['data', 'empty'])
      assertSameTree(await folderOf(copyID, `new-${name}`), await folderOf(source.copyID, name));
    assert.ok(statSync(join(await folderOf(copyID, 'new-data'), 'holes')).blocks * 512 < 10_000_000);
    await servers.restic(
      servers.at('folder'),
      password,
      'restore',
      'latest',
      '--sparse',
      '--target',
      servers.at('plain'),
    );
    assertSameTree(servers.at('plain/volumes/data'), await folderOf(source.copyID, 'data'));
  });

  it('makes no snapshot of a command that fails, prints nothing or is cancelled', async () => {
    const before = filesIn('snapshots');
    await assert.rejects(
      save(folder(), dump('echo half; echo no such table >&2; exit 3')),
      /exited with code 3: no such table/,
    );
    await assert.rejects(save(folder(), dump('true')), /printed nothing/);
    await assert.rejects(
      save(folder(), { taskID: 'task', secrets: [], command: ['pg_dunp'] }),
      /exited with code 12.: .*pg_dunp/,
    );
    const cancel = new AbortController();
    const use = { ...folder(), signal: cancel.signal, onProgress: () => cancel.abort() };
    await assert.rejects(save(use, dump('head -c 9000000 /dev/zero; sleep 999')), /cancelled/);
    assert.deepEqual(filesIn('snapshots'), before);
  });

  it('runs a command once its container is no longer paused', async () => {
    await run('pause', 'task');
    const calls = engine.access;
    const output: Buffer[] = [];
    let waits = 0;
    const after: Clock['after'] = (delay_ms, call) => {
      if (waits++ === 0) void run('unpause', 'task');
      return clock.after(delay_ms, call);
    };
    const write = (data: Buffer) => void output.push(data);
    await readCommandOutput(calls, { ...clock, after }, { ...dump('echo all'), signal: folder().signal, write });
    assert.equal(output.join(''), 'all\n');
  });

  it('makes no snapshot that lacks a file', async () => {
    const before = filesIn('snapshots');
    // restic cannot read below the longest path that the kernel takes.
    const source = await staged(
      'name=$(printf %0250d 0); for _ in {1..17}; do mkdir $name; cd $name; done; touch file',
    );
    await assert.rejects(save(folder(), source), /could not save all files/);
    assert.deepEqual(filesIn('snapshots'), before);
  });

  it('says what is missing or wrong, and creates no repository where one should be', async () => {
    const prepare = (use: RepositoryUse, mayCreate: boolean) => backups.prepare(use, { series: 'db', mayCreate });
    await assert.rejects(prepare(useOf(servers.at('folder'), { Password: 'other' }), true), /password is wrong/);
    await assert.rejects(prepare(useOf(servers.at('no/parent')), true), /directory .*\/no does not exist/);
    mkdirSync(servers.at('unmounted'));
    await assert.rejects(prepare(useOf(servers.at('unmounted')), false), /had backups before/);
    await assert.rejects(prepare(useOf(servers.at('unmounted/below')), false), /had backups before/);
    assert.deepEqual(readdirSync(servers.at('unmounted')), []);
    const Image = '127.0.0.1:9/restic:1'; // on the lab's host
    await assert.rejects(prepare(useOf(servers.at('folder'), { Image }), true), /cannot pull it \(.*refused/);
  });

  it('uses SFTP, but only with the known key of the server, and says which key is wrong', async () => {
    const { location, credentials, otherHostKey, otherUserKey } = await servers.sftp();
    const use = useOf(location, { credentials });
    const options = { series: 'db', mayCreate: true };
    await assert.rejects(
      backups.prepare(useOf(location, { credentials: otherHostKey }), options),
      /Host key verification failed/,
    );
    await assert.rejects(backups.prepare(useOf(location, { credentials: otherUserKey }), options), /Permission denied/);
    await backups.prepare(use, options);
    let inspected: Promise<string> | undefined;
    const inspect = async () =>
      run('inspect', await containers()).finally(() => run('exec', 'task', 'sh', '-c', ': >/inspected'));
    const onProgress = () => (inspected ??= inspect());
    const { ID, IsDump } = await save(
      { ...use, onProgress },
      dump('seq 2000000; until [ -e /inspected ]; do sleep 0.1; done'),
    );
    assert.match((await inspected)!, /"NetworkMode": "bridge"/);
    assert.ok(IsDump);
    for (const secret of ['(long)', credentials.split('\n')[2]!]) assert.ok(!(await inspected)!.includes(secret));
    const root = await folderOf(await restored(use, ID, ['empty']), 'new-empty');
    assert.deepEqual(readdirSync(root), ['dump']);
    assert.equal(bashIn(root, 'md5sum <dump'), bashIn(root, 'seq 2000000 | md5sum'));
  });

  it('gives up a server that refuses, or does not know the keys', async () => {
    const { location, credentials, secretKey } = await servers.s3();
    const prepare = (use: RepositoryUse) => backups.prepare(use, { series: 'db', mayCreate: true });
    await prepare(useOf(location, { credentials }));
    await Promise.all([
      assert.rejects(prepare(useOf(location.replace('3943', '3944'), { credentials })), /cannot reach/),
      assert.rejects(
        prepare(useOf(`${location}/1`, { credentials: credentials.replace(secretKey, 'mistyped') })),
        /denied|signature/i,
      ),
      assert.rejects(
        prepare(useOf(`${location}/2`, { credentials: credentials.split('-----')[0]! })),
        /unknown authority/,
      ),
    ]);

    // Only the proxy knows the second name.
    const { command, url } = tinyproxy(servers.at(''), lab().layout.clientAddress, 3128);
    const proxyLog = await servers.serve(command, tinyproxyReady);
    for (const proxied of [location, 's3:http://outside.test:3900/backups/shoal']) {
      const use = useOf(proxied, { credentials });
      const variables = { HTTP_PROXY: url, HTTPS_PROXY: url, NO_PROXY: 'other.test' };
      await withEnvironment(variables, () => prepare({ ...use, access: { ...use.access, UsesProxy: true } }));
    }
    assert.match(proxyLog(), /CONNECT \S+:3943 /);
  });

  it("waits for another node's lock, and removes that of its own killed container", async () => {
    const older = filesIn('snapshots');
    const source = await staged('head -c 30000000 /dev/urandom >random');
    const saving = save({ ...folder(), rate: 100_000 }, source);
    saving.catch(() => {});
    await eventually(async () => (filesIn('locks').length > 0 ? undefined : 'no lock'));
    const [name, locks] = [await containers(), filesIn('locks')];
    const ids = await run('exec', name, 'sh', '-c', 'pidof restic; ls /proc/1/task');
    const [owner = 0, ...threads] = ids.split(/\s+/).map(Number);
    // The IDs of Node's threads follow those of runc's, of which there can be a few more.
    assert.ok(owner > Math.max(...threads) + 3, `a later container may give the lock's PID to a thread: ${ids}`);
    const cancel = new AbortController();
    let waits = 0;
    const waiting = { ...folder(), signal: cancel.signal, onLockedOut: (is: boolean) => (waits += Number(is)) };
    const forgetting = machineOf('two').forget(waiting, 'db', older);
    await eventually(async () => (waits > 0 ? undefined : 'it does not wait'));
    cancel.abort();
    await assert.rejects(forgetting, /cancelled/);
    assert.deepEqual(filesIn('locks'), locks);
    await run('kill', name);
    await assert.rejects(saving, /stopped/);
    const other = await save(folder(), dump('echo other'), 'other');
    const newest = await save(folder(), source);
    await backups.forget(folder(), 'db', older);
    assert.deepEqual(await backups.list(folder()), [other, newest]);
    assert.deepEqual(filesIn('locks'), []);
  });

  /** A new repository in a directory. */
  async function created(name: string): Promise<RepositoryUse> {
    const use = useOf(servers.at(name));
    await backups.prepare(use, { series: 'db', mayCreate: true });
    return use;
  }

  it('tags a snapshot that is much smaller, or whose command has printed errors', async () => {
    const use = await created('judged');
    const request = { series: 'db', stack: '', volumes: ['data'], histories: { data: '2020-01-01T00:00:00.000Z' } };
    const saved: BackupSnapshot[] = [];
    for (const source of [
      await staged('seq 1000 >rows'),
      await staged('seq 10 >rows'),
      dump('echo ERR wrong number, of arguments'),
      dump('printf "dump: err" >&2; seq 1000; echo or: no table >&2; seq 1000 >&2'),
      dump('echo writing app.error to archive >&2; echo error; seq 1000'),
      { taskID: 'task', secrets: [], command: ['echo', 'saving', '&&', 'cat', 'rows'] },
    ])
      saved.push(
        await backups.save(use, {
          ...request,
          source,
          time_ms: Date.now(),
          baseline: { snapshots: saved.slice(0, 1) },
        }),
      );
    assert.deepEqual(await backups.prepare(use, { series: 'db', mayCreate: false }), saved);
    assert.deepEqual(saved[0]!.Histories, request.histories);
    assert.deepEqual(
      saved.map(({ Suspicion }) => Suspicion),
      [
        '',
        'data shrank from 3.802KiB to 21B',
        'the backup command had errors: ERR wrong number, of arguments',
        'the backup command had errors: dump: error: no table',
        '',
        `the backup command had errors: ${noShellText}`,
      ],
    );
  });

  it('reads no index from the repository for a backup of unchanged data', async () => {
    const [use, source] = [await created('cached'), await staged('seq 1000 >rows')];
    const { ID } = await save(use, source);
    bashIn(use.location, 'for file in index/*; do printf damaged | dd of=$file conv=notrunc status=none; done');
    await backups.prepare({ ...use, onFinding: assert.ifError }, { series: 'db', mayCreate: false });
    await save(use, source);
    await assert.rejects(restored(use, ID), /cannot restore/);
  });

  it('would keep the same snapshots for a retention policy as Shoal does', async () => {
    const use = await created('policies');
    const restic = (...args: string[]) => servers.restic(use.location, password, ...args);
    for (const time of [
      '2019-11-30 12:00',
      '2019-12-29 23:30',
      '2019-12-30 00:10',
      '2020-01-01 03:00',
      '2020-01-05 03:00',
      '2020-01-05 03:30',
      '2020-01-06 00:00',
    ])
      await restic('backup', '--tag=shoal', `--time=${time}:00`, join(use.location, 'config'));
    const snapshots = await backups.list(use);
    for (const keep of [
      { last: 2, yearly: 3 },
      { yearly: 2 },
      { hourly: 3 },
      { weekly: 3 },
      { daily: 3, monthly: 2 },
    ]) {
      const rules = Object.entries(keep).map(([rule, count]) => `--keep-${rule}=${count}`);
      const [{ remove }] = JSON.parse(await restic('forget', '--dry-run', '--json', ...rules));
      const expired = expiredSnapshots(snapshots, {
        keep: keep as object as Record<string, number>,
        within_ms: 0,
        now_ms: Date.now(),
      });
      assert.deepEqual(
        expired.map(({ ID }) => ID).reverse(),
        remove.map((one: { id: string }) => one.id),
        rules.join(),
      );
    }
  });

  it('fails, and keeps the data, if a snapshot cannot be removed', async () => {
    const use = await created('append-only');
    const { ID } = await save(use, await staged('seq 1000 >rows'));
    bashIn(use.location, 'chattr +a snapshots');
    try {
      await assert.rejects(backups.forget(use, 'db', [ID]), /cannot remove the snapshot/);
    } finally {
      bashIn(use.location, 'chattr -a snapshots');
    }
    await restored(use, ID);
  });

  it('completes no copy from a damaged repository, of a volume that is not in the snapshot, or without room', async () => {
    const use = useOf(servers.at('damaged'));
    await backups.prepare(use, { series: 'db', mayCreate: true });
    const { ID } = await save(use, await staged('head -c 30000000 /dev/urandom >random'));
    await assert.rejects(restored(use, ID, ['other']), /has no volume other/);
    const request = { snapshotID: ID, copyID: id(), volumes: [{ name: 'data', source: 'data' }] };
    const reserving = machineOf(id(), parseDiskReserve('1p'));
    await assert.rejects(reserving.restore(use, { ...request, copyID: id() }), /must stay free \(--min-free-disk\)/);
    const Options = { type: 'tmpfs', device: 'tmpfs', o: 'size=20m' };
    await volumes.create({ Name: copyVolumeName(request.copyID, 'data'), Driver: 'local', Options, Labels: {} });
    await assert.rejects(backups.restore(use, request), /not enough disk space .* 29 MiB are needed/);
    bashIn(
      servers.at('damaged'),
      'printf damaged | dd of="$(ls -S data/*/* | head -1)" bs=1 seek=5000 conv=notrunc status=none',
    );
    request.copyID = id();
    await assert.rejects(backups.restore(use, request), /could not restore all files|cannot restore/);
    for (const name of [undefined, 'data']) assert.deepEqual(readdirSync(await folderOf(request.copyID, name)), []);
  });
});
