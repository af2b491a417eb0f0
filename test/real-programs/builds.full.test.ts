import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run, tryRun } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { parseBytes } from '../../src/model/units.js';
import { docker, formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import { ProjectDirectory } from '../helpers/project-directory.js';
import { nodesReady } from '../helpers/service.js';

describe('builds on real engines', function () {
  this.timeout(300_000);
  const lab = useTestLab(2);
  const manager = () => lab().hosts[0]!;
  const must = (line: string) => shoalOutput(manager(), ...line.split(' '));
  let project: ProjectDirectory;
  let stack = 0;

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
  });
  beforeEach(() => {
    [project, stack] = [new ProjectDirectory(), stack + 1];
  });
  afterEach(() => rmSync(project.path, { recursive: true }));

  /** `web` runs, and the others are only built. */
  function tryDeploy(builds: Record<string, object>, { flags = [] as string[], more = {} } = {}) {
    const services = Object.entries(builds).map(([key, one]) => [
      key,
      { ...one, init: true, command: 'httpd -f', deploy: { replicas: Number(key === 'web') } },
    ]);
    project.write({ 'compose.yml': JSON.stringify({ services: Object.fromEntries(services), ...more }) });
    const env = { SHOAL_HOST: `unix://${manager().apiSocket}`, XDG_CACHE_HOME: join(project.path, '.cache') };
    const args = ['stack', 'deploy', ...flags, '-c', project.file, `s${stack}`];
    return tryRun(join(packageRoot(), 'bin/shoal'), args, { env });
  }
  async function deploy(...args: Parameters<typeof tryDeploy>): Promise<string> {
    const { code, stdout, stderr } = await tryDeploy(...args);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }
  const read = (paths: string) => must(`exec s${stack}_web cat ${paths}`);
  const builtIn = (output: string) => Array.from(output.matchAll(/^Building image s\d+-(\w+)/gm), ([, name]) => name);

  it('sends only the files that have changed and are copied, and builds nothing if there are none', async () => {
    const files = Object.fromEntries(Array.from({ length: 50 }, (_, at) => [`web/src/${at}`, randomBytes(100_000)]));
    project.write({
      ...files,
      'web/unused': randomBytes(3_000_000),
      'web/Dockerfile': 'FROM shoal/web:1\nCOPY src /src',
    });
    const sent_MB = async (flags: string[] = []) => {
      const output = await deploy({ web: { build: 'web' } }, { flags });
      const sizes = Array.from(output.matchAll(/transferring context: (\S+)/g), ([, size]) => parseBytes(size!));
      return builtIn(output).length === 0 ? 'skipped' : Math.round(Math.max(0, ...sizes) / 1e5) / 10;
    };
    assert.equal(await sent_MB(), 5);
    project.write({ 'web/unused': 'other' });
    assert.equal(await sent_MB(), 'skipped');
    project.write({ 'web/src/7': 'x'.repeat(100_000) });
    assert.deepEqual([await sent_MB(), await read('/src/7')], [0.1, 'x'.repeat(100_000)]);
    assert.equal(await sent_MB(['--build']), 0);
    await docker(manager(), 'engine', 'rmi', `s${stack}-web`);
    assert.equal(await sent_MB(), 0);
  });

  it('builds an image before those that start from it, and them again when it changes', async () => {
    project.write({
      'base/Dockerfile': 'FROM shoal/web:1\nCOPY mark /base',
      'base/mark': '1',
      'web/Dockerfile': 'ARG BASE=common\nFROM $BASE:latest\nCOPY --from=tools /base /tool',
      'other/Dockerfile': 'FROM shoal/web:1\nRUN touch /other',
    });
    const builds = {
      web: { build: { context: 'web', additional_contexts: { tools: 'service:base' } } },
      base: { build: { context: 'base', tags: ['common'] } },
      other: { build: 'other' },
    };
    assert.equal(builtIn(await deploy(builds)).at(-1), 'web');
    project.write({ 'base/mark': '2' });
    assert.deepEqual([builtIn(await deploy(builds)), await read('/base /tool')], [['base', 'web'], '22']);
  });

  it('gives a build directories and images as additional contexts, secrets and a cache', async () => {
    project.write({
      'assets/logo': 'logo',
      'assets/draft': 'draft',
      'assets/.dockerignore': 'draft',
      'shared/lib/a': 'a',
      'shared/.env': 'private',
      token: 'sesame',
      'web/Dockerfile': `FROM nginx:1
ARG ROUND
COPY --from=assets . /assets
COPY --from=shared lib /shared
RUN --mount=type=secret,id=token --mount=type=cache,target=/cache ls /assets >/result && cat /run/secrets/token >>/result && echo $ROUND >>/cache/rounds && cp /cache/rounds /`,
    });
    const additional_contexts = ['assets=./assets', 'shared=./shared', 'nginx:1=docker-image://shoal/web:1'];
    for (const ROUND of ['a', 'b'])
      await deploy(
        { web: { build: { context: 'web', args: { ROUND }, additional_contexts, secrets: ['token'] } } },
        { more: { secrets: { token: { file: 'token' } } } },
      );
    assert.equal(await read('/result /rounds /shared/a'), 'logo\nsesamea\nb\na');
  });

  it('lets a build use an SSH key through an agent', async () => {
    await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(project.path, 'key')]);
    const libraries = (await run('ldd', ['/usr/bin/ssh-add'])).match(/\/\S+/g)!;
    for (const path of ['/usr/bin/ssh-add', ...libraries]) project.write({ [`web/root${path}`]: readFileSync(path) });
    const step = 'chmod -R +x /usr/bin /lib* && ssh-add -L >/keys';
    project.write({
      'web/Dockerfile': `FROM shoal/web:1\nCOPY root /\nRUN --mount=type=ssh,id=deploy,required ${step}`,
    });
    const web = (ssh: string) => ({ web: { build: { context: 'web', ssh: [ssh] } } });
    assert.match((await tryDeploy(web('other=./key'))).stderr, /deploy is not among build.ssh/);
    await deploy(web('deploy=./key'));
    const publicKey = readFileSync(join(project.path, 'key.pub'), 'utf8').split(' ')[1];
    assert.equal((await read('/keys')).split(' ')[1], publicKey);
  });

  it("ends all builds at the first failure, and shows that step's output", async () => {
    const build = (step: string) => ({ build: { dockerfile_inline: `FROM shoal/web:1\nRUN ${step}` } });
    const builds = { slow: build('sleep 3000'), web: build('echo no widgets && exit 3') };
    const { code, stdout, stderr } = await tryDeploy(builds, { flags: ['--quiet'] });
    assert.deepEqual([code, /^#\d/m.test(stdout)], [1, false]);
    assert.match(
      stderr,
      /^ > \[web 2\/2\] RUN echo.*:\nno widgets\n-+\nservices.web.build: the build failed: .*exit code: 3/m,
    );
  });

  it('builds on the node with the label, also while that takes no tasks', async () => {
    const builder = lab().hosts[1]!;
    await must(`node update --label-add shoal.builder=true --availability pause ${builder.name}`);
    project.write({ Dockerfile: 'FROM shoal/web:1\nCOPY mark /', mark: 'far' });
    assert.match(await deploy({ web: { build: '.' } }), new RegExp(`^Building image \\S+ on ${builder.name}$`, 'm'));
    assert.equal(await read('/mark'), 'far');
    const hasBuild = async (host = builder) =>
      (await docker(host, 'engine', 'inspect', `s${stack}-web:latest`)).code === 0;
    assert.deepEqual([await hasBuild(), await hasBuild(manager())], [true, false]);
    assert.deepEqual(builtIn(await deploy({ web: { build: '.' } })), []);
  });
});
