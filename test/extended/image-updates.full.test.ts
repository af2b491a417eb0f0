import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { Host } from '../../src/lab/hosts/host.js';
import type { StatusReport } from '../../src/model/status/report.js';
import type { Service } from '../../src/model/types.js';
import { TestBrowser } from '../helpers/dashboard/browser.js';
import { SocketProxy } from '../helpers/dashboard/socket-proxy.js';
import { eventually } from '../helpers/eventually.js';
import { api, formCluster, getFromClient, networkDifferences } from '../helpers/lab.js';
import { startLoad } from '../helpers/load-generator.js';
import { useRegistry } from '../helpers/registry.js';
import { itInFull } from '../helpers/seeds.js';
import { converged, nodesReady, runningOf, tasksOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

const broken = 'CMD ["false"]';

describe('image updates from Debian’s docker-registry, which wants a login', function () {
  this.timeout(240_000);
  const lab = useSharedLab(2);
  const registry = useRegistry(lab);
  const manager = () => lab().hosts[0] as Host;
  const inspect = async (name: string) => (await api<Service>(manager(), 'GET', `/services/${name}`)).body;
  const problems = async () => (await api<StatusReport>(manager(), 'GET', '/shoal/status')).body.Problems;
  /** Engines ask too, when they pull and push. */
  const requestsOfShoal = () => registry.requests().filter(({ agent }) => /^shoal/i.test(agent));

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 2);
  });

  describe('of a stack’s service that follows patch versions', () => {
    const file = () => registry.at('compose.yml');
    const deploy = (client: 'shoal' | 'docker') =>
      registry[client]('stack', 'deploy', '--with-registry-auth', '-c', file(), 'shop');
    const imageOfWeb = async () => (await inspect('shop_web')).Spec!.TaskTemplate!.ContainerSpec!.Image;
    const taskIDs = async () => (await runningOf(manager(), 'shop_web')).map(({ ID }) => ID).sort();

    /** It says nothing of what is to happen when an update fails. */
    function writeFile(tag: string): void {
      const labels = { 'shoal.image.follow': 'patch', 'shoal.image.interval': '1s' };
      const pace = { monitor: '3s' };
      const deploy = { replicas: 2, labels, update_config: pace, rollback_config: pace };
      const healthcheck = { test: ['CMD', 'wget', '-qO-', 'http://127.0.0.1/'], interval: '500ms', retries: 60 };
      const web = { image: `${registry.address}/web:${tag}`, ports: ['8080:80'], healthcheck, deploy };
      writeFileSync(file(), JSON.stringify({ version: '3.8', services: { web } }));
    }

    const isUpdate = (state: string, tag: string) =>
      eventually(async () => {
        const { UpdateStatus, ImageUpdate, Spec } = await inspect('shop_web');
        const image = Spec!.TaskTemplate!.ContainerSpec!.Image;
        const isReached = UpdateStatus?.State === state && image.includes(`/web:${tag}`);
        return isReached ? undefined : JSON.stringify([image, UpdateStatus, ImageUpdate]);
      });

    /** Whatever the leader would do about an answer, it has done when it has had two more. */
    async function twoMoreChecks(): Promise<void> {
      for (let left = 2; left > 0; left--) {
        const before = (await inspect('shop_web')).ImageUpdate?.CheckedAt;
        await eventually(async () => {
          const { ImageUpdate } = await inspect('shop_web');
          return ImageUpdate?.CheckedAt && ImageUpdate.CheckedAt !== before ? undefined : JSON.stringify(ImageUpdate);
        });
      }
    }

    /** Returns the versions that have answered. */
    async function losingNoRequest(work: () => Promise<void>): Promise<string[]> {
      for (const host of lab().hosts) await eventually(() => networkDifferences(host));
      const urls = lab().hosts.map(({ address }) => `http://${address}:8080/`);
      const load = await startLoad(lab(), '--pause=40', ...urls);
      await work().finally(() => load.stop());
      const report = await load.stop();
      assert.equal(report.failed, 0, JSON.stringify(report));
      return Object.keys(report.answers).sort();
    }

    before(async () => {
      await registry.publish('web', '1.0.0', 'ENV VERSION=1.0.0');
      await registry.publish('web', '1.1.0', 'ENV VERSION=1.1.0');
      writeFile('1.0.0');
      await deploy('shoal');
      for (const { address } of lab().hosts)
        await eventually(async () => ((await getFromClient(lab(), address, 8080)) ? undefined : 'no answer'));
    });
    after(() => registry.shoal('stack', 'rm', 'shop'));

    it('take a good image, and lose no request', async () => {
      const versions = await losingNoRequest(async () => {
        await registry.publish('web', '1.0.1', 'ENV VERSION=1.0.1');
        await isUpdate('completed', '1.0.1');
      });
      assert.equal(versions.at(-1), '1.0.1');
      await converged(manager(), 'shop_web', 2, ({ Spec }) => Spec.ContainerSpec.Image.includes('/web:1.0.1'));
    });

    it('try a broken image once, lose no request, and say so', async () => {
      const triesOf = async () =>
        (await tasksOf(manager(), 'shop_web')).filter(({ Spec }) => Spec.ContainerSpec.Image.includes('/web:1.0.2'));
      const versions = await losingNoRequest(async () => {
        await registry.publish('web', '1.0.2', broken);
        await isUpdate('rollback_completed', '1.0.1');
        await twoMoreChecks();
      });
      assert.deepEqual(versions, ['1.0.1']);
      assert.equal((await triesOf()).length, 1);
      assert.match(await registry.shoal('service', 'outdated'), /^shop_web +\S+:1\.0\.1 +1\.0\.2 +rolled-back/m);
      assert.deepEqual(
        (await problems()).map(({ Code }) => Code),
        ['image-rolled-back'],
      );
      assert.match(JSON.stringify(await problems()), / of \S+:1\.0\.2 failed/);
    });

    for (const client of ['shoal', 'docker'] as const) {
      itInFull(`stay when ${client} deploys the unchanged file`, async () => {
        const [image, tasks] = [await imageOfWeb(), await taskIDs()];
        await deploy(client);
        assert.equal(await imageOfWeb(), image);
        await twoMoreChecks();
        assert.deepEqual([await imageOfWeb(), await taskIDs()], [image, tasks]);
        if (client === 'shoal')
          assert.equal(
            await registry.shoal('stack', 'diff', '--with-registry-auth', '-c', file(), 'shop'),
            'No changes.\n',
          );
      });
    }

    itInFull('are shown in the dashboard, which also learns that the registry is down', async () => {
      const proxy = new SocketProxy(manager().apiSocket);
      const browser = await TestBrowser.start();
      try {
        const page = await browser.open(await proxy.start());
        await page.getByRole('link', { name: /1\.0\.2.* was rolled back/ }).click();
        await page.getByRole('heading', { name: 'Image updates' }).waitFor();
        await registry.stop();
        await page.getByText('check failed').waitFor();
      } finally {
        await browser.close();
        await proxy.stop();
      }
    });

    itInFull('change nothing while the registry is down, and go on with the next good image', async () => {
      const [image, tasks] = [await imageOfWeb(), await taskIDs()];
      await assert.rejects(registry.shoal('service', 'outdated'), /the check has failed for shop_web/);
      assert.deepEqual([await imageOfWeb(), await taskIDs()], [image, tasks]);
      await registry.start();
      await registry.publish('web', '1.0.10', 'ENV VERSION=1.0.10');
      await isUpdate('completed', '1.0.10');
      assert.deepEqual(await problems(), []);
    });

    itInFull('yield to another image in the file', async () => {
      writeFile('1.1.0');
      await deploy('docker');
      assert.match(await imageOfWeb(), /\/web:1\.1\.0/);
    });
  });

  describe('of 100 services with one image', () => {
    const services = 100;
    /** Named in the file: a client goes on without a digest if the registry is slow to give it. */
    let firstDigest: string;
    const image = () => `${registry.address}/common:latest@${firstDigest}`;
    const asked = () => requestsOfShoal().filter(({ path }) => !path.includes('/web/'));
    const allAre = (state: string) =>
      eventually(async () => {
        const { body } = await api<Service[]>(manager(), 'GET', '/services');
        const count = body.filter(({ ImageUpdate }) => ImageUpdate?.State === state).length;
        return count === services ? undefined : `${count} are ${state}: ${JSON.stringify(body[0]?.ImageUpdate)}`;
      });

    /** They have no replicas, since tasks make no difference to checks. */
    async function deployAll(interval: string): Promise<void> {
      const labels = {
        'shoal.image.follow': 'digest',
        'shoal.image.action': 'report',
        'shoal.image.interval': interval,
      };
      const service = { image: image(), deploy: { replicas: 0, labels } };
      const all = Object.fromEntries(Array.from({ length: services }, (_, at) => [`s${at}`, service]));
      const file = registry.at('many.yml');
      writeFileSync(file, JSON.stringify({ services: all }));
      await registry.shoal(
        'stack',
        'deploy',
        '-d',
        '--with-registry-auth',
        '--resolve-image=never',
        '-c',
        file,
        'many',
      );
    }

    itInFull('cost one request a check, and download nothing', async () => {
      firstDigest = await registry.publish('common', 'latest', 'ENV VERSION=first');
      await deployAll('1h');
      await allAre('up-to-date');
      const answered = () => asked().filter(({ status }) => status !== 401); // a new check first learns which login it needs
      const oneCheck = { method: 'HEAD', path: '/v2/common/manifests/latest', status: 200 };
      const isAsked = (times: number) =>
        eventually(async () => (answered().length >= times ? undefined : JSON.stringify(asked())));
      await isAsked(1);
      assert.equal(answered().length, 1, JSON.stringify(asked()));

      await registry.publish('common', 'latest', 'ENV VERSION=second');
      const table = await registry.shoal('service', 'outdated');
      assert.equal(table.match(/^many_s\d+ .* reported /gm)?.length, services, table);
      await isAsked(2);
      assert.deepEqual(
        answered().map(({ agent: _, ...request }) => request),
        [oneCheck, oneCheck],
      );
      await allAre('up-to-date'); // a dry run stores nothing
    });

    itInFull('are all reported in one problem, and none is changed', async () => {
      await deployAll('1s');
      const taskSpecs = async () =>
        (await api<Service[]>(manager(), 'GET', '/services')).body.map(({ Spec }) => Spec?.TaskTemplate);
      const before = await taskSpecs();
      await allAre('reported');
      assert.deepEqual(
        new Set(asked().map(({ method, path }) => `${method} ${path}`)),
        new Set(['HEAD /v2/common/manifests/latest']),
      );
      assert.deepEqual(
        (await problems()).map(({ Code }) => Code),
        ['image-outdated'],
      );
      assert.deepEqual(await taskSpecs(), before);
    });
  });
});
