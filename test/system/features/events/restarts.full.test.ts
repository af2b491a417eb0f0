import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cli } from '../../../helpers/cli.js';
import { DaemonProcess } from '../../../helpers/daemon-process.js';
import { eventually } from '../../../helpers/eventually.js';
import { freePort } from '../../../helpers/net.js';

describe('the events of real managers', () => {
  const daemons: DaemonProcess[] = [];
  after(async () => {
    for (const daemon of daemons) {
      await daemon.end('SIGKILL');
      rmSync(daemon.directory, { recursive: true, force: true });
    }
  });
  const start = async () => {
    const daemon = new DaemonProcess(mkdtempSync(join(tmpdir(), 'shoal-events-')), `127.0.0.1:${await freePort()}`);
    daemons.push(daemon);
    await daemon.start();
    return daemon;
  };
  const shoal = ({ socket }: DaemonProcess, line: string) =>
    cli({ host: `unix://${socket}` }, line.split(' '), { env: { USER: 'lovelace' }, input: 'x' });

  it('survive log compaction and a kill of all managers, reach a late manager, and are encrypted on disk', async function () {
    this.timeout(180_000);
    const [first, second] = [await start(), await start()];
    const Spec = {
      Raft: { SnapshotInterval: 10, LogEntriesForSlowFollowers: 1 },
      EncryptionConfig: { AutoLockManagers: true },
    };
    await first.ok('POST', '/swarm/init', { ListenAddr: first.address, Spec, AutoLockManagers: true });
    const names = Array.from({ length: 35 }, (_, at) => `config${at}`);
    for (const name of names) assert.equal((await shoal(first, `config create ${name} -`)).err, '');
    const JoinToken = (await first.ok('GET', '/swarm')).JoinTokens.Manager;
    await second.ok('POST', '/swarm/join', { ListenAddr: second.address, RemoteAddrs: [first.address], JoinToken });
    const lists = (daemon: DaemonProcess, expected: string[]) =>
      eventually(async () => {
        const { out, err } = await shoal(daemon, 'events --user lovelace --format {{.Name}}');
        return out + err === `${expected.join('\n')}\n` ? undefined : out + err;
      }, 60_000);
    await lists(second, names);
    const key = await first.ok('GET', '/swarm/unlockkey');
    assert.equal((await shoal(second, 'config rm config0')).err, '');
    await Promise.all(daemons.map((daemon) => daemon.end('SIGKILL')));

    for (const { directory } of daemons) {
      const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => join(directory, name));
      assert.match(files.join(), /snap/);
      assert.deepEqual(
        files.filter((file) => statSync(file).isFile() && readFileSync(file).includes('lovelace')),
        [],
      );
    }
    await Promise.all(daemons.map((daemon) => daemon.start()));
    assert.match((await shoal(first, 'events')).err, /needs to be unlocked/);
    await Promise.all(daemons.map((daemon) => daemon.ok('POST', '/swarm/unlock', key)));
    for (const daemon of daemons) await lists(daemon, [...names, 'config0']);

    await first.end('SIGKILL');
    const { code, out, err } = await shoal(second, 'events');
    assert.deepEqual([code, out.includes('config34')], [0, true]);
    assert.match(err, /no contact with a leader/);
  });
});
