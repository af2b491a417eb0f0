import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../../../src/lab/run.js';
import type { EventPage } from '../../../../src/model/events/cluster-event.js';
import { Store } from '../../../../src/store/store.js';
import { smallSpec } from '../../../helpers/api-fixture.js';
import { cli } from '../../../helpers/cli.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';
import { eventually } from '../../../helpers/eventually.js';

describe('who changed what', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  /** A `~` is a space within a word. */
  const shoal = (line: string, env = {}) => {
    const { folder } = cluster.api;
    const words = line.split(' ').map((word) => word.replaceAll('~', ' '));
    return cli(cluster, words, { folder, env: { USER: 'root', SUDO_USER: 'ada', DOCKER_CONFIG: folder, ...env } });
  };
  const lines = async (line: string, env = {}) => {
    const { code, out, err } = await shoal(line, env);
    assert.equal(code, 0, err);
    cluster.settle();
    return out
      .split('\n')
      .filter(Boolean)
      .map((one) =>
        one
          .trim()
          .replace(/^20\S+Z +/, '')
          .replace(/ {2,}/g, '|'),
      );
  };
  const deploy = (text: string, flags = '-d', env = {}) => lines(`${cluster.deployment(text)} ${flags}`, env);
  const web = (tag: number) => `services: {web: {image: "web:${tag}"}}`;
  const tokenHeaders = async (Name: string, Role: string, Stack = '') => {
    const { body } = await cluster.api.call('POST', '/shoal/tokens/create', { Name, Role, Stack });
    return { Authorization: `Bearer ${body.Token}` };
  };

  it('is listed with the person behind sudo, the message of that change only, and no values of variables', async () => {
    await lines('service create -d -m première\nfois --name web web:1');
    await lines('service update -d --image web:2 --env-add KEY=hunter2 web');
    await lines('service update -d --rollback -m undo web');
    await lines('service scale -d -m sale web=3');
    await lines('service rm -m done web');
    await lines('node update --availability drain -m kernel node2');
    await lines('swarm update --task-history-limit 2');
    await lines('swarm join-token --rotate worker');
    await lines('token create --role view ci');
    assert.deepEqual(await lines('events --user ada'), [
      'TIME|BY|ACTION|TYPE|NAME|DETAILS',
      'ada@node1|create|service|web|"première fois"',
      'ada@node1|update|service|web|image web:1 -> web:2, changed Env',
      'ada@node1|update|service|web|image web:2 -> web:1, rollback started, changed Env, "undo"',
      'ada@node1|update|service|web|replicas 1 -> 3, "sale"',
      'ada@node1|remove|service|web|"done"',
      'ada@node1|update|node|node2|availability active -> drain, "kernel"',
      'ada@node1|update|cluster|default|changed Orchestration',
      'ada@node1|update|cluster|default|changed JoinTokens',
      'ada@node1|create|token|ci',
    ]);
    assert.doesNotMatch(JSON.stringify(cluster.api.backend.events.list()), /hunter2|SWMTKN/);
    assert.ok((await lines('events --service web')).includes('automatic|update|service|web|update completed'));
  });

  it('is filtered by service, stack, node, person, type and time', async () => {
    await deploy(web(1));
    await lines('service create -d --name shop_web2 web:1', { SHOAL_USER: 'bob' });
    await lines('node update --availability pause node3');
    const names = async (flags: string) => [...new Set(await lines(`events --format {{.Name}} ${flags}`))].join();
    assert.equal(await names('--service shop_web'), 'shop_web');
    assert.equal(
      (await shoal('events --service web')).err,
      'Warning: There is no service web. Did you mean shop_web?\n',
    );
    assert.equal((await shoal('events --service shop_web --user nobody')).err, '');
    assert.equal(await names('--stack shop'), 'shop_default,shop_web,shop');
    assert.equal(await names('--node node2 --node third'), 'node2,node3');
    assert.equal(await names('--user ada --type node'), 'node3');
    const { Time, By } = JSON.parse((await lines('events --user bob --format json'))[0]!);
    assert.equal(By, 'bob@node1');
    assert.equal(await names(`--since ${Time} --until ${Time}`), 'shop_web2');
    for (let count = 0; count < 60; count++)
      cluster.api.backend.commit({
        Operations: [{ Action: 'create', Secret: { ID: `s${count}`, Spec: { Name: `s${count}` } } }],
      });
    assert.match((await shoal('events --type secret')).err, /^10 older events not shown: add --tail all/);
    assert.equal((await lines('events --type secret --tail all')).length, 61);
    assert.equal(await names('-n 1'), 's59');
  });

  it('names the verified token beside a claimed person, and shows a stack token only its own', async () => {
    await deploy(web(1), '-d -m release');
    const headers = { ...(await tokenHeaders('ci', 'operate')), 'Shoal-User': 'ada' };
    await cluster.api.call('POST', '/services/create', smallSpec('other'), headers);
    assert.deepEqual(await lines('events --user ci --format {{.By}}'), ['token ci (ada)']);
    await lines('swarm update --task-history-limit 2');
    await lines('service rm other shop_web');
    const seenBy = async (stack: string) => {
      const { body } = await cluster.api.call(
        'GET',
        '/shoal/events',
        undefined,
        await tokenHeaders(`view${stack}`, 'view', stack),
      );
      const events = (body as EventPage).Events.filter(({ Type }) => Type !== 'node');
      return [...new Set(events.map(({ Actor }) => Actor.Attributes.name))].filter((name) => name !== 'ingress').join();
    };
    assert.equal(await seenBy('shop'), 'shop_default,shop_web,shop');
    assert.equal(await seenBy('blog'), '');
    assert.equal(await seenBy(''), 'shop_default,shop_web,shop,other,default');
  });

  it('is followed under one header, with a warning without a leader, until the manager stops', async () => {
    await lines('service create -d --name one web:1');
    let printed = '';
    const following = cli(cluster, ['events', '-f', '--user', 'ada'], { onOutput: (text) => (printed += text) });
    await eventually(() => printed.includes('one'));
    await lines('service rm one');
    await eventually(() => printed.includes('remove'));
    cluster.api.backend.hasLeader = false;
    await cluster.clock.advance(11_000);
    cluster.api.backend.isManager = false;
    await cluster.clock.advance(6_000);
    const { code, out, err } = await following;
    assert.deepEqual([code, out.trim().split('\n').length], [1, 3]);
    assert.match(err, /^Warning: .*no contact with a leader.*\nthe connection .* has ended\n$/);
  });

  it('comes with a warning where events may be missing', async () => {
    const { store, api } = cluster;
    assert.equal((await shoal('events')).err, '');
    await store.restore(store.index, Store.copyOf(store).snapshot());
    await lines('service create -d --name web web:1');
    assert.match((await shoal('events')).err, /^Warning: Events up to 2030\S+ may be missing.\n$/);
    assert.equal((await shoal('events --since 2031-01-01')).err, '');
    Object.assign(api.backend.manager()!, { diskProblem: 'full' });
    assert.match((await shoal('events')).err, /cannot write to its disk/);
  });

  it('has the git commit of the compose file, marked if it differs from what was deployed', async () => {
    const git = (line: string) =>
      run('git', ['-C', cluster.api.folder, '-c', 'user.name=a', '-c', 'user.email=a@a.test', ...line.split(' ')]);
    const env = { PATH: process.env.PATH, GIT_DIR: join(cluster.api.folder, 'of-a-hook') };
    await deploy(web(1), '-d', env);
    await git('init -q');
    await git('commit --allow-empty -qm empty');
    const empty = (await git('rev-parse HEAD')).trim();
    await deploy(web(2), '-d', env);
    cluster.deployment(web(3));
    await git('add compose.yml');
    await git('commit -qm three');
    const commit = (await git('rev-parse HEAD')).trim();
    await deploy(web(3), '-d -m new~cart', env);
    await deploy(web(4), '-d', env);
    await deploy(web(5), '-d', { PATH: cluster.api.folder });
    await lines('stack rollback -d -m oops --to 3 shop');
    assert.deepEqual(await cluster.history('{{.Commit}}:{{.Message}}'), [
      ':',
      `${empty}-dirty:`,
      `${commit}:new cart`,
      `${commit}-dirty:`,
      ':',
      ':oops',
    ]);
    const short = commit.slice(0, 8);
    assert.ok((await lines('stack history shop'))[3]!.endsWith(`|succeeded|${short}|new cart`));
    assert.deepEqual((await lines('events --type stack')).slice(5, 7), [
      `ada@node1|deploy|stack|shop|deployment 3, commit ${short}, "new cart"`,
      'automatic|outcome|stack|shop|deployment 3, state succeeded',
    ]);
  });

  it('is compared between two deployments without secrets, for admins and viewers alike', async () => {
    for (const n of [1, 2]) {
      writeFileSync(join(cluster.api.folder, 'key'), `hunter${n}`);
      const environment = `{MODE: m${n}, DB_PASSWORD: hunter${n}, URL: "pg://u:hunter${n}@db"}`;
      await deploy(
        `services: {web: {image: "web:${n}", secrets: [key], command: [--password, hunter${n}], environment: ${environment}}, extra${n}: {image: x}}\nsecrets: {key: {file: key}}`,
        '-d --prune',
      );
    }
    const text = (await lines('stack diff --from 1 shop')).join('\n');
    for (const part of [
      '~ secret shop_key',
      '- service shop_extra1',
      '+ service shop_extra2',
      '"web:1" -> "web:2"',
      '"MODE=m1" -> "MODE=m2"',
      'DB_PASSWORD=****',
      'Args: "earlier secret"',
    ])
      assert.ok(text.includes(part), `${part} in ${text}`);
    assert.deepEqual(await lines('stack diff --from 1 --to 1 --format json shop'), ['[]']);
    assert.match((await shoal('stack diff --from 7 shop')).err, /has no deployment 7, only 1, 2/);
    const get = (headers = {}) => cluster.api.call('GET', '/shoal/stacks/shop/history/diff?from=1', undefined, headers);
    assert.doesNotMatch((await get()).text, /hunter/);
    assert.equal((await get(await tokenHeaders('own', 'view', 'shop'))).text, (await get()).text);
    assert.equal((await get(await tokenHeaders('other', 'operate', 'blog'))).status, 404);
  });

  it('refuses wrong flags', async () => {
    for (const [line, says] of [
      ['events --until yesterday', /invalid value for "until"/],
      ['events --since 1h --until 2h', /not be earlier than since/],
      ['events -f --until 1h', /cannot be combined/],
      ['events -n few', /must be a number/],
      ['events --type task', /use service, node/],
      [`service rm -m ${'x'.repeat(501)} web`, /at most 500 characters/],
      ['service rm -m \x1b[2J web', /one line/],
      ['service create -d -m 512m web:1', /use --limit-memory 512m/],
      ['service update -d -m 1.5G web', /use --limit-memory 1.5G/],
      ['stack diff --to 2 shop', /needs --from/],
      ['stack diff --from 1 -c x shop', /--compose-file/],
    ] as const)
      assert.match((await shoal(line)).err, says);
  });
});
