import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import type { Host } from '../../src/lab/hosts/host.js';
import type { NamespaceHost } from '../../src/lab/hosts/namespace-host.js';
import type { Lab } from '../../src/lab/lab.js';
import { tryRun } from '../../src/lab/run.js';
import { type Clock, systemClock } from '../../src/model/async/clock.js';
import type { ContainerSpecInit, TaskInit } from '../../src/model/types.js';
import { DockerEngine } from '../../src/worker/engine/docker-engine.js';
import { eventually } from '../helpers/eventually.js';
import { docker, useTestLab } from '../helpers/lab.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { assignedTask, taskID, WorkerNode } from '../helpers/worker/worker-node.js';

const image = 'shoal/web:1';
const sleeper: ContainerSpecInit = { Command: ['sleep', '100000'], StopGracePeriod: 0 };

/** Runs a node's agent on the engine of the lab's first host. It is removed with its tasks after each test. */
function workerOn(lab: () => { hosts: readonly Host[] }) {
  let nodes: WorkerNode[] = [];
  let engines: DockerEngine[] = [];
  let count = 0;
  const host = () => lab().hosts[0] as NamespaceHost;
  const memory = mkdtempSync('/dev/shm/shoal-worker-test-'); // the lab's hosts see the same /dev/shm as this process

  const nodeCalled = (id: string, clock = systemClock) => {
    const engine = new DockerEngine(`unix://${host().engineSocket}`, clock);
    const node = new WorkerNode(engine, clock, id, memory, host().address);
    engines.push(engine);
    nodes.push(node);
    node.start();
    node.assignAll();
    return node;
  };
  afterEach(async () => {
    for (const node of nodes) {
      if (node.agent === undefined) node.start();
      node.tasks.clear();
      node.assignAll();
    }
    await eventually(async () => {
      const listed = await docker(host(), 'engine', 'ps', '-aq', '--filter', 'label=com.docker.swarm.task');
      return listed.stdout.trim() === '' ? undefined : `containers are left: ${listed.stdout}`;
    });
    await Promise.all(nodes.map((node) => node.stop()));
    for (const engine of engines) engine.reset();
    nodes = [];
    engines = [];
  });
  after(() => rmSync(memory, { recursive: true, force: true }));

  return {
    host,
    memory,
    node: (clock?: Clock) => nodeCalled('node0000000000000000000001', clock),
    otherNode: () => nodeCalled('node0000000000000000000002'),
    task(node: WorkerNode, container: ContainerSpecInit = {}, init: TaskInit = {}) {
      count += 1;
      return node.assign(assignedTask(count, node.id, { Image: image, ...container }, init));
    },
    nextNumber: () => count + 1,
    async inspect(node: WorkerNode, id: string) {
      const container = node.status(id).ContainerStatus?.ContainerID ?? '';
      const output = await docker(host(), 'engine', 'inspect', container);
      assert.equal(output.code, 0, output.stderr);
      return JSON.parse(output.stdout)[0];
    },
  };
}

/** The container's root, which has no access to other users' files, reads its own secret; another user reads the one with its id. */
async function givesFiles(worker: ReturnType<typeof workerOn>, node: WorkerNode): Promise<void> {
  node.assignAll({
    secrets: [{ ID: 'secret1', Spec: { Name: 'key', Data: Buffer.from('canary') } }],
    configs: [{ ID: 'config1', Spec: { Name: 'conf', Data: Buffer.from('a=b') } }],
  });
  const file = (Name: string, owner: string, Mode: number) => ({ Name, UID: owner, GID: owner, Mode });
  const id = worker.task(node, {
    CapabilityDrop: ['ALL'],
    Secrets: [
      { SecretID: 'secret1', SecretName: 'key', File: file('key.txt', '0', 0o400) },
      { SecretID: 'secret1', SecretName: 'key', File: file('theirs', '1000', 0o400) },
    ],
    Configs: [{ ConfigID: 'config1', ConfigName: 'conf', File: file('/etc/my.conf', '0', 0o440) }],
  });
  await reaches(node, id, 'running');
  const { Name } = await worker.inspect(node, id);
  const within = async (user: string, command: string) => {
    const args = ['engine', 'exec', '-u', user, Name.slice(1), 'sh', '-c', command] as const;
    return (await docker(worker.host(), ...args)).stdout.trim();
  };
  const files = '/run/secrets/key.txt /run/secrets/theirs /etc/my.conf';
  assert.equal(await within('0:0', `cd /run/secrets; cat key.txt /etc/my.conf; cat theirs || echo -`), 'canarya=b-');
  assert.equal(await within('1000:1000', 'cat /run/secrets/theirs'), 'canary');
  assert.equal(await within('0:0', `echo $(stat -c "%a %u %g" ${files})`), '400 0 0 400 1000 1000 440 0 0');
  assert.ok(existsSync(`${worker.memory}/${id}`));
  node.setDesiredState(id, 'shutdown');
  await reaches(node, id, 'shutdown');
  assert.deepEqual(readdirSync(worker.memory), []);
}

