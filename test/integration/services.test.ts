import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { api, docker, formCluster, shoal, shoalOutput } from '../helpers/lab.js';
import { startLoad } from '../helpers/load-generator.js';
import { hasAllCases } from '../helpers/seeds.js';
import { converged, nodesOf, nodesReady, runningOf, tasksOf, webSpec } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';

interface Declared {
  ID: string;
  Spec: object;
  DesiredState?: string;
  NodeID?: string;
}
interface Preview {
  Changes: { Field: string; Before: string; After: string }[];
  Tasks: { Service: string; Name: string; Action: string; FromNode: string; ToNode: string; Reason: string }[];
  Nodes: { Node: string; Kept: number; Stopped: number; Started: number }[];
  Steps: number;
}

/** How long commands wait to see that tasks are stable. */
const briefly = ['--update-monitor', '100ms'];

describe('all that a service can ask for', function () {
  this.timeout(180_000);
  const lab = useSharedLab();
  const manager = () => lab().hosts[0] as Host;
  const must = (...args: string[]) => shoalOutput(manager(), ...args);
  const named = async () => new Map((await nodesOf(manager())).map((node) => [node.ID, node.Description.Hostname]));
  /** How many running tasks each node has. */
  const spreadOf = async (service: string): Promise<Record<string, number>> => {
    const names = await named();
    const counts: Record<string, number> = {};
    for (const { NodeID } of await runningOf(manager(), service)) {
      const name = names.get(NodeID) ?? '';
      counts[name] = (counts[name] ?? 0) + 1;
    }
    return counts;
  };

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(manager(), 3);
  });

  it('runs a service at its planned times, with labels that any client can set', async () => {
    const labels = ['--label', 'shoal.schedule=@every 4s', '--label', 'shoal.schedule.overlap=replace'];
    const args = ['service', 'create', '-d', '--name', 'tick', ...labels, 'shoal/web:1', 'true'];
    const created = await docker(manager(), 'cluster', ...args);
    assert.equal(created.code, 0, created.stderr);
    const runs = async () =>
      (await must('service', 'runs', '--format', '{{.Planned}} {{.State}}', 'tick')).trim().split('\n');
    await eventually(async () => {
      const seen = await runs();
      return seen.filter((run) => run.endsWith('complete')).length >= 2 ? undefined : `runs: ${seen.join()}`;
    });
    const planned = (await runs()).map((run) => Date.parse(run.split(' ')[0]!));
    for (const [at, time] of planned.slice(1).entries()) assert.equal(planned[at]! - time, 4_000);
    await must('service', 'rm', 'tick');
  });

  it("lets Docker's client return from changes of a scheduled service before its next run", async () => {
    const options = ['--no-resolve-image', '--label', 'shoal.schedule=0 3 29 2 *'];
    for (const args of [
      ['create', ...options, '--name', 'rare', 'shoal/web:1', 'true'],
      ['update', '--no-resolve-image', '--image', 'shoal/web:2', 'rare'],
      ['rollback', 'rare'],
      ['scale', 'rare=2'],
      ['rm', 'rare'],
    ]) {
      const { code, stderr } = await docker(manager(), 'cluster', 'service', ...args);
      assert.equal(code, 0, `${args[0]}: ${stderr}`);
    }
  });

  it('moves tasks to a node that returns, as the dry run says, and loses no request', async () => {
    const drained = lab().hosts[2] as Host;
    await must('node', 'update', '--availability', 'drain', drained.name);
    await must('service', 'create', '--name', 'even', '--replicas', '6', '-p', '8088:80', ...briefly, 'shoal/web:1');
    await must('node', 'update', '--availability', 'active', drained.name);
    const preview = JSON.parse(await must('swarm', 'update', '--rebalance', 'on', '--dry-run=json')) as Preview;
    assert.deepEqual(preview.Nodes.map(({ Started }) => Started).sort(), [0, 0, 2]);
    assert.deepEqual((await spreadOf('even'))[drained.name], undefined);
    const load = await startLoad(lab(), `http://${manager().address}:8088/`);
    await must('swarm', 'update', '--rebalance', 'on');
    await eventually(async () => {
      const counts = Object.values(await spreadOf('even'));
      return counts.join() === '2,2,2' ? undefined : `tasks on each node: ${counts.join()}`;
    });
    const report = await load.stop();
    assert.equal(report.failed, 0, JSON.stringify(report));
    await must('swarm', 'update', '--rebalance', 'off');
    await must('service', 'rm', 'even');
  });

  if (!hasAllCases) return;

  describe('looked at before it is done', () => {
    /** All that is declared, and what follows from it. */
    const declared = async () => {
      const kinds = ['services', 'tasks', 'nodes'].map((kind) => api<Declared[]>(manager(), 'GET', `/${kind}`));
      const all = (await Promise.all(kinds)).flatMap(({ body }) => body);
      const shown = all.filter(({ DesiredState }) => DesiredState !== 'remove'); // those are on their way out already
      return JSON.stringify(shown.map(({ ID, Spec, DesiredState, NodeID }) => [ID, Spec, DesiredState, NodeID]));
    };
    /** What the command says would happen; seen to change nothing. */
    const dry = async (object: string, verb: string, ...args: string[]): Promise<Preview> => {
      const before = await declared();
      const preview = JSON.parse(await must(object, verb, '--dry-run=json', ...args)) as Preview;
      assert.equal(await declared(), before, `${object} ${verb} --dry-run changed something`);
      return preview;
    };
    const nodesAfter = ({ Tasks }: Preview) => {
      const counts: Record<string, number> = {};
      for (const { Action, ToNode } of Tasks) if (Action !== 'stop') counts[ToNode] = (counts[ToNode] ?? 0) + 1;
      return counts;
    };
    const actions = ({ Tasks }: Preview) => Tasks.map(({ Action }) => Action).sort();

    // The tasks of a removed service learn of that from a later entry.
    before(() =>
      eventually(async () => {
        const { body } = await api<Declared[]>(manager(), 'GET', '/tasks');
        return body.every(({ DesiredState }) => DesiredState === 'remove') ? undefined : 'former tasks are wanted';
      }),
    );

    it('is done as it was said: created, updated, scaled, drained, rolled back, removed', async () => {
      const create = ['-d', '--name', 'web', '--replicas', '4', '--update-parallelism', '0'];
      const policy = ['--rollback-parallelism', '0', '--update-monitor', '1s', '--rollback-monitor', '1s'];
      const created = await dry('service', 'create', ...create, ...policy, 'shoal/web:1');
      assert.deepEqual(actions(created), Array(4).fill('start'));
      await must('service', 'create', ...create, ...policy, 'shoal/web:1');
      await converged(manager(), 'web', 4);
      assert.deepEqual(Object.values(await spreadOf('web')).sort(), Object.values(nodesAfter(created)).sort());

      const change = ['--image', 'shoal/web:2', '--env-add', 'A=1', 'web'];
      const updated = await dry('service', 'update', ...change);
      assert.deepEqual(actions(updated), Array(4).fill('replace'));
      const fields = updated.Changes.map(({ Field }) => Field).sort();
      assert.deepEqual(fields, ['TaskTemplate.ContainerSpec.Env', 'TaskTemplate.ContainerSpec.Image']);
      const diff = await must('service', 'diff', ...change);
      assert.match(diff, /~ TaskTemplate\.ContainerSpec\.Image: "shoal\/web:1" -> "shoal\/web:2"/);
      assert.match(diff, /\+ TaskTemplate\.ContainerSpec\.Env: .*A=1/);
      assert.match(diff, /4 replaced/);
      await must('service', 'update', '-d', ...change);
      await converged(manager(), 'web', 4, ({ Spec }) => Spec.ContainerSpec.Image === 'shoal/web:2');
      assert.deepEqual(Object.values(await spreadOf('web')).sort(), Object.values(nodesAfter(updated)).sort());

      const scaled = await dry('service', 'scale', 'web=6');
      assert.deepEqual(actions(scaled), [...Array(4).fill('keep'), 'start', 'start']);
      await must('service', 'scale', '-d', 'web=6');
      await converged(manager(), 'web', 6);
      assert.deepEqual(Object.values(await spreadOf('web')).sort(), Object.values(nodesAfter(scaled)).sort());

      const drained = await dry('node', 'update', '--availability', 'drain', 'node3');
      assert.deepEqual(actions(drained), [...Array(4).fill('keep'), 'replace', 'replace']);
      assert.deepEqual(nodesAfter(drained), { node1: 3, node2: 3 });
      assert.deepEqual(drained.Nodes.find(({ Node }) => Node === 'node3')?.Stopped, 2);
      await must('node', 'update', '--availability', 'drain', 'node3');
      await eventually(async () => ((await spreadOf('web')).node3 === undefined ? undefined : 'node3 has tasks'));
      await converged(manager(), 'web', 6);
      assert.deepEqual(await spreadOf('web'), nodesAfter(drained));
      await must('node', 'update', '--availability', 'active', 'node3');

      const rolled = await dry('service', 'rollback', 'web'); // of the scaling: two go
      assert.deepEqual(actions(rolled), [...Array(4).fill('keep'), 'stop', 'stop']);
      await must('service', 'rollback', '-d', 'web');
      await converged(manager(), 'web', 4);

      const removed = await dry('service', 'rm', 'web');
      assert.deepEqual(actions(removed), Array(4).fill('stop'));
      await must('service', 'rm', 'web');
    });

    it('says why what cannot be placed would wait, to people and through the API, and refuses what would be refused', async () => {
      const picky = ['--name', 'picky', '--constraint', 'node.labels.zone==mars', 'shoal/web:1'];
      const reason = 'no suitable node (scheduling constraints not satisfied on 3 nodes)';
      const shown = await must('service', 'create', '--dry-run', ...picky);
      assert.ok(shown.startsWith('Dry run: nothing was changed.'), shown);
      assert.match(shown, /picky\.1 +wait +1 +no suitable node \(scheduling constraints not satisfied on 3 nodes\)/);
      const spec = webSpec('picky', 2, {});
      Object.assign(spec.TaskTemplate, { Placement: { Constraints: ['node.labels.zone==mars'] } });
      const asked = await api<Preview>(manager(), 'POST', '/services/create?dryRun=true', spec);
      assert.equal(asked.status, 200);
      assert.deepEqual(
        asked.body.Tasks.map(({ Action, Reason }) => [Action, Reason]),
        Array(2).fill(['wait', reason]),
      );
      const wrong = await shoal(
        manager(),
        'service',
        'create',
        '--dry-run',
        '--constraint',
        'node.labels.zone=mars',
        'shoal/web:1',
      );
      assert.equal(wrong.code, 1);
      assert.match(wrong.stderr, /constraint expected one operator from ==, !=/);
      assert.equal((await api<unknown[]>(manager(), 'GET', '/services')).body.length, 0);
    });
  });

  describe('beyond what a service specification has fields for', () => {
    /** The engine's description of the service's newest container, running or not. */
    const containerOf = async (service: string) => {
      const [host] = lab().hosts.slice(1) as [Host];
      const filter = `label=com.docker.swarm.service.name=${service}`;
      const { stdout } = await docker(host, 'engine', 'ps', '-aql', '--filter', filter);
      const found = await docker(host, 'engine', 'container', 'inspect', stdout.trim());
      return JSON.parse(found.stdout)[0] as { Id: string; HostConfig: Record<string, unknown> };
    };
    const inside = async (service: string, command: string) => {
      const { Id } = await containerOf(service);
      return (await docker(lab().hosts[1] as Host, 'engine', 'exec', Id, 'sh', '-c', command)).stdout.trim();
    };
    const onNode2 = ['--constraint', 'node.hostname==node2', ...briefly];

    it('gives containers the options of their flags, and changes them', async () => {
      const folder = join(dirname((lab().hosts[1] as Host).apiSocket), 'new', 'folder');
      await must(
        ...['service', 'create', '--name', 'tuned', ...onNode2, '--shm-size', '128m', '--ipc', 'shareable'],
        ...['--cpu-shares', '512', '--cpuset-cpus', '0', '--cpu-period', '50ms', '--cpu-quota', '25000'],
        ...['--limit-memory', '64m', '--memory-swap', '96m', '--memory-swappiness', '10', '--runtime', 'runc'],
        ...['--hostname', 'tuned', '--domainname', 'example.org', '--mac-address', '02:42:ac:11:00:99'],
        ...['--security-opt', 'apparmor=unconfined', '--cgroupns', 'private', '--cgroup-parent', '/tuned'],
        ...['--post-start', 'touch /ready', '--mount', `type=bind,src=${folder},dst=/new,bind-create-src`],
        'shoal/web:1',
      );
      const { HostConfig: options } = await containerOf('tuned');
      const expected = {
        ShmSize: 128 * 2 ** 20,
        IpcMode: 'shareable',
        CpuShares: 512,
        CpusetCpus: '0',
        CpuPeriod: 50_000,
        CpuQuota: 25_000,
        MemorySwap: 96 * 2 ** 20,
        MemorySwappiness: 10,
        Runtime: 'runc',
        SecurityOpt: ['apparmor=unconfined'],
        CgroupnsMode: 'private',
        CgroupParent: '/tuned',
      };
      assert.deepEqual(Object.fromEntries(Object.keys(expected).map((name) => [name, options[name]])), expected);
      const shown = await inside('tuned', 'hostname -f; cat /sys/class/net/eth0/address; ls -d /ready /new');
      assert.deepEqual(shown.split(/\s+/), ['tuned.example.org', '02:42:ac:11:00:99', '/new', '/ready']);
      assert.match(await inside('tuned', 'df -m /dev/shm'), /\s128\s/);
      assert.match(
        await must('service', 'inspect', '--pretty', 'tuned'),
        /Container options:\n(?: .*\n)* shm-size:\s+128m\n/,
      );

      await must('service', 'update', '--shm-size', '32m', '--runtime', '', 'tuned');
      assert.equal((await containerOf('tuned')).HostConfig.ShmSize, 32 * 2 ** 20);
      await must('service', 'rm', 'tuned');
    });

    it('runs what could take over a node only where that is allowed, also for Docker’s client', async () => {
      const created = await docker(
        ...([manager(), 'cluster', 'service', 'create', '-d', '--name', 'host', ...onNode2] as const),
        ...['--label', 'shoal.pid=host', '--label', 'shoal.devices=/dev/null:/dev/nothing'],
        ...['--label', 'shoal.uts=host', 'shoal/web:1'],
      );
      assert.equal(created.code, 0, created.stderr);
      await eventually(async () => {
        const shown = await must('service', 'ps', '--no-trunc', '--format', '{{.Error}}', 'host');
        return /shoal.devices, shoal.pid, shoal.uts not allowed on [23] nodes/.test(shown) ? undefined : shown;
      });
      await must('node', 'update', '--label-add', 'shoal.allow-privileged=true', 'node2');
      await converged(manager(), 'host', 1);
      const [processes = '', device] = (await inside('host', 'ls -d /proc/[0-9]* | wc -l; ls /dev/nothing')).split(
        '\n',
      );
      assert.equal(device, '/dev/nothing');
      assert.ok(Number(processes) > 10, `${processes} processes are not those of a host`);
      await must('service', 'rm', 'host');

      // Where the machine of the test has not all capabilities itself, the container cannot start.
      await must('service', 'create', '-d', '--name', 'root', '--privileged', ...onNode2, 'shoal/web:1');
      await eventually(async () => ((await containerOf('root')).HostConfig.Privileged ? undefined : 'not privileged'));
      await must('service', 'rm', 'root');
      await must('node', 'update', '--label-rm', 'shoal.allow-privileged', 'node2');
    });

    it('gives a task the address that its service asks for, across updates', async () => {
      await must('network', 'create', '-d', 'overlay', '--subnet', '10.77.0.0/24', 'lan');
      const flags = ['--network', 'name=lan,ip=10.77.0.50', '--update-order', 'start-first'];
      await must('service', 'create', '--name', 'fixed', ...flags, ...onNode2, 'shoal/web:1');
      const addresses = async () => (await inside('fixed', 'ip -4 address show eth0')).match(/10\.77\.0\.\d+(?=\/)/g);
      assert.deepEqual(await addresses(), ['10.77.0.50']);
      await must('service', 'update', '--image', 'shoal/web:2', 'fixed');
      assert.deepEqual(await addresses(), ['10.77.0.50']);
      const wrong = [
        ['10.77.0.50', /already in use on network lan by service fixed/],
        ['10.77.0.1', /is reserved in network lan/],
        ['10.78.0.1', /is not in a subnet of network lan/],
      ] as const;
      for (const [address, message] of wrong) {
        const again = ['service', 'create', '--network', `name=lan,ip=${address}`, 'shoal/web:1'];
        assert.match((await shoal(manager(), ...again)).stderr, message);
      }
      assert.match((await shoal(manager(), 'service', 'scale', 'fixed=2')).stderr, /with one replica/);
      await must('service', 'rm', 'fixed');
      await must('network', 'rm', 'lan');
    });

    it('fails a task whose post-start hook fails, and runs the pre-stop hook before the stop', async () => {
      const mount = ['--mount', 'type=volume,src=said,dst=/said'];
      const hooks = ['--post-start', "sh -c 'echo no; exit 3'", '--pre-stop', 'touch /said/bye'];
      await must('service', 'create', '-d', '--name', 'hooked', ...onNode2, ...mount, ...hooks, 'shoal/web:1');
      await eventually(async () => {
        const failed = (await tasksOf(manager(), 'hooked')).find(({ Status }) => Status.State === 'failed');
        return /post-start hook failed \(3\).*: no$/.test(failed?.Status.Err ?? '')
          ? undefined
          : failed?.Status.Err || 'none';
      });
      await must('service', 'update', '--post-start', '', 'hooked');
      assert.equal(await inside('hooked', 'ls /said'), 'bye');
      await must('service', 'rm', 'hooked');
    });
  });

  describe('on its nodes', () => {
    it('lists the volumes of all nodes with sizes and users, and is refused other options for one', async () => {
      const [, second] = lab().hosts as [Host, Host];
      const mount = 'type=volume,source=measured,target=/data';
      const fill = ['--entrypoint', 'sh', 'shoal/web:1', '-c', 'head -c 2048 /dev/zero >/data/file'];
      const filled = await docker(second, 'engine', 'run', '--name', 'filler', '--mount', mount, ...fill);
      assert.equal(filled.code, 0, filled.stderr);
      await must(
        'service',
        'create',
        '--name',
        'keeper',
        '--constraint',
        'node.hostname==node2',
        '--mount',
        mount,
        ...briefly,
        'shoal/web:1',
      );
      await eventually(async () => {
        const listed = await must('volume', 'ls', '-f', 'name=measured', '--format', '{{.Node}} {{.Size}} {{.Users}}');
        return listed.trim() === 'node2 2KiB keeper, filler (container)' ? undefined : `listed: ${listed}`;
      });
      const inMemory = `${mount},volume-opt=type=tmpfs,volume-opt=device=tmpfs`;
      const refused = await docker(manager(), 'cluster', 'service', 'update', '--mount-add', inMemory, 'keeper');
      assert.match(refused.stderr, /the volume measured on node2 has the driver local without options/);
      await must('service', 'rm', 'keeper');
      await docker(second, 'engine', 'rm', 'filler');
    });

    it('has templates filled in for each task: environment, hostname, mounts and configs', async () => {
      const template = 'node={{.Node.Hostname}} os={{.Node.Platform.OS}} slot={{.Task.Slot}} env={{env "COLOUR"}}\n';
      const [program, ...rest] = shoalCommand('-H', `unix://${manager().apiSocket}`, 'config', 'create') as [string];
      const made = await tryRun(program, [...rest, '--template-driver', 'golang', 'page', '-'], { input: template });
      assert.equal(made.code, 0, made.stderr);
      await must(
        ...['service', 'create', '--name', 'plate', '--replicas', '3', '--label', 'tier=front', ...briefly],
        ...['--hostname', '{{.Service.Name}}-{{.Task.Slot}}', '--config', 'source=page,target=/page,mode=0440'],
        ...['--env', 'COLOUR=blue'],
        ...['--env', 'WHO={{.Service.Name}}/{{index .Service.Labels "tier"}} on {{.Node.Hostname}} as {{.Task.Name}}'],
        ...['--mount', 'type=volume,source=data-{{.Task.Slot}},target=/data', 'shoal/web:1'],
      );
      const names = await named();
      for (const task of await converged(manager(), 'plate', 3)) {
        const node = names.get(task.NodeID) ?? '';
        const host = lab().hosts.find(({ name }) => name === node) as Host;
        const id = task.Status.ContainerStatus?.ContainerID ?? '';
        const inside = async (command: string) =>
          (await docker(host, 'engine', 'exec', id, 'sh', '-c', command)).stdout.trim();
        const who = `plate/front on ${node} as plate.${task.Slot}.${task.ID}`;
        assert.equal(await inside('hostname'), `plate-${task.Slot}`);
        assert.equal(await inside('echo $WHO'), who);
        assert.equal(await inside('cat /page'), `node=${node} os=linux slot=${task.Slot} env=blue`);
        const mounts = await docker(host, 'engine', 'inspect', '--format', '{{range .Mounts}}{{.Name}} {{end}}', id);
        assert.equal(mounts.stdout.trim(), `data-${task.Slot}`);
      }
      const refused = await shoal(
        manager(),
        'service',
        'create',
        '--env',
        'A={{.Nope}}',
        '--name',
        'no',
        'shoal/web:1',
      );
      assert.equal(refused.code, 1);
      assert.match(refused.stderr, /expanding env failed: expanding env "A=\{\{\.Nope\}\}"/);
      await must('service', 'rm', 'plate');
    });

    it('says of a template that breaks on the node only, on the task', async () => {
      const [program, ...rest] = shoalCommand('-H', `unix://${manager().apiSocket}`, 'config', 'create') as [string];
      const input = '{{secret "nothing"}}';
      await tryRun(program, [...rest, '--template-driver', 'golang', 'broken', '-'], { input });
      await must(...['service', 'create', '-d', '--name', 'odd', '--config', 'broken', 'shoal/web:1']);
      await eventually(async () => {
        const [rejected] = (await tasksOf(manager(), 'odd')).filter(({ Status }) => Status.State === 'rejected');
        if (rejected === undefined) return 'no task was rejected';
        return /expanding config broken failed/.test(rejected.Status.Err ?? '')
          ? undefined
          : `the error is ${rejected.Status.Err}`;
      });
      await must('service', 'rm', 'odd');
      await must('config', 'rm', 'broken');
    });

    it('follows labels of nodes and engines under running tasks, and pause', async () => {
      await must(
        ...['service', 'create', '-d', '--name', 'fast', '--replicas', '3'],
        '--constraint',
        'engine.labels.disk==ssd',
        'shoal/web:1',
      );
      await converged(manager(), 'fast', 3);
      await must('node', 'update', '--label-add', 'zone=a', 'node2');
      await must(
        'service',
        'update',
        '-d',
        '--constraint-add',
        'node.labels.zone==a',
        '--update-parallelism',
        '0',
        'fast',
      );
      await eventually(async () =>
        (await spreadOf('fast')).node2 === 3 ? undefined : JSON.stringify(await spreadOf('fast')),
      );
      await must('node', 'update', '--label-add', 'zone=a', 'node3');
      await must('node', 'update', '--label-rm', 'zone', 'node2');
      await eventually(async () =>
        (await spreadOf('fast')).node3 === 3 ? undefined : JSON.stringify(await spreadOf('fast')),
      );
      await must('node', 'update', '--availability', 'pause', 'node3');
      await must('service', 'scale', '-d', 'fast=4');
      await eventually(async () => {
        const waiting = (await tasksOf(manager(), 'fast')).find(({ Status }) => Status.State === 'pending');
        const why = waiting?.Status.Err ?? '';
        const told =
          'no suitable node (scheduling constraints not satisfied on 2 nodes; 1 node not available for new tasks)';
        return why === told ? undefined : `the task says ${JSON.stringify(why)}`;
      });
      assert.deepEqual(await spreadOf('fast'), { node3: 3 });
      const shown = await must('service', 'ps', '--no-trunc', '--format', '{{.CurrentState}} {{.Error}}', 'fast');
      assert.match(
        shown,
        /Pending .* "no suitable node \(scheduling constraints not satisfied on 2 nodes; 1 node not available/,
      );
      await must('node', 'update', '--availability', 'active', 'node3');
      await converged(manager(), 'fast', 4);
      await must('service', 'rm', 'fast');
    });

    it('starts a successor beside what serves where that is asked for, and stops the old once the new one is healthy', async () => {
      const containers = async (image: string) => {
        const filters = ['label=com.docker.swarm.service.name=beside', `ancestor=${image}`];
        const { stdout } = await docker(
          manager(),
          'engine',
          'ps',
          '-q',
          ...filters.flatMap((one) => ['--filter', one]),
        );
        return stdout.split('\n').filter(Boolean);
      };
      /** What is wanted: image and state. */
      const wanted = async () =>
        (await tasksOf(manager(), 'beside'))
          .filter(({ DesiredState }) => DesiredState === 'running')
          .map(({ Spec, Status }) => `${Spec.ContainerSpec.Image} ${Status.State}`)
          .sort()
          .join(', ');
      const becomes = (states: string) =>
        eventually(async () => {
          const now = await wanted();
          return now === states ? undefined : `the tasks are ${now}`;
        });
      const makeHealthy = async (image: string) => {
        const [id = ''] = await containers(image);
        assert.equal((await docker(manager(), 'engine', 'exec', id, 'touch', '/well')).code, 0);
      };
      await must(
        ...['service', 'create', '-d', '--name', 'beside', '--constraint', 'node.hostname==node1'],
        ...['--update-order', 'start-first', '--stop-grace-period', '1s'],
        ...['--health-cmd', 'test -e /well', '--health-interval', '200ms', '--health-retries', '1000', 'shoal/web:1'],
      );
      await becomes('shoal/web:1 starting');
      await eventually(async () => ((await containers('shoal/web:1')).length === 1 ? undefined : 'it does not run'));
      await makeHealthy('shoal/web:1');
      await becomes('shoal/web:1 running');
      await must('service', 'update', '-d', '--image', 'shoal/web:2', 'beside');
      await eventually(async () => ((await containers('shoal/web:2')).length === 1 ? undefined : 'it does not run'));
      await becomes('shoal/web:1 running, shoal/web:2 starting');
      assert.equal((await containers('shoal/web:1')).length, 1);
      await makeHealthy('shoal/web:2');
      await becomes('shoal/web:2 running');
      await eventually(async () =>
        (await containers('shoal/web:1')).length === 0 ? undefined : 'the old one runs on',
      );
      await must('service', 'rm', 'beside');
    });

    it('keeps to what swarm update sets, at once: history and heartbeats', async () => {
      const forced = ['service', 'update', '-d', '--force', '--update-parallelism', '0', 'kept'];
      await must('service', 'create', '--name', 'kept', ...briefly, 'shoal/web:1');
      for (let round = 1; round <= 3; round++) {
        await must(...forced);
        await converged(manager(), 'kept', 1, ({ Spec }) => Spec.ForceUpdate === round);
      }
      assert.equal((await tasksOf(manager(), 'kept')).length, 4);
      await must('swarm', 'update', '--task-history-limit', '2', '--dispatcher-heartbeat', '2s');
      await eventually(async () => {
        const { length } = await tasksOf(manager(), 'kept');
        return length === 2 ? undefined : `${length} tasks are kept`;
      });
      await must('service', 'rm', 'kept');
    });

    it('refuses to remove a node that is up or a manager, and forgets one that is gone with its tasks', async () => {
      await must('service', 'create', '-d', '--name', 'web', '--replicas', '3', 'shoal/web:1');
      await converged(manager(), 'web', 3);
      const up = await shoal(manager(), 'node', 'rm', 'node3');
      assert.match(up.stderr, /node \w+ is not down and can't be removed/);
      const self = await shoal(manager(), 'node', 'rm', '--force', 'node1');
      assert.match(self.stderr, /is a cluster manager and is a member of the raft cluster/);
      await must('node', 'promote', 'node2');
      await eventually(async () => {
        const node = (await nodesOf(manager())).find(({ Description }) => Description.Hostname === 'node2');
        return node?.ManagerStatus?.Reachability === 'reachable' ? undefined : 'node2 is no manager yet';
      });
      await must('node', 'demote', 'node2');
      await eventually(async () => {
        const node = (await nodesOf(manager())).find(({ Description }) => Description.Hostname === 'node2');
        return node?.ManagerStatus === undefined && node?.Status.State === 'ready'
          ? undefined
          : 'node2 is still a manager';
      });
      await (lab().hosts[2] as Host).crash();
      await converged(manager(), 'web', 3, () => true);
      await eventually(async () =>
        (await spreadOf('web')).node3 === undefined ? undefined : 'tasks count as on node3',
      );
      await must('node', 'rm', 'node3');
      assert.equal((await nodesOf(manager())).length, 2);
      const there = new Set((await nodesOf(manager())).map(({ ID }) => ID));
      await eventually(async () => {
        const orphans = (await tasksOf(manager(), 'web')).filter(
          ({ NodeID, Status }) => !there.has(NodeID) && !/^(orphaned|failed|shutdown|complete)$/.test(Status.State),
        );
        return orphans.length === 0 ? undefined : `${orphans.length} tasks of the node that is gone live on`;
      });
      await must('service', 'rm', 'web');
    });
  });
});
