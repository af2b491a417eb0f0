import assert from 'node:assert/strict';
import { chmodSync, writeFileSync } from 'node:fs';
import type { Host } from '../../src/lab/hosts/host.js';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { type ProjectDirectory, useProjects } from '../helpers/project-directory.js';
import { useBackupServers } from '../helpers/real-programs/backup-servers.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { nodesReady } from '../helpers/service.js';

const service = (volumes: unknown[], more: object = {}) => ({
  image: 'shoal/web:1',
  stop_grace_period: '1s',
  volumes,
  ...more,
});

/** Each path below /m with its owner, group, mode and type, and the contents of the files. */
const listing = `cd /m; find . -mindepth 1 | sort | xargs stat -c '%n %u:%g %a %F'; grep -r . . | sort`;

describe("the owners and modes of a project's files", function () {
  this.timeout(600_000);
  const compose = useProgram('docker-compose');
  const { at } = useBackupServers(() => lab());
  const lab = useTestLab(2);
  const newProject = useProjects();
  const node = (number: number) => lab().hosts[number - 1] as Host;
  const run = (line: string) => shoalOutput(node(1), ...splitWords(line));
  const inTask = async (name: string, script: string) => shoalOutput(node(1), 'exec', name, 'sh', '-ec', script);
  const deploy = ({ file }: ProjectDirectory, stack: string) =>
    run(`stack deploy --resolve-image=never --wait-timeout=200s -c ${file} ${stack}`);

  async function onFirstNode(script: string, ...args: string[]): Promise<string> {
    const engine = `export DOCKER_HOST=unix://${node(1).engineSocket}`;
    const { code, stdout, stderr } = await node(1).exec(['sh', '-ec', `${engine}; ${script}`, 'sh', ...args]);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  before(async () => {
    await Promise.all([formCluster(lab(), 1), loadImage(lab().hosts, 'restic/restic:0.18.1')]);
    await nodesReady(node(1), 2);
    await run('node update --availability pause node2');
  });

  it('let the user of the image or of the service, and the user whom root becomes, write from the first start', async () => {
    await onFirstNode(`docker commit -c 'USER web' $(docker create shoal/web:1) shoal/user:1`);
    const writing = (script: string) => ['sh', '-ec', `${script}; exec sleep 900`];
    const mounts = (name: string) => [
      `./${name}/new/data:/data`,
      `./${name}/app.conf:/app.conf`,
      { type: 'bind', source: `./${name}/config`, target: '/config', bind: { create_host_path: false } },
      './key:/key:ro',
    ];
    const command = writing('cat /key; touch /data/rows /config/d/new; echo 2 | tee /app.conf /config/d/a');
    const services = {
      image: service(mounts('image'), { image: 'shoal/user:1', command }),
      number: service(mounts('number'), { user: '1234', command }),
      drops: service(['./drops:/data', './app.db:/app.db', './src:/src'], {
        command: writing(`start-stop-daemon -S -c web -x /bin/touch -- /data/rows /app.db /src/logs/today`),
      }),
    };
    const project = newProject({
      'compose.yml': JSON.stringify({ services, 'x-shoal': { data: ['./app.db'] } }),
      ...Object.fromEntries(
        ['image', 'number'].flatMap((name) => [
          [`${name}/app.conf`, '1'],
          [`${name}/config/d/a`, '1'],
        ]),
      ),
      'src/index.php': '1',
      'src/logs/.gitkeep': '',
      key: 'private',
    }).track();
    chmodSync(`${project.path}/key`, 0o600);
    await deploy(project, 'users');
    assert.equal(await run('stack ps --format {{.DesiredState}} users'), 'Running\n'.repeat(3));
    for (const name of Object.keys(services)) assert.equal(await inTask(`users_${name}`, 'ls -A /data'), 'rows\n');
    await run('stack rm users');
  });

  it('are those of Docker Compose in a checkout of root, also after an edit, a rollback, a restore and a move', async () => {
    const volumes = [
      './ssh:/m/ssh:ro',
      './cron:/m/cron',
      './app:/m/app',
      './app/nested.conf:/m/nested.conf:ro',
      './app/config:/m/config',
      './single.conf:/m/single.conf',
      './state.json:/m/state.json',
      './key:/m/key:ro',
    ];
    const first = {
      'ssh/id': '1',
      'ssh/config': '1',
      'cron/job': '1',
      'app/run.sh': '1',
      'app/nested.conf': '1',
      'app/config/d/app.ini': '1',
      'single.conf': '1',
      'state.json': '1',
      key: '1',
    };
    const second = {
      'cron/job': '2',
      'cron/new': '2',
      'app/nested.conf': '2',
      'app/config/d/app.ini': '2',
      'single.conf': '2',
    };
    const project = newProject({ 'compose.yml': JSON.stringify({ services: { web: service(volumes) } }), ...first });
    for (const path of ['ssh/id', 'key']) chmodSync(`${project.path}/${path}`, 0o600);
    project.track();

    const judge = `cd /srv/judge; ${compose}/bin/docker-compose`;
    const inJudge = (script: string) => onFirstNode(`${judge} exec -T web sh -ec "$1"`, script);
    /** In place, so that the files keep their owners and modes. */
    const editJudge = (files: Record<string, string>) =>
      onFirstNode(
        Object.entries(files)
          .map(([path, text]) => `printf ${text} >/srv/judge/${path}`)
          .join('; '),
      );
    const assertAlike = async (when: string) => {
      await eventually(async () => void (await inTask('shop_web', 'true')));
      assert.equal(await inTask('shop_web', listing), await inJudge(listing), when);
    };

    await onFirstNode(`cp -a ${project.path} /srv/judge; ${judge} up -d`);
    await deploy(project, 'shop');
    await assertAlike('at first');

    const change =
      'cd /m; chown -R 33:34 config; chown 35 single.conf state.json; chmod 600 cron/job single.conf; chmod 750 config/d; echo own | tee config/rows state.json';
    await Promise.all([inTask('shop_web', change), inJudge(change)]);
    writeFileSync(at('password'), 'word');
    await run(`secret create password ${at('password')}`);
    const repository = `--repository ${at('shop')} --password-secret password`;
    await run(`volume backup ${repository} ./app`);

    await Promise.all([deploy(project.write(second).track(), 'shop'), editJudge(second)]);
    await assertAlike('after an edit');

    await run(`volume restore --force ${repository} ./app`);
    await assertAlike('after a restore of the first version');

    await run('node update --availability active node2');
    await run('volume move shop_web node2');
    // A single file that the application has not written is no data, so the other node installs it anew.
    await inJudge('chown 0 /m/single.conf; chmod 644 /m/single.conf');
    await assertAlike('after a move');

    await run('stack rollback shop');
    await Promise.all([editJudge({ ...first, 'state.json': 'own' }), onFirstNode('rm /srv/judge/cron/new')]);
    await assertAlike('after a rollback');
    assert.doesNotMatch((await shoal(node(1), 'status')).stdout, /has kept project files/);
  });
});
