import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterState } from '../../../../src/dashboard/data/cluster-state.js';
import { nodeState } from '../../../../src/manager/dispatcher/reports/node-state.js';
import { systemClock } from '../../../../src/model/async/clock.js';
import { packageRoot } from '../../../../src/model/package-root.js';
import { reason } from '../../../../src/model/reasons/reasons.js';
import { type StatusReport, worstFirst } from '../../../../src/model/status/report.js';
import { ApiFixture } from '../../../helpers/api-fixture.js';
import { type CliEnvironment, cli } from '../../../helpers/cli.js';
import { eventually } from '../../../helpers/eventually.js';
import { startFakeDaemon } from '../../../helpers/fake-daemon.js';
import { ScheduledHarness } from '../../../helpers/manager/scheduled-harness.js';
import { argumentsIn } from '../../../helpers/suggested-commands.js';

/** The real API and the real planner share a store, and time passes for them while a command sleeps. */
describe('what is up, and what needs attention', () => {
  let fixture: ApiFixture;
  let world: ScheduledHarness;
  let pages: AbortController;

  async function start(TaskHistoryRetentionLimit = 5): Promise<void> {
    // The stream of the dashboard comes at once.
    const after = (delay_ms: number, call: () => void) => systemClock.after(delay_ms <= 1_000 ? 5 : delay_ms, call);
    fixture = new ApiFixture({}, { now: () => world.now, monotonic: () => systemClock.monotonic(), after });
    const { backend } = fixture;
    const Labels = { 'shoal.log-rotation': 'on', 'shoal.image-expiry': 'all' }; // else the status has a note
    world = new ScheduledHarness(1, { Labels, Orchestration: { TaskHistoryRetentionLimit } }, backend.proposer);
    world.commit([
      { Action: 'update', Cluster: { ...world.store.cluster(), DefaultAddrPool: ['10.0.0.0/8'], SubnetSize: 24 } },
    ]);
    world.addNodes(2);
    world.taskOutcome = ({ Spec }) => {
      const [name] = Spec?.ContainerSpec?.Image.split(':') ?? [];
      return name === 'bad' ? 'failed' : name === 'once' ? 'complete' : 'running';
    };
    backend.raftMembers.set('node1', { leader: true, reachable: true, address: '' });
    Object.assign(backend, { state: 'active', isManager: true });
    pages = new AbortController();
    await fixture.addEmptyEngine();
    for (const node of ['node1', 'node2']) backend.engines.set(node, backend.engines.get('')!);
    await fixture.start();
  }
  afterEach(async () => {
    pages.abort();
    await fixture.stop();
  });

  const shoal = (words: readonly string[], more: CliEnvironment = {}) =>
    cli({ host: `unix://${fixture.socket}` }, words, { onSleep: (delay_ms) => world.pass(delay_ms), ...more });
  const deploy = (service: string, stack = 's', ...flags: string[]) =>
    shoal(['stack', 'deploy', '-q', ...flags, '--resolve-image=never', '-c', '-', stack], {
      input: `services: {web: {${service}}}`,
    });

  /** What a page of the dashboard knows, from now on. */
  function openDashboard(): ClusterState {
    const state = new ClusterState();
    const { signal } = pages;
    void (async () => {
      let rest = '';
      for await (const text of fixture.stream('/shoal/live', signal)) {
        const lines = (rest + text).split('\n');
        rest = lines.pop()!;
        for (const line of lines) if (line !== '') state.apply(JSON.parse(line));
      }
    })().catch((thrown: unknown) => assert.ok(signal.aborted, String(thrown)));
    return state;
  }

  /** Holds the dashboard and the metrics against `shoal status`. Returns the state of the one service, and the codes of all problems. */
  async function agreedStatus(dashboard: ClusterState): Promise<string[]> {
    const { code, out } = await shoal(['status', '--format', 'json']);
    const report: StatusReport = JSON.parse(out);
    const {
      Problems,
      Services: [{ State, IsUp } = assert.fail()],
    } = report;
    assert.equal(code, Problems.length === 0 ? 0 : 1);
    const shown = () =>
      JSON.stringify({
        Summary: dashboard.summary,
        Problems: dashboard.list('problems').toSorted(worstFirst),
        Services: dashboard
          .list('services')
          .map(({ health: { ID, Name, State, IsUp, Ready, Desired } }) => ({ ID, Name, State, IsUp, Ready, Desired })),
      });
    await eventually(() => shown() === out.trim(), `the dashboard shows ${out}`);
    const { text } = await fixture.call('GET', '/shoal/metrics');
    assert.match(text, new RegExp(`^shoal_service_up.service="s_web". ${Number(IsUp)}$`, 'm'));
    const codes = Problems.map(({ Code }) => Code);
    assert.deepEqual(
      Array.from(text.matchAll(/^shoal_problems.code="([^"]+)"/gm), ([, one]) => one),
      codes,
    );
    const rules = readFileSync(join(packageRoot(), 'deploy/monitoring/alerts.yml'), 'utf8');
    for (const one of codes) assert.ok(rules.includes(one), `an alert rule knows ${one}`);
    return [State, ...codes];
  }

  const quickly = 'update_config: {monitor: 1s}';
  const never = 'restart_policy: {condition: none}';
  const cronjob = `replicas: 0, ${never}, labels: [swarm.cronjob.enable=true, "swarm.cronjob.schedule=0 * * * * *"]`;
  const idle = 'replicas: 0, labels: [shoal.scale.min=0, shoal.scale.max=1]';
  const routed = 'deploy: {labels: [shoal.http.host=a.test, shoal.http.port=80]}';
  const scheduled = 'labels: ["shoal.schedule=* * * * *"]';
  for (const [what, service, outcome, expected] of [
    ['runs', `image: web, deploy: {replicas: 3, ${quickly}}`, /^0 $/, ['running']],
    ['runs on each node', `image: web, deploy: {mode: global, ${quickly}}`, /^0 $/, ['running']],
    ['is scaled to 0', `image: web, deploy: {replicas: 0, ${quickly}}`, /^0 $/, ['stopped']],
    ['is idle', `image: web, ports: ["80:80"], deploy: {${idle}, ${quickly}}`, /^0 $/, ['idle']],
    ['has run to its end', `image: once, deploy: {${never}, ${quickly}}`, /^0 $/, ['complete']],
    ['states no restart, and exits with 0', 'image: once', /^0 $/, ['complete']],
    [
      'has "restart" beside a restart policy',
      'image: once, restart: "no", deploy: {restart_policy: {delay: 1s}}',
      /^0 $/,
      ['complete'],
    ],
    [
      'has a route, and exits with 0',
      `image: once, ${routed}`,
      /^1 Stack s: s_web: .* exited with code 0.*"restart: always"/,
      ['failed', 'no-http-proxy', 'service-failed'],
    ],
    ['is a job that has completed', 'image: once, deploy: {mode: replicated-job}', /^0 $/, ['complete']],
    ['is between good runs', `image: once, deploy: {${scheduled}}`, /^0 $/, ['scheduled']],
    ['is between good runs of swarm-cronjob', `image: once, deploy: {${cronjob}, ${quickly}}`, /^0 $/, ['scheduled']],
    ['is between failed runs', `image: bad, deploy: {${scheduled}, ${never}}`, /^0 $/, ['scheduled', 'run-failed']],
    [
      'keeps failing',
      'image: bad, deploy: {restart_policy: {delay: 1s}}',
      /^1 Stack s: s_web.1 failed/,
      ['failing', 'tasks-failing'],
    ],
    [
      'is not restarted',
      `image: bad, deploy: {${never}}`,
      /^1 Stack s: s_web: .* is not restarted/,
      ['failed', 'service-failed'],
    ],
    [
      'is not restarted on any node',
      `image: bad, deploy: {mode: global, ${never}}`,
      /^1 Stack s: s_web: .* is not restarted/,
      ['failed', 'service-failed'],
    ],
    [
      'fits no node',
      'image: web, deploy: {placement: {constraints: [node.id==x]}}',
      /^1 Stack s: No node can run s_web/,
      ['waiting', 'tasks-waiting'],
    ],
  ] as const) {
    it(`is the same for a deployment, shoal status, the dashboard and the metrics when a service ${what}`, async () => {
      await start();
      const dashboard = openDashboard();
      const { code, err } = await deploy(service);
      assert.match(`${code} ${err.replace(/^(?:note|warning):.*\n/gim, '')}`, outcome);
      world.pass(150_000);
      assert.deepEqual(await agreedStatus(dashboard), expected);
    });
  }

  for (const order of ['stop-first', 'start-first']) {
    it(`is complete after a ${order} update of a project whose new version exits with 0`, async () => {
      await start();
      const dashboard = openDashboard();
      const settings = `deploy: {replicas: 2, update_config: {order: ${order}}}`;
      await deploy(`image: web, ${settings}`);
      const { code, err } = await deploy(`image: once, ${settings}`);
      assert.equal(code, 0, err);
      world.pass(150_000);
      assert.deepEqual(await agreedStatus(dashboard), ['complete']);
      const states = Array.from(world.store.list('Task'), ({ Status }) => Status?.State);
      assert.deepEqual(states.sort(), ['complete', 'complete', 'shutdown', 'shutdown']);
    });
  }

  it('is running again once a routed service that has exited with 0 gets "restart: always"', async () => {
    await start();
    const dashboard = openDashboard();
    await deploy(`image: once, ${routed}`);
    world.taskOutcome = () => 'running';
    const { code, err } = await deploy(`image: once, restart: always, ${routed}`);
    assert.equal(code, 0, err);
    assert.deepEqual(await agreedStatus(dashboard), ['running', 'no-http-proxy']);
  });

  it('tells a waiting deployment how to extend the listen timeout a minute ahead, which keeps the task', async () => {
    await start();
    await deploy('image: web');
    const report = world.report.bind(world);
    const awaited = { Reasons: [reason('checks-awaited', { checks: 'health' })] };
    world.report = (task, state) => {
      if (state !== 'running') report(task, state);
      else if (task.Status?.State !== 'starting') report(task, 'starting', awaited);
    };
    await deploy('image: slow', 's', '--detach');
    const hint = async () => /\$ shoal (service update .*--listen-timeout.*)/.exec((await shoal(['status'])).out)?.[1];
    const tasks = () => Array.from(world.store.list('Task'), ({ ID, DesiredState }) => `${ID} ${DesiredState}`);
    world.pass(230_000);
    assert.equal(await hint(), undefined);
    world.pass(20_000);
    const before = tasks();
    assert.match((await fixture.call('GET', '/shoal/rollouts?service=s_web')).text, /--listen-timeout 15m s_web/);
    assert.equal((await shoal((await hint())!.split(' '))).code, 0);
    world.pass(100_000);
    assert.deepEqual([await hint(), tasks()], [undefined, before]);
    const [service] = world.store.list('Service');
    assert.deepEqual([service!.OpenRelease?.Step, service!.UpdateStatus?.State], ['applied', 'updating']);
  });

  it('is printed once by a deployment, however often the tasks fail', async () => {
    await start();
    const report = world.report.bind(world);
    world.report = (task, state) => report(task, state, state === 'failed' ? { Output: { Log: ['no database'] } } : {});
    const input = 'services: {web: {image: bad, deploy: {restart_policy: {delay: 1s}}}}';
    for (const [stack, ...flags] of [['s'], ['q', '--quiet']]) {
      const { code, err } = await shoal(['stack', 'deploy', ...flags, '--resolve-image=never', '-c', '-', stack!], {
        input,
      });
      assert.deepEqual([code, err.match(/Last lines.*\n.*/g)], [1, [`Last lines of ${stack}_web.1:\n  | no database`]]);
    }
    const { body } = await fixture.call('POST', '/shoal/tokens/create', { Name: 'ci', Role: 'view', Stack: 's' });
    const { text } = await fixture.call('GET', '/shoal/status', undefined, { Authorization: `Bearer ${body.Token}` });
    assert.deepEqual(text.match(/Last lines of \w+/g), ['Last lines of s_web'], 'a token sees the lines of its stacks');
  });

  it('is the same for them through a failed update, its rollback, and the loss of a node', async () => {
    await start();
    const dashboard = openDashboard();
    await deploy(`image: web, deploy: {replicas: 2, ${quickly}}`);
    const update = await shoal(
      'service update -q --update-failure-action pause --no-resolve-image --image bad s_web'.split(' '),
    );
    assert.match(`${update.code} ${update.err}`, /^1 service update failed: s_web/);
    world.pass(10_000);
    assert.deepEqual(await agreedStatus(dashboard), ['running', 'update-paused']);
    assert.equal((await shoal(['service', 'rollback', '-q', 's_web'])).code, 0);
    assert.deepEqual(await agreedStatus(dashboard), ['running']);
    world.setNodeState('node2', 'down');
    assert.deepEqual(await agreedStatus(dashboard), ['starting', 'node-down']);
    assert.equal((await shoal(['service', 'scale', 's_web=3'])).code, 0);
    assert.deepEqual(await agreedStatus(dashboard), ['running', 'node-down']);
  });

  it('says why a task waits for its node, and why a node that flaps is avoided', async () => {
    await start();
    await deploy(`image: web, deploy: {mode: global, ${quickly}}`);
    world.setNodeState('node2', 'down');
    world.settleNow();
    assert.match((await shoal(['service', 'ps', '--no-trunc', 's_web'])).out, /its node is down; the task is kept if/);
    assert.match((await shoal(['service', 'ls'])).out, / 1\/1 /);
    for (const state of ['ready', 'down', 'ready', 'down', 'ready'] as const) world.setNodeState('node2', state);
    assert.match((await shoal(['node', 'inspect', '--pretty', 'node2'])).out, /it was down 3 times in a row/);
    assert.match((await shoal(['status'])).out, /node2 goes down repeatedly/);
  });

  it('names the disk of a node that cannot write, also while that flaps', async () => {
    await start();
    for (const state of ['down', 'ready', 'down', 'ready', 'down', 'ready'] as const)
      world.setNodeState('node2', state);
    for (const [Lacks, listed, problem] of [
      ['space', /Ready \(low on disk\)/, /node2 is low on disk, and gets no new tasks/],
      ['read-only', /Ready \(read-only disk\)/, /node2 has a read-only disk, and gets no new tasks/],
    ] as const) {
      const Status = { ...world.node('node2').Status, ...nodeState('', [{ Use: 'engine', Directory: '/d', Lacks }]) };
      world.commit([{ Action: 'observe', Node: { ID: 'node2', Status } }]);
      assert.match((await shoal(['node', 'ls'])).out, listed);
      assert.match((await shoal(['status'])).out, problem);
      assert.match((await shoal(['node', 'inspect', '--pretty', 'node2'])).out, /\(\/d\) is .*; it was down 3 times/);
    }
  });

  it('is an error from a reboot until the tasks run again', async () => {
    await start();
    const dashboard = openDashboard();
    await deploy(`image: web, deploy: {${quickly}}`);
    world.unresponsiveNodes.add('node1').add('node2');
    world.report(world.running('s_web')[0]!, 'shutdown', { Reasons: [reason('interrupted', { cause: 'engine' })] });
    world.planAll();
    assert.deepEqual(await agreedStatus(dashboard), ['starting', 'services-interrupted']);
    const { out } = await shoal(['status']);
    assert.match(out, /error: s_web has no running task/);
    assert.match((await shoal(argumentsIn(out))).out, /s_web\.1/);
    world.unresponsiveNodes.clear();
    world.settle();
    assert.deepEqual(await agreedStatus(dashboard), ['running']);
  });

  it('is an error if no task of a service gets a node, and a warning if only some do not', async () => {
    await start();
    await deploy(`image: web, deploy: {replicas: 3, placement: {max_replicas_per_node: 1}, ${quickly}}`, 's', '-d');
    world.settle();
    assert.match((await shoal(['status'])).out, /warning: 1 task of s_web cannot be scheduled/);
    for (const node of ['node1', 'node2']) await shoal(['node', 'update', '--availability', 'drain', node]);
    world.settle();
    assert.match((await shoal(['status'])).out, /error: 3 tasks of s_web cannot be scheduled/);
  });

  it('waits for nodes to report after a restart, and gives no all-clear without them', async () => {
    await start();
    let [calls, reportsAt] = [0, 3];
    fixture.backend.manager()!.unconfirmedNodeIDs = () => (++calls < reportsAt ? ['node2'] : []);
    assert.match((await shoal(['status'])).out, /Nothing needs your attention/);
    reportsAt = Number.POSITIVE_INFINITY;
    const { code, out } = await shoal(['status']);
    assert.match(out, /warning: The state of the tasks on node2 is unknown/);
    assert.equal(code, 1);
  });

  it("lets the owner's removals and scaling use the reserve of a full disk, but no dry run and no stack's token", async () => {
    await start();
    let openings = 0;
    fixture.backend.manager()!.openReserve = async () => void openings++;
    await deploy(`image: web, deploy: {${quickly}}`);
    const { body } = await fixture.call('POST', '/shoal/tokens/create', { Name: 'ci', Role: 'operate', Stack: 'x' });
    await fixture.call('DELETE', '/services/s_web', undefined, { Authorization: `Bearer ${body.Token}` });
    await fixture.call('DELETE', '/services/s_web?dryRun=true');
    assert.equal(openings, 0);
    assert.equal((await shoal(['service', 'scale', '--detach', 's_web=0'])).code, 0);
    assert.equal((await shoal(['stack', 'stop', '--detach', 's'])).code, 0);
    await fixture.call('DELETE', '/services/s_web');
    assert.equal(openings, 3);
  });

  it('tells administrators two weeks ahead that a token expires, until they have replaced it', async () => {
    await start();
    const create = async (line: string) => {
      const [Name, days] = line.split(' ');
      const ExpiresAt = new Date(world.now + Number(days) * 86_400_000).toISOString();
      return (await fixture.call('POST', '/shoal/tokens/create', { Name, Role: 'operate', Stack: 'shop-*', ExpiresAt }))
        .body;
    };
    const [{ Token }] = [await create('ci 30'), await create('brief 14')];
    for (const days of [1, 14.9]) {
      world.advanceClock(days * 86_400_000);
      assert.equal((await shoal(['status'])).code, 0);
    }
    world.advanceClock(86_400_000);
    const { out } = await shoal(['status']);
    assert.match(out, /warning: The access token ci expires in 13 days/);
    const { body } = await fixture.call('GET', '/shoal/status', undefined, { Authorization: `Bearer ${Token}` });
    assert.deepEqual(body.Problems, []);
    for (const verb of ['create', 'rm']) {
      const { code, err } = await shoal(argumentsIn(out, `token ${verb}`), { start_ms: world.now });
      assert.equal(code, 0, err);
    }
    const [successor] = [...world.store.list('AccessToken')].filter(({ Spec }) => Spec!.Name.startsWith('ci'));
    assert.deepEqual([successor?.Spec?.Role, successor?.Spec?.Stack], ['operate', 'shop-*']);
    assert.equal((await shoal(['status'])).code, 0);
  });

  it('changes on the dashboard by time alone', async () => {
    await start();
    const dashboard = openDashboard();
    world.unresponsiveNodes.add('node1').add('node2');
    world.create('s_web', 1);
    world.planAll();
    assert.deepEqual(await agreedStatus(dashboard), ['starting']);
    world.advanceClock(10 * 60_000);
    assert.deepEqual(await agreedStatus(dashboard), ['waiting', 'replicas-missing']);
  });

  it('is known of a task that keeps failing where the cluster keeps no history', async () => {
    await start(0);
    const { code, err } = await deploy('image: bad, deploy: {restart_policy: {delay: 1s}}');
    assert.equal(code, 1);
    assert.match(err, /^Stack s: s_web: a task keeps failing, .* --task-history-limit 5\n/);
    assert.deepEqual(await agreedStatus(openDashboard()), ['failing', 'tasks-failing']);
  });

  it('does not read as an outage while stack deploy updates tasks that still serve', async () => {
    await start();
    const settings = 'deploy: {replicas: 2, update_config: {monitor: 1s, order: start-first}}';
    const deployVersion = (tag: number) =>
      shoal('stack deploy --resolve-image=never -c - s'.split(' '), {
        input: `services: {web: {image: "web:${tag}", ${settings}}}`,
      });
    assert.match((await deployVersion(1)).out, /^s_web: 0 out of 2 tasks$/m);
    const { out } = await deployVersion(2);
    assert.match(out, /^s_web: 0 out of 2 tasks updated, 2 outdated tasks still running$/m);
    assert.match(out, /^s_web: 2 out of 2 tasks$/m);
  });

  describe('by shoal status', () => {
    beforeEach(async () => {
      await start();
      await deploy(`image: web, deploy: {${quickly}}`, 'shop');
    });
    const breakOther = () => deploy(`image: bad, deploy: {${never}}`, 'other');

    it('is printed with the remedies, or by a template, and decides the exit code', async () => {
      const summary = (services: string, stacks: number) =>
        `Nodes:     2 of 2 accept tasks\nServices:  ${services}\nTasks:     1 running\nStacks:    ${stacks}\n\n`;
      assert.deepEqual(await shoal(['status']), {
        code: 0,
        out: `${summary('1 of 1 are up', 1)}Nothing needs your attention\n`,
        err: '',
      });
      await breakOther();
      assert.deepEqual(await shoal(['status']), {
        code: 1,
        out: `${summary('1 of 2 are up; not up: other_web (failed)', 2)}error: other_web has failed
  its state is failed; task other_web.1 is not restarted: the restart condition is none
  Fix the cause, and start it again:
  $ shoal service update --force other_web
  $ shoal service logs --raw --tail 100 ${world.tasks('other_web')[0]?.ID}\n`,
        err: '1 problem needs your attention\n',
      });
      const { code, out } = await shoal(['status', '-f', '{{range .Problems}}{{.Code}} {{.Facts.service}}{{end}}']);
      assert.deepEqual([code, out], [1, 'service-failed other_web\n']);
    });

    it('is of its own stacks for a token that is limited to them', async () => {
      await breakOther();
      const { body } = await fixture.call('POST', '/shoal/tokens/create', { Name: 'ci', Role: 'view', Stack: 'shop' });
      const get = (path: string) => fixture.call('GET', path, undefined, { Authorization: `Bearer ${body.Token}` });
      const { text, body: report } = await get('/shoal/status');
      assert.deepEqual([report.Problems, /shop_web/.test(text), /other/.test(text)], [[], true, false]);
      const rollouts = (query: string) => get(`/shoal/rollouts?${query}`);
      assert.deepEqual((await rollouts('stack=other')).body, []);
      assert.equal((await rollouts('service=other_web')).status, 404);
      assert.equal((await rollouts('')).status, 400);
      assert.equal((await rollouts('stack=shop')).body[0].IsReached, true);
    });

    it('is what the manager last knew when there is no leader', async () => {
      fixture.backend.hasLeader = false;
      const { code, out } = await shoal(['status']);
      assert.equal(code, 1);
      assert.match(out, /^Last known state.*1 of 1 are up.*error: The managers have no leader.*may be outdated/s);
    });

    it('fails with the reason on a worker, and with a daemon that is locked, not Shoal, or gone', async () => {
      const said = async (host = `unix://${fixture.socket}`) => {
        const { code, out, err } = await cli({ host }, ['status']);
        assert.deepEqual([code, out], [1, '']);
        return err;
      };
      fixture.backend.isManager = false;
      assert.match(await said(), /run this command on a manager/);
      fixture.backend.state = 'locked';
      assert.match(await said(), /needs to be unlocked/);
      const other = await startFakeDaemon();
      assert.match(await said(other.host).finally(() => other.close()), /does not support this command/);
      assert.match(await said(other.host), /Cannot connect/);
    });
  });
});
