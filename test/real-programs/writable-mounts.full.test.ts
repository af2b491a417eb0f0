import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import type { Host } from '../../src/lab/hosts/host.js';
import type { VolumeCopyDetails, VolumeMove } from '../../src/model/types.js';
import { destroyVolume } from '../helpers/data-lab.js';
import { eventually } from '../helpers/eventually.js';
import { api, docker, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { nodesReady } from '../helpers/service.js';

describe('anonymous volumes and host directories, with real engines and restic', function () {
  this.timeout(240_000);
  const servers = useBackupServers(() => lab());
  const lab = useTestLab(2);
  const node = (number: number) => lab().hosts[number - 1] as Host;
  const run = (line: string, ...more: string[]) => shoalOutput(node(1), ...line.split(' '), ...more);
  /** Each host has a file system of its own there. */
  const own = (name = '') => servers.at(`own/${name}`);
  const backups = () =>
    `--volume-backup manual --volume-backup-repository ${servers.at('repository')} --volume-backup-password password`;

  async function succeed(running: ReturnType<Host['exec']>): Promise<string> {
    const { code, stdout, stderr } = await running;
    assert.equal(code, 0, stderr);
    return stdout.trim();
  }
  const onHost = (number: number, script: string) => succeed(node(number).exec(['sh', '-c', script]));

  /** In the service's task, once that runs on the node. */
  async function inTask(service: string, number: number, script: string): Promise<string> {
    let id = '';
    await eventually(async () => {
      id = await succeed(
        docker(node(number), 'engine', 'ps', '-q', '-f', `name=^${service}\\.`, '-f', 'status=running'),
      );
      return id === '' ? run(`service ps --no-trunc ${service}`) : undefined;
    });
    return succeed(docker(node(number), 'engine', 'exec', id, 'sh', '-c', script));
  }

  const listed = (pattern: RegExp) =>
    eventually(async () => {
      const list = await run('volume ls --no-size --format', '{{.Name}} {{.Node}} {{.State}}');
      return pattern.test(list) ? undefined : list;
    });

  async function createOnNode2(name: string, rest: string): Promise<void> {
    await run('node update --availability pause node1');
    await run(`service create -d --no-resolve-image --stop-grace-period 1s --update-monitor 1s --name ${name} ${rest}`);
    await inTask(name, 2, 'true');
    await run('node update --availability active node1');
  }

  before(async () => {
    await Promise.all([formCluster(lab(), 1), loadImage(lab().hosts, 'restic/restic:0.18.1')]);
    await nodesReady(node(1), 2);
    writeFileSync(servers.at('password'), 'word');
    await run(`secret create password ${servers.at('password')}`);
    mkdirSync(own());
    for (const number of [1, 2]) {
      await onHost(number, `mount -t tmpfs tmpfs ${own()}`);
      await succeed(docker(node(number), 'engine', 'create', '--name', 'base', 'shoal/web:1'));
      await succeed(docker(node(number), 'engine', 'commit', '-c', 'VOLUME /db/tables', 'base', 'tables:1'));
    }
  });

  it("a move takes an image's VOLUME and a directory along, for all later tasks", async () => {
    await onHost(2, `mkdir ${own('moved')}`);
    const directory = `--mount type=bind,source=${own('moved')},target=/files --volume-directories ${own('moved')}`;
    await createOnNode2('moved', `--mount source=moved-data,target=/db ${directory} tables:1`);
    await inTask(
      'moved',
      2,
      'echo 1 >/db/tables/rows; head -c 8000000 /dev/urandom | tee /files/big >/db/tables/big; echo 2 >/files/file',
    );
    await listed(/moved.1.anon.db.tables node2 In use/);
    await run('volume move moved-data node1');
    await run('service update --force moved');
    assert.equal(await inTask('moved', 1, 'cat /db/tables/rows /files/file'), '1\n2');
    const { stderr } = await shoal(node(1), 'volume', 'move', 'moved', 'node2');
    assert.match(stderr, /has data on the target node; rename it there first/);
    await onHost(2, `mv ${own('moved')} ${own('renamed')}`);
    await run('volume move moved node2');
    assert.equal(await inTask('moved', 2, 'cmp /files/big /db/tables/big && cat /db/tables/rows /files/file'), '1\n2');
    const { Moves } = (await api<{ Moves: VolumeMove[] }>(node(1), 'GET', '/shoal/volume-moves')).body;
    const { SentBytes = 0 } = Moves.find(({ Phase, ToNode }) => Phase === 'done' && ToNode === 'node2')!;
    assert.ok(SentBytes < 1e6, `the move back has sent ${SentBytes} bytes in spite of the old copy`);
    await run('service rm moved');
  });

  it('a restore brings back all kinds of mounts, and can be undone', async () => {
    const [uploads, media] = [own('uploads'), own('media')];
    await onHost(2, `mkdir ${uploads} ${media}; mount -t tmpfs tmpfs ${uploads}`);
    const mounts = `--mount type=bind,source=${uploads},target=/uploads --mount type=volume,target=/cache --mount source=media,target=/media,volume-opt=type=none,volume-opt=o=bind,volume-opt=device=${media}`;
    await createOnNode2('app', `${mounts} --volume-directories ${uploads},${media} ${backups()} tables:1`);
    const write = (name: string) =>
      inTask('app', 2, `for d in /uploads /media /cache /db/tables; do rm -f $d/*; echo ${name} >$d/${name}; done`);
    const read = () => inTask('app', 2, 'echo $(cat /uploads/* /media/* /cache/* /db/tables/*)');
    await write('old');
    await listed(/app.1.anon.db.tables/);
    await run('service update --force app');
    assert.match(await run('volume backup media'), /app paused for/);
    await write('new');
    await run('volume verify app --command', 'cat /uploads/old /media/old /cache/old /db/tables/old');

    await onHost(2, `mkdir ${uploads}/.disk; mount -t tmpfs tmpfs ${uploads}/.disk`);
    assert.match((await shoal(node(1), 'volume', 'restore', '--force', 'app')).stderr, /is mounted at .disk inside it/);
    assert.equal(await read(), 'new new new new');
    await onHost(2, `umount ${uploads}/.disk`);

    const [undo] = /trash restore .*/.exec(await run('volume restore --force app'))!;
    assert.equal(await read(), 'old old old old');
    await run(undo);
    // The command does not wait for the task to be replaced.
    await eventually(async () => {
      const found = await read().catch(String);
      return found === 'new new new new' ? undefined : found;
    });
  });

  it('a task waits while its directory is empty, until the data is back, restored or given up', async () => {
    const [disk, path] = [own('disk'), own('mount-point')];
    const mount = () => onHost(2, `mount --bind ${disk} ${path}`);
    await onHost(2, `mkdir ${disk} ${path}; echo saved >${disk}/file`);
    await mount();
    await createOnNode2(
      'disk',
      `--mount type=bind,source=${path},target=/files --volume-directories ${path} ${backups()} shoal/web:1`,
    );
    await run('volume backup disk');
    async function adviceAfter(script: string): Promise<string[]> {
      await onHost(2, script);
      await run('service update -d --force disk');
      let stdout = '';
      await eventually(async () => {
        ({ stdout } = await shoal(node(1), 'status'));
        return stdout.includes(`error: node2 has no data in ${path}`) ? undefined : stdout;
      });
      return stdout.match(/(?<=\$ shoal )(volume restore|service update).*/g)!;
    }
    await adviceAfter(`umount ${path}`);
    await mount();
    assert.equal(await inTask('disk', 2, 'cat /files/file'), 'saved');
    const [restore] = await adviceAfter(`umount ${path}; mv ${path} ${path}.old`);
    await onHost(2, `test ! -e ${path}`);
    await run(restore!);
    assert.equal(await inTask('disk', 2, 'cat /files/file'), 'saved');
    await run((await adviceAfter(`rm ${path}/file`))[1]!);
    assert.equal(await inTask('disk', 2, 'ls /files'), '');
    await run('service rm disk');
  });

  it('a directory is neither read nor replaced through a symbolic link', async () => {
    const [path, other] = [own('parent/data'), own('other/data')];
    await onHost(2, `mkdir -p ${path} ${other}; echo own >${path}/file; echo other >${other}/file`);
    await createOnNode2(
      'linked',
      `--mount type=bind,source=${path},target=/files --volume-directories ${path} ${backups()} shoal/web:1`,
    );
    await listed(/parent-data/);
    await run('volume backup linked');
    await onHost(2, `mv ${own('parent')} ${own('former')}; ln -s other ${own('parent')}`);
    for (const command of [['backup'], ['restore', '--force']])
      assert.match((await shoal(node(1), 'volume', ...command, 'linked')).stderr, /parent is a symbolic link/);
    assert.equal(await onHost(2, `cat ${other}/file`), 'other');
    await run('service rm linked');
  });

  it('an anonymous volume with backups outlasts its tasks, and is waited for once it is deleted', async () => {
    await createOnNode2('kept', `${backups()} tables:1`);
    await inTask('kept', 2, 'echo 1 >/db/tables/rows');
    await listed(/kept.1.anon/);
    await run('volume backup kept');
    const engineName = (await run('volume inspect kept.1.anon.db.tables --format {{.Alias.Volume}}')).trim();
    const engine = (...args: string[]) => succeed(docker(node(2), 'engine', ...args));
    const stop = async () => {
      await run('service scale kept=0');
      await eventually(async () => (await engine('ps', '-aq', '-f', 'name=^kept')) || undefined);
    };
    await stop();
    await run('service scale -d kept=1');
    assert.equal(await inTask('kept', 2, 'cat /db/tables/rows'), '1');
    assert.match(await run('volume backup kept'), /Backed up/);
    await stop();
    await destroyVolume(node(2), engineName);
    await run('service scale -d kept=1');
    await listed(/kept.1.anon.db.tables node2 Missing/);
    const { stdout } = await shoal(node(1), 'status');
    await run(/volume restore .*kept.*/.exec(stdout)?.[0] ?? assert.fail(stdout));
    assert.equal(await inTask('kept', 2, 'cat /db/tables/rows'), '1');
    await run('service rm kept');
  });

  it('a service without mounts saves a dump', async () => {
    await createOnNode2('plain', `${backups()} --volume-backup-command hostname shoal/web:1`);
    await run('volume backup plain');
    await run('volume restore --as loaded --node node2 plain');
    const dump = docker(
      node(2),
      'engine',
      'run',
      '--rm',
      '-v',
      'loaded:/d',
      '--entrypoint',
      'cat',
      'shoal/web:1',
      '/d/dump',
    );
    assert.equal(await succeed(dump), await inTask('plain', 2, 'hostname'));
  });

  it('after the loss of a node, its services continue elsewhere from a backup or a standby copy', async () => {
    await onHost(2, `mkdir -m 750 ${own('only')}; echo saved >${own('only/file')}; chown -R 33 ${own('only')}`);
    const directory = `--mount type=bind,source=${own('only')},target=/files --volume-directories ${own('only')}`;
    await createOnNode2('only', `${directory} ${backups()} shoal/web:1`);
    await createOnNode2('copied', 'tables:1');
    await inTask('copied', 2, 'echo copied >/db/tables/rows');
    await run('service update -d --volume-copies 1 copied');
    assert.match(await run('volume backup only'), /only paused for/);
    await eventually(async () => {
      const { body } = await api<{ Copies: VolumeCopyDetails[] }>(node(1), 'GET', '/shoal/volume-copies');
      return body.Copies.some(({ Purpose, StateAt }) => Purpose === 'standby' && StateAt)
        ? undefined
        : JSON.stringify(body);
    });
    await node(2).crash();
    await eventually(async () => {
      const tasks = await run('service ps --no-trunc only');
      return /waits for node2/.test(tasks) ? undefined : tasks;
    });
    await run('volume restore --force --node node1 only');
    assert.equal(await inTask('only', 1, 'cat /files/file'), 'saved');
    assert.equal(await onHost(1, `stat -c %u:%a ${own('only')}`), '33:750');
    await run(`node update --label-add shoal.powered-off=${new Date().toISOString()} node2`);
    await run('volume promote copied');
    assert.equal(await inTask('copied', 1, 'cat /db/tables/rows'), 'copied');
  });
});
