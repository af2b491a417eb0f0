import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import type { Host } from '../../src/lab/hosts/host.js';
import type { StatusReport } from '../../src/model/status/report.js';
import type { Service } from '../../src/model/types.js';
import { eventually } from '../helpers/eventually.js';
import { api, docker, formCluster } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useRegistry } from '../helpers/registry.js';
import { converged, nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

/** Each version changes the data when it starts, as a migration does. */
const server = `trap 'exit 0' TERM; echo "$VERSION" >>/data/versions; sleep 1000 & wait`;

describe('an image update of a service with backups by restic', function () {
  this.timeout(240_000);
  const lab = useSharedLab(1);
  const registry = useRegistry(lab);
  const host = () => lab().hosts[0] as Host;
  const shoal = (line: string, ...more: string[]) => registry.shoal(...line.split(' '), ...more);
  const inspect = async () => (await api<Service>(host(), 'GET', '/services/db')).body;
  const runs = (tag: string) =>
    converged(host(), 'db', 1, ({ Spec }) => Spec.ContainerSpec.Image.includes(`/db:${tag}`));
  const versionsIn = async (volume: string) =>
    (await docker(host(), 'engine', 'run', '--rm', '-v', `${volume}:/data`, 'shoal/web:1', 'cat', '/data/versions'))
      .stdout;
  const hasMigrated = (versions: string) =>
    eventually(async () => ((await versionsIn('data')) === versions ? undefined : `not yet ${versions}`));

  before(async () => {
    await Promise.all([formCluster(lab(), 1), loadImage([host()], 'restic/restic:0.18.1')]);
    const [digest] = await Promise.all([registry.publish('db', '1.0.0', 'ENV VERSION=1.0.0'), nodesReady(host(), 1)]);
    writeFileSync(registry.at('password'), 'known-to-its-owner-alone');
    await shoal('secret create password', registry.at('password'));
    const labels = { '': 'manual', '.repository': registry.at('backups'), '.password': 'password' };
    await shoal(
      'service create -d --with-registry-auth --name db --mount source=data,target=/data',
      ...'--image-follow patch --image-interval 1s --update-monitor 1s'.split(' '),
      ...Object.entries(labels).map(([name, value]) => `--label=shoal.volume.backup${name}=${value}`),
      ...[`${registry.address}/db:1.0.0@${digest}`, 'sh', '-c', server],
    );
    await runs('1.0.0');
    await hasMigrated('1.0.0\n');
  });

  it('has a backup of the data as the former version left it', async () => {
    await registry.publish('db', '1.0.1', 'ENV VERSION=1.0.1');
    await runs('1.0.1');
    await hasMigrated('1.0.0\n1.0.1\n');
    const snapshot = (await shoal('volume backups -q data')).trim();
    assert.match(snapshot, /^\w+$/, 'one backup');
    await shoal(`volume restore --snapshot ${snapshot} --as former --node ${host().name} data`);
    assert.equal(await versionsIn('former'), '1.0.0\n');
  });

  it('waits while the backup fails, says so, and goes on by the command that it names', async () => {
    rmSync(registry.at('backups/keys'), { recursive: true });
    await registry.publish('db', '1.0.2', 'ENV VERSION=1.0.2');
    let command = '';
    await eventually(async () => {
      const { Problems } = (await api<StatusReport>(host(), 'GET', '/shoal/status')).body;
      command = Problems.find(({ Code }) => Code === 'image-backup-failed')?.Command ?? '';
      return command ? undefined : JSON.stringify((await inspect()).ImageUpdate);
    });
    assert.match((await inspect()).Spec!.TaskTemplate!.ContainerSpec!.Image, /\/db:1\.0\.1@/);
    await shoal(command.replace('shoal ', ''), '-d');
    await runs('1.0.2');
  });
});
