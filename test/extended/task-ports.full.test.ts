import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import {
  docker,
  dockerOutput,
  formCluster,
  getFromClient,
  networkDifferences,
  relaxedHeartbeat,
  shoal,
  shoalOutput,
  useTestLab,
} from '../helpers/lab.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';
import { nodeProgram } from '../helpers/task-shell.js';
import { releases, useRelease } from '../helpers/upgrades/releases.js';
import { startRequests } from '../helpers/upgrades/request-load.js';
import { upgrade } from '../helpers/upgrades/upgrade-node.js';

/** Responds with its node and the client's address. */
const server = `const say = (from) => process.env.NODE + ' ' + from + '\\n';
for (const port of [80, 81]) require('http').createServer((q, r) => r.end(say(q.socket.remoteAddress))).listen(port, '0.0.0.0');
const udp = require('dgram').createSocket('udp4');
udp.on('message', (_, from) => udp.send(say(from.address), from.port, from.address)).bind(80);
process.on('SIGTERM', () => process.exit());`;

const udpClient = `import socket, sys
for _ in range(6):
  s = socket.socket(socket.AF_INET6 if ':' in sys.argv[1] else socket.AF_INET, socket.SOCK_DGRAM)
  s.settimeout(2); s.connect((sys.argv[1], int(sys.argv[2]))); s.send(b'?'); print(s.recv(99).decode(), end='')`;

/** Each sends six requests, on a connection each. */
const clients = {
  tcp: (address: string, port: number) => [
    ...'curl -s --noproxy * --fail-early -m 3 -H Connection:close -H Host:web.test'.split(' '),
    `http://${address.includes(':') ? `[${address}]` : address}:${port}/?[1-6]`,
  ],
  udp: (address: string, port: number) => ['python3', '-c', udpClient, address, String(port)],
};

const providerFirewall = `table inet provider { chain in { type filter hook prerouting priority -160
  iifname != "eth0" accept; ct state established,related accept
  tcp dport { 2377, 80, 8080, 8081 } accept; udp dport { 4789, 8080, 8081 } accept; drop; }; }`;

