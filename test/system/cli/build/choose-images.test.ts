import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { cli } from '../../../helpers/cli.js';
import { type Answer, ErrorResponse, startFakeDaemon } from '../../../helpers/fake-daemon.js';
import { deployed, stackRoutes } from '../../../unit/cli/golden/stacks.js';

const builtID = `sha256:${'b'.repeat(64)}`;
const presentID = `sha256:${'c'.repeat(64)}`;
const digest = `sha256:${'d'.repeat(64)}`;

const inRegistry = { 'GET /distribution/app:1/json': { Descriptor: { digest } } };
const forPlatforms = (...names: string[]) => {
  const Platforms = names.map((name) => ({ os: name.split('/')[0], architecture: name.split('/')[1] }));
  return { 'GET /distribution/app:1/json': { Descriptor: { digest }, Platforms } };
};
const armNodes = { 'GET /nodes': [{ Description: { Platform: { OS: 'linux', Architecture: 'aarch64' } } }] };
const pulled = { 'GET /images/app:1/json': { Id: presentID, RepoDigests: [`app@${digest}`] } };
const builtBefore = { 'GET /images/app:1/json': { Id: presentID, RepoDigests: [] } };
const runningTask = { Status: { State: 'running' }, Spec: { ContainerSpec: { Image: `app:1@${digest}` } } };
const runsElsewhere = { 'GET /tasks': [runningTask] };

const both = 'image: app:1, build: ./app';

