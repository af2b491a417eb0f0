import assert from 'node:assert/strict';
import { shoalCommand } from '../../src/lab/hosts/daemon-command.js';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { docker, dockerOutput, formCluster, startClient } from '../helpers/lab.js';
import { portLeadsTo, virtualIPsLeadTo } from '../helpers/network/in-rotation.js';
import { converged, type ListedTask, nodesOf, nodesReady, runningOf } from '../helpers/service.js';
import { useSharedLab } from '../helpers/shared-lab.js';
import { nodeProgram } from '../helpers/task-shell.js';

/** Keeps connections for as long as clients do. */
const server = `require('http').createServer({ keepAliveTimeout: 600000 }, (_, answer) => answer.end('answer')).listen(80);
process.on('SIGTERM', () => process.exit());`;

/**
 * Sends requests to the URLs until it is told to stop, and prints what failed: `kept` on one connection to each, `new` on a new one each time.
 * An answer may take as long as a resolver waits for a lost packet.
 */
const client = `const { Agent, get } = require('http');
const { Resolver } = require('dns');
const [how, ...urls] = process.argv.slice(1);
const report = { requests: 0, connections: 0, slowest_ms: 0, errors: {} };
let going = true;
process.on('SIGTERM', () => { going = false; });
const resolver = new Resolver();
resolver.setServers(['127.0.0.11']);
const lookup = (name, _, done) => resolver.resolve4(name, (error, all) => done(error, all?.[0] && [{ address: all[0], family: 4 }]));
const ask = (url, agent) => new Promise((resolve, reject) => {
  const call = get(url, { agent, lookup, timeout: 15000 }, (answer) => answer.resume().on('end', resolve).on('error', reject));
  call.on('timeout', () => call.destroy(new Error('timed out'))).on('error', reject);
  call.on('socket', (socket) => { if (socket.connecting) report.connections += 1; });
});
Promise.all(urls.map(async (url) => {
  const agent = how === 'kept' && new Agent({ keepAlive: true, maxSockets: 1 });
  while (going) {
    const began = performance.now();
    report.requests += 1;
    await ask(url, agent).catch((error) => {
      const what = url + ': ' + error.message;
      report.errors[what] = (report.errors[what] ?? 0) + 1;
    });
    report.slowest_ms = Math.max(report.slowest_ms, Math.round(performance.now() - began));
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  if (agent) agent.destroy();
})).then(() => console.log(JSON.stringify(report)));`;

interface Report {
  requests: number;
  connections: number;
  slowest_ms: number;
  errors: Record<string, number>;
}

/** Begins its answer, keeps it going as fast as a download, and ends it at SIGHUP. */
const slowServer = `require('http').createServer((_, answer) => {
  console.log('asked');
  answer.write('first');
  const timer = setInterval(() => answer.write(' '.repeat(4000)), 200);
  process.on('SIGHUP', () => { clearInterval(timer); answer.end('last'); });
}).listen(80);
process.on('SIGTERM', () => process.exit());`;

/** Answers each datagram with the name of its container. */
const udpServer = `const socket = require('dgram').createSocket('udp4');
socket.on('message', (_, { port, address }) => socket.send(require('os').hostname(), port, address)).bind(53);
process.on('SIGTERM', () => process.exit());`;

/** Always sends from the same port, so that the kernel takes all of its runs for one flow. Prints the answer. */
const udpClient = `const socket = require('dgram').createSocket('udp4');
socket.on('message', (answer) => { console.log(String(answer)); process.exit(); });
socket.bind(40053, () => socket.send('?', 8053, process.argv[1]));
setTimeout(() => process.exit(), 1000);`;

/** Of this host: it has processes of its own. */
const endClients =
  'cd /proc; for p in [0-9]*; do if tr "\\0" " " <$p/cmdline 2>/dev/null | grep -q "^[^ ]*node -e const { Agent"; then kill -TERM $p; fi; done';

const hasRules = (host: Host, chain: string) =>
  eventually(async () => {
    const { code, stderr } = await host.exec(['nft', 'list', 'chain', 'ip', 'shoal', chain]);
    return code === 0 ? undefined : stderr;
  });

