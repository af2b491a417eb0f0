import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { Host } from '../../src/lab/hosts/host.js';
import { addStandby, createDatabase, inDatabase, onEngine, protectionOn } from '../helpers/data-lab.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, getFromClient, shoal, shoalOutput, startClient, useTestLab } from '../helpers/lab.js';
import { cutPower, cutPowerBeforeFlush, onHost } from '../helpers/power-cuts.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { nodesReady } from '../helpers/service.js';

describe('a power cut that loses unflushed writes', function () {
  this.timeout(300_000);
  const lab = useTestLab(2, { disks: true, engineFlags: ['--insecure-registry=10.99.0.100:5000'] });
  let manager: Host;
  let worker: Host;
  let checksum: string;
  before(() => {
    [manager, worker] = lab().hosts as [Host, Host];
  });

  const run = (command: string) => shoalOutput(manager, ...command.split(' '));
  const runWhenPossible = (command: string) => eventually(() => run(command).then(() => undefined));
  const assertData = async (host: Host) => assert.equal(await inDatabase(host, 'md5sum /data/rows'), checksum);

  let registry: ReturnType<typeof startClient> | undefined;
  afterEach(() => registry?.stop());

  async function publishRestic(): Promise<string> {
    const { directory, clientAddress } = lab().layout;
    const [config, addr] = [`${directory}/registry.yml`, `${clientAddress}:5000`];
    const storage = { filesystem: { rootdirectory: `${directory}/registry` } };
    writeFileSync(config, JSON.stringify({ version: 0.1, storage, http: { addr } }));
    registry = startClient(lab(), ['docker-registry', 'serve', config]);
    await loadImage([manager], 'restic/restic:0.18.1');
    await eventually(
      async () => (await getFromClient(lab(), clientAddress, 5000)) !== undefined,
      'the registry listens',
    );
    await onHost(manager, `docker tag restic/restic:0.18.1 ${addr}/restic:1; docker push ${addr}/restic:1`);
    return `${addr}/restic:1`;
  }

  it('keeps only flushed files, and with them the membership, certificates and Raft log of a new cluster', async () => {
    await formCluster(lab(), 1);
    await onHost(manager, 'echo password | shoal secret create password -');
    await onHost(worker, 'echo kept >disk/flushed; sync disk/flushed; echo lost >disk/unflushed');
    await Promise.all([manager, worker].map(cutPower));
    assert.equal(await onHost(worker, 'cat disk/flushed disk/unflushed'), 'kept');
    await runWhenPossible('secret inspect password');
    await nodesReady(manager, 2);
  });

  it('brings back a new task with its network, secret, port, and the files that its volume got from the image', async () => {
    await run('network create --driver=overlay net');
    const mounts = '--mount=src=www,dst=/www --mount=src=tmp,dst=/tmp,volume-opt=type=tmpfs,volume-opt=device=tmpfs';
    await run(
      `service create -d --name=web --network=net --secret=password -p 8080:80 ${mounts} --constraint=node.role==worker shoal/web:1`,
    );
    const isServed = async () => /^v1/.test((await getFromClient(lab(), manager.address, 8080)) ?? '');
    await eventually(isServed, 'web responds');
    await cutPower(worker);
    await eventually(isServed, 'web responds again');
    await run('service rm web');
  });

  it('leaves no damaged copier image, and keeps a moved volume with its generation marker', async () => {
    await createDatabase(manager, manager);
    checksum = await inDatabase(manager, 'head -c 3000000 /dev/urandom >/data/rows; md5sum /data/rows');
    let first: ReturnType<typeof shoal> | undefined;
    await cutPowerBeforeFlush(worker, 'shoal-copier', async () => {
      first = shoal(manager, 'volume', 'move', 'data', 'node2');
    });
    if ((await first)?.code !== 0) await runWhenPossible('volume move data node2');
    const markers = () =>
      onEngine(worker, 'volume', 'ls', '--format={{.Name}} {{.Labels}}', '--filter=name=shoal-generation');
    await eventually(async () => (await markers()).length > 0, 'the volume has a marker');
    const before = await markers();
    await cutPower(worker);
    await assertData(worker);
    assert.deepEqual(await markers(), before);
    await eventually(async () => (await protectionOn(worker, '--filter=status=running')).length === 1, 'protection');
    assert.doesNotMatch(await onHost(worker, 'docker images shoal-copier'), /draft/);
  });

  it('leaves no damaged restic image, and keeps a backup and a restored volume', async () => {
    const image = await publishRestic();
    await run(`swarm update --volume-backup-image=${image}`);
    await onEngine(worker, 'pull', image);
    await cutPower(worker);
    await assert.rejects(onHost(worker, `docker save ${image} >/dev/null`), 'the pulled image is damaged');
    await assertData(worker);
    const repository = await onHost(worker, 'echo $PWD/disk/backups');
    await run(
      `service update -d --volume-backup=@yearly --volume-backup-repository=${repository} --volume-backup-password=password db`,
    );
    let first: Promise<unknown> | undefined;
    await cutPowerBeforeFlush(worker, 'shoal-restic', async () => {
      first = shoal(manager, 'volume', 'backup', 'data');
    });
    await first;
    await assertData(worker);
    await runWhenPossible('volume backup data');
    await cutPower(worker);
    await inDatabase(worker, 'echo mistake >/data/rows');
    await runWhenPossible('volume restore --force data');
    await cutPower(worker);
    await assertData(worker);
  });

  it('keeps a standby copy', async () => {
    await addStandby(manager);
    await Promise.all([worker.crash(), cutPower(manager)]);
    await runWhenPossible(`node update --label-add shoal.powered-off=${new Date().toISOString()} ${worker.name}`);
    await runWhenPossible('volume promote data');
    await assertData(manager);
  });

  it('does not undo a leave', async () => {
    await run('swarm leave --force');
    await manager.crash();
    await manager.start();
    assert.doesNotMatch(await onHost(manager, 'ls shoal'), /^node\.json|raft/m);
  });
});