describe('the image of a service with `build`', () => {
  const directory = mkdtempSync(join(tmpdir(), 'shoal-choose-'));
  mkdirSync(join(directory, 'app'));
  writeFileSync(join(directory, 'app', 'Dockerfile'), 'FROM scratch');
  after(() => rmSync(directory, { recursive: true, force: true }));

  const deploy = async (service: string, answers: Record<string, Answer>, flags: string[] = [], more = '') => {
    const daemon = await startFakeDaemon({
      ...stackRoutes,
      'GET /tasks': [],
      'GET /nodes': [],
      'GET /images/app:1/json': new ErrorResponse(404, 'No such image'),
      'GET /distribution/app:1/json': new ErrorResponse(404, 'not in the registry'),
      'GET /_ping': {},
      'GET /shoal/builders': [{ NodeID: 'a', IsLocal: true, Platform: '' }],
      'POST /build': { aux: { ID: builtID } },
      [`POST /images/${builtID}/tag`]: {},
      [`GET /images/${builtID}/json`]: { Os: 'linux', Architecture: 'arm' },
      ...answers,
    });
    const file = join(directory, 'compose.yml');
    const text = `services: {web: {${service}}}\n${more}`;
    const args = ['stack', 'deploy', '-d', '--resolve-image=never', '-c', file, ...flags, 's'];
    const result = await cli(daemon, args, { files: { [file]: text }, env: { KEY: 'x' } });
    await daemon.close();
    const spec = deployed(daemon, 'Services').at(-1);
    const stored = deployed(daemon, 'Secrets').map(({ Name }) => Name);
    const isBuilt = daemon.requests.some(({ path }) => path === '/build');
    return { ...result, isBuilt, spec, stored, image: spec?.TaskTemplate.ContainerSpec.Image };
  };

  const cases: [what: string, service: string, answers: Record<string, Answer>, flags: string[], image: string][] = [
    ['is built without `image`', 'build: ./app', inRegistry, [], `s-web:latest@${builtID}`],
    ['is built with `pull_policy: build`', `${both}, pull_policy: build`, inRegistry, [], `app:1@${builtID}`],
    ['is built with --build', both, { ...inRegistry, ...pulled }, ['--build'], `app:1@${builtID}`],
    ['is built if it is nowhere', both, {}, [], `app:1@${builtID}`],
    ['is that of the registry', both, inRegistry, [], 'app:1'],
    [
      'is built if the registry has it for other platforms only',
      `${both}, platform: wasi/wasm`,
      forPlatforms('linux/amd64', 'linux/arm64'),
      [],
      `app:1@${builtID}`,
    ],
    [
      'is built if the registry has it for no node of the cluster',
      both,
      { ...forPlatforms('linux/amd64'), ...armNodes },
      [],
      `app:1@${builtID}`,
    ],
    [
      'is that of the registry if it is for a node of the cluster',
      both,
      { ...forPlatforms('linux/amd64', 'linux/arm64'), ...armNodes },
      [],
      'app:1',
    ],
    ['is that of the registry, without sources', 'image: app:1, build: ./none', inRegistry, [], 'app:1'],
    ['is named as it is where neither it nor its sources are', 'image: app:1, build: ./none', {}, [], 'app:1'],
    ['needs a Dockerfile to be built', 'image: app:1, build: .', {}, [], 'app:1'],
    ['is the one that the engine has pulled', both, pulled, [], 'app:1'],
    ['is the one that the stack runs already', both, runsElsewhere, [], 'app:1'],
    ['is the build that the engine has', both, builtBefore, [], `app:1@${presentID}`],
    ['is not built with --no-build', both, {}, ['--no-build'], 'app:1'],
    [
      'is the last build with --no-build',
      `${both}, pull_policy: build`,
      builtBefore,
      ['--no-build'],
      `app:1@${presentID}`,
    ],
    ['is not built with --no-build, even without `image`', 'build: ./app', {}, ['--no-build'], 's-web:latest'],
    [
      'is that of the registry with `pull_policy: always`',
      `${both}, pull_policy: always`,
      { ...inRegistry, ...builtBefore },
      [],
      'app:1',
    ],
    [
      'is built with `pull_policy: never` if no node has it',
      `${both}, pull_policy: never`,
      inRegistry,
      [],
      `app:1@${builtID}`,
    ],
  ];
  for (const [what, service, answers, flags, expected] of cases) {
    it(what, async () => {
      const { code, err, isBuilt, image } = await deploy(service, answers, flags);
      assert.deepEqual([code, err], [0, '']);
      assert.deepEqual([image, isBuilt], [expected, expected.endsWith(builtID)]);
    });
  }

  for (const [what, service, answers, expected] of [
    ['built', both, {}, `app:1@${builtID}`],
    ['not taken back to an old build', `${both}, pull_policy: always`, { ...builtBefore, ...runsElsewhere }, 'app:1'],
  ] as const) {
    it(`is ${what}, with a warning, if its registry refuses the lookup`, async () => {
      const refusal = { 'GET /distribution/app:1/json': new ErrorResponse(429, 'toomanyrequests') };
      const { code, err, image } = await deploy(service, { ...answers, ...refusal });
      assert.deepEqual([code, image], [0, expected]);
      assert.match(err, /^image app:1 could not be checked in its registry \(toomanyrequests\)/);
    });
  }

  it('is pulled by the nodes as `pull_policy` says, unless it is a build', async () => {
    const labelOf = async (answers: Record<string, Answer>) =>
      (await deploy(`${both}, pull_policy: always`, answers)).spec.Labels['shoal.pull-policy'];
    assert.deepEqual(
      [await labelOf(inRegistry), await labelOf(builtBefore), await labelOf({})],
      ['always', undefined, undefined],
    );
  });

  it('runs on 32-bit ARM, whose nodes name their variant', async () => {
    const { spec } = await deploy('build: ./app', {});
    assert.deepEqual(spec.TaskTemplate.Placement.Platforms, [{ OS: 'linux' }]);
  });

  it('keeps the secrets that only builds need out of the cluster', async () => {
    const declared = 'secrets: {token: {environment: KEY}, own: {environment: KEY}, spare: {environment: KEY}}';
    const build = 'build: {context: ./app, secrets: [token, own]}, secrets: [own]';
    const existing = { 'GET /secrets': [{ ID: 'id', Spec: { Name: 's_own' } }] };
    assert.deepEqual((await deploy(`image: app:1, ${build}`, { ...existing, ...inRegistry }, [], declared)).stored, [
      's_own',
      's_spare',
    ]);
  });

  it('cannot be built and not built', async () => {
    const { code, err } = await deploy(both, {}, ['--build', '--no-build']);
    assert.deepEqual([code, err], [1, '--build and --no-build cannot be used together\n']);
  });

  it('is missed with the name of the file where its build is requested without sources', async () => {
    const { code, err } = await deploy('image: app:1, build: ./none', inRegistry, ['--build']);
    assert.equal(code, 1);
    assert.match(err, /^services\.web\.build: open .*\/none\/Dockerfile: no such file .*compose\.yml:1\)$/m);
  });
});
