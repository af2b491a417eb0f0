import assert from 'node:assert/strict';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import { tryRun } from '../../src/lab/run.js';
import { type LabCA, startLabCA } from '../helpers/acme/lab-ca.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, shoalOutput } from '../helpers/lab.js';
import { useProjects } from '../helpers/project-directory.js';
import { nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { argumentsIn } from '../helpers/suggested-commands.js';

const composeFile = `
name: shop
services:
  web:
    image: shop/web:1
    build: web
    ports: ["8080:80"]
    deploy:
      labels:
        shoal.http.host: right.test,missing.test,wrong.test
        shoal.http.port: "80"
        shoal.http.certificate: acme
`;

describe('a Compose project on real engines, with pebble', function () {
  this.timeout(300_000);
  const lab = useSharedLab();
  const newProject = useProjects();
  let ca: LabCA;
  afterEach(() => ca?.stop());

  it('is built when it has changed, reports each certificate, and is reached by short names', async () => {
    const { hosts, layout } = lab();
    const host = hosts[0]!;
    ca = await startLabCA(lab(), []);
    await formCluster(lab(), 1);
    await nodesReady(host, hosts.length);
    await shoalOutput(host, 'secret', 'create', 'acme', ca.rootFile);
    await shoalOutput(host, 'swarm', 'update', '--acme-directory', ca.directory, '--acme-secret', 'acme');
    await ca.setAddress('right.test', host.address);
    await ca.setAddress('wrong.test', layout.clientAddress);
    const project = newProject({
      'compose.yml': composeFile,
      'web/Dockerfile': 'FROM shoal/web:1\nCOPY page /page\n',
      'web/page': 'first',
      'resolv.conf': `nameserver ${layout.gatewayAddress}\n`,
    });
    /** On the lab's client, with the lab's name server. */
    const tryAt = (socket: string, ...args: string[]) => {
      const script = 'cd "$0" && mount --bind resolv.conf /etc/resolv.conf && exec "$@"';
      return tryRun('unshare', [
        '--mount',
        ...lab().clientPrefix(),
        'sh',
        '-c',
        script,
        project.path,
        ...shoalCommand('-H', `unix://${socket}`, ...args),
      ]);
    };
    const shoal = async (...args: string[]) => {
      const { code, stdout, stderr } = await tryAt(host.apiSocket, ...args);
      assert.equal(code, 0, stdout + stderr);
      return stdout;
    };
    assert.match((await tryAt(host.engineSocket, 'deploy')).stderr, /is a container engine, not a Shoal cluster/);

    const first = await shoal('deploy');
    assert.match(first, /^shop_web: http:\/\/[\d.]+:8080$/m);
    assert.match(first, /https:\/\/right.test \(certificate valid until /);
    assert.match(first, /https:\/\/wrong.test \(no certificate\)\n.*validation failed.*\n.*record to: wrong.test A /);
    const [, address = ''] = /Missing DNS record: missing.test A (\S+)/.exec(first) ?? assert.fail(first);
    await ca.setAddress('missing.test', address);

    const tasks = await shoal('ps', '-q');
    project.write({ 'web/page': 'first' });
    assert.match(await shoal('deploy'), /Service shop_web is up to date/);
    assert.equal(await shoal('ps', '-q'), tasks);
    project.write({ 'web/page': 'second' });
    await shoal('deploy');
    for (const command of ['exec', 'run']) assert.equal(await shoal(command, 'web', 'cat', '/page'), 'second');
    assert.match(await shoal('cp', 'web:/page', '-'), /second/);
    await shoal('exec', 'web', 'sh', '-c', 'echo hello > /proc/1/fd/1');
    await eventually(async () => ((await shoal('logs', 'web')).includes('hello') ? undefined : 'no log line yet'));
    assert.match(await shoal('logs'), /^shop_web.1.*hello/m);
    assert.match((await tryAt(host.apiSocket, 'port-forward', 'web.9', '80')).stderr, /shop_web.9 has no running task/);

    await shoal('certificate', 'renew', 'missing.test');
    await ca.whenServed('missing.test', address);
    assert.match(await shoal(...argumentsIn(first, 'certificate ls')), /missing.test +acme +Valid/);
  });
});
