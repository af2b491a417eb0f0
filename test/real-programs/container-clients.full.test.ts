import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import WebSocket from 'ws';
import type { Host } from '../../src/lab/hosts/host.js';
import { run } from '../../src/lab/run.js';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster } from '../helpers/lab.js';
import { useProgram } from '../helpers/real-programs/programs.js';
import { withDashboard } from '../helpers/real-programs/remote-dashboard.js';
import { useSSHServer } from '../helpers/real-programs/ssh-server.js';
import { converged, nodesReady } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

describe('clients of a cluster with real engines', () => {
  // First, so that it runs while the hosts exist.
  after(async () => {
    await docker(host(2), 'engine', 'swarm', 'leave', '--force');
    rmSync(folder, { recursive: true, force: true });
  });
  const lab = useSharedLab();
  const host = (at: number) => lab().hosts[at] as Host;
  const compose = join(useProgram('docker-compose'), 'bin', 'docker-compose');
  const sshd = useSSHServer(() => host(0).apiSocket);
  const folder = mkdtempSync(join(tmpdir(), 'shoal-clients-'));
  const words = (line: string) => line.trim().split(/\s+/);
  let network: string;

  before(async () => {
    // The third host is Docker's own Swarm.
    await formCluster(Object.create(lab(), { hosts: { value: [host(0), host(1)] } }), 1);
    await nodesReady(host(0), 2);
    network = await dockerOutput(host(0), ...words('network create -d overlay --attachable shared'));
  });

  it('Docker Compose leaves unchanged containers on an overlay network alone', async () => {
    const web = { image: 'shoal/web:1', networks: ['shared', 'own'], stop_grace_period: '0s' };
    const networks = { shared: { external: true }, own: { driver: 'overlay', attachable: true } };
    const file = join(folder, 'plain.yml');
    writeFileSync(file, JSON.stringify({ services: { web }, networks }));
    const env = { DOCKER_HOST: `unix://${host(0).apiSocket}`, DOCKER_CONFIG: folder };
    const up = async () => {
      await run(compose, ['-p', 'plain', '-f', file, 'up', '-d'], { env });
      return dockerOutput(host(0), 'inspect', '-f', '{{.Id}} {{.State.StartedAt}}', 'plain-web-1');
    };
    assert.equal(await up(), await up());
    await run(compose, ['-p', 'plain', '-f', file, 'down'], { env });
  });

  it('a task’s container names its overlay network in inspections, lists, filters and events', async () => {
    const since = String(Math.floor(Date.now() / 1000));
    const create = 'service create -d --name agent --network shared --constraint node.role==worker shoal/web:1';
    await dockerOutput(host(0), ...words(create));
    const [task] = await converged(host(0), 'agent', 1);
    const name = `agent.1.${task!.ID}`;
    const worker = host(1);
    for (const asked of [host(0), worker]) {
      const id = await dockerOutput(asked, 'inspect', '-f', '{{.NetworkSettings.Networks.shared.NetworkID}}', name);
      assert.equal(id, network);
      assert.equal(
        await dockerOutput(asked, 'network', 'inspect', '-f', '{{.Driver}} {{.Scope}}', id),
        'overlay swarm',
      );
    }
    for (const reference of [network, network.slice(0, 12), 'shared']) {
      const listed = await dockerOutput(
        worker,
        'ps',
        '-f',
        `network=${reference}`,
        '--format',
        '{{.Names}} {{.Networks}}',
      );
      assert.equal(listed, `${name} shared`);
    }
    assert.equal(await dockerOutput(worker, 'network', 'ls', '-q', '--no-trunc', '-f', `id=${network}`), network);
    assert.equal(await dockerOutput(worker, 'ps', '-q', '-f', 'network=bridge'), '');
    const events = ['events', '--since', since, '--until', String(Date.now() / 1000), '-f', `network=${network}`];
    const shown = await dockerOutput(
      worker,
      ...events,
      '--format',
      '{{.Action}} {{.Actor.ID}} {{.Actor.Attributes.type}}',
    );
    assert.deepEqual(shown.split('\n'), [`create ${network} overlay`, `connect ${network} overlay`]);
  });

  it('a task’s container has the settings that Docker’s own Swarm gives it', async () => {
    await docker(host(2), 'engine', 'swarm', 'init', '--advertise-addr', host(2).address);
    const create = words(`service create -d --no-resolve-image --name limited --constraint node.role==manager
      --limit-cpu 0.5 --limit-memory 64m --limit-pids 50 --reserve-cpu 0.1 --reserve-memory 8m --ulimit nofile=512:1024
      --cap-add NET_ADMIN --cap-drop MKNOD --sysctl net.core.somaxconn=99 --group 10 --user 1:1 --workdir /tmp --read-only
      --env A=1 --hostname h --host db:10.1.2.3 --dns 10.1.2.53 --dns-search example.com --dns-option ndots:2 --tty
      --stop-signal KILL --stop-grace-period 3s --log-driver json-file --log-opt max-size=1m --health-cmd true
      --health-interval 1h --mount type=tmpfs,dst=/scratch --mount src=data,dst=/data --entrypoint sleep
      127.0.0.1:9/web:1 600`);
    const settingsAt = async (place: Host, at: 'engine' | 'cluster') => {
      await docker(place, 'engine', 'tag', 'shoal/web:1', '127.0.0.1:9/web:1'); // its registry refuses at once
      assert.equal((await docker(place, at, ...create)).stderr, '');
      let id = '';
      await eventually(async () => {
        id = (await docker(place, at, 'ps', '-q', '-f', 'name=^limited')).stdout.trim();
        return id === '' ? 'no container' : undefined;
      });
      const [{ Config, HostConfig }] = JSON.parse((await docker(place, at, 'inspect', id)).stdout);
      const isSet = ([, value]: [string, unknown]) => !['null', '[]', '{}'].includes(JSON.stringify(value));
      return Object.fromEntries(Object.entries({ ...Config, ...HostConfig, Labels: null }).filter(isSet));
    };
    const [ours, theirs] = await Promise.all([settingsAt(host(0), 'cluster'), settingsAt(host(2), 'engine')]);
    assert.equal(ours.NanoCpus, 5e8);
    // With it, an engine that shuts down also waits for the grace period.
    assert.deepEqual(ours, { ...theirs, StopTimeout: 3 });
  });

  it('over ssh, shoal builds and deploys a stack and reads its logs with one login each, and the dashboard and docker run commands in it', async () => {
    writeFileSync(join(folder, 'Dockerfile'), 'FROM shoal/web:1\nCOPY page /\n');
    writeFileSync(join(folder, 'page'), `${'built on a laptop\n'.repeat(200_000)}`);
    const web = { build: '.', entrypoint: ['sh', '-c', 'tail -1 /page; exec sleep 600'], stop_grace_period: '0s' };
    writeFileSync(join(folder, 'stack.yml'), JSON.stringify({ services: { web } }));
    const env = { ...sshd().env, DOCKER_HOST: 'ssh://node', DOCKER_BUILDKIT: '1' };
    const shoal = (...args: string[]) => run(join(packageRoot(), 'bin', 'shoal'), args, { env });
    await shoal('stack', 'deploy', '-c', join(folder, 'stack.yml'), 'remote');
    assert.equal(sshd().logins(), 1);
    const [task] = await converged(host(0), 'remote_web', 1);
    assert.match(await shoal('stack', 'logs', 'remote'), /built on a laptop/);
    assert.equal(sshd().logins(), 2);
    await withDashboard(['dashboard'], env, async (origin, headers) => {
      const shell = new WebSocket(`${origin}/shoal/tasks/${task!.ID}/shell`, { headers, origin });
      let shown = '';
      shell.on('message', (data) => {
        shown += data;
      });
      await once(shell, 'message'); // the prompt
      shell.send(Buffer.from('tail -1 /page; exit 3\n'));
      await once(shell, 'close');
      assert.match(shown, /built on a laptop.*"exitCode":3/s);
    });
    // The key leads docker through `shoal system dial-stdio`, whose input ends before its output.
    await sshd().addHost('bound', `command="PATH=${process.env.PATH} ${packageRoot()}/bin/shoal system dial-stdio"`);
    const exec = ['-H', 'ssh://bound', 'exec', '-i', `remote_web.1.${task!.ID}`, 'wc', '-c'];
    assert.equal(await run('docker', exec, { env, input: 'four' }), '4\n');
  });
});
