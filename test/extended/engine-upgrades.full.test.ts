import assert from 'node:assert/strict';
import { engineRelease, satisfiesPackage } from '../../src/lab/engines/releases.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, useTestLab } from '../helpers/lab.js';

describe('engines that are upgraded one after the other', function () {
  this.timeout(240_000);
  const lab = useTestLab(2, { engine: '26.1' });
  const host = (at: number) => lab().hosts[at] as Host;
  before(async () => {
    await formCluster(lab(), 1);
    await dockerOutput(host(0), 'network', 'create', '-d', 'overlay', '--attachable', 'blue');
    const service = ['service', 'create', '--name', 'web', '--mode', 'global', '--network', 'blue', 'shoal/web:1'];
    await dockerOutput(host(0), ...service);
    for (const [at, name] of ['first', 'second'].entries()) {
      const container = ['--name', name, '--restart', 'always', '--network', 'blue', 'shoal/web:1'];
      await dockerOutput(host(at), 'run', '-d', ...container);
    }
  });

  /** Containers of both nodes reach each other, and every task of the service, by name. */
  const isConnected = () =>
    eventually(async () => {
      for (const [at, name] of ['first', 'second'].entries()) {
        const get =
          'for name in first second web web; do timeout 3 wget -qO- http://$name/ || echo "no answer of $name"; done';
        const { stdout, stderr } = await docker(host(at), 'cluster', 'exec', name, 'sh', '-c', get);
        const answers = stdout.trim().split('\n');
        if (stdout.includes('no answer') || new Set(answers).size !== 4) return `${name}: ${stdout}${stderr}`;
      }
      return undefined;
    }, 100_000);

  it('keep their overlay networks connected, also for containers that they start themselves', async () => {
    await isConnected();
    for (const [at, version] of ['28.5+', '29'].entries()) {
      await host(at).replaceEngine(version);
      await isConnected();
    }
    const versions = await dockerOutput(host(0), 'node', 'ls', '--format', '{{.EngineVersion}}');
    const isUpgraded = (version: string) => satisfiesPackage(version, engineRelease('28.5+').package!);
    assert.deepEqual(versions.split('\n').map(isUpgraded), [true, true], versions);
  });
});
