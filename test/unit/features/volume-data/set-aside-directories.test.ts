import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Transform } from 'node:stream';
import { CopyVolumes, type NodeAlias } from '../../../../src/features/volume-data/machine/copy-volumes.js';
import { clearDirectory, inspectDirectory } from '../../../../src/features/volume-data/machine/inspect-directory.js';
import { swapFolders } from '../../../../src/features/volume-data/machine/swap-folders.js';
import { VolumeSwaps } from '../../../../src/features/volume-data/machine/volume-swaps.js';
import { copyVolumeName } from '../../../../src/model/volume/copies.js';
import { ManualClock } from '../../../helpers/manual-clock.js';

const Directory = '/srv/shoal/shop/project/data';

describe('a directory whose data is set aside', () => {
  let root: string;
  let isMounted: boolean;
  const live = () => join(root, 'live');
  const saved = () => join(root, copyVolumeName('old', 'data'), '_data');
  const save = async () => fs.cpSync(live(), saved(), { recursive: true, preserveTimestamps: true });

  function writeOld(name: string): void {
    fs.writeFileSync(join(live(), name), 'old');
    fs.utimesSync(join(live(), name), 1, 1);
  }

  beforeEach(() => {
    [root, isMounted] = [fs.mkdtempSync(join(tmpdir(), 'shoal-aside-')), false];
    fs.mkdirSync(live());
    writeOld('rows');
  });
  afterEach(() => fs.rmSync(root, { recursive: true }));

  function volumesWith(alias: Partial<NodeAlias>): CopyVolumes {
    async function request(_what: string, _method: string, path: string, { body = { Name: '' } } = {}) {
      if (path === '/volumes') return {};
      if (path === '/containers/json')
        return isMounted ? [{ Id: 'shell', State: 'running', Mounts: [{ Source: Directory, RW: true }] }] : [];
      const existing = join(root, path.slice('/volumes/'.length), '_data');
      if (fs.existsSync(existing)) return { Name: path.split('/')[2], Mountpoint: existing };
      if (path !== '/volumes/create') return undefined;
      const Mountpoint = join(root, body.Name, '_data');
      fs.mkdirSync(Mountpoint, { recursive: true });
      return { ...body, Mountpoint };
    }
    return new CopyVolumes({ request } as never, undefined, new Map([['data', { Volume: '', Directory, ...alias }]]));
  }

  function swapsWith(steps: object) {
    const start = async () => ({
      channel: new Transform({
        transform: (line, _, done) => done(null, `${JSON.stringify(swapFolders(root, JSON.parse(line)))}\n`),
      }),
    });
    const inspect = async () => inspectDirectory(live(), undefined);
    const directories = {
      save,
      inspect,
      requireReplaceable: inspect,
      clear: async () => clearDirectory(live(), saved()),
      ...steps,
    };
    return new VolumeSwaps(
      volumesWith({ ProjectPath: './data' }),
      { start, removeAll() {} } as never,
      new ManualClock(),
      directories as never,
    );
  }
  const setAside = (steps = {}) => swapsWith(steps).setAside('old', ['data']);

  async function restore(steps = {}) {
    const [state] = await volumesWith({}).createCopy('new', ['data']);
    fs.writeFileSync(join(state!.Mountpoint, 'complete'), '');
    const volumes = [{ Name: 'data', Alias: { Directory } }];
    return swapsWith({ fill: async () => {}, ...steps }).install('new', volumes as never, 'old', async () => {});
  }

  for (const [what, replace] of Object.entries({ emptied: setAside, restored: restore }))
    it(`is not ${what} until a process closes a file that it writes, although others may read`, async () => {
      const [reader, writer] = ['r', 'a'].map((flags) => fs.openSync(join(live(), 'rows'), flags));
      await assert.rejects(replace(), /has \/srv\/shoal\/shop\/project\/data\/rows open for writing/);
      fs.writeSync(writer!, ' late');
      fs.closeSync(writer!);
      await replace().finally(() => fs.closeSync(reader!));
      assert.equal(fs.readFileSync(join(saved(), 'rows'), 'utf8'), 'old late');
    });

  it('is not restored if the host has written since it was saved', async () => {
    await assert.rejects(restore({ save: () => save().then(() => writeOld('more')) }), /has changed \S+ since/);
  });

  it('keeps a file that a process has opened since it was saved', async () => {
    let writer = -1;
    await setAside({ save: () => save().then(() => (writer = fs.openSync(join(live(), 'rows'), 'a'))) });
    fs.closeSync(writer);
    assert.deepEqual(fs.readdirSync(live()), ['rows']);
  });

  it('is saved and emptied', async () => {
    await setAside();
    assert.deepEqual([fs.readdirSync(saved()), fs.readdirSync(live())], [['rows'], []]);
  });

  it('keeps what the host writes between those steps', async () => {
    for (const name of ['busy', 'idle']) {
      fs.mkdirSync(join(live(), name));
      writeOld(`${name}/old`);
    }
    const write = () => {
      for (const name of ['rows', 'busy/new']) fs.writeFileSync(join(live(), name), 'new');
    };
    await setAside({ save: () => save().then(write) });
    assert.deepEqual(fs.readdirSync(live(), { recursive: true }).sort(), ['busy', 'busy/new', 'rows']);
  });

  it('keeps what was written after a crash between those steps', async () => {
    await assert.rejects(setAside({ clear: () => assert.fail('crash') }), /crash/);
    fs.writeFileSync(join(live(), 'later'), '');
    assert.deepEqual([await setAside(), fs.readdirSync(live())], [{ hadData: true }, ['later', 'rows']]);
  });

  it('is not emptied under a container that has started while it was saved', async () => {
    await assert.rejects(setAside({ save: () => save().then(() => (isMounted = true)) }), /running container shell/);
    assert.deepEqual(fs.readdirSync(live()), ['rows']);
  });

  it('is not emptied on a network file system', async () => {
    const [{ statfsSync }, nfs] = [fs, 0x6969];
    Object.assign(fs, { statfsSync: () => ({ type: nfs }) });
    syncBuiltinESMExports();
    try {
      await setAside();
    } finally {
      Object.assign(fs, { statfsSync });
      syncBuiltinESMExports();
    }
    assert.deepEqual(fs.readdirSync(live()), ['rows']);
  });

  it('is copied with the repositories in it, unless it belongs to a project', () => {
    const excludedOf = (alias: object) =>
      volumesWith({ repositories: [`${Directory}/restic`], ...alias }).directories(['data'])[0]!.excluded;
    assert.deepEqual([{}, { ProjectPath: './data' }].map(excludedOf), [[], ['restic']]);
  });
});
