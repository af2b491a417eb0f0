import assert from 'node:assert/strict';
import { packageRoot } from '../../../src/model/package-root.js';
import { eventually } from '../../helpers/eventually.js';
import { docker, formCluster, shoal, shoalOutput, useTestLab } from '../../helpers/lab.js';
import { type ProjectDirectory, useProjects } from '../../helpers/project-directory.js';
import { tokenClient, tokenListenerFlags } from '../../helpers/real-programs/remote-clients.js';

const web = 'image: "shoal/web:1", stop_grace_period: 1s';

describe('a Compose project on real engines', function () {
  this.timeout(360_000);
  const lab = useTestLab(3);
  const newProject = useProjects();
  before(() => formCluster({ hosts: lab().hosts.slice(0, 2) }, 1));

  const run = (...args: string[]) => shoalOutput(lab().hosts[0]!, ...args);
  const inTask = async (service: string, script: string) => (await run('exec', service, 'sh', '-c', script)).trim();
  const deploy = ({ file }: ProjectDirectory, stack: string) =>
    run('stack', 'deploy', '--resolve-image=never', '--wait-timeout=100s', '-c', file, stack);
  const taskOf = (service: string) => run('service', 'ps', '-q', '-f', 'desired-state=running', service);

  it('reaches workers from a separate client, also after a late join and a move, and keeps what a user other than root has written', async () => {
    const common = `${web}, deploy: {placement: {constraints: [node.role==worker]}}`;
    const project = newProject({
      'compose.yml': `services:
        app: {${common}, user: web, volumes: ["./config:/config", "./data:/data", "./app.conf:/app.conf"]}
        site: {${common}, tmpfs: /opt/bin/cache, volumes: ["./bin:/opt/bin:ro", "./site.conf:/site.conf:ro"]}`,
      '.gitignore': '*.db',
      'app.conf': 'app1 ',
      'site.conf': 'site',
      'bin/hello.sh': '#!/bin/sh\ncat /site.conf',
      'config/a': 'a1 ',
      'config/b': 'b1 ',
      'data/.gitkeep': '',
      'data/local.db': 'local',
    }).track();
    await deploy(project, 'shop');
    assert.equal(await inTask('shop_site', '/opt/bin/hello.sh'), 'site');
    assert.equal(
      await inTask('shop_app', 'ls -A /data && echo row >/data/db && printf "own " >/config/b && test -w /app.conf'),
      '',
    );
    const site = await taskOf('shop_site');
    const state = () => inTask('shop_app', 'cat /app.conf /config/a /config/b /data/db');
    project.write({ 'app.conf': 'app2 ', 'config/a': 'a2 ', 'config/b': 'b2 ' });
    await deploy(project, 'shop');
    assert.deepEqual([await state(), await taskOf('shop_site')], ['app2 a2 own row', site]);
    await eventually(
      async () => void assert.match((await shoal(lab().hosts[0]!, 'status')).stdout, /project\/config\/b/),
    );
    await run('stack', 'rollback', 'shop');
    assert.equal(await state(), 'app1 a1 own row');

    const [manager, , late] = lab().hosts;
    await late!.exec(['sh', '-c', 'mkdir -p /srv/shoal/shop && touch /srv/shoal/shop/releases']);
    const token = (await run('swarm', 'join-token', '-q', 'worker')).trim();
    await shoalOutput(late!, 'swarm', 'join', '--token', token, `${manager!.address}:2377`);
    await run('service', 'update', '-d', '--constraint-add', `node.hostname==${late!.name}`, 'shop_site');
    const tasks = () => run('service', 'ps', '--no-trunc', 'shop_site');
    await eventually(async () => void assert.match(await tasks(), /waits for its project files.*releases is a file/));
    await late!.exec(['rm', '/srv/shoal/shop/releases']);
    await eventually(async () => /node3 +Running +Running/.test(await tasks()), 'the task');
    await run('volume', 'move', './config', late!.name);
    await deploy(project.write({ 'config/a': 'a3 ' }), 'shop');
    assert.equal(await state(), 'app2 a3 own row');
  });

  it('starts with the data that its owner has copied to a node, and with what replaces it while the stack is stopped', async () => {
    const worker = lab().hosts[1]!;
    const copy = async (text: string) => {
      const script = `cd /srv/shoal/moved/project && rm -rf data && mkdir data && echo ${text} >data/db`;
      assert.equal((await worker.exec(['sh', '-c', `mkdir -p /srv/shoal/moved/project && ${script}`])).code, 0);
    };
    await copy('old');
    const compose = `services: {web: {${web}, volumes: ["./data:/data"]}}\nx-shoal: {data: [./data]}`;
    await deploy(newProject({ 'compose.yml': compose, 'data/db': 'local' }), 'moved');
    assert.equal(await inTask('moved_web', 'cat /data/db'), 'old');
    await run('stack', 'stop', 'moved');
    await copy('newer');
    await run('stack', 'start', 'moved');
    assert.equal(await inTask('moved_web', 'cat /data/db'), 'newer');
  });

  it('never runs a renamed service beside the old one on ./data', async () => {
    const script = `echo start >>/data/log; trap 'sleep 5; echo end >>/data/log; exit' TERM; sleep 9999 & wait`;
    const compose = (name: string) => ({
      'compose.yml': `services: {${name}: {image: "shoal/web:1", command: [sh, -c, "${script}"], volumes: ["./data:/data"]}}`,
    });
    const project = newProject(compose('db')).track();
    await deploy(project, 'renamed');
    project.write(compose('store'));
    await assert.rejects(deploy(project, 'renamed'), /renamed_store and renamed_db run the same program.*--prune/s);
    await run('stack', 'deploy', '--prune', '--resolve-image=never', '-c', project.file, 'renamed');
    assert.equal(await inTask('renamed_store', 'cat /data/log'), 'start\nend\nstart');
  });

  it('stays with a single file that its application wrote just before a crash', async () => {
    const command =
      '[sh, -c, "until test -e /crash; do sleep 0.1; done; rm /crash; printf written >/state.json; exit 1"]';
    const compose = `services: {web: {${web}, entrypoint: ${command}, volumes: ["./state.json:/state.json"]}}`;
    await deploy(newProject({ 'compose.yml': compose, 'state.json': '{}' }), 'notes');
    const task = await taskOf('notes_web');
    await inTask('notes_web', 'touch /crash');
    await eventually(async () => ![task, ''].includes(await taskOf('notes_web')), 'a new task');
    await eventually(async () => void assert.equal(await inTask('notes_web', 'cat /state.json'), 'written'));
    await run('service', 'restart', 'notes_web');
    assert.equal(await inTask('notes_web', 'cat /state.json'), 'written', 'a new container has it too');
  });

  it('keeps its live paths on a node, where a laptop changes its files and not its data', async () => {
    const host = lab().hosts[0]!;
    const project = newProject({
      'compose.yml': `services: {web: {${web}, volumes: ["./data:/data", "./web.conf:/web.conf"]}}`,
      'web.conf': 'one ',
    });
    const command = `${packageRoot()}/bin/shoal -H unix://${host.apiSocket} stack deploy --resolve-image=never -c compose.yml blog`;
    const deployed = await host.exec([
      'sh',
      '-c',
      `cp -r ${project.path} /home/blog && cd /home/blog && CI= ${command} && echo row >data/db`,
    ]);
    assert.equal(deployed.code, 0, deployed.stderr);
    const task = await taskOf('blog_web');
    await deploy(project, 'blog');
    assert.equal(await taskOf('blog_web'), task);
    await deploy(project.write({ 'web.conf': 'two ' }), 'blog');
    assert.equal(await inTask('blog_web', 'cat /web.conf /data/db'), 'two row');
    assert.equal((await host.exec(['cat', '/home/blog/web.conf'])).stdout, 'one ');
  });

  it("keeps its data when Docker's client deploys it from another checkout, also after its removal", async () => {
    const files = { 'compose.yml': `version: "3.8"\nservices: {web: {${web}, volumes: ["./data:/data"]}}` };
    await deploy(newProject(files), 'wiki');
    await inTask('wiki_web', 'echo row >/data/db');
    const deployWithDocker = () =>
      docker(
        lab().hosts[0]!,
        'cluster',
        'stack',
        'deploy',
        '--detach=false',
        '--resolve-image=never',
        '-c',
        newProject(files).file,
        'wiki',
      );
    const awaitData = () => eventually(async () => void assert.equal(await inTask('wiki_web', 'cat /data/db'), 'row'));
    assert.match((await deployWithDocker()).stderr, /keeps \.\/data at \/srv\/shoal\/wiki/);
    await awaitData();
    await run('stack', 'rm', '--detach=false', 'wiki');
    await eventually(async () => !(await run('network', 'ls')).includes('wiki_default'), 'no network');
    const mistyped = newProject({ 'compose.yml': `services: {web: {${web}, volumes: ["./dta:/data"]}}` });
    await assert.rejects(deploy(mistyped, 'wiki'), /To keep it, leave \.\/data mounted at \/data/);
    await deployWithDocker();
    await awaitData();
  });
});

