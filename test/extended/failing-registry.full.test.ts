import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import { tryRun } from '../../src/lab/run.js';
import type { Problem } from '../../src/model/status/report.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoal, startClient } from '../helpers/lab.js';
import { useRegistry } from '../helpers/registry.js';
import { useSharedLab } from '../helpers/shared-lab.js';

/** Forwards to the registry, as the file says that it is given. Like Docker Hub, it limits only GETs of manifests. */
const proxySource = `
  const [http, fs, file] = [require('http'), require('fs'), process.argv[1]];
  http.createServer((request, response) => {
    const { method, url: path, headers } = request;
    const mode = path.includes('/manifests/') && fs.readFileSync(file, 'utf8');
    if (mode === 'limited' && method === 'GET')
      return response.writeHead(429, { 'content-type': 'application/json' }).end('{"errors":[{"code":"TOOMANYREQUESTS","message":"slow down"}]}');
    if (mode === 'refusing') delete headers.authorization;
    const forward = (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers));
    setTimeout(() => request.pipe(http.request({ host: '127.0.0.1', port: 5001, method, path, headers }, forward)), mode === 'slow' ? 3000 : 0);
  }).listen(5000, () => fs.writeFileSync(file, ''));`;

describe('Debian’s docker-registry behind a proxy that delays or refuses', () => {
  const lab = useSharedLab(1);
  const registry = useRegistry(lab, '127.0.0.1:5001');
  const host = () => lab().hosts[0]!;
  const image = `${registry.address}/app:latest`;
  let proxy: ReturnType<typeof startClient> | undefined;

  const setMode = (mode: string) => writeFileSync(registry.at('mode'), mode);
  const publish = (version: string) => registry.publish('app', 'latest', `ENV VERSION=${version}`);
  before(async () => {
    proxy = startClient(lab(), [process.execPath, '-e', proxySource, registry.at('mode')]);
    await eventually(() => existsSync(registry.at('mode')));
    await formCluster(lab(), 1);
    await publish('first');
    await warningsOf(`docker pull ${image}`);
    await warningsOf(`shoal service create -d --name web --no-resolve-image --with-registry-auth ${image}`);
    await runs('web', 'first');
  });
  afterEach(() => setMode(''));
  after(() => proxy?.stop());

  async function warningsOf(line: string): Promise<string> {
    const [client, ...words] = line.split(' ');
    const [program = '', ...args] = [
      ...(client === 'shoal' ? shoalCommand() : ['docker']),
      '-H',
      `unix://${host().apiSocket}`,
      ...words,
    ];
    const { code, stderr } = await tryRun(program, args, { env: { DOCKER_CONFIG: registry.at('') } });
    assert.equal(code, 0, stderr);
    return stderr;
  }
  /** Its newest container. */
  const runs = (service: string, version: string) =>
    eventually(async () => {
      const { stdout: id } = await docker(host(), 'engine', 'ps', '-lq', `--filter=name=^${service}`);
      const { stdout } = await docker(host(), 'engine', 'inspect', '-f', '{{.Config.Env}}', id.trim());
      return stdout.includes(`VERSION=${version}`) ? undefined : `${service} has ${stdout}`;
    });
  async function problem(): Promise<Problem | undefined> {
    const { Problems } = JSON.parse((await shoal(host(), 'status', '--format=json')).stdout) as { Problems: Problem[] };
    return Problems.find(({ Code }) => Code === 'image-fallback');
  }

  it('gives a forced update the new image although it is slow', async () => {
    await publish('slow');
    setMode('slow');
    assert.equal(await warningsOf('docker service update -d --force web'), '');
    await runs('web', 'slow');
  });

  for (const [mode, cause] of [
    ['limited', /slow down.*may be outdated/],
    ['refusing', /unauthorized.*may be outdated/],
  ] as const) {
    it(`causes a warning in both clients when it is ${mode}, and status suggests the command that brings the new image`, async () => {
      await publish(mode);
      setMode(mode);
      for (const client of ['docker', 'shoal'])
        assert.match(await warningsOf(`${client} service update -d --force web`), cause);
      setMode('');
      await eventually(async () =>
        /did not get the current image/.test((await problem())?.Message ?? '') ? undefined : 'not known to be outdated',
      );
      await warningsOf((await problem())!.Command);
      await runs('web', mode);
      assert.equal(await problem(), undefined);
    });
  }

  for (const client of ['docker', 'shoal']) {
    it(`gets one GET of a manifest for an unchanged stack of ${client}, which keeps its image with a warning if that fails`, async () => {
      writeFileSync(registry.at('stack.yml'), `{version: "3.8", services: {app: {image: "${image}"}}}`);
      const deploy = () =>
        warningsOf(`${client} stack deploy --detach --with-registry-auth -c ${registry.at('stack.yml')} ${client}`);
      const pulls = () =>
        registry.requests().filter(({ method, path }) => method === 'GET' && path.includes('/manifests/')).length;
      await publish(client);
      await deploy();
      await runs(`${client}_app`, client);
      const before = pulls();
      await deploy();
      assert.equal(pulls() - before, 1);
      setMode('limited');
      assert.match(await deploy(), /slow down.*may be outdated/);
      await runs(`${client}_app`, client);
    });
  }

  it('gives a scheduled job its current image, until a node builds one', async () => {
    await publish('early');
    const labels = ['--label=shoal.schedule=@every 2s', '--label=shoal.schedule.image=current'];
    await registry.docker('service', 'create', '-d', '--name=job', ...labels, '--with-registry-auth', image, 'true');
    await runs('job', 'early');
    await publish('late');
    await runs('job', 'late');
    const { stdout: container } = await docker(host(), 'engine', 'create', 'shoal/web:1');
    await docker(host(), 'engine', 'commit', '--change=ENV VERSION=built', container.trim(), image);
    await runs('job', 'built');
  });
});
