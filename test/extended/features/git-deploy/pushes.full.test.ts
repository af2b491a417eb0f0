import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { Host } from '../../../../src/lab/hosts/host.js';
import type { StackHistory } from '../../../../src/model/types.js';
import { eventually } from '../../../helpers/eventually.js';
import { type GiteaRepository, useGitea } from '../../../helpers/git/gitea.js';
import { outcomeOf, pageOf, requestForPage, shopFiles, shopRelease } from '../../../helpers/git/shop.js';
import { api, docker, formCluster, shoal, shoalOutput, startClient, useTestLab } from '../../../helpers/lab.js';
import { scaled } from '../../../helpers/seeds.js';

const pushes = Math.max(10, scaled(5));
/** By the last digit of a push's number. */
const brokenSteps: Record<number, string> = { 2: 'RUN false', 6: 'CMD ["false"]' };

describe('a stack that is deployed by pushes to a cluster with three managers', function () {
  this.timeout(120_000 * pushes);
  const gitea = useGitea(() => lab());
  const lab = useTestLab(4, { daemonFlags: ['--image-retention=30s'] });
  const [managers, worker] = [() => lab().hosts.slice(0, 3), () => lab().hosts[3]!];
  const must = (line: string, host = managers()[0]!) => shoalOutput(host, ...line.split(' '));
  const page = () => pageOf(lab(), 'shop', 'cart', worker());
  let shop: GiteaRepository;

  async function findLeader(): Promise<Host> {
    type Node = { Description: { Hostname: string }; ManagerStatus?: { Leader?: boolean } };
    const { body } = await api<Node[]>(managers()[0]!, 'GET', '/nodes');
    return managers().find(({ name }) => name === body.find((one) => one.ManagerStatus?.Leader)!.Description.Hostname)!;
  }

  async function killLeaderDuringBuild(release: string): Promise<void> {
    const leader = await findLeader();
    await eventually(async () => (await must('git logs shop')).includes(`echo building ${release}`), 'the build runs');
    await leader.signalDaemon('SIGKILL');
    const other = managers().find((one) => one !== leader)!;
    await eventually(
      async () => (await shoal(other, 'git', 'logs', 'shop')).stdout.includes('Attempt 2'),
      'it runs again',
    );
    await leader.startDaemon();
  }

  before(async () => {
    await Promise.all([gitea.start(), formCluster(lab(), 3)]);
    for (const { name } of managers()) await must(`node update --availability pause ${name}`);
    shop = await gitea.createRepository('shop');
    writeFileSync(gitea.at('token'), gitea.token);
    await shop.push(shopFiles('shop'));
    await must(`stack deploy --git ${shop.https} --watch --git-credentials ${gitea.at('token')} shop`);
    await must('exec shop_db touch /data/orders');
    await shop.addWebhook('shop', worker());
  });

  it('serves the last good commit without a failed request, through broken commits and two lost leaders', async () => {
    const loop = 'while :; do "$@" --output /dev/null --write-out "%{http_code}\\n"; sleep 0.2; done';
    const client = startClient(lab(), ['sh', '-c', loop, 'sh', ...requestForPage('shop', 'cart', worker())]);
    let served = '1';
    try {
      for (let at = 1; at <= pushes; at++) {
        const [release, broken] = [`push-${at}`, brokenSteps[at % 10]];
        const losesLeader = at === 4 || at === 10 * Math.floor(pushes / 10) - 2;
        const step = broken ?? (losesLeader ? `RUN echo building ${release} && sleep 5` : '');
        const commit = await shop.push(shopRelease(release, step));
        if (losesLeader) await killLeaderDuringBuild(release);
        const { State, Error: error } = await outcomeOf(managers()[0]!, 'shop', commit);
        assert.equal(State, broken ? 'failed' : 'succeeded', `${release}: ${error}`);
        if (!broken) served = release;
        assert.equal(await page(), served);
      }
    } catch (error) {
      await client.stop();
      throw error;
    }
    assert.deepEqual([...new Set((await client.stop()).trim().split('\n'))], ['200']);
    assert.equal(await must('exec shop_db ls /data'), 'orders\n');
  });

  it('leaves no container of git but the one that polls, and only the images that a rollback needs', async () => {
    const count = async (host: Host, line: string) =>
      new Set((await docker(host, 'engine', ...line.split(' '))).stdout.match(/\S+/g)).size;
    const { Deployments } = (await api<StackHistory>(managers()[0]!, 'GET', '/shoal/stacks/shop/history')).body;
    for (const host of lab().hosts) {
      const kept = Number(host === (await findLeader()));
      await eventually(async () => (await count(host, 'ps -aq --filter=name=git-')) <= kept, 'git has ended');
      // A former leader keeps its last build.
      await eventually(
        async () => (await count(host, 'images -q shop-web')) <= Deployments.length + 1,
        'images expire',
      );
    }
  });

  it('is watched again, with its credentials, after the cluster is restored on another machine', async () => {
    const [heir, ...lost] = managers() as [Host, ...Host[]];
    writeFileSync(gitea.at('passphrase'), 'correct horse');
    const backup = `--passphrase-file ${gitea.at('passphrase')} ${gitea.at('backup')}`;
    await must(`swarm backup ${backup}`);
    await Promise.all(lost.map((host) => host.crash()));
    await must('swarm leave --force');
    const commit = await shop.push(shopRelease('restored'));
    await must(`swarm restore ${backup}`, heir);
    const { State, Error: error } = await outcomeOf(heir, 'shop', commit);
    assert.deepEqual([State, await page()], ['succeeded', 'restored'], error);
    assert.equal(await must('exec shop_db ls /data'), 'orders\n');
  });
});
