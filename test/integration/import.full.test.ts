import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { httpGet } from '../../src/lab/http.js';
import type { LoadReport } from '../../src/lab/load-generator.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, getFromClient, shoal } from '../helpers/lab.js';
import { startLoad } from '../helpers/load-generator.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { runInContainer } from '../helpers/task-shell.js';

/** A Docker Swarm and a cluster of ours on one engine, as while its owner moves. */
describe('importing a Docker Swarm', function () {
  this.timeout(120_000);
  // before the shared lab is cleaned, which knows of no Swarm
  after(async () => {
    rmSync(folder, { recursive: true, force: true });
    await docker(host(), 'engine', 'swarm', 'leave', '--force');
  });
  const lab = useSharedLab(1);
  const host = () => lab().hosts[0] as Host;
  const folder = mkdtempSync(join(tmpdir(), 'shoal-import-'));
  const secret = Buffer.from([0, 255, 10, 13, 10, 0x24, 0x7b, 0]);

  const swarm = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await docker(host(), 'engine', ...args);
    assert.equal(code, 0, `docker ${args.join(' ')}: ${stderr}`);
    return stdout.trim();
  };
  const source = () => `--from=unix://${host().engineSocket}`;
  const runs = (list: () => Promise<string>, replicas: string) =>
    eventually(async () => ((await list()) === replicas ? undefined : await list()));

  before(async () => {
    writeFileSync(join(folder, 'secret'), secret);
    writeFileSync(join(folder, 'config'), 'a: b\n');
    await swarm('swarm', 'init', '--advertise-addr', host().address);
    const { code, stderr } = await shoal(
      host(),
      'swarm',
      'init',
      '--listen-addr=0.0.0.0:2378',
      '--data-path-port=4799',
    );
    assert.equal(code, 0, stderr);
    await swarm('network', 'create', '--driver=overlay', '--subnet=10.50.0.0/24', 'back');
    await swarm('secret', 'create', 'key', join(folder, 'secret'));
    await swarm('config', 'create', 'settings', join(folder, 'config'));
    const create = ['service', 'create', '--detach', '--no-resolve-image', '--stop-grace-period=1s'];
    const files = ['--secret=key', '--config=source=settings,target=/settings,mode=0440'];
    await swarm(...create, '--name=api', '--network=back', '--update-order=start-first', ...files, 'shoal/web:1');
    await swarm(...create, '--name=web', '--publish=mode=host,target=80,published=8080', 'shoal/web:1');
    for (const name of ['api', 'web']) {
      await runs(() => swarm('service', 'ls', `--filter=name=${name}`, '--format={{.Replicas}}'), '1/1');
    }
  });

  const leftBehind = async () => [
    await swarm('service', 'ls', '--format={{.Name}}'),
    // Those of the same age come in any order.
    (await swarm('images', '--all', '--format={{.Repository}}:{{.Tag}}')).split('\n').sort(),
    await swarm('ps', '--all', '--filter=name=shoal-import', '--quiet'),
  ];

  it('leaves nothing behind when it is interrupted while it reads secrets', async () => {
    const before = await leftBehind();
    const [program = '', ...args] = shoalCommand('-H', `unix://${host().apiSocket}`, 'swarm', 'import', source());
    const command = spawn(program, args, { stdio: 'ignore' });
    const ended = new Promise((resolve) => command.on('exit', resolve));
    // The container is there for a second or less: no time to start programs that look for it.
    const containers = () => httpGet({ socketPath: host().engineSocket, path: '/containers/json?all=1' }, false);
    await eventually(async () => (await containers()).includes('"/shoal-import'), 'the import has its container');
    command.kill('SIGINT');
    assert.equal(await ended, 130);
    assert.deepEqual(await leftBehind(), before);
    assert.equal(await dockerOutput(host(), 'service', 'ls', '--quiet'), '');
  });

  it('brings services with the bytes of their secrets, and holds them back', async () => {
    const before = await leftBehind();
    const { code, stderr } = await shoal(host(), 'swarm', 'import', source());
    assert.equal(code, 0, stderr);
    assert.deepEqual(await leftBehind(), before);
    assert.equal(await dockerOutput(host(), 'service', 'ls', '--filter=name=api', '--format={{.Replicas}}'), '0/1');
    await dockerOutput(host(), 'service', 'update', '--detach', '--constraint-rm=node.labels.takeover==done', 'api');
    await runs(() => dockerOutput(host(), 'service', 'ls', '--filter=name=api', '--format={{.Replicas}}'), '1/1');
    const ours = ['--filter=label=com.docker.swarm.service.name=api', '--filter=label=shoal.spec.hash'];
    const container = await swarm('ps', '--quiet', ...ours);
    const content = await runInContainer(host(), container, 'od -An -v -tu1 /run/secrets/key; cat /settings');
    assert.equal(content.replace(/\s+/g, ' '), `${[...secret].join(' ')} a: b`);
  });

  it('lets a published port change over without a lost request, and back', async () => {
    const load = await startLoad(lab(), `http://${host().address}:8080/`);
    const release = ['--constraint-rm=node.labels.takeover==done', '--label-add=shoal.lb.busy-port=take'];
    // Docker's own mesh needs IPVS in the kernel; a port of the host does not.
    const publish = ['--publish-rm=mode=host,target=80', '--publish-add=8080:80'];
    const answer = () => getFromClient(lab(), host().address, 8080);
    let report: LoadReport;
    try {
      await dockerOutput(
        host(),
        'service',
        'update',
        '--detach',
        ...release,
        ...publish,
        '--env-add=VERSION=new',
        'web',
      );
      await eventually(async () => ((await answer())?.startsWith('new ') ? undefined : 'the former service answers'));
      await swarm('service', 'scale', 'web=0');
    } finally {
      report = await load.stop();
    }
    assert.equal(report.failed, 0, JSON.stringify(report));
    assert.deepEqual(Object.keys(report.answers).sort(), ['new', 'v1']);
    await dockerOutput(host(), 'service', 'rm', 'web');
    await swarm('service', 'scale', '--detach', 'web=1');
    await eventually(async () =>
      (await answer())?.startsWith('v1 ') ? undefined : 'the former service does not answer',
    );
  });
});
