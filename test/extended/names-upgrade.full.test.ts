import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, formCluster, networkDifferences, startClient, useTestLab } from '../helpers/lab.js';
import { lookUp, nameServerSource } from '../helpers/network/name-server.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';
import { runInContainer } from '../helpers/task-shell.js';
import { previousRelease, useRelease } from '../helpers/upgrades/releases.js';

describe('a container that the previous release started', function () {
  this.timeout(180_000);
  const lab = useTestLab(1, { installation: useRelease(previousRelease) });
  const outside = '10.99.0.100';
  let server: { stop(): Promise<string> } | undefined;
  after(() => server?.stop());

  it('gets an answer to every query for the cluster’s and for external names through the upgrade', async () => {
    const host = lab().hosts[0] as Host;
    server = startClient(lab(), [process.execPath, '-e', nameServerSource(outside, 100)]);
    await formCluster(lab(), 1);
    await nodesReady(host, 1);
    await dockerOutput(host, 'network', 'create', '-d', 'overlay', 'blue');
    const options = ['--name', 'web', '--network', 'blue', '--dns', outside];
    await dockerOutput(host, 'service', 'create', '-d', ...options, 'shoal/web:1');
    await converged(host, 'web', 1);
    const container = (await runningOf(host, 'web'))[0]!.Status.ContainerStatus!.ContainerID;
    const inside = (command: string) => runInContainer(host, container, command);
    await eventually(async () => ((await lookUp(host, container, 'a.example')).length > 0 ? undefined : 'no answer'));

    const ask = 'for name in web a.example; do nslookup -type=a $name | grep -q ^Name: && echo ok || echo $name; done';
    const asking = inside(`until [ -e /tmp/end ]; do ${ask}; usleep 20000; done >/tmp/answers`);
    const moreAnswers = async () => {
      const count = async () => Number(await inside('cat /tmp/answers 2>/dev/null | wc -l'));
      const before = await count();
      await eventually(async () => ((await count()) > before + 20 ? undefined : 'too few answers'));
    };
    await moreAnswers();
    await host.install(packageRoot());
    await host.signalDaemon('SIGTERM');
    await moreAnswers();
    await host.startDaemon();
    await eventually(() => networkDifferences(host));
    await eventually(async () => (await host.exec(['ss', '-Hlun', 'sport = :53'])).stdout || undefined);
    await moreAnswers();
    await inside('touch /tmp/end');
    await asking;
    assert.equal(await inside('sort -u /tmp/answers'), 'ok');
  });
});
