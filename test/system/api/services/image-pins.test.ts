import assert from 'node:assert/strict';
import type { NamedImage } from '../../../../src/manager/images/choose-image.js';
import { requiredLevelOfSpec } from '../../../../src/model/encoding/field-levels.js';
import { describePin } from '../../../../src/model/service/image-pin.js';
import { dataLossHeader } from '../../../../src/model/volume/data-loss.js';
import { ApiFixture, type FakeEngine } from '../../../helpers/api-fixture.js';

const digestOf = (letter: string) => `sha256:${letter.repeat(64)}`;

describe('the image that a service is pinned to', () => {
  let api: ApiFixture;
  let engine: FakeEngine;
  let found: NamedImage[];
  let silent: string[];
  let kept: string[];
  /** The letter of the image that the registry has. */
  let inRegistry: string | undefined;

  beforeEach(async () => {
    api = await new ApiFixture().start();
    api.backend.initCluster();
    [found, silent, kept, inRegistry] = [[], [], [], undefined];
    api.backend.images = {
      lookUp: async () => ({ found, silent }),
      keep: async (_node, reference) => void kept.push(reference),
    };
    engine = await api.addEngine();
    engine.handle = (_request, response) => {
      response.writeHead(inRegistry ? 200 : 404, { 'Content-Type': 'application/json' });
      response.end(JSON.stringify(inRegistry ? { Descriptor: { digest: digestOf(inRegistry) } } : {}));
    };
  });
  afterEach(() => api.stop());

  const build = (letter: string) => {
    const [key, namedAt_ms] = [digestOf(letter), Date.now()];
    found = [{ nodeID: 'n1', key, platform: 'linux/amd64', origin: 'local', digest: '', namedAt_ms, isCopy: false }];
  };
  const spec = (template: object = {}, more: object = {}) => ({
    Name: 'app',
    TaskTemplate: { ContainerSpec: { Image: 'app' }, ...template },
    ...more,
  });
  const stored = () => api.backend.view.byName('Service', 'app')!;
  const pin = () => describePin(stored().Spec?.TaskTemplate?.ImagePin).slice(0, 1);
  const post = async (path: string, body: object, headers = {}) => {
    const answer = await api.call('POST', `/v1.47${path}`, body, headers);
    assert.ok(answer.status < 300, answer.text);
    return answer.body;
  };
  const create = (body = spec(), headers = {}) => post('/services/create', body, headers);
  const update = (body: object, query = '') =>
    post(`/services/app/update?version=${stored().Version?.Index}${query}`, body);

  it('is hidden from clients, and kept on its node', async () => {
    build('a');
    await create();
    assert.equal(pin(), 'a');
    assert.deepEqual(kept, [`app:latest@${digestOf('a')}`]);
    assert.doesNotMatch((await api.call('GET', '/services/app')).text, /aaaaaaaaaaaa|ImagePin/);
  });

  it('is left out on request', async () => {
    build('a');
    await post('/services/create?pinImage=0', spec());
    assert.deepEqual([stored().Spec?.TaskTemplate?.ImagePin, kept], [null, []]);
  });

  it('keeps no task from nodes of an older version', async () => {
    build('a');
    await create();
    assert.equal(requiredLevelOfSpec(stored().Spec!.TaskTemplate!), 0);
  });

  const updates: [what: string, body: object, query: string, isNew: boolean][] = [
    ['a forced update', spec({ ForceUpdate: 1 }), '', true],
    ['another variable', spec({ ContainerSpec: { Image: 'app', Env: ['A=1'] } }), '', true],
    ['a new port', spec({}, { EndpointSpec: { Ports: [{ TargetPort: 80 }] } }), '', true],
    ['the same spec with resolveImage', spec(), '&resolveImage=true', true],
    ['the same spec', spec(), '', false],
    ['the same name in full', spec({ ContainerSpec: { Image: 'docker.io/library/app:latest' } }), '', false],
    ['scaling', spec({}, { Mode: { Replicated: { Replicas: 5 } } }), '', false],
    ['a constraint', spec({ Placement: { Constraints: ['node.role==manager'] } }), '', false],
  ];
  for (const [what, body, query, isNew] of updates) {
    it(`${isNew ? 'follows' : 'does not follow'} a new build with ${what}`, async () => {
      build('a');
      await create();
      build('b');
      await update(body, query);
      assert.equal(pin(), isNew ? 'b' : 'a');
    });
  }

  it('begins another update if it changes during a release, so that canaries can try it', async () => {
    build('a');
    await create();
    const inRelease = {
      ...stored(),
      Release: {},
      OpenRelease: { ID: 'release', Step: 'applied' },
      UpdateStatus: { State: 'updating' },
    };
    api.backend.commit({ Operations: [{ Action: 'update', Service: inRelease }] } as never);
    const redeploy = () =>
      post(`/services/app/update?version=${stored().Version?.Index}&resolveImage=true`, spec(), {
        [dataLossHeader]: 'refuse',
      });
    await redeploy();
    assert.equal(stored().UpdateStatus?.State, 'updating');
    build('b');
    await redeploy();
    assert.deepEqual([pin(), stored().UpdateStatus], ['b', null]);
  });

  it('is what a rollback leads to after a forced run has brought a new build', async () => {
    const job = (A: number, ForceUpdate: number) =>
      spec(
        { ContainerSpec: { Image: 'app', Env: [`A=${A}`] }, ForceUpdate },
        { Labels: { 'shoal.schedule': '@daily' } },
      );
    const previous = () => {
      const { ContainerSpec, ImagePin } = stored().PreviousSpec!.TaskTemplate!;
      return [...ContainerSpec!.Env, describePin(ImagePin).slice(0, 1)];
    };
    build('a');
    await create(job(1, 0));
    await update(job(2, 0));
    await update(job(2, 1));
    assert.deepEqual(previous(), ['A=1', 'a']);
    build('b');
    await update(job(2, 2));
    assert.deepEqual([pin(), previous()], ['b', ['A=2', 'a']]);
    assert.equal(stored().ScheduleStatus?.Runs.length, 2);
  });

  it('stays through a second deployment, which says if it leaves a new build out', async () => {
    build('a');
    await create();
    const { SpecVersion } = stored();
    build('a');
    assert.equal((await update(spec(), '&resolveImage=true')).Warnings, null);
    build('b');
    assert.match((await update(spec())).Warnings[0], /node n1 has a newer image app:latest .* --force/);
    assert.equal(stored().SpecVersion, SpecVersion);
  });

  it('says so too where autoscaling sets the replicas of the request aside', async () => {
    const Labels = { 'shoal.scale.max': '9', 'shoal.scale.cpu': '0.5' };
    const scaled = (Replicas: number) => spec({}, { Labels, Mode: { Replicated: { Replicas } } });
    build('a');
    await create(scaled(5));
    build('b');
    assert.match((await update(scaled(1))).Warnings.join(), /node n1 has a newer image app:latest/);
  });

  it('is not added to a service of an earlier version until its tasks are replaced anyway; a deployment tells of a later build', async () => {
    await create();
    build('a');
    const task = { ID: 't1', ServiceID: stored().ID, Status: { State: 'running' as const } };
    for (const [age_ms, warnings] of [
      [-60_000, undefined],
      [60_000, 1],
    ] as const) {
      const Status = { ...task.Status, RunningAt: new Date(Date.now() - age_ms).toISOString() };
      api.backend.commit({ Operations: [{ Action: 'create', Task: { ...task, ID: `t${age_ms}`, Status } }] });
      assert.equal((await update(spec(), '&resolveImage=true')).Warnings?.length, warnings);
    }
    assert.equal(pin(), '');
    await update(spec({ ForceUpdate: 1 }));
    assert.equal(pin(), 'a');
  });

  it('comes back with a rollback', async () => {
    build('a');
    await create();
    build('b');
    await update(spec({ ForceUpdate: 1 }));
    await update(spec(), '&rollback=previous');
    assert.equal(pin(), 'a');
  });

  it('is shown by dry runs as a change, which keep nothing', async () => {
    build('a');
    await create();
    build('b');
    const Changes = [
      {
        Field: 'TaskTemplate.ContainerSpec.Image',
        Before: '"app:latest (aaaaaaaaaaaa)"',
        After: '"app:latest (bbbbbbbbbbbb)"',
      },
    ];
    assert.deepEqual((await update(spec(), '&resolveImage=true&dryRun=true')).Changes, Changes);
    assert.deepEqual([pin(), kept.length], ['a', 1]);
  });

  it('is given up for a newer build on a node of an older version, which a dry run shows', async () => {
    build('a');
    await create();
    found = [{ ...found[0]!, key: '', namedAt_ms: Date.now() + 1 }];
    const [change] = (await update(spec(), '&resolveImage=true&dryRun=true')).Changes;
    assert.equal(change?.After, '"app:latest (as each node finds it)"');
    await update(spec(), '&resolveImage=true');
    assert.equal(pin(), '');
  });

  it('is the registry’s digest, asked for with the service’s login, and stays while that does not answer', async () => {
    const login = Buffer.from('{"username":"me"}').toString('base64');
    inRegistry = 'c';
    await create(spec(), { 'X-Registry-Auth': login });
    inRegistry = 'd';
    await update(spec());
    assert.equal(pin(), 'c');
    await update(spec({ ForceUpdate: 1 }));
    assert.equal(pin(), 'd');
    assert.equal(engine.requestsWithoutPings.at(-1)?.headers['x-registry-auth'], login);
    inRegistry = undefined;
    await update(spec({ ForceUpdate: 2 }));
    assert.equal(pin(), 'd');
  });

  for (const [policy, local, pulled] of [
    ['always', '', ''],
    ['daily', 'a', ''],
    ['never', 'a', ''],
  ]) {
    it(`leaves the registry to the nodes, or alone, with the pull policy ${policy}`, async () => {
      const labelled = (ForceUpdate: number) => spec({ ForceUpdate }, { Labels: { 'shoal.pull-policy': policy } });
      inRegistry = 'c';
      await create(labelled(0));
      assert.equal(pin(), pulled);
      build('a');
      await update(labelled(1));
      assert.equal(pin(), local);
    });
  }

  it('is chosen with a warning about nodes that do not answer', async () => {
    build('a');
    silent = ['n2'];
    assert.deepEqual((await create()).Warnings, [
      'node n2 did not respond: if it has a newer image app:latest, that image is not used',
    ]);
  });

  it('is not displaced by the digest that a client would get from a registry', async () => {
    inRegistry = 'c';
    const statusOf = async (path: string) => (await api.call('GET', `/v1.41/distribution/${path}`)).status;
    assert.equal(await statusOf('app/json'), 200);
    build('a');
    assert.equal(await statusOf('docker.io/library/app:latest/json'), 409);
    assert.equal(await statusOf('app%2Fget%3F/json'), 200, 'what is no name does not reach the nodes');
    assert.equal(await statusOf('app/json?registry=true'), 200);
    assert.equal(await statusOf(`app@${digestOf('c')}/json`), 200);
    await create();
    found = [];
    assert.equal(await statusOf('app/json'), 409, 'while a service runs it');
  });
});
