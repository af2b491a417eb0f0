import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { api, docker, relaxedHeartbeat, shoal, useTestLab } from '../helpers/lab.js';
import { converged, createService, webSpec } from '../helpers/service.js';

describe('a manager whose disk is full', function () {
  this.timeout(240_000);
  const lab = useTestLab(1);
  const host = () => lab().hosts[0] as Host;
  const state = () => join(dirname(host().daemonLog), 'shoal');
  const withPassphrase = (command: 'backup' | 'restore', file: string) => [
    ...['env', 'SHOAL_BACKUP_PASSPHRASE=phrase'],
    ...shoalCommand('-H', `unix://${host().apiSocket}`, 'swarm', command, file),
  ];

  /** Runs it on the host, where it must work. */
  async function must(...command: string[]): Promise<void> {
    const { code, stderr } = await host().exec(command);
    assert.equal(code, 0, stderr);
  }

  async function createConfig(number: number): Promise<{ status: number; body: { message?: string } }> {
    const Data = Buffer.alloc(50_000, 'x').toString('base64');
    return api(host(), 'POST', '/configs/create', { Name: `config${number}`, Data });
  }

  it('refuses writes and backups with the reason, serves reads, lets tasks run, and goes on by itself when there is room', async () => {
    await host().signalDaemon('SIGTERM');
    await must('mount', '-t', 'tmpfs', '-o', 'size=2m', 'tmpfs', state());
    await host().startDaemon();
    const { code, stderr } = await shoal(host(), 'swarm', 'init', relaxedHeartbeat);
    assert.equal(code, 0, stderr);
    await createService(host(), webSpec('web', 2));
    await converged(host(), 'web', 2);
    const containers = async () => (await docker(host(), 'engine', 'ps', '-q', '--no-trunc')).stdout;
    const before = await containers();

    const file = join(state(), 'swarm.backup');
    const backUp = withPassphrase('backup', file);
    const backups = async () => (await host().exec(['sh', '-c', `sha256sum ${file}*`])).stdout;
    await must(...backUp);
    const goodBackup = await backups();

    await must('dd', 'if=/dev/zero', `of=${join(state(), 'filler')}`, 'bs=1k', 'count=1500');
    let made = 0;
    let refused = await createConfig(made);
    for (; refused.status === 201; refused = await createConfig(made)) made += 1;
    // Whether the first that found no room was made cannot be told; those after it hear why they are not.
    assert.equal(refused.status, 503, refused.body.message);
    const next = await createConfig(1000);
    assert.equal(next.status, 503);
    assert.match(next.body.message ?? '', /the disk of this manager is full/);
    const { status, body } = await api<{ Spec: { Name: string } }[]>(host(), 'GET', '/configs');
    assert.equal(status, 200);
    assert.equal(body.length, made);
    assert.equal((await docker(host(), 'cluster', 'service', 'ls')).code, 0);
    assert.equal(await containers(), before);

    await host().exec(['sh', '-c', `head -c 2M /dev/zero >>${join(state(), 'filler')}`]); // the last blocks, too
    assert.match((await host().exec(backUp)).stderr, /swarm.backup: no space left/i);
    assert.equal(await backups(), goodBackup);

    await must('rm', join(state(), 'filler'));
    await eventually(async () => {
      const answer = await createConfig(2000);
      return answer.status === 201 ? undefined : answer.body.message;
    });
    await converged(host(), 'web', 2);
    assert.equal(await containers(), before);
    const names = (await api<{ Spec: { Name: string } }[]>(host(), 'GET', '/configs')).body.map((one) => one.Spec.Name);
    assert.ok(!names.includes('config1000') && names.includes('config2000'));
  });

  it('refuses a restore with the reason, keeps nothing of it, and restores when there is room', async () => {
    const file = join(dirname(state()), 'swarm.backup');
    await must(...withPassphrase('backup', file));
    assert.equal((await shoal(host(), 'swarm', 'leave', '--force')).code, 0);
    assert.equal((await shoal(host(), 'trash', 'empty')).code, 0);
    const filler = join(state(), 'filler');
    // Keys and certificates fit, the configs do not.
    await must('sh', '-c', `head -c 2M /dev/zero >${filler}; truncate -s -64K ${filler}`);
    const files = async () => (await host().exec(['find', state(), '-type', 'f'])).stdout;
    const before = await files();
    const { code, stderr } = await host().exec(withPassphrase('restore', file));
    assert.equal(code, 1);
    assert.match(stderr, /raft: no space left on device; nothing was restored/);
    assert.equal(await files(), before);

    await must('rm', filler);
    await must(...withPassphrase('restore', file));
    assert.match((await shoal(host(), 'config', 'ls')).stdout, /config2000/);
  });
});
