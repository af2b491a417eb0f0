import assert from 'node:assert/strict';
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ManagerBackend } from '../../../src/api/backend.js';
import { ScheduledBackups } from '../../../src/daemon/scheduled-backups.js';
import { openBackup } from '../../../src/manager/backup/open-backup.js';
import type { Clock } from '../../../src/model/async/clock.js';
import { eventually } from '../../helpers/eventually.js';
import { LocalProposer } from '../../helpers/local-proposer.js';
import { logLines } from '../../helpers/log-lines.js';
import { ManualClock } from '../../helpers/manual-clock.js';
import { newClusterFields } from '../../helpers/new-cluster.js';

describe('backups on a schedule', () => {
  let folder: string;
  let backups: ScheduledBackups;
  let phase: 'starting' | 'electing' | 'serving';
  const clock = new ManualClock();
  beforeEach(async () => {
    phase = 'serving';
    folder = await mkdtemp(join(tmpdir(), 'shoal-backups-'));
  });
  afterEach(async () => {
    await backups.stop();
    await rm(folder, { recursive: true, force: true });
  });

  const start = async (passphrase: string | Buffer, itsClock: Clock = clock) => {
    const local = new LocalProposer();
    local.commit({ Operations: [{ Action: 'create', Cluster: { ID: 'c1', ...newClusterFields() } }] });
    const passphraseFile = join(folder, 'passphrase');
    await writeFile(passphraseFile, passphrase);
    const command = join(folder, 'copy');
    await writeFile(
      command,
      `#!/bin/sh\n[ -e ${folder}/tried ] || { touch ${folder}/tried; exit 1; }\necho "$1" >>${folder}/copied\n`,
    );
    await chmod(command, 0o700);
    const settings = { directory: join(folder, 'b'), interval_ms: 3_600_000, keep: 2, passphraseFile, command };
    const managers = () => new Map([['m1', { leader: phase === 'serving' }]]);
    const manager = { read: async () => local.store, managers } as unknown as ManagerBackend;
    backups = new ScheduledBackups({
      settings,
      manager: () => (phase === 'starting' ? undefined : manager),
      clock: itsClock,
      log: logLines().log,
    });
  };
  const files = () => readdir(join(folder, 'b')).catch((): string[] => []);

  it('are made when they are due, open again, and only the last ones stay', async () => {
    await start('phrase\r\nsecond line');
    for (let count = 1; count <= 3; count++) {
      const before = backups.last_ms;
      await eventually(async () => {
        await clock.advance(60_000);
        return backups.last_ms !== before;
      }, 'there is another one');
      await clock.advance(3_600_000);
    }
    await backups.stop();
    const names = await files();
    assert.equal(names.length, 2, names.join());
    async function* content() {
      yield await readFile(join(folder, 'b', names[0]!));
    }
    assert.equal((await openBackup(content(), 'phrase')).cluster.ID, 'c1');
    const copied = (await readFile(join(folder, 'copied'), 'utf8')).trim().split('\n');
    assert.ok(copied.length >= 2 && copied.at(-1)!.endsWith(names.at(-1)!));
    assert.equal(backups.failure, '');
  });

  it('of a clock that was ahead are replaced first, and neither hurry nor remove others', async () => {
    await mkdir(join(folder, 'b'));
    const ahead = ['swarm-c1-29990101T000000Z.backup', 'swarm-c1-29990102T000000Z.backup'];
    for (const name of ahead) await writeFile(join(folder, 'b', name), '');
    await start('phrase');
    const check = async () => {
      await clock.advance(60_000);
      await eventually(async () => clock.waiting > 0, 'the check has ended');
    };
    await check();
    const first = backups.last_ms;
    assert.ok(first !== undefined);
    for (let minute = 0; minute < 3; minute++) await check();
    assert.equal(backups.last_ms, first, 'the next one is not due');
    const names = await files();
    assert.equal(names.length, 2, names.join());
    assert.ok(names.includes(ahead[1]!) && !names.includes(ahead[0]!), names.join());
  });

  const hasFailed = () =>
    eventually(async () => {
      await clock.advance(60_000);
      return backups.failure !== '';
    }, 'it has failed');

  it('go on after one has failed while the clock was ahead', async () => {
    let ahead_ms = 400 * 24 * 3_600_000;
    await start('\n', {
      now: () => clock.now() + ahead_ms,
      monotonic: () => clock.monotonic(),
      after: (delay_ms, call) => clock.after(delay_ms, call),
    });
    await hasFailed();
    ahead_ms = 0;
    await writeFile(join(folder, 'passphrase'), 'phrase');
    for (let minute = 0; minute < 12; minute++) {
      await clock.advance(60_000);
      await eventually(() => clock.waiting > 0, 'the check has ended');
    }
    assert.equal((await files()).length, 1);
  });

  for (const [what, content, message] of [
    ['random bytes', Buffer.from([0x41, 0xc6, 0xff, 0x80]), /passphrase is not UTF-8 text/],
    ['UTF-16', Buffer.from('phrase', 'utf16le'), /passphrase is not UTF-8 text/],
    ['a key in PEM', '-----BEGIN PRIVATE KEY-----\nAAAA\n', /the header of a key file and not secret/],
  ] as const) {
    it(`are not made with a passphrase file of ${what}`, async () => {
      await start(content);
      await hasFailed();
      assert.match(backups.failure, message);
      assert.deepEqual(await files(), []);
    });
  }

  it('say why they fail, and leave nothing half-written', async () => {
    await start('\n');
    await hasFailed();
    assert.match(backups.failure, /passphrase: its first line is empty/);
    assert.deepEqual(await files(), []);
    assert.equal(backups.last_ms, undefined);
  });

  it('are caught up on as soon as a manager that has started has a leader', async () => {
    phase = 'starting';
    await start('phrase');
    await clock.advance(1_000);
    phase = 'electing';
    backups.checkNow();
    await clock.advance(5_000);
    phase = 'serving';
    const elected_ms = clock.now();
    await clock.advance(1_000);
    await backups.stop();
    assert.ok(backups.last_ms! > elected_ms - 1_000);
  });
});
