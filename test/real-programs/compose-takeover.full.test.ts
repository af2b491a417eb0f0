import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { splitWords } from '../../src/model/shell-words.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, getFromClient, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { loadImage } from '../helpers/real-programs/images.js';
import { lockingServer, NumberedRows } from '../helpers/real-programs/numbered-rows.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { nodesReady } from '../helpers/service.js';
import { argumentsIn } from '../helpers/suggested-commands.js';
import { engineOutput } from '../helpers/swarm-in-use.js';

/** The database has only the anonymous volume of its image. */
const projectWith = (web: object = {}, environment = {}) => ({
  services: {
    db: {
      image: 'postgres:18',
      command: ['sh', '-c', lockingServer],
      ports: ['5432:5432'],
      restart: 'always',
      environment,
    },
    web: {
      image: 'shoal/web:1',
      ports: ['8080:80'],
      volumes: ['./data:/data', 'uploads:/uploads', './app.conf:/app.conf'],
      depends_on: ['db'],
      restart: 'always',
      environment,
      ...web,
    },
  },
  volumes: { uploads: {} },
});

describe('a Compose project on a worker, with PostgreSQL under writes, and a client elsewhere', function () {
  this.timeout(300_000);
  const [composeProgram, postgresql] = [useProgram('docker-compose'), useProgram('postgresql')];
  const lab = useTestLab(2);
  const [manager, server] = [() => lab().hosts[0] as Host, () => lab().hosts[1] as Host];
  const checkout = () => join(lab().layout.directory, 'laptop');
  let rows: NumberedRows;
  let cleanUp: string[];

  async function onServer(script: string): Promise<void> {
    const { code, stderr } = await server().exec(['sh', '-ec', script]);
    assert.equal(code, 0, stderr);
  }
  const compose = (line: string) =>
    onServer(`cd /srv/shop; DOCKER_HOST=unix://${server().engineSocket} ${composeProgram}/bin/docker-compose ${line}`);
  const write = (project: object) => writeFileSync(join(checkout(), 'compose.yml'), JSON.stringify(project));
  const deploy = (...flags: string[]) =>
    shoal(
      manager(),
      'stack',
      'deploy',
      '--resolve-image=never',
      '-c',
      join(checkout(), 'compose.yml'),
      ...flags,
      'shop',
    );
  const oldContainers = async () =>
    (
      await engineOutput(
        server(),
        'inspect',
        '--format={{.State.Status}} {{.HostConfig.RestartPolicy.Name}}',
        'shop-db-1',
        'shop-web-1',
      )
    )
      .trim()
      .split('\n');

  async function checkData(): Promise<void> {
    await rows.awaitRow();
    assert.deepEqual([await rows.lostRows(), [...new Set(await rows.starts())]], [[], ['only']]);
    await eventually(async () => ((await getFromClient(lab(), server().address, 8080)) ? undefined : 'no response'));
    const web = (await engineOutput(server(), 'ps', '-q', '--filter=name=^shop.web')).trim();
    assert.equal(
      (await engineOutput(server(), 'exec', web, 'cat', '/data/a', '/uploads/b', '/app.conf')).trim(),
      'a\nb\nc',
    );
  }

  async function printPause(what: string, work: () => Promise<unknown>): Promise<void> {
    const first = rows.commits.size - 1;
    await work();
    await rows.awaitRow();
    const times = [...rows.commits.values()].slice(first).map(({ at_ms }) => at_ms);
    console.log(
      `      longest pause between commits, ${what}: ${Math.round(Math.max(...times.slice(1).map((time, at) => time - times[at]!)))} ms`,
    );
  }

  before(async () => {
    await Promise.all([formCluster(lab(), 1), loadImage([server()], 'postgres:18')]);
    await nodesReady(manager(), 2);
    mkdirSync(checkout());
    write(projectWith());
    writeFileSync(join(checkout(), 'app.conf'), 'c\n');
    await onServer(`cp -r ${checkout()} /srv/shop`);
    await manager().exec(['sh', '-c', 'mkdir -p /srv/shop/data; echo old >/srv/shop/data/a']);
    await compose('up -d');
    await compose("exec -T -u 0 web sh -c 'echo a >/data/a; echo b >/uploads/b'");
    rows = new NumberedRows(lab(), postgresql, server().address);
    rows.start();
    await rows.awaitRow();
    await printPause('docker compose restart', () => compose('restart'));
  });
  after(() => rows?.stop());

  it('is left alone by an ordinary deployment, and by a dry run', async () => {
    const refused = await deploy();
    assert.match(refused.stderr, /shop_web would start without the data that shop-web-1 has in \/data/);
    const { code, stdout, stderr } = await deploy('--takeover', '--dry-run');
    assert.equal(code, 0, stderr);
    assert.match(stdout, /shop_web gets \/srv\/shop\/app.conf:/);
    assert.match(stdout, /shop-web-1.*shop_web gets \/srv\/shop\/data:\/data on node2.*shop-db-1/s);
    assert.deepEqual(await oldContainers(), ['running always', 'running always']);
  });

  it('runs again with all rows if a service of the stack fails', async () => {
    write(projectWith({ entrypoint: ['sh', '-c', 'echo no license; exit 3'] }));
    const { code, stdout, stderr } = await deploy('--takeover');
    assert.equal(code, 1, stdout);
    assert.match(stderr, /undone: .*exit code 3.*no license.*as they were before/s);
    assert.deepEqual(await oldContainers(), ['running always', 'running always']);
    await checkData();
  });

  it('holds up an ordinary deployment, and is taken over by the command that this suggests', async () => {
    write(projectWith({ image: undefined, build: '.' }));
    writeFileSync(join(checkout(), 'Dockerfile'), 'FROM shoal/web:1\nENV BUILT=yes\n');
    const held = await deploy();
    assert.equal(held.code, 1, held.stdout);
    await printPause('takeover', async () => {
      const said = await shoalOutput(manager(), ...argumentsIn(held.stderr, 'stack deploy --takeover'));
      cleanUp = /docker (rm .*)/.exec(said)![1]!.split(' ');
    });
    await checkData();
  });

  it('stays stopped after a reboot', async () => {
    await server().crash();
    await server().start();
    await checkData();
    assert.deepEqual(await oldContainers(), ['exited no', 'exited no']);
  });

  const status = async () => (await shoal(manager(), 'status')).stdout;
  async function followStatus(problem: RegExp): Promise<void> {
    await eventually(async () => problem.test(await status()), `the status shows ${problem}`);
    const command = /docker update .*/.exec(await status())![0];
    for (const line of command.split(' && ')) await engineOutput(server(), ...splitWords(line).slice(1));
    await eventually(async () => !problem.test(await status()), `the status no longer shows ${problem}`);
    assert.deepEqual(await oldContainers(), ['exited no', 'exited no']);
  }

  it('is reported when it starts again beside the tasks or before them, and the suggested command ends it', async () => {
    await onServer(`echo '${JSON.stringify(projectWith({ ports: [] }))}' >/srv/shop/compose.yml`);
    await compose('up -d --no-deps web');
    await followStatus(/shop_web and the container shop-web-1 both use/);
    await compose('up -d --no-deps web');
    await shoalOutput(manager(), 'service', 'update', '--detach', '--force', 'shop_web');
    await eventually(async () => /^(?!.*both use).*shop_web waits/s.test(await status()), 'the next task waits');
    await followStatus(/shop_web waits for the container shop-web-1/);
    await checkData();
  });

  it('leaves its data to the stack through the clean-up and a later release', async () => {
    await engineOutput(server(), ...cleanUp);
    await compose('down');
    write(projectWith({}, { RELEASE: '2' }));
    const { code, stderr } = await deploy();
    assert.equal(code, 0, stderr);
    await checkData();
  });

  it('gives a service that an undone takeover has replaced its own anonymous volume back', async () => {
    const notes = (more = {}) => ({
      services: {
        app: {
          image: 'shoal/web:1',
          volumes: ['/notes'],
          deploy: { placement: { constraints: ['node.hostname==node2'] } },
          ...more,
        },
      },
    });
    const deployNotes = (...flags: string[]) =>
      shoal(
        manager(),
        'stack',
        'deploy',
        '--resolve-image=never',
        '-c',
        join(checkout(), 'compose.yml'),
        ...flags,
        'notes',
      );
    const task = async () => (await engineOutput(server(), 'ps', '-q', '--filter=name=^notes_app')).trim();
    const inTask = async (script: string) => engineOutput(server(), 'exec', '-u0', await task(), 'sh', '-c', script);
    write(notes());
    assert.equal((await deployNotes()).code, 0);
    await inTask('echo stack >/notes/owner');
    await compose(`-p old -f ${checkout()}/compose.yml up -d`);
    write(notes({ entrypoint: ['false'] }));
    const { stderr } = await deployNotes('--takeover=old');
    assert.match(stderr, /was undone/);
    await eventually(async () => (await task()) !== '', 'the former service runs');
    const state = await Promise.all([
      shoalOutput(manager(), 'volume', 'ls'),
      status(),
      shoalOutput(manager(), 'service', 'ps', '--no-trunc', 'notes_app'),
      engineOutput(server(), 'ps', '-a', '--no-trunc', '--format={{.Names}} {{.Status}} {{.Mounts}}'),
    ]);
    assert.equal((await inTask('cat /notes/owner || true')).trim(), 'stack', [stderr, ...state].join('\n'));
  });
});
