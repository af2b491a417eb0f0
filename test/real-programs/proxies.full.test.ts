import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, getFromClient, shoalOutput, useTestLab } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { StackOwner, sites, sitesAnswer, stackFile, underRequests } from '../helpers/real-programs/production-stack.js';
import { converged, tasksOf } from '../helpers/service.js';

describe('proxies that send to the addresses of tasks', function () {
  this.timeout(400_000);
  const lab = useTestLab(1);
  const host = () => lab().host('1');
  let folder: string;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-proxies-'));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  describe("on Docker's own Swarm", () => {
    after(() => docker(host(), 'engine', 'swarm', 'leave', '--force'));

    it('serve the production stack too, and lose requests in its update', async () => {
      const owner = new StackOwner(host().engineSocket, folder);
      // Docker's routing mesh and virtual IPs need IPVS, which not every kernel has.
      const byName = { deploy: { endpoint_mode: 'dnsrr' } };
      const atHost = (port: number) => ({ ...byName, ports: [{ target: port, published: port, mode: 'host' }] });
      const services = { proxy: atHost(80), registry: atHost(5000), shop: byName, blog: byName, db: byName };
      const override = join(folder, 'without-ipvs.yml');
      writeFileSync(override, JSON.stringify({ version: '3.8', services }));
      await host().exec(['ln', '-sf', host().engineSocket, '/run/docker.sock']); // as on an installed machine
      await owner.docker(['swarm', 'init', '--advertise-addr', host().address]);
      await owner.prepare([host()]);
      await owner.deploy(1, stackFile, override);
      for (const version of [1, 2]) await owner.publish(version);
      await owner.deploy(1, stackFile, override);
      await sitesAnswer(lab(), [host()], 1);
      // Docker refuses a deployment as out of sequence when it records the end of the last update at that moment.
      await eventually(async () => {
        const names = sites.map((site) => `production_${site}`);
        const states = await owner.docker(['service', 'inspect', '--format={{.UpdateStatus.State}}', ...names]);
        return states.match(/completed|paused/g)?.length === sites.length ? undefined : states;
      });
      const { errors } = await underRequests(lab(), [host()], async () => {
        await owner.deploy(2, stackFile, override);
        await sitesAnswer(lab(), [host()], 2);
      });
      assert.notDeepEqual(errors, []);
    });
  });

  describe('on Shoal', () => {
    const create = (name: string, ...args: string[]) =>
      shoalOutput(host(), 'service', 'create', '-d', '--no-resolve-image', '--network=public', '--name', name, ...args);
    before(async () => {
      await loadImage([host()], 'nginx:1');
      await formCluster(lab(), 1);
      await dockerOutput(host(), 'network', 'create', '--driver=overlay', 'public');
    });

    it('lose no request in an update where a label gives their interval: nginx with names that it keeps', async () => {
      const config = join(folder, 'proxy.conf');
      writeFileSync(
        config,
        `server { listen 80; resolver 127.0.0.11 valid=3s ipv6=off; set $site tasks.site;
          location / { proxy_pass http://$site; proxy_next_upstream off; } }`,
      );
      await dockerOutput(host(), 'config', 'create', 'proxy', config);
      await create('site', '--replicas=2', '--label=shoal.lb.discovery=3s', '--stop-grace-period=1s', 'shoal/web:1');
      await create('proxy', '-p', '80:80', '--config=source=proxy,target=/etc/nginx/conf.d/default.conf', 'nginx:1');
      await converged(host(), 'site', 2);
      await converged(host(), 'proxy', 1);
      await eventually(async () => ((await getFromClient(lab(), host().address, 80)) ? undefined : 'no answer yet'));
      const { errors } = await underRequests(lab(), [host()], async () => {
        await dockerOutput(host(), 'service', 'update', '-d', '--no-resolve-image', '--image=shoal/web:2', 'site');
        await converged(host(), 'site', 2, ({ Spec }) => Spec.ContainerSpec.Image === 'shoal/web:2');
      });
      assert.deepEqual(errors, []);
    });

    it('are not refused by a task that runs, and does not listen yet', async () => {
      const [proxy] = await tasksOf(host(), 'proxy');
      await create('slow', '--stop-grace-period=0s', 'shoal/web:1', 'sh', '-c', 'sleep 5; httpd -f -h /www');
      const [task] = await converged(host(), 'slow', 1);
      const inProxy = (...command: string[]) => docker(host(), 'cluster', 'exec', `proxy.1.${proxy!.ID}`, ...command);
      const format = '{{index (index .NetworksAttachments 0).Addresses 0}}';
      const [address] = (await dockerOutput(host(), 'inspect', '--format', format, task!.ID)).split('/');
      await eventually(async () => {
        const { stdout } = await host().exec(['nft', 'list', 'table', 'ip', 'shoal']);
        return new RegExp(`dnat .*${address}\\b`).test(stdout) ? undefined : 'the node does not send to the task yet';
      });
      const { stdout, stderr } = await inProxy('wget', '-qO-', `http://${address}/`);
      assert.match(stdout, /^v1 /, stderr);
    });
  });
});
