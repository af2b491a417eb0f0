import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, getFromClient, useTestLab } from '../helpers/lab.js';
import { converged, nodesReady, removeService, runningOf } from '../helpers/service.js';
import { releases, useRelease } from '../helpers/upgrades/releases.js';

const release = releases.find(({ version }) => version === '0.2.0')!;

describe(`tasks with many ports in a cluster whose manager still has ${release.version}`, function () {
  this.timeout(240_000);
  const lab = useTestLab(2, { installation: useRelease(release) });
  const host = (at: number) => lab().hosts[at] as Host;

  /** Ten targets, of which the lab's image serves one. */
  async function create(name: string, node: string, first: number, image: string) {
    const flags = [`--name=${name}`, `--constraint=node.hostname==${node}`, `-p${first}-${first + 9}:80-89`];
    await dockerOutput(host(0), 'service', 'create', '-d', '--no-resolve-image', ...flags, image);
    return (await converged(host(0), name, 1))[0]!;
  }
  /** In the kernel, and on loopback through user space. */
  const answersEverywhere = (port: number, version: string) =>
    eventually(async () => {
      const curl = ['curl', '-s', '--max-time', '3', `http://127.0.0.1:${port}/`];
      const answers = await Promise.all(
        lab().hosts.flatMap((on) => [
          getFromClient(lab(), on.address, port),
          on.exec(curl).then(({ stdout }) => stdout),
        ]),
      );
      return answers.every((answer) => answer?.startsWith(version)) ? undefined : `port ${port}: ${answers}`;
    });

  it('are reached from every node, whichever version has started them', async () => {
    await formCluster(lab(), 1);
    await nodesReady(host(0), 2);
    const adopted = await create('adopted', 'node2', 7_100, 'shoal/web:1');
    await host(1).install(packageRoot());
    const { code, stderr } = await host(1).exec(['shoal', 'upgrade', '--quiet']);
    assert.equal(code, 0, stderr);

    // It publishes a port that the engine has bound for the adopted task.
    const portsOf = async ({ Status }: typeof adopted, ...target: string[]) =>
      (await docker(host(1), 'engine', 'port', Status.ContainerStatus!.ContainerID, ...target)).stdout.trim();
    const taken = Number((await portsOf(adopted, '80/tcp')).split(':')[1]);
    assert.equal(await portsOf(await create('forwarded', 'node2', taken, 'shoal/web:2')), '');
    await answersEverywhere(taken, 'v2');
    await answersEverywhere(7_100, 'v1');
    // The older daemon does not keep its engine from published ports.
    await removeService(host(0), 'forwarded');
    await eventually(async () => (await host(0).exec(['ss', '-Hltn', `sport = :${taken}`])).stdout || undefined);
    await create('old-node', 'node1', 7_000, 'shoal/web:1');
    for (const port of [7_000, 7_100]) await answersEverywhere(port, 'v1');
    assert.equal((await runningOf(host(0), 'adopted'))[0]?.ID, adopted.ID);
  });
});
