import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { run } from '../../src/lab/run.js';
import { api, dockerOutput, eventually, getFromClient, useTestLab } from '../helpers/lab.js';

describe('a swarm whose only manager is destroyed', function () {
  this.timeout(180_000);
  const lab = useTestLab(3);
  let folder: string;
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

  it('is restored on another machine: the worker comes back with its containers, and everything runs again', async () => {
    const [lost, worker, heir] = [host(0), host(1), host(2)];
    await shoal(lost, 'swarm', 'init');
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
    const before = await containersOf(worker);
    assert.equal(before.length, 2);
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
    const after = await containersOf(worker);
    assert.deepEqual(
      before.filter((id) => !after.includes(id)),
      [],
      'they were adopted',
    );
    await eventually(async () => {
      const answers = await Promise.all([worker, heir].map(({ address }) => getFromClient(lab(), address, 8080)));
      return answers.every((answer) => answer?.includes('v1')) ? undefined : JSON.stringify(answers);
    });
  });
});