/** Fetches a page from outside the cluster; undefined if there is no response. */
async function page(lab: Lab, address = '', port = 0): Promise<string | undefined> {
  // `timeout` and not wget's own -T: Debian's busybox-static 1.35 crashes with that outside of a container
  const command = ['timeout', '3', 'busybox', 'wget', '-q', '-O', '-', `http://${address}:${port}/`];
  const [program = '', ...args] = [...lab.clientPrefix(), ...command];
  const output = await tryRun(program, args);
  return output.code === 0 ? output.stdout.trim() : undefined;
}

/** The system's clock, which can be made to go faster. Timers keep the speed at which they were set. */
function clockWithSpeed(): Clock & { setSpeed(factor: number): void } {
  let [speed, real_ms, shown_ms] = [1, 0, 0];
  const monotonic = () => shown_ms + (systemClock.monotonic() - real_ms) * speed;
  return {
    now: systemClock.now,
    monotonic,
    after: (delay_ms, call) => systemClock.after(delay_ms / speed, call),
    setSpeed(factor) {
      [shown_ms, real_ms, speed] = [monotonic(), systemClock.monotonic(), factor];
    },
  };
}

const reaches = (node: WorkerNode, id: string, state: string, limit_ms?: number) =>
  eventually(async () => {
    const status = node.status(id);
    return status.State === state ? undefined : `${status.State}: ${status.Err}`;
  }, limit_ms);

