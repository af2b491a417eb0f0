import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type NodeState, StateDirectory } from '../../../../src/daemon/state/state-directory.js';
import { lockStateDirectory } from '../../../../src/daemon/state/state-lock.js';
import { newestLevel } from '../../../../src/model/feature-level.js';
import { Daemons, initRequest } from '../../../helpers/daemons.js';
import { eventually } from '../../../helpers/eventually.js';
import { recordingSyncs } from '../../../helpers/synced-files.js';

describe('the state directory', () => {
  let path: string;
  beforeEach(async () => {
    path = await mkdtemp(join(tmpdir(), 'shoal-state-'));
  });
  afterEach(() => rm(path, { recursive: true, force: true }));

  const state: NodeState = {
    nodeID: 'node000000000000000000001',
    clusterID: 'cluster00000000000000000a',
    role: 'manager',
    listenAddress: '0.0.0.0:2377',
    advertiseAddress: '10.0.0.1:2377',
    dataPathAddress: '',
    raftID: 3,
    previousRaftID: 2,
    managers: [{ NodeID: 'node000000000000000000001', Addr: '10.0.0.1:2377' }],
    trustedManagers: ['node000000000000000000001'],
    trustedAsOf: 12,
  };

  it('keeps builds away from state that they would misread, with the version that it needs', async () => {
    const directory = new StateDirectory(path);
    const read = async () => JSON.parse(await readFile(directory.nodeFile, 'utf8')) as Record<string, unknown>;
    const newer = { ...state, featureLevel: newestLevel };
    await directory.save(newer);
    assert.deepEqual(await directory.load(), newer);
    const file = await read();
    assert.deepEqual([file.format, file.featureLevel, file.neededVersion], [2, newestLevel, '0.6.0']);

    const later = JSON.stringify({ ...file, featureLevel: newestLevel + 1, neededVersion: '7.0.0' });
    await writeFile(directory.nodeFile, later);
    await assert.rejects(
      directory.load(),
      /needs shoal 7\.0\.0 or newer; this is \d+\.\d+\.\d+\. Nothing was changed$/,
    );
    assert.equal(await readFile(directory.nodeFile, 'utf8'), later);
  });

  it('gives back what was saved, readable by its owner only', async () => {
    const directory = new StateDirectory(path);
    assert.equal(await directory.load(), undefined);
    await directory.save(state);
    assert.deepEqual(await directory.load(), state);
    const { previousRaftID, ...others } = state;
    const inFile = { format: 1, ...others, forgottenRaftID: previousRaftID }; // by the names of every release
    assert.deepEqual(JSON.parse(await readFile(directory.nodeFile, 'utf8')), inFile);
    assert.equal((await stat(directory.nodeFile)).mode & 0o777, 0o600);
    assert.deepEqual(await readdir(path), ['node.json'], 'no drafts are left');
  });

  it('is synced before a restarted manager opens its log, since a killed daemon may have just written node.json', async () => {
    const daemons = new Daemons();
    try {
      const options = await daemons.options();
      const first = await daemons.start(options);
      await first.init(initRequest());
      await first.stop();
      await (await daemons.start(options)).stop(); // the first restart writes node.json again
      await recordingSyncs(async (inodes) => {
        const [directory, file] = [await stat(options.stateDirectory), join(options.stateDirectory, 'node.json')];
        const { ctimeMs } = await stat(file);
        let opening: { isSynced: boolean; isRewritten: boolean } | undefined;
        daemons.raftOpened = () => {
          opening = { isSynced: inodes.includes(directory.ino), isRewritten: statSync(file).ctimeMs !== ctimeMs };
        };
        await daemons.start(options);
        await eventually(() => opening !== undefined, 'the log is open');
        assert.deepEqual(opening, { isSynced: true, isRewritten: false }); // a write would sync the directory anyway
      });
    } finally {
      await daemons.close();
    }
  });

  it('names the file and the field when it is damaged', async () => {
    const directory = new StateDirectory(path);
    for (const [text, complaint] of [
      ['', /node\.json: damaged/],
      ['null', /it is not an object/],
      ['[]', /format/],
      [JSON.stringify({ format: 2, ...state }), /format: 2/],
      [JSON.stringify({ format: 1, ...state, role: 'king' }), /role/],
      [JSON.stringify({ format: 1, ...state, raftID: -1 }), /raftID/],
      [JSON.stringify({ format: 1, ...state, nodeID: '../../etc' }), /nodeID/],
      [JSON.stringify({ format: 1, ...state, managers: 7 }), /managers/],
      [JSON.stringify({ format: 1, ...state, listenAddress: null }), /listenAddress/],
    ] as const) {
      await writeFile(directory.nodeFile, text);
      await assert.rejects(directory.load(), complaint, text);
    }
  });

  it('names the file that cannot be written', async () => {
    const directory = new StateDirectory(path);
    await mkdir(join(directory.nodeFile, 'below'), { recursive: true });
    await assert.rejects(directory.save(state), { message: /node\.json: cannot be written: E/ });
  });

  it('is cleared of whatever stands in the place of node.json', async () => {
    const directory = new StateDirectory(path);
    await mkdir(join(directory.nodeFile, 'below'), { recursive: true });
    await mkdir(directory.raft);
    assert.deepEqual(await directory.leftovers(), [directory.raft]);
    await directory.clear();
    assert.equal(await directory.load(), undefined);
    assert.deepEqual(await directory.leftovers(), []);
  });

  it('is held by one daemon at a time, and free again after it, however it ended', async () => {
    const lock = await lockStateDirectory(path);
    await assert.rejects(lockStateDirectory(path), /in use by another shoal daemon/);
    await lock.release();
    await (await lockStateDirectory(path)).release();
  });

  it('is not kept by the lock of a daemon that was killed', async () => {
    const dead = createServer();
    await new Promise<void>((resolve) => dead.listen(join(path, 'own'), resolve));
    const { link } = await import('node:fs/promises');
    await link(join(path, 'own'), join(path, 'lock')); // closing removes `own` only: what kill -9 leaves
    await new Promise((resolve) => dead.close(resolve));
    await (await lockStateDirectory(path)).release();
  });

  it('is refused where no directory can be made, with the reason', async () => {
    await assert.rejects(
      lockStateDirectory('/proc/nothing/here'),
      /state directory \/proc\/nothing\/here: cannot be used: ENOENT/,
    );
    await writeFile(join(path, 'file'), '');
    await assert.rejects(lockStateDirectory(join(path, 'file')), /cannot be used: EEXIST/);
    await assert.rejects(lockStateDirectory(join(path, 'file', 'below')), /cannot be used: ENOTDIR/);
  });

  it('is refused where this user may not write, with what to do', async function () {
    if (process.geteuid?.() !== 0) this.skip(); // root alone can be somebody else for a moment
    await chmod(path, 0o555);
    process.seteuid!(65_534);
    try {
      const message = /^state directory .*: cannot be used: .*EACCES.*\. Run the daemon as root, or choose/;
      await assert.rejects(lockStateDirectory(path), { message });
      await assert.rejects(lockStateDirectory(join(path, 'below')), { message });
    } finally {
      process.seteuid!(0);
    }
  });

  it('may have a path longer than a socket can', async () => {
    const long = join(path, 'x'.repeat(120), 'y'.repeat(120));
    const lock = await lockStateDirectory(long);
    await assert.rejects(lockStateDirectory(long), /in use/);
    await lock.release();
  });
});
