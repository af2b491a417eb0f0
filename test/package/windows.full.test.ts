import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { basename, join } from 'node:path';
import { pipeline } from 'node:stream';
import { buildServerPackage } from '../../src/cli/packaging/server-package.js';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import { run, tryRun } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { shoalVersion } from '../../src/model/version.js';
import { formCluster } from '../helpers/lab.js';
import { useProjects } from '../helpers/project-directory.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { packInto } from './npm-files.js';
import { Wine } from './wine/wine.js';

const script = '#!/bin/sh\necho ran\n';
const files = {
  'compose.yml': `name: shop
services:
  web:
    extends: {file: base/web.yml, service: web}
    image: shop/web:1
    build: web
    env_file: web.env
    environment: [FROM_DOTENV=$GREETING]
    configs: [settings]
    volumes:
      - ./conf:/conf:ro
      - $PWD/single.sh:/single.sh:ro
      - ./data:/data
      - /usr/share/common-licenses:/licences:ro
configs:
  settings: {file: conf/deep/app.conf}
`,
  'base/web.yml': 'services:\n  web:\n    volumes: [../conf/deep:/deep:ro, /usr/share/misc:/misc:ro]\n',
  '.env': 'GREETING=hello\n',
  '.gitignore': 'data/deep/*.db\n',
  'web.env': 'LINES="one\ntwo"\n',
  'single.sh': script,
  'conf/run.sh': script,
  'conf/deep/app.conf': 'a\nb\n',
  'conf/größe.bin': '\0\r\n',
  'data/deep/seed.txt': 'seed\n',
  'web/Dockerfile': 'FROM shoal/web:1\nCOPY . /app\n',
  'web/.dockerignore': 'bin/*.txt\n',
  'web/bin/start.sh': script,
  'web/bin/notes.txt': 'left out\n',
};

describe("the client on Windows' Node.js, under Wine", function () {
  this.timeout(420_000);
  const newProject = useProjects();
  let wine: Wine;
  before(async () => {
    wine = new Wine();
    await wine.start();
    await wine.run(`npm install -g .\\${basename(await packInto(wine.path('')))}`);
    // npm's wrapper jumps to a missing label to suppress a prompt after Ctrl-C. Wine's cmd.exe drops the rest of that line.
    const wrapper = wine.path('npm global/shoal.cmd');
    fs.writeFileSync(wrapper, fs.readFileSync(wrapper, 'utf8').replace(/^endLocal & goto .*%COMSPEC% & /m, ''));
  });
  after(() => wine.remove());

  it('is installed by npm as a command', async () => {
    assert.equal(await wine.run('shoal --version'), `Shoal version ${shoalVersion()}\n`);
  });

  it('says which commands need Linux', async () => {
    for (const command of ['daemon', 'lab up', 'socket take']) {
      const { code, output } = await wine.tryRun(`shoal ${command}`);
      assert.match(output, new RegExp(`"shoal ${command}" needs Linux`));
      assert.equal(code, 1);
    }
  });

  it('makes the same package for a server as on Linux', async () => {
    const { path, remove } = await buildServerPackage('amd64');
    const digestsOf = (deb: string) =>
      run('bash', [
        '-eo',
        'pipefail',
        '-c',
        'for part in ctrl fsys; do dpkg-deb --$part-tarfile "$0" | sha256sum; done',
        deb,
      ]);
    const expected = await digestsOf(path).finally(remove);
    fs.writeFileSync(
      wine.path('package.mjs'),
      `import { buildServerPackage } from 'file:///Z:${packageRoot()}/dist/src/cli/packaging/server-package.js';
      process.stdout.write((await buildServerPackage('amd64')).path);`,
    );
    assert.equal(await digestsOf(wine.path(await wine.run('node package.mjs'))), expected);
  });

  describe('with a cluster', () => {
    const lab = useSharedLab(1);
    const relay = createServer({ allowHalfOpen: true }, (client) =>
      pipeline(client, connect(lab().hosts[0]!.apiSocket), client, () => {}),
    );
    const checkout = 'My Projects/shop';
    const onWindows = (words: string) => wine.run(`shoal ${words}`, checkout);
    let cwd: string;
    const onLinux = async (...words: string[]) => {
      const [node, ...args] = shoalCommand(...words);
      const { code, stdout, stderr } = await tryRun(node!, args, {
        cwd,
        env: { PWD: cwd, SHOAL_HOST: wine.env.SHOAL_HOST },
      });
      assert.equal(code, 0, stdout + stderr);
      return stdout;
    };
    const inTask = (line: string) => onLinux('exec', 'web', 'sh', '-ec', line);

    before(async () => {
      await formCluster(lab(), 1);
      await once(relay.listen(0, '127.0.0.1'), 'listening');
      wine.env.SHOAL_HOST = `tcp://127.0.0.1:${(relay.address() as AddressInfo).port}`;
      const project = newProject(files);
      cwd = project.path;
      fs.symlinkSync('deep/app.conf', join(cwd, 'conf/link'));
      fs.symlinkSync('bin/start.sh', join(cwd, 'web/link'));
      project.cloneAsOnWindows(wine.path(checkout));
      fs.writeFileSync(wine.path(`${checkout}/data/deep/local.db`), 'ignored');
      await onWindows('deploy');
    });
    after(() => void relay.close());

    it('deploys scripts that run, from a checkout with CRLF and without execute bits or links', async () => {
      assert.match(fs.readFileSync(wine.path(`${checkout}/single.sh`), 'utf8'), /\r\n/);
      assert.equal(await inTask('/single.sh; /conf/run.sh; /app/link'), 'ran\nran\nran\n');
      assert.equal(
        await inTask('ls /app/bin; ls /data/deep; cat /conf/link /settings'),
        'start.sh\nseed.txt\na\nb\na\nb\n',
      );
    });

    it('leaves nothing to change for a deployment from Linux', async () => {
      const tasks = await onWindows('ps -q 2>NUL');
      assert.match(
        await onLinux('stack', 'deploy', '--build', '-c', 'compose.yml', 'shop'),
        /Service shop_web is up to date/,
      );
      assert.equal(await onLinux('ps', '-q'), tasks);
    });

    it('runs commands in a task, and copies files by paths with drives and backslashes', async () => {
      await onWindows('cp web:/app/bin C:\\copied');
      assert.equal(fs.readFileSync(wine.path('copied/start.sh'), 'utf8'), script);
      await onWindows('cp ..\\..\\copied web:/data/back');
      assert.equal(await onWindows('exec web /data/back/start.sh 2>NUL'), 'ran\n');
    });

    it('copies no file whose name Windows would read as a path', async () => {
      await inTask("mkdir /odd; echo > '/odd/..\\..\\escaped'");
      assert.match(
        (await wine.tryRun('shoal cp shop_web:/odd C:\\odd')).output,
        /Windows does not allow the file name/,
      );
      assert.ok(!fs.existsSync(wine.path('escaped')));
    });

    it('asks a credential helper that is a batch file', async () => {
      fs.writeFileSync(wine.path('config.json'), '{"credsStore": "batch"}');
      fs.writeFileSync(wine.path('node/docker-credential-batch.cmd'), '@echo %1>C:\\asked\r\n@echo {}\r\n');
      await onWindows('--config C:/ service update --detach --with-registry-auth --no-resolve-image shop_web');
      assert.equal(fs.readFileSync(wine.path('asked'), 'utf8').trim(), 'get');
    });
  });
});
