import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { run } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { api, dockerOutput, getFromClient, relaxedHeartbeat, useTestLab } from '../helpers/lab.js';
import { itInFull } from '../helpers/seeds.js';

describe('a swarm whose only manager is destroyed', function () {
  this.timeout(180_000);
  const lab = useTestLab(3, { clock: '+0d' });
  let folder: string;
  /** The worker's containers at the time of the backup. */
  let backedUp: string[];
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'shoal-backup-'));
  });
  after(() => rm(folder, { recursive: true, force: true }));
  const host = (at: number) => lab().hosts[at] as Host;
  const shoal = (on: Host, ...args: string[]) => {
    const [program, ...rest] = shoalCommand('-H', `unix://${on.apiSocket}`, ...args) as [string, ...string[]];
    return run(program, rest);
  };
  const containersOf = async (on: Host) => {
    const { stdout } = await on.exec(['docker', '-H', `unix://${on.engineSocket}`, 'ps', '-q', '--no-trunc']);
    return stdout.trim().split('\n').sort();
  };
  const assertAdopted = async (worker: Host) => {
    const running = await containersOf(worker);
    assert.deepEqual(
      backedUp.filter((id) => !running.includes(id)),
      [],
      'they were adopted',
    );
  };

  it('is restored on another machine: the worker comes back with its containers, and everything runs again', async () => {
    const [lost, worker, heir] = [host(0), host(1), host(2)];
    await shoal(lost, 'swarm', 'init', relaxedHeartbeat);
    const token = (await shoal(lost, 'swarm', 'join-token', '-q', 'worker')).trim();
    await shoal(worker, 'swarm', 'join', '--token', token, `${lost.address}:2377`);
    await dockerOutput(
      lost,
      'service',
      'create',
      '-q',
      '--name',
      'web',
      '--replicas',
      '4',
      '-p',
      '8080:80',
      'shoal/web:1',
    );
    const [file, passphrase] = [join(folder, 'swarm.backup'), join(folder, 'passphrase')];
    await writeFile(passphrase, 'correct horse\n');
    assert.match(await shoal(lost, 'swarm', 'backup', '--passphrase-file', passphrase, file), /1 services/);
    backedUp = await containersOf(worker);
    assert.equal(backedUp.length, 2);
    await lost.crash();

    await shoal(heir, 'swarm', 'restore', '--passphrase-file', passphrase, file);
    // The engines are asked first: in the restored state the tasks of the lost manager still count as running.
    await eventually(async () => {
      const running = (await Promise.all([worker, heir].map(containersOf))).flat().filter((id) => id !== '');
      return running.length === 4 ? undefined : `${running.length} containers`;
    });
    await eventually(async () => {
      const { body } = await api<{ ServiceStatus: { RunningTasks: number } }[]>(heir, 'GET', '/services?status=true');
      return body[0]?.ServiceStatus.RunningTasks === 4 ? undefined : JSON.stringify(body[0]?.ServiceStatus);
    });
    await assertAdopted(worker);
    await eventually(async () => {
      const answers = await Promise.all([worker, heir].map(({ address }) => getFromClient(lab(), address, 8080)));
      return answers.every((answer) => answer?.includes('v1')) ? undefined : JSON.stringify(answers);
    });
  });

  itInFull(
    "is restored at yet another address after the worker's certificate has expired: it comes back by itself",
    async () => {
      const [worker, heir] = [host(1), host(2)];
      const errorOf = async (on: Host) =>
        (await api<{ Swarm: { Error: string } }>(on, 'GET', '/info')).body.Swarm.Error;
      await shoal(heir, 'swarm', 'leave', '--force');
      for (const each of [heir, worker]) each.setClock('+400d');
      await eventually(async () => (/expired at/.test(await errorOf(worker)) ? undefined : 'it has not expired yet'));
      // Each daemon reads its new time at a moment of its own.
      await eventually(async () => {
        const [answer] = await once(get({ socketPath: heir.apiSocket, path: '/_ping' }), 'response');
        const { date } = answer.resume().headers;
        return Date.parse(date) - Date.now() > 399 * 86_400_000 ? undefined : `${heir.name} has the date ${date}`;
      });

      const [file, passphrase] = [join(folder, 'swarm.backup'), join(folder, 'passphrase')];
      await shoal(heir, 'swarm', 'restore', '--listen-addr', '0.0.0.0:2378', '--passphrase-file', passphrase, file);
      await eventually(async () => {
        const { body } = await api<{ Swarm: { RemoteManagers: { Addr: string }[] } }>(worker, 'GET', '/info');
        const known = body.Swarm.RemoteManagers.map(({ Addr }) => Addr).join();
        return known === `${heir.address}:2378` ? (await errorOf(worker)) || undefined : known;
      });
      await assertAdopted(worker);
    },
  );
});
