import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { Host } from '../../src/lab/hosts/host.js';
import { awaitProblem, onEngine } from '../helpers/data-lab.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, shoalOutput, useTestLab } from '../helpers/lab.js';
import { cutPower, cutPowerBeforeFlush, onHost } from '../helpers/power-cuts.js';
import { useRegistry } from '../helpers/registry.js';
import { nodesReady, tasksOf } from '../helpers/service.js';

for (const engine of ['20.10', '26.1', '29'])
  describe(`images of tasks after a power cut, on engine ${engine}`, function () {
    this.timeout(240_000);
    const lab = useTestLab(2, { disks: true, engine, engineFlags: ['--insecure-registry=10.99.0.100:5000'] });
    const registry = useRegistry(lab);
    let manager: Host;
    let worker: Host;

    before(async () => {
      [manager, worker] = lab().hosts as [Host, Host];
      await formCluster(lab(), 1);
      await nodesReady(manager, 2);
    });

    /** Its top layer has only data, so that a container could run on the damaged image. */
    const build = (name: string, image = name) =>
      onHost(
        manager,
        `docker run --name ${name} --network none shoal/web:1 sh -c 'echo ${name} >/note'; docker commit ${name} ${image}; docker rm ${name}`,
      );
    const deploy = (name: string, image = name) =>
      registry.shoal(
        ...`service create -d --with-registry-auth --restart-delay=1s --constraint=node.hostname==node2 --name=${name} ${image} sleep 999`.split(
          ' ',
        ),
      );

    async function assertIntact(name: string): Promise<void> {
      const find = async () => (await onEngine(worker, 'ps', '--quiet', `--filter=name=^${name}`))[0];
      await eventually(
        async () =>
          (await find())
            ? undefined
            : (await tasksOf(manager, name)).map(({ Status }) => `${Status.State} ${Status.Err}`).join('\n'),
        90_000,
      );
      assert.deepEqual(await onEngine(worker, 'exec', (await find())!, 'cat', '/note'), [name]);
    }

    it('come from another node again', async () => {
      await build('copied');
      await cutPowerBeforeFlush(worker, 'copied', () => deploy('copied'));
      await assertIntact('copied');
      assert.match(readFileSync(worker.daemonLog, 'utf8'), /copied.*replaced a damaged image/);
    });

    it('are kept if they are the only ones, and their tasks are rejected until they are loaded again', async () => {
      await build('only');
      await onHost(manager, 'docker save -o ../only.tar only; docker rmi only');
      await onHost(worker, 'docker load -i ../only.tar');
      await cutPower(worker);
      await deploy('only');
      assert.match((await awaitProblem(manager, 'tasks-failing')).Message, /image only\S* is damaged on this node/);
      await onHost(worker, 'docker rmi -f $(docker images -q only | uniq); docker load -i ../only.tar');
      await assertIntact('only');
    });

    it('are pulled again', async () => {
      const image = `${registry.address}/pulled:1`;
      await build('pulled', image);
      await registry.docker('push', image);
      await onEngine(manager, 'rmi', image);
      await onHost(worker, `docker --config ${registry.at('')} pull ${image}`);
      await cutPower(worker);
      await deploy('pulled', image);
      await assertIntact('pulled');
      assert.match(readFileSync(worker.daemonLog, 'utf8'), /pulled.*replaced a damaged image/);
      await onEngine(worker, 'image', 'inspect', image);
      assert.doesNotMatch(await shoalOutput(manager, 'node', 'inspect', 'node2'), /images-un/);
    });
  });
