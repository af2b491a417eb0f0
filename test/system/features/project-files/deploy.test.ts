import assert from 'node:assert/strict';
import { appendFileSync, renameSync, truncateSync } from 'node:fs';
import Docker from 'dockerode';
import { relabelledMounts } from '../../../../src/model/service/container-options/selinux-mounts.js';
import { composeWith, ProjectCluster } from '../../../helpers/deployments/project-cluster.js';
import { type ProjectDirectory, useProjects } from '../../../helpers/project-directory.js';

describe('the relative paths of a project', function () {
  this.timeout(60_000);
  const cluster = new ProjectCluster();
  const newProject = useProjects();
  let [stack, own, count] = ['', '', 0];
  before(() => cluster.start());
  after(() => cluster.stop());
  beforeEach(() => {
    stack = `s${++count}`;
    own = `/srv/shoal/${stack}`;
  });

  const deploy = (project: ProjectDirectory, code = 0, env = {}) => cluster.deploy(project, stack, code, env);
  const deployOnNode = async (project: ProjectDirectory, env = {}) => {
    cluster.onNode.add(project.path);
    await deploy(project, 0, env);
    return project.path;
  };
  const choose = (project: ProjectDirectory, output: string, key: string) =>
    appendFileSync(project.file, new RegExp(`x-shoal: \\{${key}.*`).exec(output)![0]);
  const spec = (key: string) => cluster.daemon.manager()!.view.byName('Service', `${stack}_${key}`)!.Spec!;

  it('has shoal deploy say where a writable path is on the server', async () => {
    const { file } = newProject(composeWith({ db: ['./data:/data/'] }));
    const output = await cluster.run(`deploy -d --resolve-image=never -f ${file} -p located`);
    assert.match(output, /^located_db keeps .\/data at \/srv\/shoal\/located\/project\/data on /m);
  });

  it("lie in the stack's own place, however they are written", async () => {
    const project = newProject({
      'compose.yml': `include: [db/compose.yml]\n${composeWith({ web: ['./a:/a:ro', '$PWD/b:/b', '../no-such:/c', '/srv/x:/x'] })['compose.yml']}`,
      'db/compose.yml': composeWith({ db: ['./data:/data'] })['compose.yml'],
      a: 'a',
    });
    await deploy(project, 0, { PWD: project.path });
    assert.deepEqual(cluster.sources(stack), {
      '/a': `${own}/releases`,
      '/b': `${own}/project/b`,
      '/c': `${own}/parent-1/no-such`,
      '/data': `${own}/project/db/data`,
      '/x': '/srv/x',
    });
  });

  it('send only a changed file, which updates only its service, shows in a diff and is rolled back', async () => {
    const files = {
      ...composeWith({ web: ['./site:/site:ro'], db: ['./db.conf:/db'] }),
      'site/a': 'a',
      'site/b': 'b',
      'db.conf': 'db',
    };
    assert.match(await deploy(newProject(files)), /Uploaded 3 project files/);
    const other = newProject(files);
    assert.doesNotMatch(await deploy(other), /Uploaded|Updating/);
    other.write({ 'site/b': 'new' });
    const diff = new RegExp(`^~ service ${stack}_web\n  ~ ./site/b: "1 ?B" -> "3 ?B, edited"\n[^~+]*$`);
    assert.match(await cluster.run(`stack diff --resolve-image=never -c ${other.file} ${stack}`), diff);
    const output = await deploy(other);
    assert.match(output, /Uploaded 1 project file \(3 ?B\)/);
    assert.deepEqual(output.match(/(?<=Updating service )\w+/g), [`${stack}_web`]);
    assert.match(await cluster.run(`stack diff --from 1 ${stack}`), diff);
    await cluster.run(`stack rollback -d --to 1 ${stack}`);
    assert.deepEqual(await cluster.files(stack), { '/site/a': 'a', '/site/b': 'b', '/db': 'db' });
  });

  it('take what git ignores only into read-only mounts, and never .git', async () => {
    const project = newProject({
      ...composeWith({ web: ['./config:/config', './data:/data', './dist:/dist:ro'] }),
      '.gitignore': '*.db\n/dist\n/data',
      'config/a': 'a',
      'config/.gitkeep': '',
      'config/local.db': 'local',
      'data/base/1': 'local',
      'dist/app.js': 'built',
      'dist/.git/HEAD': 'ref',
    }).track();
    assert.match(await deploy(project.write({ 'config/new': 'new' })), /\.\/data is writable, so .* were not uploaded/);
    assert.deepEqual(await cluster.files(stack), { '/config/a': 'a', '/config/new': 'new', '/dist/app.js': 'built' });
  });

  it('keep a read-only directory together with a writable one inside it, whose local data stays behind', async () => {
    const files = { '.gitignore': '/site', 'site/built': 'built', 'site/uploads/local': 'local' };
    await deploy(
      newProject({ ...composeWith({ web: ['./site:/site:ro'], app: ['./site/uploads:/up'] }), ...files }).track(),
    );
    assert.deepEqual(cluster.sources(stack), { '/site': `${own}/project/site`, '/up': `${own}/project/site/uploads` });
    assert.deepEqual(await cluster.files(stack), { '/site/built': 'built' });
  });

  it('come with notes on the project name, container names and restarts', async () => {
    const text = composeWith({ web: [] })['compose.yml'].replace('scale', 'container_name: web, scale');
    const output = await deploy(newProject({ 'compose.yml': text, '.env': 'COMPOSE_PROJECT_NAME=old' }));
    assert.match(output, /Ignoring COMPOSE_PROJECT_NAME=old.*container_name is only/s);
  });

  const unclear = {
    'a writable directory without git': () => newProject({ 'x/a': 'a' }),
    'a directory that git neither tracks nor ignores': () => newProject({}).track().write({ 'x/a': 'a' }),
    'an ignored writable file without a repository': () => newProject({ x: 'a', '.gitignore': 'x' }),
    'an ignored writable file': () => newProject({ x: 'a', '.gitignore': 'x' }).track(),
  };
  for (const [what, create] of Object.entries(unclear))
    for (const key of ['files', 'data'])
      it(`stop at ${what}, until it is declared as ${key} as the message says`, async () => {
        const project = create().write(composeWith({ web: ['./x:/x'] }));
        choose(project, await deploy(project, 1), key);
        await deploy(project);
        assert.equal(Object.values(await cluster.files(stack)).join(), key === 'files' ? 'a' : '');
      });

  it('get one x-shoal entry for several directories, with what the file declares', async () => {
    const compose = composeWith({ web: ['./a:/a', './html:/html', './data:/data'] });
    const project = newProject({ ...compose, 'a/a': 'a', 'html/b': 'b', 'data/c': 'c' });
    appendFileSync(project.file, 'x-shoal: {files: [./a]}');
    const output = await deploy(project, 1);
    assert.equal(output.match(/x-shoal:/g)!.length, 1);
    choose(project.write(compose), output, 'files');
    await deploy(project);
    assert.deepEqual(await cluster.files(stack), { '/a/a': 'a', '/html/b': 'b' });
  });

  it('have no note on ignored data once it is declared as the note says', async () => {
    const project = newProject({
      ...composeWith({ db: ['./data:/data'] }),
      '.gitignore': '/data',
      'data/a': 'a',
    }).track();
    choose(project, await deploy(project), 'data');
    assert.doesNotMatch(await deploy(project), /uploaded|:ro/);
  });

  it('show a rename in a diff without labels', async () => {
    await deploy(newProject({ ...composeWith({ web: ['./a:/x:ro'] }), a: 'a' }));
    const { file } = newProject({ ...composeWith({ web: ['./b:/x:ro'] }), b: 'a' });
    const diff = await cluster.run(`stack diff --resolve-image=never -c ${file} ${stack}`);
    assert.match(diff, /Project path at \/x: ".\/a" -> ".\/b"/);
    assert.doesNotMatch(diff, /shoal\.project/);
  });

  it('stop at missing files and at the limit, all in one message', async () => {
    const project = newProject({ ...composeWith({ web: ['./a:/a:ro', './b.conf:/b', './c:/c:ro'] }), c: '' });
    truncateSync(`${project.path}/c`, 257 * 1024 ** 2);
    assert.match(await deploy(project, 1), /a does not exist.*\n.*b.conf does not exist.*\n.*limit of 256 MiB/);
  });

  it('keep the uploaded version of a file that another client lacks', async () => {
    const compose = composeWith({ web: ['./key.pem:/key:ro'] });
    await deploy(newProject({ ...compose, 'key.pem': 'key' }));
    assert.match(await deploy(newProject(compose)), /keeps the version that was uploaded before.*is up to date/s);
  });

  it('stay on a node for every client, also after a rename and after the removal of the stack', async () => {
    const path = await deployOnNode(newProject(composeWith({ db: ['./data:/data'] })));
    const laptop = newProject({ ...composeWith({ renamed: ['./data:/other'] }), 'data/local': 'local' });
    await deploy(laptop);
    assert.deepEqual(cluster.sources(stack), { '/other': `${path}/data` });
    await cluster.run(`service rm ${stack}_renamed`);
    assert.match(await deploy(laptop), /its local contents were not uploaded/);
    assert.deepEqual(cluster.sources(stack), { '/other': `${path}/data` });
  });

  it('follow a project that was moved on its node together with its data', async () => {
    const compose = composeWith({ db: ['./data:/data'] });
    const [path, moved] = [await deployOnNode(newProject({ ...compose, 'data/db': 'row' })), newProject(compose)];
    renameSync(`${path}/data`, `${moved.path}/data`);
    await deployOnNode(moved);
    assert.deepEqual(cluster.sources(stack), { '/data': `${moved.path}/data` });
  });

  it("do not stay in a pipeline's checkout on a node", async () => {
    await deployOnNode(newProject(composeWith({ db: ['./data:/data'] })), { CI: 'true' });
    assert.deepEqual(cluster.sources(stack), { '/data': `${own}/project/data` });
  });

  it("stay the client's in a stack that was deployed without a project plan, which is not restarted", async () => {
    const files = { ...composeWith({ web: ['./data:/data', './a.conf:/a:ro'] }), 'a.conf': 'a' };
    const first = newProject(files);
    await deploy(newProject({ ...composeWith({ web: [`${first.path}/data:/data`, `${first.path}/a.conf:/a:ro`] }) }));
    assert.equal(cluster.daemon.manager()!.view.get('StackProject', stack), undefined);
    const { TaskTemplate } = spec('web');
    await deploy(newProject(files));
    assert.deepEqual([spec('web').TaskTemplate, cluster.sources(stack)['/data']], [TaskTemplate, `${first.path}/data`]);
  });

  it("bring a laptop's changes to a project on a node, or stop where that would lose something", async () => {
    const files = { ...composeWith({ web: ['./site:/site:ro', './config:/config'] }), 'site/a': '1', 'config/a': '1' };
    const path = await deployOnNode(newProject({ ...files, 'config/written': 'data' }));
    const laptop = newProject({ ...files, 'site/a': '2' }).track();
    await deploy(laptop);
    assert.deepEqual(await cluster.files(stack), { '/site/a': '2' });
    const output = await deploy(laptop.write({ 'config/a': '2' }), 1);
    assert.match(output, /Update \.\/config\/a on the node/);
    choose(laptop, output, 'data');
    await deploy(laptop);
    assert.deepEqual(cluster.sources(stack), { '/site': `${own}/releases`, '/config': `${path}/config` });
  });

  it('do not hide files that only the node has, unless the owner says so', async () => {
    const compose = composeWith({ web: ['./certs:/certs:ro'] });
    await deployOnNode(newProject({ ...compose, 'certs/key': 'key' }));
    const laptop = newProject({ ...compose, 'certs/ca': 'ca' });
    choose(laptop, await deploy(laptop, 1), 'files');
    await deploy(laptop);
    assert.deepEqual(await cluster.files(stack), { '/certs/ca': 'ca' });
  });

  it('can be named in shoal.volume.directories', async () => {
    const text = composeWith({ web: ['./notes:/notes'] })['compose.yml'];
    await deploy(
      newProject({
        'compose.yml': text.replace('scale', 'deploy: {labels: {shoal.volume.directories: ./notes}}, scale'),
      }),
    );
    assert.equal(spec('web').Labels['shoal.volume.directories'], `${own}/project/notes`);
  });

  it('leave ignored files out of a declared directory also where git cannot use the repository', async () => {
    const files = { ...composeWith({ web: ['./x:/x'] }), '.gitignore': '/x/*.db', 'x/a': 'a', 'x/local.db': 'local' };
    for (const project of [newProject(files), newProject({ ...files, '.git': 'gitdir: ./missing' })]) {
      choose(project, await deploy(project, 1), 'files');
      await deploy(project);
      assert.deepEqual(await cluster.files(stack), { '/x/a': 'a' });
    }
  });

  it('leave ignored files out where git is not installed, and stop at an ignored single file', async () => {
    const files = { ...composeWith({ web: ['./x:/x'] }), '.gitignore': '*.db', 'x/a': 'a', 'x/local.db': 'local' };
    const project = newProject(files).track();
    const withoutGit = { PATH: project.path };
    choose(project, await deploy(project, 1, withoutGit), 'files');
    await deploy(project, 0, withoutGit);
    assert.deepEqual(await cluster.files(stack), { '/x/a': 'a' });
    assert.match(
      await deploy(project.write(composeWith({ web: ['./x/local.db:/db'] })), 1, withoutGit),
      /git ignores it/,
    );
  });

  it('include a tracked file whose accents the disk stores decomposed', async () => {
    const [composed, decomposed] = ['x/caf\u00e9 1', 'x/cafe\u0301 1'];
    const project = newProject({ ...composeWith({ web: ['./x:/x'] }), [composed]: 'a' }).track();
    // As on macOS, git then lists only the composed name.
    await deploy(project.write({ [composed]: undefined, [decomposed]: 'a', '.gitignore': 'x/*' }));
    assert.deepEqual(await cluster.files(stack), { [`/${decomposed}`]: 'a' });
  });

  it('give way to an absolute path of the same name, also in a rollback', async () => {
    for (const source of ['./data', '/mnt/data', './data'])
      await deploy(newProject(composeWith({ db: [`${source}:/data`] })));
    await cluster.run(`stack rollback -d --to 2 ${stack}`);
    assert.deepEqual(cluster.sources(stack), { '/data': '/mnt/data' });
  });

  it('are not advised as data if they are scripts, present or missing', async () => {
    const mounts = ['./start.sh:/a', './run.py:/b', './dist:/c:ro', './initdb:/d', './app.db:/e'];
    const output = await deploy(newProject({ ...composeWith({ web: mounts }), 'initdb/1.sql': 'a' }), 1);
    assert.equal(output.match(/does not exist/g)!.length, 4);
    assert.ok(output.includes('x-shoal: {files: ["./initdb"], data: ["./app.db"]}'), output);
    assert.match(output, /starts empty, unless a node already has it/);
  });

  it('get a shared SELinux label if they are read-only uploads, whose files outlast a task', async () => {
    await deploy(newProject({ ...composeWith({ web: ['./a:/a:ro,Z', './data:/data:Z'] }), a: 'a' }));
    assert.deepEqual(Object.fromEntries(relabelledMounts(spec('web').Labels)), { '/a': 'z', '/data': 'Z' });
  });

  describe('in a service that a client creates with the paths of its own checkout', () => {
    const create = (key: string, mount = 'source=/ci/data,target=/data') =>
      cluster.run(
        `service create -d --no-resolve-image --replicas 0 --name ${stack}_${key} --label com.docker.stack.namespace=${stack} --mount type=bind,${mount} web`,
      );
    const mountOf = (key: string) => spec(key).TaskTemplate!.ContainerSpec!.Mounts[0]!;
    beforeEach(() => deploy(newProject({ ...composeWith({ db: ['./data:/data', './a.conf:/a:ro'] }), 'a.conf': 'a' })));

    it('are the same data if the service had them before it was removed', async () => {
      await cluster.run(`service rm ${stack}_db`);
      assert.match(await create('db'), /keeps \.\/data at/);
      assert.equal(mountOf('db').Source, `${own}/project/data`);
    });

    it('are the same data again once a mistyped path is corrected', async () => {
      for (const source of ['/ci/dta', '/ci/data'])
        await cluster.run(
          `service update -d --label-rm shoal.project.paths --mount-rm /a --mount-add type=bind,source=${source},target=/data ${stack}_db`,
        );
      assert.equal(mountOf('db').Source, `${own}/project/data`);
    });

    it('are not guessed for a new service, which is refused', async () => {
      const Mounts = [{ Type: 'bind' as const, Source: '/ci/data', Target: '/data' }];
      const spec = {
        Name: `${stack}_new`,
        Labels: { 'com.docker.stack.namespace': stack },
        TaskTemplate: { ContainerSpec: { Image: 'app:1', Mounts } },
      };
      const docker = new Docker({ socketPath: cluster.host.slice('unix://'.length) });
      const refusal = String(await docker.createService(spec).catch(String));
      assert.match(refusal, /refused.*\n.*mounts \/ci\/data, which is not the stack's \.\/data/);
      await create('new', `source=${/or mount (\S+)/.exec(refusal)![1]},target=/data`);
      assert.equal(mountOf('new').Source, `${own}/project/data`);
    });

    it('do not become an empty directory in place of an upload', async () => {
      await cluster.run(`service rm ${stack}_db`);
      await create('db', 'source=/ci/a.conf,target=/a,readonly');
      assert.equal(mountOf('db').BindOptions!.CreateMountpoint, false);
    });

    it('are not mistaken for a path that the Compose file has made absolute', async () => {
      assert.doesNotMatch(
        await deploy(newProject(composeWith({ db: ['/ci/data:/data'], b: ['/mnt/data:/b'] }))),
        /not the stack's/,
      );
      await cluster.run(`service rm ${stack}_db`);
      await create('db');
      assert.equal(mountOf('db').Source, '/ci/data');
    });
  });
});
