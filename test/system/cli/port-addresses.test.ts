import assert from 'node:assert/strict';
import type { PortConfig } from '../../../src/model/api-types.js';
import { formatHostIPs } from '../../../src/model/service/port-syntax.js';
import { publishedAddresses } from '../../../src/model/service/shoal-labels.js';
import { ApiFixture } from '../../helpers/api-fixture.js';
import { cli } from '../../helpers/cli.js';
import type { FakeDaemon } from '../../helpers/fake-daemon.js';

describe('a port published on one host IP', () => {
  let api: ApiFixture;
  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
  });
  afterEach(() => api.stop());

  const run = (args: string[], files: Record<string, string> = {}) =>
    cli({ host: `unix://${api.socket}` } as FakeDaemon, args, { files });
  const create = (...args: string[]) =>
    run(['service', 'create', '-d', '--no-resolve-image', '--name=db', ...args, 'db']);
  const update = (...args: string[]) => run(['service', 'update', '-d', ...args, 'db']);
  const labels = async (name = 'db') => (await api.call('GET', `/services/${name}`)).body.Spec.Labels ?? {};

  it('is stored as a label with every syntax of --publish', async () => {
    for (const [publish, expected] of [
      ['127.0.0.1:5432:5432', { 'shoal.ports.5432/tcp': '127.0.0.1' }],
      ['[::1]:8080:80/udp', { 'shoal.ports.8080/udp': '::1' }],
      ['127.0.0.1::80', { 'shoal.ports.target.80/tcp': '127.0.0.1' }],
      ['192.168.1.5:80-81:80-81', { 'shoal.ports.80/tcp': '192.168.1.5', 'shoal.ports.81/tcp': '192.168.1.5' }],
      ['published=5432,target=5432,ip=127.0.0.1', { 'shoal.ports.5432/tcp': '127.0.0.1' }],
      ['published=5432,target=5432,host_ip=[::1],mode=host', { 'shoal.ports.5432/tcp': '::1' }],
    ] as const) {
      const { code, err } = await create('-p', publish);
      assert.equal(code, 0, err);
      assert.deepEqual(await labels(), expected, publish);
      await run(['service', 'rm', 'db']);
    }
  });

  it('may have several host IPs, but not all addresses in addition', async () => {
    await create('-p', '127.0.0.1:80:80', '-p', '[::1]:80:80');
    assert.deepEqual(await labels(), { 'shoal.ports.80/tcp': '127.0.0.1,::1' });
    for (const args of [
      ['-p', '127.0.0.1:80:80', '-p', '80:80'],
      ['-p', '80:80', '-p', '127.0.0.1:80:80'],
      ['-p', '127.0.0.1:80:80', '-l', 'shoal.ports.80=10.0.0.1'],
    ]) {
      const { code, err } = await create(...args);
      assert.equal(code, 1);
      assert.match(err, /port 80 is published on 127\.0\.0\.1.*: specify only one of them/);
    }
  });

  it('has its label updated by --publish-add and --publish-rm, which keep the labels of other ports', async () => {
    await create('-p', '53:53/udp', '-p', '53:53', '-l', 'shoal.ports.53=10.0.0.1', '-p', '80:80');
    await update('--publish-add', '127.0.0.1:80:80');
    assert.deepEqual(await labels(), { 'shoal.ports.53': '10.0.0.1', 'shoal.ports.80/tcp': '127.0.0.1' });
    await update('--publish-rm', '53');
    assert.deepEqual(await labels(), { 'shoal.ports.53/udp': '10.0.0.1', 'shoal.ports.80/tcp': '127.0.0.1' });
    await update('--publish-add', '80:80');
    assert.deepEqual(await labels(), { 'shoal.ports.53/udp': '10.0.0.1' });
    const { code, err } = await update('--publish-add', '80:80', '--label-add', 'shoal.ports.80=::1');
    assert.equal(code, 0, err);
    assert.deepEqual(await labels(), { 'shoal.ports.53/udp': '10.0.0.1', 'shoal.ports.80': '::1' });
  });

  it('can replace the same port on all addresses in one command', async () => {
    await create('-p', '5432:5432', '-p', '80:80');
    const ports = async () =>
      (await api.call('GET', '/services/db')).body.Spec.EndpointSpec.Ports.map(
        (port: PortConfig) => port.PublishedPort,
      );
    for (const [publish, expected] of [
      ['127.0.0.1:5432:5432', { 'shoal.ports.5432/tcp': '127.0.0.1' }],
      ['127.0.0.1:5432:5432', { 'shoal.ports.5432/tcp': '127.0.0.1' }],
      ['127.0.0.1:5433:5432', { 'shoal.ports.5433/tcp': '127.0.0.1' }],
      ['5432:5432', {}],
    ] as const) {
      const { code, err } = await update('--publish-rm', '5432', '--publish-add', publish);
      assert.equal(code, 0, err);
      assert.deepEqual(await labels(), expected);
      assert.deepEqual(await ports(), [Number(publish.split(':').at(-2)), 80]);
    }
  });

  it('does not affect other ports with the same target port', async () => {
    await create('-p', '127.0.0.1::80', '--publish', 'target=80,published=8081,mode=host');
    const { Labels, EndpointSpec } = (await api.call('GET', '/services/db')).body.Spec;
    const addresses = EndpointSpec.Ports.map((port: PortConfig) => [
      port.PublishMode,
      publishedAddresses(Labels, port),
    ]);
    assert.deepEqual(Object.fromEntries(addresses), { ingress: ['127.0.0.1'], host: [] });
    // Of these two no label could tell which one it is about.
    const { code, err } = await update('--publish-add', 'target=80,mode=host,ip=10.0.0.1');
    assert.deepEqual([code, err], [1, 'port 80 is published on 127.0.0.1 and on 10.0.0.1: specify only one of them\n']);
  });

  it('is supported in short and long syntax of compose files', async () => {
    const file = `services:
  db:
    image: db
    ports: ["127.0.0.1:5432:5432", "[::1]:5432:5432", "80:80", {target: 81, published: 81, host_ip: 10.0.0.1}]`;
    const engine = await api.addEngine();
    engine.handle = (_request, response) => response.writeHead(200, { 'Content-Type': 'application/json' }).end('[]');
    const deploy = (text: string) =>
      run(['stack', 'deploy', '-d', '-c', '/s/c.yml', '--resolve-image=never', 's'], { '/s/c.yml': text });
    const { code, err } = await deploy(file);
    assert.deepEqual([code, err], [0, '']);
    const { 'shoal.ports.5432/tcp': both, 'shoal.ports.81/tcp': one, ...rest } = await labels('s_db');
    assert.deepEqual([both, one], ['127.0.0.1,::1', '10.0.0.1']);
    assert.deepEqual(Object.keys(rest).sort(), ['com.docker.stack.image', 'com.docker.stack.namespace']);
    assert.match((await deploy(file.replace('10.0.0.1', 'lan'))).err, /ports.*invalid IP address: lan/);
  });

  it('is displayed like in docker ps', () => {
    assert.deepEqual(formatHostIPs({ HostIPs: ['127.0.0.1', '::1'] }), ['127.0.0.1', '[::1]']);
    assert.deepEqual(formatHostIPs({}), ['*']);
  });
});
