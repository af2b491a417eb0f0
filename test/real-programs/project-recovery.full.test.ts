import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { Host } from '../../src/lab/hosts/host.js';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { useProjects } from '../helpers/project-directory.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { nodesReady } from '../helpers/service.js';

const [own, live] = ['/srv/shoal/shop/project/data', '/home/me/blog/db'];

const site = {
  'compose.yml': `
services:
  web:
    build: .
    stop_grace_period: 1s
    volumes: ["./nginx.conf:/nginx.conf", "./config:/config", "./data:/data", "./app.db:/app.db", /spool]
`,
  Dockerfile: 'FROM shoal/web:1\nCOPY code /code\n',
  'app.db': '',
  code: 'built\n',
  'nginx.conf': 'uploaded\n',
  'config/app.ini': 'shipped\n',
};

describe("a project's directories and images, with real engines and restic", function () {
  this.timeout(600_000);
  const { at } = useBackupServers(() => lab());
  const lab = useTestLab(3);
  const newProject = useProjects();
  const node = (number: number) => lab().hosts[number - 1] as Host;
  const run = (line: string, number = 1) => shoalOutput(node(number), ...splitWords(line));

  async function succeed(running: ReturnType<Host['exec']>): Promise<string> {
    const { code, stdout, stderr } = await running;
    assert.equal(code, 0, stderr);
    return stdout.trim();
  }
  const onHost = (number: number, script: string) => succeed(node(number).exec(['sh', '-ec', script]));
  const engine = (number: number, line: string) => succeed(docker(node(number), 'engine', ...splitWords(line)));
  const shows = (line: string, pattern: RegExp) =>
    eventually(() => run(line).then((text) => (pattern.test(text) ? undefined : text)));

  async function inTask(service: string, number: number, script: string): Promise<string> {
    const find = () => engine(number, `ps -q -f name=^${service} -f status=running`);
    await eventually(async () =>
      (await find()) ? undefined : run(`service ps --no-trunc ${service}`, number === 3 ? 3 : 1),
    );
    return engine(number, `exec ${await find()} sh -ec '${script}'`);
  }

  const create = (name: string, source: string, relative: string) =>
    run(
      `service create -d --stop-grace-period 1s --name ${name} --label com.docker.stack.namespace=${name.split('_')[0]} --label 'shoal.project.paths={"/data":"${relative}"}' --mount type=bind,source=${source},target=/data shoal/web:1`,
    );

  before(async () => {
    const { hosts } = lab();
    await Promise.all([
      formCluster(Object.create(lab(), { hosts: { value: hosts.slice(0, 2) } }), 1),
      loadImage(hosts, 'restic/restic:0.18.1'),
    ]);
    await nodesReady(node(1), 2);
    writeFileSync(at('password'), 'word');
    await run(`secret create password ${at('password')}`);
    await onHost(2, `mkdir -p ${own}/inner ${live}/old; echo 1 | tee ${own}/rows ${live}/rows ${live}/old/rows`);
  });

  it("moves nested directories of the stack's own place away, and back after its removal", async () => {
    await create('shop_app', own, './data');
    await create('shop_job', `${own}/inner`, './data/inner');
    await inTask('shop_job', 2, 'echo 2 >/data/rows');
    await shows('volume ls --no-size', /\/srv\/shoal\/shop\/project\/data .*shop_app, shop_job/);
    assert.match(
      await run('volume move ./data node1'),
      new RegExp(`Moved ${own} to node1.*old copy is in the trash on node2 until`, 's'),
    );
    await inTask('shop_job', 1, 'echo 3 >>/data/rows');
    await eventually(async () => (await onHost(2, `ls ${own}`)) || undefined);
    await run('stack rm shop');
    await run('volume move ./data node2');
    await create('shop_app', own, './data');
    assert.equal(await inTask('shop_app', 2, 'cat /data/rows /data/inner/rows'), '1\n2\n3');
  });

  it('continues from a standby copy of a directory', async () => {
    await run('service update -d --volume-copies 1 shop_app');
    const [listing, standby] = [
      'volume ls --no-size --format "{{.Copy}} {{.State}}"',
      /^(\S+) Standby for node2, .* old/m,
    ];
    await shows(listing, standby);
    await run(`volume promote --copy ${standby.exec(await run(listing))![1]} ./data`);
    assert.equal(await inTask('shop_app', 1, 'cat /data/inner/rows'), '2\n3');
    await run('stack rm shop');
  });

  it('neither backs up nor replaces a repository inside a directory', async () => {
    await create('blog_db', live, './db');
    await shows('volume ls --no-size', /\/home\/me\/blog\/db /);
    const repository = `--repository ${live}/old/restic --password-secret password`;
    const { stdout, stderr } = await shoal(node(1), ...splitWords(`volume backup ${repository} ./db`));
    assert.match(stdout + stderr, /Backed up \/home\/me\/blog\/db: snapshot \w+, 4 ?B.*on the same disk/s);
    await onHost(2, `echo wrong | tee ${live}/rows ${live}/old/rows ${live}/old/more`);
    await run(`volume restore --force ${repository} ./db`);
    assert.equal(await inTask('blog_db', 2, 'cat /data/rows /data/old/rows; ls /data/old'), '1\n1\nrestic\nrows');
    assert.match(await run(`volume backups ${repository} ./db`), /\/home\/me\/blog\/db +files/);
  });

  it("moves an owner's directory away and back, and keeps what it had in the trash", async () => {
    await run('node drain node2');
    await inTask('blog_db', 1, 'echo 2 >>/data/rows');
    await shows('volume ls --no-size', /db \(copy\) +node2 .*until/);
    assert.equal(await onHost(2, `cat ${live}/rows`), '1');
    await run('node update --availability active node2');
    const { code, stderr } = await shoal(node(1), 'volume', 'move', './db', 'node2');
    assert.equal(code, 0, stderr);
    assert.equal(await inTask('blog_db', 2, 'cat /data/rows; ls /data/old'), '1\n2\nrestic\nrows');
    assert.match(stderr, /are replaced, and go to the trash/);
    await run('trash empty');
    await run('stack rm blog');
  });

  it('backs up, restores and moves a single file without its neighbours, unless a process on the host writes it', async () => {
    const [home, repository] = ['/home/me/notes', `--repository ${at('notes')} --password-secret password`];
    await onHost(2, `mkdir -p ${home}; cd ${home}; printf 'rows\\0' >db; chown 1234 db; echo 1 >other`);
    await create('notes_db', `${home}/db`, './db');
    await shows('volume ls --no-size', /notes\/db /);
    assert.match(await run(`volume backup ${repository} notes_db`), /snapshot \w+, 5 ?B/);
    await onHost(2, `cd ${home}; echo wrong | tee db other; chmod 751 .`);
    const restore = `volume restore --force ${repository} ${home}/db`;
    await onHost(2, `exec 3>>${home}/db; sleep 600 </dev/null >/dev/null 2>&1 & echo $! >/opt/writer`);
    assert.match((await shoal(node(1), ...splitWords(restore))).stderr, /notes\/db open for writing/);
    await onHost(2, 'kill $(cat /opt/writer)');
    await run(restore);
    assert.equal(await onHost(2, `cd ${home}; cat db other; stat -c %a .`), 'rows\0wrong\n751');
    await run('volume move notes_db node1');
    assert.equal(await inTask('notes_db', 1, 'cat /data; stat -c %u /data'), 'rows\x001234');
    assert.equal(await onHost(1, `ls -A ${home}`), 'db');
    await run('stack rm notes');
  });

  it('names a data file that backups leave out', async () => {
    await onHost(2, `printf 'rows\\0' >/opt/linked; ln -s /opt/linked ${live}.sqlite`);
    await create('wiki_db', `${live}.sqlite`, './db.sqlite');
    await inTask('wiki_db', 2, 'true');
    await run(
      `service update -d --volume-backup manual --volume-backup-repository ${at('wiki')} --volume-backup-password password wiki_db`,
    );
    const { stdout } = await shoal(node(1), 'status');
    assert.match(stdout, /backup of wiki_db is incomplete.*symbolic link/s);
    await run('stack rm wiki');
  });

  it('brings a project back on an empty machine, with its images, which are saved once', async () => {
    await engine(2, 'run --name base --entrypoint sh shoal/web:1 -c "head -c 30000000 /dev/urandom >/big"');
    await engine(2, `commit -c 'ENTRYPOINT ["sleep","9999"]' -c 'CMD []' base by-hand:1`);
    await onHost(2, 'echo key >/opt/licence');
    await run('service create -d --name licensed --mount type=bind,source=/opt/licence,target=/licence,ro by-hand:1');
    await inTask('licensed', 2, 'true');

    await run('node update --availability pause node2');
    await run(`stack deploy -c ${newProject(site).track().file} site`);

    await inTask('site_web', 1, 'echo 1 | tee /app.db /data/rows /spool/rows; echo edited >>/config/app.ini');
    await shows('volume ls --no-size', /site\/project\/data /);
    await shows('volume ls --no-size', /site\/project\/app.db /);
    await run('node update --availability active node2');
    const read = (number: number) =>
      inTask('site_web', number, 'cat /code /nginx.conf /config/app.ini /app.db /data/rows /spool/rows');
    const contents = 'built\nuploaded\nshipped\nedited\n1\n1\n1';
    await run('volume move site_web node2');
    assert.equal(await read(2), contents);
    await run(`swarm update --backup manual --backup-repository ${at('repository')} --backup-password password`);
    for (const _ of [1, 2]) await run('swarm backup');
    assert.equal((await run('volume backups')).match(/_image\./g)?.length, 2);
    assert.equal(await engine(1, 'images -q by-hand'), '');
    assert.doesNotMatch((await shoal(node(1), 'status')).stdout, /leaves out/);
    const assets = await engine(2, 'commit base assets:1');
    await run(
      `service create -d --no-resolve-image --replicas 0 --name pruned --mount type=image,source=assets:1,target=/assets localhost:1/pruned@sha256:${'0'.repeat(64)}`,
    );
    assert.match((await shoal(node(1), 'swarm', 'backup')).stderr, /pruned was not saved: no available node has it/);
    await Promise.all([node(1).crash(), node(2).crash()]);

    const restore = `swarm restore --force --repository ${at('repository')} --password-file ${at('password')}`;
    const { stdout, stderr } = await shoal(node(3), ...splitWords(restore));

    assert.match(stdout, /^by-hand:1 +[\da-f]{8}, /m, stderr);
    assert.match(stderr, /attention.\nlicensed needs the host path \/opt\/licence.* on node3.\n$/);
    assert.equal(await read(3), contents);
    assert.doesNotMatch((await shoal(node(3), 'status')).stdout, /app\.ini/); // a conflict, if the install record were unreadable
    assert.equal(await engine(3, 'images -q --no-trunc assets:1'), assets);
    await onHost(3, 'echo key >/opt/licence');
    assert.equal(await inTask('licensed', 3, 'cat /licence; wc -c </big'), 'key\n30000000');
    assert.match(await run('swarm restore --resume', 3), /The restore is complete/);
  });
});
