import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { docker, formCluster, startClient } from '../helpers/lab.js';
import { passwordLine, registryUser, startRegistry } from '../helpers/registry.js';
import { converged, nodesReady, runningOf, tasksOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

const registry = '10.99.0.100:5000';
const { user, password } = registryUser;

describe('images of a registry that wants a login (Debian’s docker-registry)', () => {
  const lab = useSharedLab();
  const host = (at: number) => lab().hosts[at] as Host;
  const folder = mkdtempSync(join(tmpdir(), 'shoal-registry-'));
  const image = `${registry}/team/web`;
  let server: { stop(): Promise<string> } | undefined;
  /** Takes connections, and never answers. */
  let silent: typeof server;

  before(async () => {
    writeFileSync(join(folder, 'htpasswd'), `${passwordLine}\n`);
    server = startRegistry(lab(), folder, registry);
    loginWith('right', password);
    loginWith('wrong', 'parrot');
    await formCluster(lab(), 1);
    await nodesReady(host(0), 3);
    await publish('shoal/web:1', '1');
  });
  after(async () => {
    await server?.stop();
    await silent?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  /** A client's configuration as `docker login` leaves it. */
  function loginWith(name: string, secret: string): void {
    mkdirSync(join(folder, name));
    const auth = Buffer.from(`${user}:${secret}`).toString('base64');
    writeFileSync(join(folder, name, 'config.json'), JSON.stringify({ auths: { [registry]: { auth } } }));
  }
  const as = (login: 'right' | 'wrong', ...args: string[]) =>
    tryRun('docker', ['--config', join(folder, login), '-H', `unix://${host(0).apiSocket}`, ...args]);
  const must = async (output: Promise<{ code: number; stdout: string; stderr: string }>): Promise<string> => {
    const { code, stdout, stderr } = await output;
    assert.equal(code, 0, stdout + stderr);
    return stdout.trim();
  };
  /** Pushes through the daemon, as a user of it would. */
  const publish = async (from: string, tag: string) => {
    await must(as('right', 'tag', from, `${image}:${tag}`));
    await eventually(async () => {
      const pushed = await as('right', 'push', '-q', `${image}:${tag}`);
      return pushed.code === 0 ? undefined : pushed.stderr;
    });
    await must(as('right', 'rmi', `${image}:${tag}`));
  };
  const create = (name: string, replicas = 1) => [
    'service',
    'create',
    '-d',
    '--name',
    name,
    '--replicas',
    String(replicas),
    '--restart-condition',
    'none',
    '--with-registry-auth',
  ];
  const failedWith = (service: string, words: RegExp) =>
    eventually(async () => {
      const [task] = await tasksOf(host(0), service);
      return words.test(task?.Status.Err ?? '') ? undefined : `${task?.Status.State} ${task?.Status.Err}`;
    });

  it('are pinned to a digest and pulled by three engines; a new tag takes their place', async () => {
    await must(as('right', ...create('web', 3), `${image}:1`));
    const tasks = await converged(host(0), 'web', 3);
    assert.match(tasks[0]!.Spec.ContainerSpec.Image, /\/team\/web:1@sha256:[0-9a-f]{64}$/);
    assert.equal(new Set(tasks.map((task) => task.NodeID)).size, 3, 'every node had to pull');
    await publish('shoal/web:2', '2');
    await must(as('right', 'service', 'update', '-d', '--with-registry-auth', '--image', `${image}:2`, 'web'));
    await converged(host(0), 'web', 3, (task) => /:2@sha256:/.test(task.Spec.ContainerSpec.Image));
    await must(as('right', 'service', 'update', '-d', '--no-resolve-image', '--image', `${image}:1`, 'web'));
    await converged(host(0), 'web', 3, (task) => task.Spec.ContainerSpec.Image === `${image}:1`);
  });

  it('take nothing away while they are pulled, nor when they cannot be', async () => {
    const slow = registry.replace('5000', '5001');
    silent = startClient(lab(), ['node', '-e', 'require("net").createServer(() => {}).listen(5001)']);
    const [program = '', ...prefix] = [...lab().clientPrefix(), 'bash', '-c', `</dev/tcp/${slow.replace(':', '/')}`];
    await eventually(async () => (await tryRun(program, prefix)).stderr || undefined);
    const before = (await runningOf(host(0), 'web')).map(({ ID }) => ID).sort();
    assert.equal(before.length, 3);
    const stillRun = async () => {
      const running = await runningOf(host(0), 'web');
      assert.deepEqual(running.map(({ ID }) => ID).sort(), before);
    };
    const update = ['service', 'update', '-d', '--no-resolve-image', '--image', `${slow}/web:1`, 'web'];
    await must(as('right', ...update));
    const stateOf = (format: string) => must(as('right', 'service', 'inspect', '-f', format, 'web'));
    await eventually(async () => {
      const states = (await tasksOf(host(0), 'web')).map(({ Status }) => Status.State);
      return states.includes('preparing') ? undefined : states.join();
    });
    await stillRun();
    await silent.stop();
    await eventually(async () => {
      const state = await stateOf('{{.UpdateStatus.State}}');
      return state === 'paused' ? undefined : state;
    });
    await stillRun();
  });

  it('are not had without a login, nor with a wrong password; with the right one the same service comes up', async () => {
    await publish('shoal/web:1', '3');
    const anonymous = create('refused').filter((word) => word !== '--with-registry-auth');
    await must(docker(host(0), 'cluster', ...anonymous, `${image}:3`));
    await failedWith('refused', /no basic auth credentials|authentication required|unauthorized/i);
    const made = await as('wrong', ...create('mistaken'), `${image}:3`);
    assert.equal(made.code, 0, made.stderr);
    assert.match(made.stderr, /could not be accessed on a registry to record\s+its digest/);
    await failedWith('mistaken', /authentication required|unauthorized/i);
    await must(
      as('right', 'service', 'update', '-d', '--with-registry-auth', '--force', '--image', `${image}:3`, 'mistaken'),
    );
    await converged(host(0), 'mistaken', 1, (task) => /:3@sha256:/.test(task.Spec.ContainerSpec.Image));
  });

  it('are the same for all replicas when their tag moves, and do not take the place of a worker’s image of that name', async () => {
    const name = `${image}:moving`;
    const atEngine = (at: number, ...args: string[]) => must(docker(host(at), 'engine', ...args));
    const update = (...flags: string[]) => must(as('right', 'service', 'update', '-d', ...flags, 'moving'));
    /** The only replica moves there, and runs this version. */
    const runsOn = (at: number, version: string) =>
      eventually(async () => {
        const [container = 'none'] = (await atEngine(at, 'ps', '-q', '--filter=name=^moving')).split('\n');
        const { stdout, stderr } = await docker(host(at), 'engine', 'exec', container, 'sh', '-c', 'echo $VERSION');
        return stdout.trim() === version ? undefined : `${stdout}${stderr}.`;
      });
    const on = (at: number) => `node.hostname==${host(at).name}`;
    await publish('shoal/web:1', 'moving');
    await must(as('right', ...create('moving'), '--no-resolve-image', `--constraint=${on(0)}`, name));
    await runsOn(0, 'v1');
    await publish('shoal/web:2', 'moving');
    await update(`--constraint-rm=${on(0)}`, `--constraint-add=${on(1)}`);
    await runsOn(1, 'v1');
    await update('--force');
    await runsOn(1, 'v2');
    await atEngine(2, 'commit', '--change=ENV VERSION=own', await atEngine(2, 'create', 'shoal/web:1'), name);
    await update('--with-registry-auth', '--image', name);
    await runsOn(1, 'own');
    await must(as('right', 'service', 'rm', 'moving'));
  });

  it('leave no trace of the login where it can be read', async () => {
    const seen = await must(as('right', 'service', 'inspect', 'web', 'mistaken'));
    assert.ok(!seen.includes(password) && !seen.includes('RegistryAuth'));
    const header = Buffer.from(JSON.stringify({ username: user, password })).toString('base64');
    for (const secret of [password, header.slice(0, 24), Buffer.from(`${user}:${password}`).toString('base64')]) {
      const found = await tryRun('grep', [
        '-rlaF',
        secret,
        ...lab().hosts.map((one) => join(lab().layout.directory, one.name, 'shoal')),
      ]);
      assert.equal(found.stdout, '', 'on a disk of the cluster');
    }
    await must(as('right', 'service', 'rm', 'web', 'refused', 'mistaken'));
  });
});
