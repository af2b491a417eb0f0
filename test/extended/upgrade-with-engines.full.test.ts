import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { daemonVersion } from '../../src/lab/http.js';
import { packageRoot } from '../../src/model/package-root.js';
import { shoalVersion } from '../../src/model/version.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, relaxedHeartbeat, useTestLab } from '../helpers/lab.js';
import { converged, leaderOf, nodesOf, nodesReady, runningOf } from '../helpers/service.js';
import { changeNode } from '../helpers/upgrades/change-node.js';
import { managersAgree } from '../helpers/upgrades/managers-agree.js';
import { previousRelease as release, useRelease } from '../helpers/upgrades/releases.js';
import { underLoad } from '../helpers/upgrades/under-load.js';

const newestEngine = '29';
const port = 8080;
const stack = join(packageRoot(), 'deploy/stacks/shop.yml');
const stackServices = { shop_web: 2, shop_database: 1, shop_cache: 1 };

describe(`a cluster of ${release.version} on four versions of Docker Engine`, function () {
  this.timeout(900_000);
  const older = useRelease(release);
  const lab = useTestLab(5, { installation: older, engines: { 2: '26.1', 3: '28.5+', 4: newestEngine } });
  const managers = () => lab().hosts.slice(0, 3) as [Host, Host, Host];
  const load = () => ({ lab: lab(), managers, members: lab().hosts, port });

  /** Replaces the tasks of a service one by one, again and again, with Docker's client, while `change` is made. */
  const whileUpdating = async (service: string, change: () => Promise<void>) => {
    let isDone = false;
    let updates = 0;
    const updating = (async () => {
      while (!isDone) {
        const via = managers()[updates % 3]!;
        const update = ['service', 'update', '-d', '--env-add', `N=${updates}`, service];
        const { code, stderr } = await docker(via, 'cluster', ...update);
        // A daemon that restarts, an election as the older build answers it, and an update by another client are for the client to repeat.
        if (code === 0) updates += 1;
        else assert.match(stderr, /Cannot connect|out of sequence|EOF|connection reset|does not have a leader/i);
        await new Promise((resolve) => setTimeout(resolve, 2_000));
      }
    })();
    try {
      await change();
    } finally {
      isDone = true;
      await updating;
    }
    console.log(`      ${updates} updates of ${service}`);
  };

  const isWhole = async () => {
    const [first] = managers();
    await nodesReady(first, 5);
    await converged(first, 'web', 5);
    for (const [service, count] of Object.entries(stackServices)) await converged(first, service, count);
    await managersAgree(lab(), managers());
    // Every node's task reads its secret and reaches another service by name.
    const nodes = await nodesOf(first);
    for (const task of await runningOf(first, 'inner')) {
      const host = lab().host(nodes.find(({ ID }) => ID === task.NodeID)!.Description.Hostname);
      const command = 'cat /run/secrets/password && for i in 1 2 3; do timeout 5 wget -qO- http://web/ || exit 1; done';
      await eventually(async () => {
        const read = ['exec', task.Status.ContainerStatus!.ContainerID, 'sh', '-c', command];
        const { code, stdout, stderr } = await docker(host, 'engine', ...read);
        return code === 0 && stdout.startsWith('a secret') ? undefined : `${host.name}: ${stdout}${stderr}`;
      });
    }
  };

  before(async () => {
    const [first] = managers();
    await dockerOutput(first, 'swarm', 'init', relaxedHeartbeat);
    for (const host of lab().hosts.slice(1)) {
      const role = host.index <= 3 ? 'manager' : 'worker';
      const token = await dockerOutput(first, 'swarm', 'join-token', '-q', role);
      await dockerOutput(host, 'swarm', 'join', '--token', token, `${first.address}:2377`);
    }
    const secret = join(lab().layout.directory, 'secret.txt');
    writeFileSync(secret, 'a secret');
    await dockerOutput(first, 'secret', 'create', 'password', secret);
    await dockerOutput(first, 'network', 'create', '-d', 'overlay', 'blue');
    const create = ['service', 'create', '-d', '--network', 'blue'];
    await dockerOutput(first, ...create, '--name', 'web', '--replicas', '5', '-p', `${port}:80`, 'shoal/web:1');
    const inner = ['--name', 'inner', '--mode', 'global', '--secret', 'password', 'shoal/web:1'];
    await dockerOutput(first, ...create, ...inner);
    await dockerOutput(first, 'stack', 'deploy', '-c', stack, 'shop');
    await isWhole();
  });

  it('is upgraded node by node, the managers first and of them the leader last, while it is used', async () => {
    const leader = await leaderOf(managers(), managers()[0]);
    const upgrade = async (...hosts: Host[]) => {
      for (const host of hosts) {
        const began = performance.now();
        await host.install(packageRoot());
        const { code, stderr } = await host.exec(['shoal', 'upgrade', '--quiet']);
        assert.equal(code, 0, `${host.name}: ${stderr}`);
        assert.equal(await daemonVersion(host.apiSocket), shoalVersion());
        console.log(`      ${host.name}: ${Math.round(performance.now() - began)} ms`);
      }
    };
    await underLoad(load(), async () => {
      await whileUpdating('shop_web', () => upgrade(...managers().filter((host) => host !== leader), leader));
      await whileUpdating('web', () => upgrade(...lab().hosts.slice(3)));
    });
    await isWhole();
  });

  it(`then gets Engine ${newestEngine} on node after node, while it is used`, async () => {
    const [first] = managers();
    await underLoad(load(), async () => {
      for (const host of lab().hosts.filter(({ engine }) => engine !== newestEngine)) {
        const began = performance.now();
        await changeNode(first, host, 'update', '--availability', 'drain');
        const { ID } = (await nodesOf(first)).find(({ Description }) => Description.Hostname === host.name)!;
        for (const service of ['web', ...Object.keys(stackServices)]) {
          await eventually(async () => {
            const left = (await runningOf(first, service)).filter(({ NodeID }) => NodeID === ID);
            return left.length === 0 ? undefined : `${left.length} tasks of ${service} on the drained ${host.name}`;
          });
        }
        await converged(first, 'web', 5);
        await host.replaceEngine(newestEngine);
        await changeNode(first, host, 'update', '--availability', 'active');
        await nodesReady(first, 5);
        console.log(`      ${host.name}: ${Math.round(performance.now() - began)} ms`);
      }
    });
    await isWhole();
  });
});
