import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import type { Problem } from '../../src/model/status/report.js';
import { eventually } from '../helpers/eventually.js';
import { onHost } from '../helpers/host-firewalls.js';
import { api, docker, formCluster, getFromClient, shoalOutput, useTestLab } from '../helpers/lab.js';
import { diskOf, fillScript, statusShows } from '../helpers/small-server.js';

describe('a single server that was switched off for months', function () {
  this.timeout(240_000);
  const folder = join(tmpdir(), `shoal-downtime-${process.pid}`);
  const path = (name: string) => join(folder, name);
  before(async () => {
    mkdirSync(folder);
    writeFileSync(path('passphrase'), 'a passphrase for the test\n');
    const request = 'req -x509 -newkey ed25519 -nodes -subj /CN=api -days 300'.split(' ');
    await run('openssl', [...request, '-keyout', path('key'), '-out', path('cert')]);
  });
  const lab = useTestLab(1, {
    clock: '+0d',
    daemonFlags: [
      ...['--backup-dir', path('backups'), '--backup-passphrase-file', path('passphrase')],
      ...['--dashboard-addr', '127.0.0.1:8443', '--tlscert', path('cert'), '--tlskey', path('key')],
    ],
  });
  after(() => rmSync(folder, { recursive: true, force: true }));
  const host = () => lab().host('1');
  const shoal = (line: string) => shoalOutput(host(), ...line.split(' '));
  const problems = async () => (await api<{ Problems: Problem[] }>(host(), 'GET', '/shoal/status')).body.Problems;
  const hasOnly = (...texts: RegExp[]) =>
    eventually(async () => {
      const found = (await problems()).map(({ Message, Details }) => `${Message}: ${Details}`);
      const isExact = found.length === texts.length && texts.every((text) => found.some((one) => text.test(one)));
      return isExact ? undefined : `problems: ${found.join('\n')}`;
    });
  async function bootAt(offset: string): Promise<void> {
    await host().crash();
    await host().setClock(offset);
    await host().start();
  }

  it('has no problem before', async () => {
    await formCluster(lab(), 1);
    await shoal('service create --name web -p 8080:80 --http-host shop.internal --http-port 80 shoal/web:1');
    await shoal('service create --detach --name report --schedule @daily --entrypoint true shoal/web:1');
    await shoal('token create --role view --expires 30d old');
    await shoal('token create --role view --expires 300d ci');
    writeFileSync(path('root'), await shoal('certificate authority'));
    await hasOnly();
  });

  it('gives an all-clear only once it serves, with new certificates and a new backup, and catches up on a schedule', async () => {
    const backups = readdirSync(path('backups')).length;
    await bootAt('+200d');
    await hasOnly();
    assert.ok(await getFromClient(lab(), host().address, 8080));
    assert.equal(readdirSync(path('backups')).length, backups + 1);
    const https = `faketime -f +200d curl -fsS --cacert ${path('root')} --resolve shop.internal:443:${host().address} https://shop.internal`;
    await eventually(async () => void (await onHost(host(), https)));
    await eventually(async () => void assert.match(await shoal('service runs report'), /complete/i));
  });

  it('announces the token and the certificate that only its owner can replace', async () => {
    await bootAt('+290d');
    await hasOnly(/token ci expires in 9 days/, /--tlscert expires at/);
    await bootAt('+400d');
    await hasOnly(/--tlscert expired at/);
  });
});

describe('a server that boots with no block free and an expired certificate', function () {
  this.timeout(240_000);
  const lab = useTestLab(1, { disks: true, clock: '+0d' });
  const host = () => lab().host('1');
  const serves = () => eventually(async () => Boolean(await getFromClient(lab(), host().address, 8080)), 'a response');
  const keyFile = () => onHost(host(), `sha256sum ${diskOf(host())}/shoal/certificates/swarm-node.pem`);
  async function whileOff(script: string): Promise<void> {
    const disk = diskOf(host());
    await eventually(async () => (await run('losetup', ['--associated', `${disk}.ext4`])).trim() || undefined);
    await run('unshare', ['-m', 'sh', '-c', `mount -o loop,noinit_itable ${disk}.ext4 ${disk} || exit; ${script}`]);
  }

  it('starts its engine and its tasks, and says that the disk is full', async () => {
    await formCluster(lab(), 1);
    await shoalOutput(host(), 'service', 'create', '--name', 'web', '-p', '8080:80', 'shoal/web:1');
    await host().stop();
    const disk = diskOf(host());
    const unit = readFileSync(join(packageRoot(), 'deploy/shoal.socket'), 'utf8');
    const beforeEngine = /^ExecStartPre=-(.*)$/m.exec(unit)![1]!.replace('/var/lib', disk);
    await whileOff(fillScript(disk)); // ext4 finds more blocks after the next mount
    await whileOff(`${fillScript(disk)}; ! mkdir ${disk}/probe && ${beforeEngine}`);
    await host().setClock('+200d');
    await host().start();
    await serves();
    await statusShows(host(), /1 of 1 \w+ up.*node1 is low on disk/s);
  });

  it('renews and saves its certificate when the disk has filled up again', async () => {
    const before = await keyFile();
    await host().signalDaemon('SIGTERM');
    await host().exec(['sh', '-c', fillScript(diskOf(host()))]);
    await host().setClock('+400d');
    await host().startDaemon();
    await statusShows(host(), /^(?!.*(certificate|unknown)).*1 of 1 \w+ up/s);
    assert.notEqual(await keyFile(), before);
  });

  it('restarts a task that crashes', async () => {
    await host().exec(['sh', '-c', fillScript(diskOf(host()))]);
    const container = async () => (await docker(host(), 'engine', 'ps', '-q', '-f', 'name=web')).stdout.trim();
    const crashed = await container();
    await docker(host(), 'engine', 'kill', crashed);
    await eventually(async () =>
      ['', crashed].includes(await container()) ? shoalOutput(host(), 'service', 'ps', '--no-trunc', 'web') : undefined,
    );
    await serves();
  });
});