describe('a Compose project on an engine with user namespaces', function () {
  this.timeout(240_000);
  const lab = useTestLab(1, { userNamespaces: true, daemonFlags: tokenListenerFlags });
  const newProject = useProjects();
  before(() => formCluster(lab(), 1));

  it("is deployed, changed and rolled back with its stack's token, and keeps its data", async () => {
    const host = lab().hosts[0]!;
    const token = (await shoalOutput(host, 'token', 'create', '--role=operate', '--stack=shop', 'ci')).trim();
    const ca = `${newProject({ 'ca.pem': await shoalOutput(host, 'swarm', 'ca') }).path}/ca.pem`;
    const asToken = tokenClient(lab(), ca, token);
    await assert.rejects(asToken('swarm', 'join-token', 'worker'), /needs the role admin/);
    const volumes = [
      './data/db:/db:Z',
      './data/redis:/redis',
      './web.conf:/web.conf',
      './config:/config',
      './site:/site:ro,Z',
    ];
    const project = newProject({
      'compose.yml': `services: {web: {${web}, user: web, volumes: ${JSON.stringify(volumes)}}}`,
      'web.conf': 'w1 ',
      'config/a': 'c1 ',
      'site/a': 's1 ',
    }).track();
    const deploy = () =>
      asToken('stack', 'deploy', '--resolve-image=never', '--wait-timeout=100s', '-c', project.file, 'shop');
    const inTask = async (script: string) => (await asToken('exec', 'shop_web', 'sh', '-c', script)).trim();
    const state = () => inTask('cat /web.conf /config/a /site/a /db/rows');
    await deploy();
    await inTask('echo row >/db/rows && touch /redis/a /config/a /web.conf');
    project.write({ 'web.conf': 'w2 ', 'config/a': 'c2 ', 'site/a': 's2 ' });
    await deploy();
    assert.equal(await state(), 'w2 c2 s2 row');
    await asToken('stack', 'rollback', 'shop');
    assert.equal(await state(), 'w1 c1 s1 row');
  });
});
