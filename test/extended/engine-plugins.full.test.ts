import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { buildImageArchive } from '../../src/lab/image.js';
import { run } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { dockerOutput, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';

describe('managed plugins of Docker Engine', () => {
  const lab = useTestLab(1);
  const host = () => lab().hosts[0]!;
  const path = (...names: string[]) => join(lab().layout.directory, ...names);
  const requests: string[] = [];
  let hasVolume = false;
  const driver = createServer((request, response) => {
    requests.push(request.url!);
    if (request.url === '/VolumeDriver.Create') hasVolume = true;
    if (request.url === '/VolumeDriver.Remove') hasVolume = false;
    const Volume = { Name: 'cloud' };
    const isMissing = request.url === '/VolumeDriver.Get' && !hasVolume;
    response.end(
      JSON.stringify(isMissing ? { Err: 'no such volume' } : { Volume, Volumes: hasVolume ? [Volume] : [] }),
    );
  });
  after(() => driver.close().closeAllConnections());

  /** The plugin's socket is a link to `driver`. */
  async function createPlugin(name: string, type: string): Promise<void> {
    mkdirSync(path(name, 'rootfs'), { recursive: true });
    await run('tar', ['-C', path(name, 'rootfs'), '-xf', await buildImageArchive(path())]);
    writeFileSync(path(name, 'rootfs', name), ''); // the engine refuses two plugins with the same files
    const script = `ln -s ${path('driver.sock')} /run/docker/plugins/; trap exit TERM; sleep 600 & wait`;
    const config = { entrypoint: ['/bin/sh', '-c', script], interface: { types: [type], socket: 'driver.sock' } };
    writeFileSync(path(name, 'config.json'), JSON.stringify(config));
    await dockerOutput(host(), 'plugin', 'create', name, path(name));
  }

  const waitForOutput = (line: string, expected: RegExp) =>
    eventually(async () => {
      const { stdout, stderr } = await shoal(host(), ...line.split(' '));
      return expected.test(stdout) ? undefined : stdout + stderr;
    });

  it('are detected when Shoal restarts, if they are enabled, and a pending task then starts', async () => {
    await formCluster(lab(), 1);
    await shoalOutput(host(), ...'service create -d --name web --log-driver shipper shoal/web:1'.split(' '));
    await waitForOutput('service ps --no-trunc web', /missing plugin/);
    await waitForOutput('status', /Install and enable it, then restart Shoal/);

    await once(driver.listen(path('driver.sock')), 'listening');
    await createPlugin('shipper', 'docker.logdriver/1.0');
    await createPlugin('storage', 'docker.volumedriver/1.0');
    await createPlugin('disabled', 'docker.logdriver/1.0');
    for (const name of ['shipper', 'storage']) await dockerOutput(host(), 'plugin', 'enable', name);
    await host().signalDaemon('SIGTERM');
    await host().startDaemon();

    await waitForOutput('service ps web', /Running +Running/);
    assert.ok(requests.includes('/LogDriver.StartLogging'), requests.join());
    const [node] = JSON.parse(await shoalOutput(host(), 'node', 'inspect', 'self'));
    assert.deepEqual(
      node.Description.Engine.Plugins.filter(({ Name }: { Name: string }) => Name.includes(':')),
      [
        { Type: 'Log', Name: 'shipper:latest' },
        { Type: 'Volume', Name: 'storage:latest' },
      ],
    );
  });

  it('delete the data of a removed volume only when the trash is emptied', async () => {
    await dockerOutput(host(), 'volume', 'create', '--driver', 'storage', 'cloud');
    await waitForOutput('volume ls --no-size', /cloud/);
    for (const line of ['volume rm cloud', 'trash restore cloud', 'volume rm cloud'])
      await shoalOutput(host(), ...line.split(' '));
    assert.ok(hasVolume);
    await shoalOutput(host(), 'trash', 'empty');
    await eventually(() => !hasVolume, 'the plugin has deleted the volume');
  });
});
