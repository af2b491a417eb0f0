// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of compose files look like those of templates
import assert from 'node:assert/strict';
import { withChangedRun } from '../../../../src/features/git-deploy/runs.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { brokenImage } from '../../../helpers/deployments/stack-cluster.js';
import { eventually } from '../../../helpers/eventually.js';
import { GitCluster } from '../../../helpers/git/git-cluster.js';
import { itInFull } from '../../../helpers/seeds.js';
import { argumentsIn, commandIn } from '../../../helpers/suggested-commands.js';

const composeFile = (image: string, volume = 'data') => `services:
  web: {image: "${image}", volumes: ["data:/data"]}
  worker: {image: "worker:1"}
volumes: {data: {name: shop_${volume}}}
`;
const stateless = (image: string) => ({
  'compose.yaml': `services: {web: {image: "${image}"}, worker: {image: "worker:1"}}`,
});

describe('a stack that watches a git repository', () => {
  let cluster: GitCluster;
  beforeEach(async () => {
    cluster = await new GitCluster(1).start();
  });
  afterEach(() => cluster.stop());

  const watch = (flags = '') => cluster.shoal(`stack deploy --git ${cluster.url} --watch ${flags}shop`);
  const image = (service = 'shop_web') => cluster.containerOf(service)?.Image.split('@')[0];
  const versions = () => cluster.services().map(({ SpecVersion }) => SpecVersion);
  const codes = async () => (await cluster.problems()).map(({ Code }) => Code);
  const states = async () => (await cluster.runs()).map(({ State }) => State);
  async function watchStateless() {
    cluster.tree.commit(stateless('web:1'));
    await watch();
  }

  it('deploys a pushed commit with its author, and changes only what the commit changes', async () => {
    await watchStateless();
    const [, worker] = versions();
    cluster.pushes++; // every tag has moved
    const commit = await cluster.push(stateless('web:2'), 'Fix the cart');
    assert.deepEqual([image(), versions()[1]], ['web:2', worker]);
    const history = await cluster.shoal('stack history shop');
    assert.match(
      history,
      new RegExp(`token git:shop \\(Alice Ünal\\) .* succeeded +${commit.slice(0, 8)} +Fix the cart`),
    );
    assert.match(
      await cluster.shoal('git ls'),
      new RegExp(`shop .* watching +${commit.slice(0, 8)} +Alice Ünal +succeeded`),
    );
    assert.match(
      await cluster.shoal('git logs shop'),
      /Updating service shop_web.*\nRun 2 succeeded \(deployment 2\)/s,
    );

    const before = versions();
    await cluster.push({ 'README.md': 'Read me' });
    assert.deepEqual([versions(), await states()], [before, ['succeeded', 'succeeded', 'unchanged']]);
    assert.match(await cluster.shoal('git ls'), /succeeded \(\w{8} changed nothing\)/);
  });

  itInFull(
    'keeps watching its location after a mistyped ref, directory or file, and repeats no failed commit',
    async () => {
      await watchStateless();
      await cluster.push(stateless(brokenImage));
      for (const typo of ['#mian', '#:ap', ' -c compose.yml']) {
        const { code, err } = await cluster.tryShoal(`stack deploy --git ${cluster.url}${typo} shop`);
        assert.deepEqual([code, err.trim().split('\n').at(-1)], [1, `The stack stays at ${cluster.url}`]);
        await cluster.rest(61);
      }
      assert.equal(cluster.store.count('Deployment'), 2);
      await cluster.push(stateless('web:2'));
      assert.deepEqual([image(), await codes()], ['web:2', []]);
    },
  );

  itInFull('tries a release again, less and less often, while its nodes cannot reach the registry', async () => {
    await watchStateless();
    cluster.isUnavailable = (name) => name.startsWith('web:2');
    cluster.pullError = 'Get "https://registry.test/v2/": dial tcp 192.0.2.1:443: i/o timeout';
    await cluster.push(stateless('web:2'));
    assert.match((await cluster.problems())[0]!.Remedy, /Shoal keeps trying/);
    await cluster.rest(6 * 60);
    assert.deepEqual([image(), cluster.store.count('Deployment')], ['web:1', 4]);
    cluster.isUnavailable = () => false;
    await cluster.rest(5 * 60);
    assert.deepEqual([image(), (await states()).at(-1), await codes()], ['web:2', 'succeeded', []]);
  });

  itInFull('keeps a manual change that was made while the retry of a release waited for the git server', async () => {
    await watchStateless();
    cluster.isUnavailable = (name) => name.startsWith('web:2');
    cluster.pullError = '503 Service Unavailable';
    await cluster.push(stateless('web:2'));
    cluster.isServerDown = true;
    await cluster.rest(120);
    assert.equal((await states()).at(-1), 'retrying');
    await cluster.shoal('service update -d --env-add DEBUG=1 shop_worker');
    [cluster.isServerDown, cluster.isUnavailable] = [false, () => false];
    await cluster.rest(5 * 60);
    assert.deepEqual([image(), cluster.containerOf('shop_worker')!.Env], ['web:1', ['DEBUG=1']]);
  });

  itInFull('gives the former ref neither the variables nor the rights that were meant for a mistyped one', async () => {
    await watchStateless();
    for (const flags of ['--env-file staging.env', '--git-role admin']) {
      const files = { 'staging.env': 'A=1' };
      const { err } = await cluster.tryShoal(`stack deploy --git ${cluster.url}#stagin ${flags} shop`, { files });
      assert.match(err, /The stack keeps this location/);
      await cluster.shoal(`stack deploy --git ${cluster.url} shop`);
    }
  });

  for (const [error, change] of [
    ['manifest unknown', undefined],
    ['503 Service Unavailable', 'service update -d --env-add DEBUG=1 shop_worker'],
    ['503 Service Unavailable', 'git pause shop'],
  ] as const)
    itInFull(`does not try a release again after "${error}"${change ? ` and "${change}"` : ''}`, async () => {
      await watchStateless();
      cluster.isUnavailable = (name) => name.startsWith('web:2');
      cluster.pullError = error;
      await cluster.push(stateless('web:2'));
      if (change) await cluster.shoal(change);
      cluster.isUnavailable = () => false;
      await cluster.rest(3 * 60);
      assert.deepEqual([image(), await states()], ['web:1', ['succeeded', 'failed']]);
    });

  itInFull('gives a commit up after three crashes, however often the server was down before', async () => {
    cluster.tree.commit(stateless('web:1'));
    cluster.isServerDown = true;
    await cluster.tryShoal(`stack deploy --git ${cluster.url} --watch shop`);
    await cluster.rest(120);
    const run = () => cluster.store.get('GitSource', 'shop')!.Runs[0]!;
    const attempts = run().Attempts;
    assert.ok(attempts > 3);
    cluster.onRequest = () => {
      for (const program of cluster.programs) program.kill('SIGKILL');
    };
    await eventually(async () => (await cluster.step().then(run)).State === 'failed', 'it has failed', 60_000);
    assert.equal(run().Attempts, attempts + 3);
  });

  itInFull(
    'polls in a new container once the last one has ended, and keeps none for a stack that is not watched',
    async () => {
      await watchStateless();
      await cluster.rest(61);
      assert.equal(cluster.programs.size, 1);
      for (const program of cluster.programs) program.kill('SIGKILL');
      await eventually(() => cluster.programs.size === 0, 'no program runs');
      cluster.tree.commit(stateless('web:2'));
      await cluster.rest(61);
      assert.equal(image(), 'web:2');
      await cluster.shoal('git pause shop');
      await cluster.rest(91);
      await eventually(() => cluster.programs.size === 0, 'no program runs');
    },
  );

  it('does not deploy a release again that was rolled back, until somebody asks', async () => {
    await watchStateless();
    const commit = await cluster.push(stateless(brokenImage), 'Break it');
    const [problem] = await cluster.problems();
    assert.equal(
      problem?.Message,
      `Stack shop has failed to deploy commit ${commit.slice(0, 8)} by Alice Ünal: Break it`,
    );
    assert.match(await cluster.shoal(argumentsIn(problem.Command)), /Run 2 failed/);
    await cluster.push({ 'README.md': 'Read me' });
    assert.deepEqual(
      [image(), await states(), await codes()],
      ['web:1', ['succeeded', 'failed', 'unchanged'], ['git-deployment-failed']],
    );

    cluster.isBroken = () => false;
    await cluster.shoal(argumentsIn(problem.Remedy));
    assert.deepEqual([image(), await codes()], [brokenImage, []]);
  });

  it('shows a commit as failed once its release is rolled back during the watch', async () => {
    await watchStateless();
    const commit = await cluster.push(stateless('web:2'));
    assert.deepEqual(await states(), ['succeeded', 'succeeded']);
    cluster.isBroken = (name) => name.startsWith('web:2');
    const { store, api } = cluster;
    const tasks = [...store.tasksOfService(store.byName('Service', 'shop_web')!.ID)];
    const { ID } = tasks.find(({ Status }) => Status?.State === 'running')!;
    const Time = new Date(cluster.clock.now()).toISOString();
    const Operations = [{ Action: 'observe', Task: { ID, Status: { State: 'failed' as const, Timestamp: Time } } }];
    api.backend.commit({ Operations, Origin: 'dispatcher', Time });
    await cluster.rest(120);
    assert.deepEqual([image(), await states()], ['web:1', ['succeeded', 'failed']]);
    assert.match(await cluster.shoal('git ls'), new RegExp(`${commit.slice(0, 8)} .* failed`));
    assert.match(await cluster.shoal('git inspect shop'), /Run 2 failed.*\n +rolled back: shop_web/);
    assert.deepEqual(await codes(), ['git-deployment-failed']);
  });

  itInFull('polls once a minute for all stacks of a repository', async () => {
    const stacks = ['a', 'b', 'c'];
    cluster.tree.commit(
      Object.fromEntries(stacks.map((name) => [`${name}/compose.yaml`, 'services: {web: {image: "web:1"}}'])),
    );
    for (const name of stacks) await cluster.shoal(`stack deploy -d --git ${cluster.url}#main:${name} --watch ${name}`);
    await cluster.rest();
    cluster.requests.length = 0;
    while (cluster.requests.length === 0) await cluster.rest(1);
    const started = cluster.startedPrograms;
    await cluster.rest(170);
    assert.deepEqual([cluster.requests, cluster.startedPrograms], [Array(3).fill('/shop/info/refs'), started]);
    cluster.tree.commit({ 'b/compose.yaml': 'services: {web: {image: "web:2"}}' });
    await cluster.rest(61);
    assert.deepEqual(
      stacks.map((name) => image(`${name}_web`)),
      ['web:1', 'web:2', 'web:1'],
    );
  });

  itInFull('deploys the last of several quick pushes, also after a force push', async () => {
    await watchStateless();
    const first = cluster.tree.git('rev-parse', 'HEAD');
    for (const tag of [2, 3, 4]) {
      cluster.tree.commit(stateless(`web:${tag}`));
      cluster.sendWebhook();
      await cluster.step();
    }
    await cluster.rest();
    assert.equal(image(), 'web:4');
    cluster.tree.git('reset', '--quiet', '--hard', first);
    await cluster.push(stateless('web:5'));
    assert.equal(image(), 'web:5');
  });

  itInFull('lets the migration of a push finish before it deploys the next one', async () => {
    const withJob = (tag: number) => ({
      'compose.yaml': `services: {migrate: {image: "app:${tag}", deploy: {mode: replicated-job}}}`,
    });
    cluster.tree.commit(withJob(1));
    await watch();
    cluster.keepsRunning = true;
    for (const [tag, expected] of [
      [2, 'deploying'],
      [3, 'queued'],
    ] as const) {
      cluster.tree.commit(withJob(tag));
      cluster.sendWebhook();
      await eventually(async () => (await cluster.step().then(states))[tag - 1] === expected, expected);
    }
    for (let second = 0; second < 20; second++) await cluster.step();
    assert.equal(image('shop_migrate'), 'app:2');
    cluster.keepsRunning = false;
    await cluster.rest();
    assert.equal(image('shop_migrate'), 'app:3');
  });

  itInFull('reports a server that cannot be reached, backs off, and catches up by itself', async () => {
    await watchStateless();
    cluster.isServerDown = true;
    cluster.tree.commit(stateless('web:2'));
    cluster.requests.length = 0;
    await cluster.rest(8 * 60);
    assert.equal(cluster.requests.length, 3);
    assert.match((await cluster.problems())[0]!.Details, /502/);
    cluster.isServerDown = false;
    await cluster.rest(8 * 60);
    assert.deepEqual([image(), await codes()], ['web:2', []]);
  });

  itInFull('retries a run that cannot reach the server', async () => {
    cluster.tree.commit(stateless('web:1'));
    cluster.isServerDown = true;
    const { code, err } = await cluster.tryShoal(`stack deploy --git ${cluster.url} --watch shop`);
    assert.deepEqual([code, await codes()], [1, ['git-unreachable']]);
    assert.match(err, /stack shop was not deployed: .*502.*Shoal keeps trying/s);
    cluster.isServerDown = false;
    await cluster.rest(20);
    assert.deepEqual([image(), await codes(), await states()], ['web:1', [], ['succeeded']]);
  });

  itInFull('waits for a person before a commit loses data, who accepts only the loss that was shown', async () => {
    cluster.tree.commit({ 'compose.yaml': composeFile('web:1') });
    await watch();
    await cluster.push({ 'compose.yaml': composeFile('web:2', 'other') });
    const [problem] = await cluster.problems();
    assert.deepEqual([image(), problem?.Code], ['web:1', 'git-deployment-blocked']);
    assert.match(problem!.Details, /shop_data/);
    cluster.tree.commit({ 'compose.yaml': composeFile('web:3', 'third') });
    assert.equal((await cluster.tryShoal(argumentsIn(problem!.Command))).code, 1);
    await cluster.shoal(argumentsIn(problem!.Command));
    assert.deepEqual([image(), await codes()], ['web:3', []]);
  });

  itInFull('shows a manual change as drift until a commit touches the stack', async () => {
    await watchStateless();
    await cluster.shoal('service update -d --env-add DEBUG=1 shop_worker');
    assert.match((await cluster.problems())[0]!.Message, /drifted from git: shop_worker changed/);
    await cluster.push(stateless('web:2'));
    assert.deepEqual([cluster.containerOf('shop_worker')!.Env, await codes()], [[], []]);
    await cluster.shoal('stack rollback --to 1 shop');
    await cluster.rest(61);
    const [drift] = await cluster.problems();
    assert.deepEqual([image(), drift?.Code], ['web:1', 'git-drift']);
    await cluster.shoal(argumentsIn(drift!.Command));
    assert.deepEqual([image(), await codes()], ['web:2', []]);
  });

  itInFull('keeps its services if a commit has none', async () => {
    await watchStateless();
    await cluster.push({ 'compose.yaml': 'services: {}' });
    assert.deepEqual([image(), await codes()], ['web:1', ['git-deployment-failed']]);
  });

  itInFull('deploys the revert of a commit whose run was cancelled after its deployment', async () => {
    await watchStateless();
    await cluster.push(stateless('web:2'));
    const source = cluster.store.get('GitSource', 'shop')!;
    const cancelled = withChangedRun(source, 2, { State: 'cancelled', DeploymentID: '' });
    cluster.api.backend.commit({ Operations: [updateIfUnchanged('GitSource', cancelled)] });
    await cluster.push(stateless('web:1'));
    assert.equal(image(), 'web:1');
  });

  itInFull('deploys nothing while it is paused, and the latest commit afterwards', async () => {
    await watchStateless();
    await cluster.shoal('git pause shop');
    await cluster.push(stateless('web:2'));
    const [notice] = await cluster.problems();
    assert.deepEqual([image(), notice?.Code], ['web:1', 'git-paused']);
    await cluster.shoal(argumentsIn(notice!.Command));
    await cluster.rest();
    assert.equal(image(), 'web:2');
  });

  itInFull(
    'is not brought back by a push after it was removed, and keeps its keys until it is disconnected',
    async () => {
      await watchStateless();
      const key = await cluster.shoal('git inspect --format {{.AgeRecipient}} shop');
      const networkRemoved = () => cluster.step().then(() => !cluster.store.byName('Network', 'shop_default'));
      await Promise.all([cluster.shoal('stack rm shop'), eventually(networkRemoved, 'its network is removed')]);
      await cluster.push(stateless('web:2'));
      assert.deepEqual(cluster.services(), []);
      assert.match(await cluster.shoal('git ls'), /removed/);
      await cluster.shoal('git redeploy shop');
      assert.deepEqual([image(), await cluster.shoal('git inspect --format {{.AgeRecipient}} shop')], ['web:2', key]);
      await cluster.shoal('git rm shop');
      assert.deepEqual(
        ['GitSource', 'GitLog', 'AccessToken'].map((kind) => cluster.store.count(kind as 'GitLog')),
        [0, 0, 0],
      );
      assert.equal(image(), 'web:2');
    },
  );

  it('goes to the trash when it is disconnected, and comes back with its keys and rights', async () => {
    cluster.tree.commit(stateless('web:1'));
    await watch('--allow-builds ');
    const state = () => {
      const { Secrets, Settings, WebhookID, TokenID } = cluster.store.get('GitSource', 'shop')!;
      return [Secrets, Settings, WebhookID, cluster.store.get('AccessToken', TokenID)?.Spec];
    };
    const before = state();
    await cluster.shoal('git rm shop');
    const { body, text } = await cluster.api.call('GET', '/shoal/trash');
    assert.deepEqual([body.Entries[0].Kind, body.Entries[0].Name, body.Entries.length], ['git', 'shop', 1]);
    assert.doesNotMatch(text, /PRIVATE KEY|AGE-SECRET/);
    const token = await cluster.api.call('POST', '/shoal/tokens/create', {
      Name: 'ci',
      Role: 'operate',
      Stack: 'shop',
    });
    const headers = { Authorization: `Bearer ${token.body.Token}` };
    assert.equal((await cluster.api.call('POST', '/shoal/trash/shop/restore', undefined, headers)).status, 403);

    await watch();
    const refusal = await cluster.api.call('POST', '/shoal/trash/shop/restore');
    for (const line of commandIn(refusal.body.message).split(' && ')) await cluster.shoal(line.replace('shoal ', ''));
    assert.deepEqual(state(), before);
    await cluster.push(stateless('web:2'));
    assert.equal(image(), 'web:2');
  });

  itInFull('finishes a run under the next leader, without repeating a deployment that was stored', async () => {
    await watchStateless();
    const { backend } = cluster.api;
    for (const [tag, isOver] of [
      ['web:2', () => cluster.store.get('GitSource', 'shop')!.Runs.at(-1)!.Author !== ''],
      [brokenImage, () => image() === brokenImage],
    ] as const) {
      cluster.tree.commit(stateless(tag));
      const count = cluster.store.get('GitSource', 'shop')!.Runs.length;
      let hasFailed = false;
      const unwatch = cluster.store.watch(() => {
        if (hasFailed || cluster.store.get('GitSource', 'shop')!.Runs.length === count || !isOver()) return;
        hasFailed = true;
        for (const isManager of [false, true]) backend.isManager = isManager;
      });
      cluster.sendWebhook();
      await cluster.rest();
      unwatch();
      assert.ok(hasFailed);
    }
    assert.deepEqual(
      [image(), await states(), cluster.store.count('Deployment')],
      ['web:2', ['succeeded', 'succeeded', 'failed'], 3],
    );
  });

  itInFull('keeps five runs with their logs, however many commits do not touch it', async () => {
    await watchStateless();
    for (const tag of [2, 3, 4, 5, 6]) await cluster.push(stateless(`web:${tag}`));
    for (const text of ['a', 'b']) await cluster.push({ 'README.md': text });
    const numbers = (await cluster.runs()).map((run) => run.Number);
    assert.deepEqual(numbers, [3, 4, 5, 6, 8]);
    assert.deepEqual([...new Set(Array.from(cluster.store.list('GitLog'), ({ Run }) => Run))], numbers);
  });
});
