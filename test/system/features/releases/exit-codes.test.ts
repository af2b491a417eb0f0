import assert from 'node:assert/strict';
import { reason } from '../../../../src/model/reasons/reasons.js';
import { ReleasingCluster } from '../../../helpers/deployments/releasing-cluster.js';

const routed = 'deploy: {labels: {shoal.http.host: shop.test, shoal.http.port: "80"}}';
const huge = 'mem_reservation: 512G';

describe('a command that waits for a release', () => {
  let cluster: ReleasingCluster;
  beforeEach(async () => {
    cluster = await new ReleasingCluster(1).start();
  });
  afterEach(() => cluster.api.stop());

  const service = (name: string, tag: string, more = '') => `${name}: {image: "${cluster.push(tag)}", ${more}}`;
  const file = (...services: string[]) => cluster.deployment(`services: {${services.join(', ')}}`);
  const deploy = (...services: string[]) => cluster.change(`${file(...services)} -d`);
  const runningOf = (build: string) =>
    [...cluster.store.list('Task')].find(
      ({ Spec, Status }) => Status?.State === 'running' && cluster.buildOf({ TaskTemplate: Spec }) === build,
    );

  it('fails with the cause of a rollback, and says what runs', async () => {
    await deploy(service('web', '1', routed));
    for (const line of [file(service('web', 'bad', routed)), `service update --image ${cluster.push('bad')} shop_web`])
      assert.match(
        await cluster.exits(1, line),
        /rolled back: shop_web.1 of .*:bad .*\nshop_web now runs 1 task of the previous version \(.*:1\)/,
      );
  });

  it('prints the cause of a rollback once', async () => {
    await deploy(service('web', '1', routed));
    for (const line of [
      file(service('web', 'bad', routed)),
      `service update --image ${cluster.push('bad')} shop_web`,
    ]) {
      const text = await cluster.exits(1, line);
      assert.equal(text.match(/shop_web.1 of .*:bad/g)!.length, 1, text);
    }
  });

  const closed = (...Sockets: string[]) => ({ Closed: [80], Sockets });
  /** `listeningAt`: what nodes report, by the seconds since the command began. */
  async function waitWith(line: string, listeningAt: (seconds: number) => object): Promise<string> {
    const began_ms = cluster.clock.now();
    const { code, err } = await cluster.wait(line, () => {
      cluster.report({ State: 'running', Listening: listeningAt((cluster.clock.now() - began_ms) / 1000) });
      cluster.clock.skip(10_000);
    });
    return `${code} ${err}`;
  }

  for (const [socket, seconds] of [
    ['127.0.0.1:80', 120],
    ['0.0.0.0:3000', 360],
  ] as const) {
    it(`fails if a first version or its next attempt listens on ${socket} instead of its routed port`, async () => {
      for (const line of [file(service('web', '1', routed)), 'service update --env-add A=1 shop_web'])
        assert.match(
          await waitWith(line, (at) => (at < seconds ? closed(socket) : { Ports: [80] })),
          new RegExp(`^1 .*shop_web.1 listens on ${socket}, but the route points to port 80`, 's'),
        );
    });
  }

  const exit = { State: 'failed', Err: 'task: non-zero exit (1)', Reasons: [reason('exited', { exitCode: '1' })] };
  const deaf = { Listening: { Awaited: [80], Closed: [80], WaitedMilliseconds: 300_000 } };
  const ordered = (order: string) => routed.replace('{labels', `{update_config: {order: ${order}}, labels`);
  for (const [what, status, settings, isAdvised] of [
    ['exits beside its old task', exit, routed, true],
    ['never listens beside its old task', deaf, routed, true],
    ['exits after its old task has stopped', exit, ordered('stop-first'), false],
    ['exits with the order that its file states', exit, ordered('start-first'), false],
  ] as const) {
    it(`${isAdvised ? 'names' : 'does not name'} stop-first if a routed program ${what}`, async () => {
      const listening = { Listening: { Ports: [80] } };
      cluster.statusAtStart = ({ Spec }) => (cluster.buildOf({ TaskTemplate: Spec }) === '2' ? status : listening);
      await deploy(service('web', '1', settings));
      const { code, err } = await cluster.wait(file(service('web', '2', settings)));
      assert.deepEqual([code, cluster.build], [1, '1'], err);
      for (const text of [err, (await cluster.shoal('status')).out])
        assert.equal(/set\s+"order:\s+stop-first"/.test(text), isAdvised, text);
    });
  }

  it('waits for a first version that starts slowly', async () => {
    const slow = (at: number) => (at < 270 ? closed('0.0.0.0:9090') : { Ports: [80] });
    assert.match(
      await waitWith(file(service('web', '1', routed)), slow),
      /^0 warning: shop_web.1 is not ready yet, and its listen timeout ends within a minute\n( {2}.*\n)+$/,
    );
  });

  it('does not wait for a port that is only published', async () => {
    assert.match(await waitWith(file(service('ftp', '1', 'ports: ["81:80"]')), () => closed()), /^0 /);
  });

  it('fails if a first version responds only with 500', async () => {
    const text = await waitWith(file(service('web', '1', routed)), (at) => ({
      Ports: [80],
      Probe: { Results: [{ Label: 'shoal.http.port', Port: 80, Result: '500', HasFailed: at > 60 }] },
    }));
    assert.match(text, /^1 .*fails the request GET .* with status 500/s);
  });

  it('ends with the command that starts a stopped stack', async () => {
    await deploy(service('web', '1'));
    await cluster.change('stack stop -d shop', 5);
    const line = file(service('web', '2'));
    let advice = '';
    for (const command of [line, `${line} -d`, 'stack rollback shop']) {
      const { code, out } = await cluster.wait(command);
      advice = out.trimEnd().split('\n').at(-1)!;
      assert.match(`${code} ${advice}`, /^0 Stack shop is stopped, so nothing runs/);
    }
    await cluster.followAdvice(advice.replaceAll("'", ''));
    assert.ok(runningOf('1'));
  });

  it('does not roll a stack back further because of a service update that the leader has undone', async () => {
    for (const tag of ['1', '2']) await deploy(service('web', tag));
    await cluster.exits(1, `service update --image ${cluster.push('bad')} shop_web`);
    assert.match(await cluster.exits(0, 'stack rollback shop'), /was already rolled back/);
    assert.equal(cluster.build, '2');
  });

  /** Runs another command while `line` waits. */
  async function waitDuring(line: string, other: () => string) {
    let interruption: Promise<unknown> | undefined;
    const { code, err } = await cluster.wait(line, () => {
      interruption ??= cluster.change(`${other()} -d`, 0);
      return interruption;
    });
    return `${code} ${err}`;
  }

  it('fails if a later deployment or a rollback supersedes it', async () => {
    const web = (tag: string) => file(service('web', tag));
    await deploy(service('web', '1'));
    const text = await waitDuring(web('2'), () => web('3'));
    assert.match(text, /^1 Deployment 2 was superseded before it finished: a later change has replaced/);
    assert.equal(cluster.build, '3');
    assert.match((await cluster.shoal(/: shoal (.*)\n$/.exec(text)![1]!)).out, /^2 .*superseded/m);
    assert.match(await waitDuring(web('4'), () => 'stack rollback shop'), /^1 Deployment 4 was superseded/);
  });

  it('succeeds if a later deployment is the same, or changes only other services', async () => {
    const both = (web: string, worker: string) => file(service('web', web), service('worker', worker));
    await cluster.change(`${both('1', 'w1')} -d`);
    assert.equal(await waitDuring(both('2', 'w1'), () => both('2', 'w1')), '0 ');
    assert.equal(await waitDuring(both('3', 'w1'), () => both('3', 'w2')), '0 ');
  });

  it('fails if no node can run it, once all its services are back', async () => {
    await deploy(service('web', '1'), service('worker', '1'));
    const text = await cluster.exits(1, file(service('web', '2', huge), service('worker', '2')));
    assert.match(text, /was rolled back: No node can run shop_web: .*insufficient/);
    assert.match(text, /shop_worker now runs 1 task of the previous version/);
  });

  it('fails if no node can run a new service', async () => {
    const text = await cluster.exits(1, file(service('db', '1', huge), service('web', '1', 'depends_on: [db]')));
    assert.match(text, /No node can run shop_db: .*insufficient.*shop_db has no ready task/s);
    assert.match(await cluster.exits(1, 'service update --env-add A=1 shop_db'), /No node can run shop_db/);
  });

  it('says what it was waiting for when its time is over', async () => {
    await deploy(service('web', '1'));
    const text = await cluster.exits(1, `${file(service('web', '2', huge))} --wait-timeout 2s`);
    assert.match(text, /not running after.*\nshop_web: .*insufficient.*\n.*1 task of the previous version/);
  });

  it('prints the rollback command if the release has served on its data', async () => {
    const web = (tag: string) => service('web', tag, 'volumes: ["/srv/data:/data"]');
    await deploy(web('1'));
    const { code, err } = await cluster.wait(file(web('2')), () => {
      if (runningOf('2')) cluster.report({ State: 'failed', Listening: { Ports: [80] } });
    });
    assert.match(`${code} ${err}`, /^1 .*shop_web stays, because it may have changed the files in \/data/s);
    await cluster.followAdvice(/If the previous version can read.*/.exec(err)![0]);
    assert.equal(cluster.build, '1');
  });

  for (const [tag, settings] of [
    ['bad', ''],
    ['bad', 'deploy: {mode: replicated-job}'],
    ['other', huge],
  ] as const) {
    it(`does not wait for an unchanged service that was already broken: ${settings}`, async () => {
      const other = service('other', tag, settings);
      await deploy(service('web', '1'), other);
      await cluster.exits(0, file(service('web', '2'), other));
      cluster.pass(30);
      assert.deepEqual([cluster.build, (await cluster.history()).at(-1)], ['2', 'succeeded']);
      assert.match((await cluster.shoal('status')).out, /shop_other/);
      await cluster.exits(1, file(service('web', '2'), other));
    });
  }

  it('ends as soon as the update has completed, and says that the release is still watched', async () => {
    await deploy(service('web', '1', routed), service('db', 'db'));
    let looksAfterUpdate = 0;
    const { code, out } = await cluster.wait(file(service('web', '2', routed), service('db', 'db')), () => {
      if (cluster.store.byName('Service', 'shop_web')!.UpdateStatus?.State === 'completed') looksAfterUpdate++;
    });
    assert.deepEqual([code, looksAfterUpdate], [0, 1]);
    const status = await cluster.shoal(
      /The release of shop_web is still being watched.*: shoal (.*)\n$/.exec(out)![1]!,
    );
    assert.equal(status.err, '');
  });

  it('names the settings that it drops if no deployment has made them, without their values', async () => {
    await deploy(service('web', '1', 'environment: [OLD=1]'));
    const flags =
      '--env-add KEY=hidden --env-add KEPT=1 --label-add a=hidden --publish-add 81:80 --limit-memory 1G --mount-add type=tmpfs,dst=/t --replicas 2';
    await cluster.change(`service update -d ${flags} shop_web`);
    for (const tag of ['bad', '2']) {
      const text = await deploy(service('web', tag, `environment: [KEPT=1]`));
      assert.deepEqual(/outside its deployments: (.*)\. To keep/.exec(text)?.[1]?.split(', ').sort(), [
        'Resources.Limits.MemoryBytes',
        'label a',
        'mount /t',
        'port 80',
        'variable KEY',
      ]);
      assert.doesNotMatch(text, /hidden/);
    }
    assert.doesNotMatch(await deploy(service('web', '3')), /loses/);
  });
});