describe('worker on a real engine', () => {
  const lab = useSharedLab(1);
  const worker = workerOn(lab);

  it('runs a task that can be reached at the address it reports', async () => {
    const node = worker.node();
    const EndpointPorts = [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 8080, PublishMode: 'ingress' }];
    const id = worker.task(node, {}, { Spec: { ContainerSpec: { Image: image, Hostname: 'me' }, EndpointPorts } });
    await reaches(node, id, 'running');
    const [address] = node.status(id).Addresses;
    assert.equal(address?.Host, worker.host().address);
    await eventually(async () => {
      const answer = await page(lab(), address?.Host, address?.Port);
      return answer === 'v1 me' ? undefined : `answered ${answer}`;
    });
  });

  it('publishes host-mode ports on the node', async () => {
    const node = worker.node();
    const EndpointPorts = [{ Protocol: 'tcp', TargetPort: 80, PublishedPort: 18080, PublishMode: 'host' }];
    const id = worker.task(node, {}, { Spec: { ContainerSpec: { Image: image }, EndpointPorts } });
    await reaches(node, id, 'running');
    assert.equal(node.status(id).PortStatus?.Ports[0]?.PublishedPort, 18080);
    await eventually(async () => {
      const answer = await page(lab(), worker.host().address, 18080);
      return answer?.startsWith('v1 ') ? undefined : `answered ${answer}`;
    });
    const second = worker.task(node, {}, { Spec: { ContainerSpec: { Image: image }, EndpointPorts } });
    await reaches(node, second, 'failed');
    assert.match(node.status(second).Err, /^starting container failed: .*port is already allocated/);
  });

  it('passes all options to the container', async () => {
    const node = worker.node();
    const id = worker.task(
      node,
      {},
      {
        AssignedGenericResources: [{ NamedResourceSpec: { Kind: 'gpu', Value: 'one' } }],
        Spec: {
          Resources: {
            Limits: { NanoCPUs: 96e9, MemoryBytes: 64 * 2 ** 20, Pids: 50 }, // more CPUs than the host has
            Reservations: { MemoryBytes: 5 * 2 ** 20 }, // below the engine's minimum
          },
          LogDriver: { Options: { 'max-size': '1m' } },
          ContainerSpec: {
            Image: image,
            Command: ['sh', '-c', 'trap "exit 0" TERM; sleep 100000 & wait'],
            Args: ['name'],
            Env: ['COLOUR=blue'],
            Labels: { mine: 'yes' },
            Hostname: 'h1',
            Dir: '/tmp',
            User: 'web',
            Groups: ['10'],
            StopSignal: 'SIGTERM',
            StopGracePeriod: 3e9,
            TTY: true,
            OpenStdin: true,
            ReadOnly: true,
            Init: true,
            Hosts: ['10.1.2.3 db database'],
            DNSConfig: { Nameservers: ['10.1.2.53'], Search: ['example.com'], Options: ['ndots:2'] },
            CapabilityAdd: ['CAP_NET_ADMIN'],
            CapabilityDrop: ['CAP_MKNOD'],
            Ulimits: [{ Name: 'nofile', Soft: 512, Hard: 1024 }],
            Sysctls: { 'net.ipv4.ip_unprivileged_port_start': '99' },
            OomScoreAdj: 7,
            Privileges: { NoNewPrivileges: true, Seccomp: { Mode: 'unconfined' } },
            Healthcheck: { Test: ['CMD', 'true'], Interval: 2e8, Timeout: 5e9, Retries: 2, StartPeriod: 1e9 },
            Mounts: [
              {
                Type: 'bind',
                Source: '/etc',
                Target: '/host-etc',
                ReadOnly: true,
                BindOptions: { Propagation: 'rslave' },
              },
              { Type: 'volume', Target: '/anonymous' },
              {
                Type: 'volume',
                Source: 'worker-test-data',
                Target: '/data',
                VolumeOptions: {
                  NoCopy: true,
                  Labels: { a: 'b' },
                  DriverConfig: { Options: { type: 'tmpfs', device: 'tmpfs' } },
                },
              },
              { Type: 'tmpfs', Target: '/scratch', TmpfsOptions: { SizeBytes: 65536, Mode: 0o1770 } },
            ],
          },
        },
      },
    );
    await reaches(node, id, 'running');
    const { Name, Config, HostConfig, Mounts } = await worker.inspect(node, id);
    const is = (actual: unknown, expected: unknown) => assert.deepEqual(actual, expected);
    is(Name, `/web.${Number.parseInt(id.slice(4), 36)}.${id}`);
    is(Config.Entrypoint, ['sh', '-c', 'trap "exit 0" TERM; sleep 100000 & wait']);
    is(Config.Cmd, ['name']);
    assert.ok(Config.Env.includes('COLOUR=blue') && Config.Env.includes('DOCKER_RESOURCE_GPU=one'), Config.Env);
    is([Config.Labels.mine, Config.Labels['com.docker.swarm.task.id']], ['yes', id]);
    is([Config.Hostname, Config.WorkingDir, Config.User], ['h1', '/tmp', 'web']);
    is([Config.StopSignal, Config.StopTimeout, Config.Tty, Config.OpenStdin], ['SIGTERM', 3, true, true]);
    is(Config.Healthcheck, { Test: ['CMD', 'true'], Interval: 2e8, Timeout: 5e9, Retries: 2, StartPeriod: 1e9 });
    is([HostConfig.ReadonlyRootfs, HostConfig.Init, HostConfig.GroupAdd], [true, true, ['10']]);
    is(HostConfig.ExtraHosts, ['db:10.1.2.3', 'database:10.1.2.3']);
    is([HostConfig.Dns, HostConfig.DnsSearch, HostConfig.DnsOptions], [['10.1.2.53'], ['example.com'], ['ndots:2']]);
    is([HostConfig.CapAdd, HostConfig.CapDrop], [['CAP_NET_ADMIN'], ['CAP_MKNOD']]);
    is(HostConfig.Ulimits, [{ Name: 'nofile', Soft: 512, Hard: 1024 }]);
    is(HostConfig.Sysctls, { 'net.ipv4.ip_unprivileged_port_start': '99' });
    is([HostConfig.OomScoreAdj, HostConfig.SecurityOpt], [7, ['seccomp=unconfined', 'no-new-privileges']]);
    is(
      [
        HostConfig.CpuQuota / HostConfig.CpuPeriod,
        HostConfig.Memory,
        HostConfig.MemoryReservation,
        HostConfig.PidsLimit,
      ],
      [96, 64 * 2 ** 20, 0, 50],
    );
    is(HostConfig.LogConfig, { Type: 'json-file', Config: { 'max-size': '1m' } });
    is(HostConfig.RestartPolicy.Name === '' || HostConfig.RestartPolicy.Name === 'no', true);
    const mounted = new Map<string, { Type: string; RW: boolean; Propagation: string; Name?: string }>(
      Mounts.map((mount: { Destination: string }) => [mount.Destination, mount]),
    );
    is([mounted.get('/host-etc')?.RW, mounted.get('/host-etc')?.Propagation], [false, 'rslave']);
    is(mounted.get('/data')?.Name, 'worker-test-data');
    is(mounted.get('/scratch')?.Type, 'tmpfs');
    const size = await docker(
      worker.host(),
      'engine',
      'exec',
      Name.slice(1),
      'sh',
      '-c',
      'df -k /scratch | tail -1; stat -c %a /scratch',
    );
    assert.match(size.stdout, /^tmpfs +64 .*\n?1770/);

    node.unassign(id);
    await eventually(async () => {
      const volumes = (await docker(worker.host(), 'engine', 'volume', 'ls', '-q')).stdout.trim();
      return volumes === 'worker-test-data' ? undefined : `volumes: ${volumes}`;
    });
    await docker(worker.host(), 'engine', 'volume', 'rm', 'worker-test-data');
  });

  it('rejects a task whose image does not exist with the engine’s error, while others start at once', async () => {
    const node = worker.node();
    const missing = worker.task(node, { Image: 'shoal.test/missing:1' });
    const present = worker.task(node);
    await reaches(node, present, 'running', 30_000);
    await reaches(node, missing, 'rejected');
    assert.match(node.status(missing).Err, /^No such image: shoal\.test\/missing:1 \(pull failed: .+\)$/);
  });

  it('rejects and fails tasks with the engine’s error', async () => {
    const node = worker.node();
    const mount = { Type: 'bind', Source: '/no/such/path', Target: '/x' };
    const rejected = worker.task(node, { Mounts: [mount] });
    const failed = worker.task(node, { Command: ['/no/such/program'] });
    await reaches(node, rejected, 'rejected');
    await reaches(node, failed, 'failed');
    assert.match(node.status(rejected).Err, /bind source path does not exist/);
    assert.match(node.status(failed).Err, /^starting container failed: .*\/no\/such\/program/);
  });

  it('reports how containers end', async () => {
    const node = worker.node();
    const well = worker.task(node, { Command: ['true'] });
    const ill = worker.task(node, { Command: ['sh', '-c', 'exit 42'] });
    const unhealthy = worker.task(node, {
      ...sleeper,
      Healthcheck: { Test: ['CMD', 'false'], Interval: 2e8, Timeout: 5e9, Retries: 1 },
    });
    await reaches(node, well, 'complete');
    await reaches(node, ill, 'failed');
    await reaches(node, unhealthy, 'failed');
    assert.deepEqual(
      [node.status(ill).Err, node.status(ill).ContainerStatus?.ExitCode],
      ['task: non-zero exit (42)', 42],
    );
    assert.equal(node.status(unhealthy).Err, 'task: unhealthy container');
    assert.ok(!node.history.get(unhealthy)?.includes('running'));
  });

  it('stops a container with its task’s signal and grace period, and keeps it until the task is removed', async () => {
    const node = worker.node();
    const polite = worker.task(node, {
      Command: ['sh', '-c', 'trap "exit 7" QUIT; sleep 100000 & wait'],
      StopSignal: 'SIGQUIT',
    });
    const stubborn = worker.task(node, { ...sleeper, StopGracePeriod: 1e9 });
    await reaches(node, polite, 'running');
    await reaches(node, stubborn, 'running');
    await eventually(async () => {
      const { stdout } = await docker(worker.host(), 'engine', 'top', node.status(polite).ContainerStatus!.ContainerID);
      return /\d +sleep 100000$/m.test(stdout) ? undefined : `the shell has not set its trap yet: ${stdout}`;
    });
    node.setDesiredState(polite, 'shutdown');
    node.setDesiredState(stubborn, 'shutdown');
    await reaches(node, polite, 'shutdown');
    await reaches(node, stubborn, 'shutdown');
    assert.equal((await worker.inspect(node, polite)).State.ExitCode, 7);
    assert.equal((await worker.inspect(node, stubborn)).State.ExitCode, 137);
    assert.equal(node.status(stubborn).ContainerStatus?.ExitCode, 137);
  });

  it('provides secrets and configs as files in memory, and removes them after the task', async () => {
    const node = worker.node();
    await givesFiles(worker, node);
    const file = { Name: 'x', UID: '0', GID: '0', Mode: 0o400 };
    const without = worker.task(node, { Secrets: [{ SecretID: 'other', SecretName: 'gone', File: file }] });
    await reaches(node, without, 'rejected');
    assert.match(node.status(without).Err, /secret gone/);
  });

  it('adopts running containers after a restart and removes orphaned ones', async () => {
    const node = worker.node();
    const [kept, left] = [worker.task(node, sleeper), worker.task(node, sleeper)];
    await reaches(node, kept, 'running');
    await reaches(node, left, 'running');
    const before = await worker.inspect(node, kept);
    await node.stop();
    const foreign = await docker(worker.host(), 'engine', 'run', '-d', '--name', 'foreign', image);
    assert.equal(foreign.code, 0, foreign.stderr);
    node.tasks.delete(left);
    node.start();
    node.assignAll();
    await eventually(async () => {
      const names = (await docker(worker.host(), 'engine', 'ps', '-a', '--format', '{{.Names}}')).stdout;
      return names.includes(left) ? names : undefined;
    });
    const after = await worker.inspect(node, kept);
    assert.deepEqual([after.Id, after.State.StartedAt], [before.Id, before.State.StartedAt]);
    assert.deepEqual(
      node.history.get(kept)?.filter((state) => state === 'running'),
      ['running'],
    );
    const removed = await docker(worker.host(), 'engine', 'rm', '-f', 'foreign');
    assert.equal(removed.stdout.trim(), 'foreign');
  });

  it('fails a task whose container is killed or removed by another process', async () => {
    const node = worker.node();
    const [killed, removed] = [worker.task(node, sleeper), worker.task(node, sleeper)];
    await reaches(node, killed, 'running');
    await reaches(node, removed, 'running');
    await docker(worker.host(), 'engine', 'kill', node.status(killed).ContainerStatus?.ContainerID ?? '');
    await docker(worker.host(), 'engine', 'rm', '-f', node.status(removed).ContainerStatus?.ContainerID ?? '');
    await reaches(node, killed, 'failed');
    await reaches(node, removed, 'failed');
    assert.equal(node.status(killed).Err, 'task: non-zero exit (137)');
  });

  it('shares the engine with another node’s agent', async () => {
    const [one, two] = [worker.node(), worker.otherNode()];
    const [a, b] = [worker.task(one, sleeper), worker.task(two, sleeper)];
    await reaches(one, a, 'running');
    await reaches(two, b, 'running');
    one.unassign(a);
    one.assignAll();
    await eventually(async () => {
      const names = (await docker(worker.host(), 'engine', 'ps', '-a', '--format', '{{.Names}}')).stdout;
      return names.includes(a) || !names.includes(b) ? names : undefined;
    });
    assert.equal(two.state(b), 'running');
  });

  it('misses no relevant event during a flood of events', async () => {
    const node = worker.node();
    const ids = Array.from({ length: 12 }, () => worker.task(node, { Command: ['sh', '-c', 'sleep 0.3; exit 5'] }));
    await Promise.all(ids.map((id) => reaches(node, id, 'failed')));
    assert.deepEqual([...new Set(ids.map((id) => node.status(id).Err))], ['task: non-zero exit (5)']);
  });

  it('reports a hanging engine, and continues when it responds again', async () => {
    const clock = clockWithSpeed();
    const node = worker.node(clock);
    const before = worker.task(node, sleeper);
    await reaches(node, before, 'running');
    const pid = (await worker.host().exec(['sh', '-c', 'cat /run/docker.pid'])).stdout.trim();
    await worker.host().exec(['kill', '-STOP', pid]);
    clock.setSpeed(10); // pings take 18 s to give up on it
    try {
      await eventually(async () => (node.agent?.engineError() === '' ? 'no error yet' : undefined));
      clock.setSpeed(1);
      worker.task(node, sleeper);
    } finally {
      await worker.host().exec(['kill', '-CONT', pid]);
    }
    await eventually(async () => node.agent?.engineError() || undefined);
    const after = taskID(worker.nextNumber() - 1);
    await reaches(node, after, 'running');
    assert.equal(node.state(before), 'running');
  });

  it('takes neither a stop of the engine nor a prune for the end of a task, seen or not', async () => {
    const [node, absent] = [worker.node(), worker.otherNode()];
    const [server, unseen] = [worker.task(node), worker.task(absent)]; // they answer SIGTERM with exit code 0
    const waiting = worker.task(node, {}, { DesiredState: 'ready' });
    await Promise.all([
      reaches(node, server, 'running'),
      reaches(absent, unseen, 'running'),
      reaches(node, waiting, 'ready'),
    ]);
    await absent.stop();
    await worker.host().stopEngine();
    await worker.host().startEngine();
    absent.start();
    absent.assignAll();
    await Promise.all([reaches(node, server, 'shutdown'), reaches(absent, unseen, 'shutdown')]);

    const [stopped, done] = [worker.task(node), worker.task(absent)];
    await Promise.all([reaches(node, stopped, 'running'), reaches(absent, done, 'running')]);
    await absent.stop();
    const [stoppedID = '', doneID = ''] = [node.status(stopped), absent.status(done)].map(
      (one) => one.ContainerStatus?.ContainerID,
    );
    await docker(worker.host(), 'engine', 'stop', stoppedID);
    await reaches(node, stopped, 'failed');
    // From inside: its own doing. A first process ignores signals until it has set its handler.
    await docker(worker.host(), 'engine', 'exec', doneID, 'sh', '-c', 'while kill 1; do sleep 1; done');
    await docker(worker.host(), 'engine', 'wait', doneID);
    const pruned = await docker(worker.host(), 'engine', 'container', 'prune', '-f');
    assert.ok(pruned.stdout.includes(doneID), pruned.stdout);
    absent.start();
    absent.assignAll();
    node.setDesiredState(waiting, 'running');
    await Promise.all([reaches(absent, done, 'complete'), reaches(node, waiting, 'running')]);
  });

  it('interrupts tasks whose containers died with the engine, and runs new ones when it is back', async () => {
    const node = worker.node();
    const before = worker.task(node, sleeper);
    await reaches(node, before, 'running');
    await worker.host().killEngine();
    await eventually(async () => (node.agent?.engineError() === '' ? 'no error yet' : undefined));
    assert.equal(node.state(before), 'running', 'nothing is known while it is away');
    await worker.host().startEngine();
    await reaches(node, before, 'shutdown');
    const after = worker.task(node, sleeper);
    await reaches(node, after, 'running');
    assert.equal(node.agent?.engineError(), '');
  });
});

describe('worker on an engine with live restore and user namespaces', () => {
  const lab = useTestLab(1, { daemonFlags: undefined, engineFlags: ['--live-restore'], userNamespaces: true });
  const worker = workerOn(lab);

  it('provides secrets and configs with the requested owners', async () => {
    await givesFiles(worker, worker.node());
  });

  it('keeps tasks running while the engine restarts', async () => {
    const node = worker.node();
    const id = worker.task(node, sleeper);
    await reaches(node, id, 'running');
    const before = await worker.inspect(node, id);
    await worker.host().killEngine();
    await worker.host().startEngine();
    await eventually(async () => node.agent?.engineError() || undefined);
    const after = await worker.inspect(node, id);
    assert.deepEqual([after.Id, after.State.StartedAt], [before.Id, before.State.StartedAt]);
    assert.deepEqual(node.history.get(id)?.at(-1), 'running');
    node.setDesiredState(id, 'remove');
    await reaches(node, id, 'shutdown');
  });
});