describe('a restart of the daemons', function () {
  this.timeout(240_000);
  const lab = useSharedLab();
  const hosts = () => lab().hosts as readonly Host[];
  const first = () => hosts()[0] as Host;
  const urls = () => hosts().map(({ address }) => `http://${address}:8080/`);
  /** On each host, a process in the network of a container on the overlay network. */
  const inside = new Map<Host, string>();
  let virtualIP: string;

  before(async () => {
    await formCluster(lab(), 3);
    await nodesReady(first(), 3);
    await dockerOutput(first(), 'network', 'create', '-d', 'overlay', 'blue');
    await dockerOutput(
      first(),
      'service',
      'create',
      '-d',
      '--name',
      'client',
      '--mode',
      'global',
      '--network',
      'blue',
      'shoal/web:1',
    );
    const ports = ['--network', 'blue', '-p', '8080:80', '--replicas', '3'];
    await dockerOutput(first(), 'service', 'create', '-d', '--name', 'web', ...ports, ...nodeProgram(server));
    const onBlue = [...(await converged(first(), 'web', 3)), ...(await converged(first(), 'client', 3))];
    await Promise.all([portLeadsTo(hosts(), 8080, 3), virtualIPsLeadTo(hosts(), onBlue)]);
    const format = '{{(index .Endpoint.VirtualIPs 0).Addr}}';
    virtualIP = (await dockerOutput(first(), 'service', 'inspect', '-f', format, 'web')).replace(/\/.*/, '');
    for (const host of hosts()) {
      const filter = 'label=com.docker.swarm.service.name=client';
      const { stdout: id } = await docker(host, 'engine', 'ps', '-q', '--filter', filter);
      const { stdout: pid } = await docker(host, 'engine', 'inspect', '-f', '{{.State.Pid}}', id.trim());
      inside.set(host, pid.trim());
    }
  });

  /** Runs clients of every kind meanwhile. Returns their reports. */
  const underLoad = async (change: () => Promise<void>): Promise<Map<string, Report>> => {
    const run = (how: string, ...to: string[]) => [process.execPath, '-e', client, how, ...to];
    const outside = ['new', 'kept'].map((how) => ({
      name: `published port, ${how}`,
      client: startClient(lab(), run(how, ...urls())),
    }));
    const within = hosts().flatMap((host) => {
      const start = (name: string, ...command: string[]) => ({
        name: `${host.name}: ${name}`,
        output: host.exec(['nsenter', '-t', inside.get(host)!, '-n', ...command]),
      });
      return [
        start('virtual IP, new', ...run('new', `http://${virtualIP}/`)),
        start('virtual IP, kept', ...run('kept', `http://${virtualIP}/`)),
        start('name', ...run('new', 'http://web/')),
      ];
    });
    const reports = new Map<string, Report>();
    try {
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      await change();
      await new Promise((resolve) => setTimeout(resolve, 1_000));
    } finally {
      await Promise.all(hosts().map((host) => host.exec(['sh', '-c', endClients])));
      for (const { name, client } of outside) reports.set(name, JSON.parse(await client.stop()));
      for (const { name, output } of within) reports.set(name, JSON.parse((await output).stdout));
    }
    return reports;
  };

  const containers = async () =>
    (await runningOf(first(), 'web')).map(({ Status }) => Status.ContainerStatus?.ContainerID).sort();
  const losesNothing = async (restart: (host: Host) => Promise<void>) => {
    const before = await containers();
    const reports = await underLoad(async () => {
      for (const host of hosts()) {
        await restart(host);
        await nodesReady(host, 3);
      }
    });
    for (const [name, { requests, connections, errors }] of reports) {
      assert.deepEqual(errors, {}, name);
      assert.ok(requests > 20, `${name}: ${requests} requests`);
      if (name.endsWith('kept')) assert.equal(connections, name.startsWith('published') ? 3 : 1, name);
    }
    assert.deepEqual(await containers(), before);
  };

  it('costs no request, wherever it comes from and goes to, and moves no task', () =>
    losesNothing(async (host) => {
      await host.signalDaemon('SIGTERM');
      await host.startDaemon();
    }));

  const upgrade = (host: Host, ...args: string[]) =>
    host.exec(shoalCommand('-H', `unix://${host.apiSocket}`, 'upgrade', ...args));

  it('is what an upgrade does, which ends when the node is as it was', () =>
    losesNothing(async (host) => {
      const { stdout, stderr, code } = await upgrade(host, '--force', '--format', 'json');
      assert.equal(code, 0, stderr);
      const { Node, Restarted, Tasks, Problems } = JSON.parse(stdout);
      assert.deepEqual([Node, Restarted, Problems], [host.name, true, []]);
      assert.ok(Tasks > 0);
    }));

  it('sends a client on to another task when its own was replaced meanwhile', async () => {
    const [one, , three] = hosts() as [Host, Host, Host];
    const options = ['-p', '8053:53/udp', '--constraint', 'node.hostname==node1', '--stop-grace-period', '1s'];
    await dockerOutput(one, 'service', 'create', '-d', '--name', 'udp', ...options, ...nodeProgram(udpServer));
    const isAnsweredBy = ({ Status }: ListedTask) =>
      eventually(async () => {
        const [program = '', ...args] = [...lab().clientPrefix(), process.execPath, '-e', udpClient, three.address];
        const answer = (await tryRun(program, args)).stdout.trim();
        return answer === Status.ContainerStatus!.ContainerID.slice(0, 12) ? undefined : `the answer is "${answer}"`;
      });
    // A flow that begins before the node has its rules would stay with the daemon's own listener.
    await hasRules(three, 'pub_udp_8053');
    const [former] = await converged(one, 'udp', 1);
    await isAnsweredBy(former!);
    await three.signalDaemon('SIGTERM');
    const move = ['--constraint-rm', 'node.hostname==node1', '--constraint-add', 'node.hostname==node2'];
    await dockerOutput(one, 'service', 'update', '-d', ...move, 'udp');
    const [next] = await converged(one, 'udp', 1, ({ ID }) => ID !== former!.ID);
    await three.startDaemon();
    await isAnsweredBy(next!);
    await nodesReady(three, 3);
  });

  it('lets a request end whose task left rotation meanwhile, though no other node sees it', async () => {
    const [one, , three] = hosts() as [Host, Host, Host];
    const options = ['-p', '8081:80', '--constraint', 'node.hostname==node3', '--stop-grace-period', '2m'];
    await dockerOutput(one, 'service', 'create', '-d', '--name', 'slow', ...options, ...nodeProgram(slowServer));
    const [task] = await converged(one, 'slow', 1);
    await hasRules(three, 'pub_tcp_8081');
    const container = task!.Status.ContainerStatus!.ContainerID;
    const curl = ['curl', '--silent', '--show-error', '--noproxy', '*', `http://${three.address}:8081/`];
    const [program = '', ...args] = [...lab().clientPrefix(), ...curl, '--max-time', '200'];
    const request = tryRun(program, args);
    await eventually(async () => ((await docker(three, 'engine', 'logs', container)).stdout ? undefined : 'not asked'));
    await three.signalDaemon('SIGTERM');
    // Without a successor, requests get only a few seconds.
    const move = ['--constraint-rm', 'node.hostname==node3', '--constraint-add', 'node.hostname==node1'];
    await dockerOutput(one, 'service', 'update', '-d', '--update-order', 'start-first', ...move, 'slow');
    const stopping = () =>
      dockerOutput(one, 'service', 'ps', '-q', '--no-trunc', '-f', 'desired-state=shutdown', 'slow');
    await eventually(async () => (await stopping()).includes(task!.ID), 'the task leaves rotation');
    await three.startDaemon();
    // The request could be for any task that drains at the node's first report.
    const verified = async () =>
      (await three.exec(shoalCommand('-H', `unix://${three.apiSocket}`, 'network', 'verify'))).stdout;
    await eventually(async () => /revision [1-9]/.test(await verified()), 'node3 has reported its routes');
    // Tasks of `web` stop only after every node has reported later routes.
    await dockerOutput(one, 'service', 'update', '-d', '--force', 'web');
    await converged(one, 'web', 3, ({ Spec }) => Spec.ForceUpdate === 1);
    await docker(three, 'engine', 'kill', '--signal', 'HUP', container);
    const { stdout, stderr } = await request;
    assert.match(stdout, /^first +last$/, stderr);
    await eventually(
      async () => (await docker(three, 'engine', 'ps', '-q', '-f', `id=${container}`)).stdout || undefined,
    );
  });

  it('does not follow from an upgrade that has nothing to do, or would cost the managers their quorum', async () => {
    const [one, two, three] = hosts() as [Host, Host, Host];
    const upToDate = await upgrade(one);
    assert.deepEqual([upToDate.code, /up to date/.test(upToDate.stdout)], [0, true], upToDate.stderr);
    await three.signalDaemon('SIGKILL');
    await eventually(async () => {
      const lost = (await nodesOf(two)).filter(({ ManagerStatus }) => ManagerStatus?.Reachability !== 'reachable');
      return lost.length === 1 ? undefined : 'no manager is missed';
    });
    const refused = await upgrade(two, '--format', '{{.Problems}}');
    assert.equal(refused.code, 0, 'it is not needed');
    assert.match(refused.stdout, /lose their quorum: 1 of 3 would be left, and 2 are needed; bring back node3 first/);
    await three.startDaemon();
  });
});
