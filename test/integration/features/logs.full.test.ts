import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { eventually } from '../../helpers/eventually.js';
import { docker, dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../../helpers/lab.js';

describe('logs on real engines', function () {
  this.timeout(300_000);
  const lab = useTestLab(2);
  const manager = () => lab().hosts[0]!;
  const worker = () => lab().hosts[1]!;
  const must = (line: string, ...more: string[]) => shoalOutput(manager(), ...line.split(' '), ...more);
  const create = (flags: string, script: string) =>
    must(`service create -d --init --constraint node.role==worker --entrypoint sh ${flags} shoal/web:1 -c`, script);
  const shows = (line: string, text: RegExp) =>
    eventually(async () => text.test(await must(line)), `${line} shows ${text}`, 90_000);
  const containers = async (name: string) => (await docker(worker(), 'engine', 'ps', '-aqf', `name=${name}`)).stdout;
  async function scaleToZero(name: string) {
    await must(`service scale -d ${name}=0`);
    await eventually(async () => (await containers(name)) === '', 'its containers are removed', 90_000);
  }
  before(async () => {
    await formCluster(lab(), 1);
    await must('swarm update --task-history-limit 1');
  });

  it('outlive ten releases, a crash loop and scaling to zero, and Docker’s client still works', async () => {
    await create('--name app --restart-delay 0s -e N=0', 'echo release $N; [ $N != bad ] && exec sleep 9999');
    for (let release = 0; release < 10; release++) {
      await shows('service logs app', new RegExp(`release ${release}`));
      if (release === 9) assert.match(await dockerOutput(manager(), 'service', 'logs', 'app'), /release 9/);
      await must(`service update -d --env-add N=${release < 9 ? release + 1 : 'bad'} app`);
    }
    await shows('service logs --raw app', /(release bad\n){3}/);
    await scaleToZero('app');
    assert.equal((await must('service logs --raw --grep \\d$ app')).replace(/\D/g, ''), '0123456789');
    assert.match(await must('service logs --grep 3$ app'), /^app\.1\.\w+@\w+ +\| release 3\n$/);
  });

  it('outlive the runs of a job, and a prune of their containers', async () => {
    await create('--name job --mode replicated-job -e N=1', 'echo run $N');
    await shows('service ps job', /Complete \w/);
    await must('service update -d --env-add N=2 job');
    await shows('service logs --raw job', /run 2/);
    await shows('service ls --filter name=job', /1\/1 completed/);
    await docker(worker(), 'engine', 'container', 'prune', '-f');
    assert.equal(await must('service logs --raw job'), 'run 1\nrun 2\n');
  });

  it('outlive a stop of their stack', async () => {
    await create('--name shop_web --label com.docker.stack.namespace=shop', 'echo paid; exec sleep 9999');
    await shows('stack logs shop', /paid/);
    await must('stack stop shop');
    assert.equal(await must('stack logs --raw shop'), 'paid\n');
  });

  it('outlive the removal of their stack', async () => {
    const flags = '--name blog_web --label com.docker.stack.namespace=blog';
    await create(flags, 'echo first; exec sleep 9999');
    await shows('stack logs blog', /first/);
    await must('stack rm blog');
    await create(flags, 'echo second; exec sleep 9999');
    await shows('stack logs --raw blog', /^first\nsecond\n$/);
  });

  it('outlive a task that was removed while its node was down', async () => {
    await create('--name orphan', 'echo alone; exec sleep 9999');
    await shows('service logs orphan', /alone/);
    await worker().signalDaemon('SIGKILL');
    await shows('node ls', /Down/);
    await must('service scale -d orphan=0');
    await shows('service ps -q orphan', /^$/);
    assert.match((await shoal(manager(), 'service', 'logs', 'orphan')).stderr, /may be missing: the node is down/);
    await worker().startDaemon();
    await shows('service logs orphan', /alone/);
  });

  for (const [name, flags] of [
    ['plain', ''],
    ['terminal', ' --tty'],
  ] as const) {
    it(`are searched alike in a container and in the archive (${name})`, async () => {
      await create(`--name ${name}${flags}`, 'seq 30000; printf "x%020000dy\\n" 0; sleep 1; echo end; exec sleep 9999');
      await shows(`service logs --tail 1 ${name}`, /\| end/);
      const search = async (filters: string) =>
        (await must(`service logs --raw ${filters} ${name}`)).trim().split(/\s+/);
      const [end = ''] = await search('-t --tail 1');
      for (const isArchived of [false, true]) {
        if (isArchived) await scaleToZero(name);
        assert.deepEqual(await search('--grep 0000$ --tail 2'), ['20000', '30000']);
        const long = [`x${'0'.repeat(20_000)}y`];
        assert.deepEqual(await search('--grep ^x0+y$'), long);
        assert.deepEqual(await search(`--until ${(Date.parse(end) - 1) / 1000} --tail 1`), long);
      }
    });
  }

  it('have the requests of all proxies without any setting, outside the daemon’s log', async () => {
    await must(`node update --label-add shoal.http=proxy ${worker().name}`);
    await must('service create -d --name site --http-host site.test --http-port 80 --http-plain serve shoal/web:1');
    for (const host of lab().hosts) {
      const request = [
        'curl',
        '-fsm',
        '5',
        '--noproxy',
        '*',
        '-H',
        'Host: site.test',
        `http://${host.address}/?secret`,
      ];
      await eventually(async () => (await host.exec(request)).code === 0, 'the site responds', 90_000);
      await shows('route logs --grep "status":200 site', new RegExp(`"path":"/".*"node":"${host.name}"`));
      assert.doesNotMatch(readFileSync(host.daemonLog, 'utf8'), /"HTTP request"/);
    }
  });
});