/** Lets each host have an `nft` of its own, by its name. That of node2 cannot balance; OLD_NFT names a real one. */
function useNftByHost(): (host: Host, script: string) => void {
  const path = process.env.PATH;
  let directory: string;
  const write = (name: string, script: string) =>
    writeFileSync(join(directory, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  before(() => {
    directory = mkdtempSync(join(tmpdir(), 'shoal-nft-'));
    write(
      'nft',
      `read name </proc/sys/kernel/hostname; own=${directory}/$name; [ -x $own ] || own=/usr/sbin/nft; exec $own "$@"`,
    );
    if (process.env.OLD_NFT) symlinkSync(process.env.OLD_NFT, join(directory, 'node2'));
    else write('node2', `[ "$1" = -c ] || exec /usr/sbin/nft "$@"; sed 's/dnat ip to/unknown/' | /usr/sbin/nft "$@"`);
    process.env.PATH = `${directory}:${path}`;
  });
  after(() => {
    process.env.PATH = path;
    rmSync(directory, { recursive: true });
  });
  return (host, script) => write(host.name, script);
}

describe('the ports of tasks that 0.5.0 started with the defaults of 0.3', function () {
  this.timeout(240_000);
  const lab = useTestLab(2, { installation: useRelease(releases.find(({ version }) => version === '0.5.0')!) });
  let first: Host;
  let second: Host;
  const taskIDs = async () => (await runningOf(first, 'web')).map(({ ID }) => ID).sort();

  /** Where the engines have bound ports for the tasks, each with the command of a client. */
  async function boundPorts(): Promise<{ on: Host; command(address: string): string[] }[]> {
    const found = lab().hosts.map(async (on) => {
      const { stdout } = await docker(on, 'engine', 'ps', '--format={{.Ports}}');
      return [...stdout.matchAll(/:(\d+)->80\/(tcp|udp)/g)].map(([, port, protocol]) => ({
        on,
        command: (address: string) => clients[protocol as 'tcp' | 'udp'](address, Number(port)),
      }));
    });
    return (await Promise.all(found)).flat();
  }
  /** How many of those respond to an outside client. */
  async function countOpen(addressOf = (on: Host) => on.address): Promise<number> {
    const responses = (await boundPorts()).map(({ on, command }) => {
      const [program = '', ...args] = [...lab().clientPrefix(), ...command(addressOf(on))];
      return tryRun(program, args);
    });
    return (await Promise.all(responses)).filter(({ stdout }) => stdout !== '').length;
  }

  before(async () => {
    [first, second] = lab().hosts as [Host, Host];
    assert.equal((await first.exec(['shoal', 'swarm', 'init', '--defaults=0.3', relaxedHeartbeat])).code, 0);
    const token = await dockerOutput(first, 'swarm', 'join-token', '-q', 'worker');
    await shoalOutput(second, 'swarm', 'join', '--token', token, first.address);
    const create = 'service create -d --no-resolve-image --name=web --mode=global -p8080:80 -p8080:80/udp';
    await dockerOutput(first, ...create.split(' '), ...nodeProgram(server));
    await converged(first, 'web', 2);
    for (const { address } of lab().hosts)
      await eventually(async () => (await getFromClient(lab(), address, 8080)) !== undefined, 'the port is published');
    // Without the engine's own rules, its docker-proxy gets the clients.
    assert.equal((await second.exec(['iptables', '-t', 'nat', '-F', 'DOCKER'])).code, 0);
  });

  it('are closed by the upgrade, which restarts no task and fails no request', async () => {
    const before = await taskIDs();
    assert.equal(await countOpen(), 4);
    const requests = startRequests(lab(), lab().hosts, 8080);
    let errors: object;
    try {
      await upgrade(second);
      assert.equal(await countOpen(), 2, 'the worker closes its ports under a manager of 0.5.0');
      await upgrade(first);
      assert.equal(await countOpen(), 0);
    } finally {
      ({ errors } = await requests.stop());
    }
    assert.deepEqual([errors, await taskIDs(), (await boundPorts()).length], [{}, before, 4]);
    for (const on of lab().hosts) await eventually(() => networkDifferences(on));
    assert.doesNotMatch((await shoal(first, 'status')).stdout, /anyone can reach/);
  });

  it('stay open to nodes', async () => {
    for (const { on, command } of await boundPorts())
      for (const from of lab().hosts) assert.notEqual((await from.exec(command(on.address))).stdout, '', from.name);
  });

  it('are closed over IPv6, where the published port is open', async () => {
    const addressOf = (on: Host) => `fd53::${on.index}`;
    const add = (address: string) => ['ip', 'address', 'add', `${address}/64`, 'dev', 'eth0', 'nodad'];
    for (const on of lab().hosts) await on.exec(add(addressOf(on)));
    const [program = '', ...prefix] = lab().clientPrefix();
    await tryRun(program, [...prefix, ...add('fd53::ff')]);
    assert.notEqual((await tryRun(program, [...prefix, ...clients.tcp(addressOf(first), 8080)])).stdout, '');
    assert.equal(await countOpen(addressOf), 0);
  });
});

describe('the ports of tasks, in a cluster that has a node with an old nft', function () {
  this.timeout(240_000);
  const setNft = useNftByHost();
  const lab = useTestLab(3);
  const host = (at: number) => lab().hosts[at] as Host;
  const outside = (command: readonly string[]) => {
    const [program = '', ...args] = [...lab().clientPrefix(), ...command];
    return tryRun(program, args);
  };
  const nft = async (on: Host, command: string) => {
    const { code, stdout, stderr } = await on.exec(['/usr/sbin/nft', command]);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const statusText = async () => (await shoal(host(0), 'status')).stdout.replace(/\s+/g, ' ');
  const statusShows = (text: RegExp, isShown = true) =>
    eventually(() => statusText().then((all) => (text.test(all) === isShown ? undefined : all)));

  async function create(name: string, port: number, ...more: string[]) {
    const flags = `--name=${name} --mode=global -p${port}:80 -p${port}:80/udp --env=NODE={{.Node.Hostname}}`;
    const pace = ['--update-parallelism=0', '--update-monitor=1s', '--no-resolve-image'];
    await dockerOutput(
      host(0),
      'service',
      'create',
      '-d',
      ...flags.split(' '),
      ...pace,
      ...more,
      ...nodeProgram(server),
    );
    await converged(host(0), name, 3);
  }
  /** Resolves with the client addresses that the tasks saw. */
  async function reachesAllTasks(from: Host | undefined, command: string[]): Promise<string[]> {
    let responses: string[][] = [];
    await eventually(async () => {
      const { stdout } = await (from?.exec(command) ?? outside(command));
      responses = stdout
        .trim()
        .split('\n')
        .map((line) => line.split(' '));
      const nodes = String([...new Set(responses.map(([node]) => node))].sort());
      if (responses.length === 6 && nodes === 'node1,node2,node3') return undefined;
      return `from ${from?.name ?? 'outside'} to ${command.slice(-2)}: ${stdout}`;
    });
    return [...new Set(responses.map(([, source]) => source!))];
  }
  async function servesEverywhere(port: number) {
    for (const on of lab().hosts) {
      for (const client of Object.values(clients)) {
        await reachesAllTasks(undefined, client(on.address, port));
        for (const address of ['127.0.0.1', '::1']) await reachesAllTasks(on, client(address, port));
      }
    }
  }
  async function stopDaemon(on: Host) {
    await on.signalDaemon('SIGTERM');
    await eventually(async () => ((await on.isDaemonUp()) ? 'the daemon runs' : undefined));
  }

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(host(0), 3);
    await shoalOutput(host(0), 'swarm', 'update', '--http-proxy-subnet=off'); // tasks then see the addresses of nodes
    await create('plain', 8080);
    await dockerOutput(host(0), 'network', 'create', '-d', 'overlay', '--subnet=172.30.0.0/24', 'blue');
    await create('overlaid', 8081, '--network=blue');
  });

  it('are reached from all nodes, also from one that balances in user space', async () => {
    for (const port of [8080, 8081]) await servesEverywhere(port);
    assert.doesNotMatch(await nft(host(1), 'list chains ip'), /pub_tcp/, 'node2 balances in user space');
  });

  it("need only Swarm's ports between nodes, for TCP, UDP, loopback, IPv6 and HTTP routes", async () => {
    const labels = ['host=web.test', 'port=81', 'certificate=off'].map((one) => `--label-add=shoal.http.${one}`);
    for (const on of lab().hosts) await nft(on, providerFirewall);
    try {
      await shoalOutput(host(0), 'service', 'update', '--detach', ...labels, 'overlaid');
      for (const port of [8080, 8081]) await servesEverywhere(port);
      for (const on of lab().hosts) await reachesAllTasks(undefined, clients.tcp(on.address, 80));
      for (const on of lab().hosts) await eventually(() => networkDifferences(on));
    } finally {
      for (const on of lab().hosts) await nft(on, 'delete table inet provider');
    }
  });

  it("show tasks the client's address through the kernel, and the node's through user space", async () => {
    assert.deepEqual(await reachesAllTasks(undefined, clients.tcp(host(0).address, 8081)), [
      lab().layout.clientAddress,
    ]);
    for (const on of lab().hosts)
      assert.deepEqual(await reachesAllTasks(on, clients.tcp('127.0.0.1', 8081)), [on.address]);
  });

  it("show a task on the host's network the address of the proxy's node", async () => {
    const labels = ['host=host.test', 'port=3000', 'certificate=off'].map((one) => `--label=shoal.http.${one}`);
    const flags = '-d --no-resolve-image --name=host --network=host --constraint=node.hostname==node3 --env=NODE=node3';
    const program = nodeProgram(server.replace('[80, 81]', '[3000]'));
    await dockerOutput(host(0), 'service', 'create', ...flags.split(' '), ...labels, ...program);
    await eventually(async () => {
      const { stdout } = await outside([...'curl -s --noproxy * -m 3 -H Host:host.test'.split(' '), host(0).address]);
      return stdout === `node3 ${host(0).address}\n` ? undefined : stdout;
    });
    await dockerOutput(host(0), 'service', 'rm', 'host');
  });

  it('are reached outside a blocked tunnel from user space, and status reports the tunnel', async () => {
    await stopDaemon(host(1));
    await nft(
      host(1),
      'table inet provider { chain out { type filter hook output priority 0; udp dport 4789 drop; }; }',
    );
    try {
      await host(1).startDaemon();
      await statusShows(/cannot reach the tasks of some other nodes/);
      await reachesAllTasks(undefined, clients.tcp(host(1).address, 8080));
    } finally {
      await nft(host(1), 'delete table inet provider');
    }
    await statusShows(/cannot reach the tasks/, false);
  });

  it('are closed to other machines, also without the daemon and its rules', async () => {
    for (const on of [host(1), host(2)]) {
      const entries = [...(await nft(on, 'list map ip shoal inside')).matchAll(/(tcp|udp) \. (\d+) : (\S+)/g)];
      assert.ok(entries.length >= 4);
      await outside(['ip', 'route', 'replace', '172.16.0.0/12', 'via', on.address]);
      const commands = entries.flatMap(([, protocol, port, container]) => {
        const client = clients[protocol as 'tcp' | 'udp'];
        const isOnHost = container === on.address; // the removed task's entry lingers, and port 80 is the proxy's
        return [client(on.address, Number(port)), ...(isOnHost ? [] : [client(container!, 80)])];
      });
      const responses = async () => (await Promise.all(commands.map(outside))).map(({ stdout }) => stdout).join('');
      assert.equal(await responses(), '', on.name);
      await stopDaemon(on);
      assert.equal(await responses(), '', `${on.name} without its daemon`);
      await nft(on, 'delete table ip shoal');
      assert.equal(await responses(), '', `${on.name} without rules`);
      await on.startDaemon();
    }
    await servesEverywhere(8080);
  });

  it('lead to and from a node without the tunnel, which status reports', async () => {
    await stopDaemon(host(2));
    setNft(host(2), '[ "$1" = -c ] || exec /usr/sbin/nft "$@"; echo not supported >&2; exit 1');
    await host(2).startDaemon();
    await statusShows(/node3 has no VXLAN tunnel/);
    await servesEverywhere(8080);
  });

  it('lead to and from a node that advertises an IPv6 address', async () => {
    for (const on of lab().hosts)
      await on.exec(['ip', 'address', 'add', `fd53::${on.index}/64`, 'dev', 'eth0', 'nodad']);
    await dockerOutput(host(1), 'swarm', 'leave');
    await dockerOutput(host(0), 'node', 'rm', '--force', 'node2');
    const token = await dockerOutput(host(0), 'swarm', 'join-token', '-q', 'worker');
    const addresses = ['--advertise-addr=[fd53::2]:2377', '--listen-addr=[::]:2377'];
    await shoalOutput(host(1), 'swarm', 'join', '--token', token, ...addresses, host(0).address);
    await statusShows(/advertises the IPv6 address fd53::2/);
    for (const on of lab().hosts) await reachesAllTasks(on, clients.tcp('127.0.0.1', 8080));
  });
});
