import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { run, tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { api, dockerOutput, formCluster, networkDifferences, shoal, startClient, useTestLab } from '../helpers/lab.js';
import { portLeadsTo } from '../helpers/network/in-rotation.js';
import { converged, nodesReady } from '../helpers/service.js';

/** What hosts have besides the network that joins them: by whom, or as what. */
const addresses = {
  '100.101.102.103/32': 'Tailscale (all of 100.64.0.0/10)',
  '100.98.7.7/32': 'Tailscale',
  '100.99.7.7/32': 'Tailscale',
  '100.96.0.12/32': 'Cloudflare WARP (100.96.0.0/12)',
  '100.64.9.5/24': 'a VPC',
  '172.18.0.1/16': 'a network of Docker',
  '172.31.16.5/20': 'the default VPC of AWS',
  '192.168.1.5/24': 'a home or an office',
  '10.8.0.6/24': 'OpenVPN',
  '169.254.10.5/16': 'link-local',
  '198.18.0.1/16': 'a proxy with addresses of its own for names',
  '240.240.0.5/16': 'Istio',
};
const port = 7070;
const vpn = 'vpn0';

/** Tailscale's rules, with the name of its device: what has an address of its range comes by that, or is dropped. */
const tailscaleRules = `*filter
:ts-input - [0:0]
:ts-forward - [0:0]
-I INPUT -j ts-input
-I FORWARD -j ts-forward
-A ts-input -s 100.101.102.103/32 -i lo -j ACCEPT
-A ts-input -s 100.64.0.0/10 ! -i ${vpn} -j DROP
-A ts-forward -i ${vpn} -j MARK --set-xmark 0x40000/0xff0000
-A ts-forward -m mark --mark 0x40000/0xff0000 -j ACCEPT
-A ts-forward -s 100.64.0.0/10 -o ${vpn} -j DROP
-A ts-forward -o ${vpn} -j ACCEPT
COMMIT
*nat
:ts-postrouting - [0:0]
-I POSTROUTING -j ts-postrouting
-A ts-postrouting -m mark --mark 0x40000/0xff0000 -j MASQUERADE
COMMIT
`;
const tailscaleRouting = [
  'rule add pref 5210 fwmark 0x80000/0xff0000 lookup main',
  'rule add pref 5230 fwmark 0x80000/0xff0000 lookup default',
  'rule add pref 5250 fwmark 0x80000/0xff0000 unreachable',
  'rule add pref 5270 lookup 52',
  `route add 100.100.100.100 dev ${vpn} table 52`,
];

/** Answers every connection, at every address, with what it is sent. */
const echo = `require('net').createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen(${port}, '0.0.0.0');`;
/** Connects from and to the addresses (`<from> <to>`, '*' being any) and says which of them do not answer. */
const ask = `let left = process.argv.length - 1;
for (const pair of process.argv.slice(1)) {
  const [from, host] = pair.split(' ');
  const socket = require('net').connect({ host, port: ${port}, ...(from === '*' ? {} : { localAddress: from }) });
  const end = (wrong) => { socket.destroy(); if (wrong) console.log(pair, wrong); if (--left === 0) process.exit(); };
  const timer = setTimeout(end, 5000, 'no answer');
  socket.on('connect', () => socket.write('x')).on('data', () => { clearTimeout(timer); end(''); });
  socket.on('error', (error) => { clearTimeout(timer); end(error.code); });
}`;
/** Until it is told to stop, and a hundred times at least: one connection to each \`<host>:<port>\` that is never still, and new ones one after the other. */
const talk = `const seen = { answers: 0, errors: [] };
let going = true;
process.on('SIGTERM', () => { going = false; });
const rest = () => new Promise((go) => setTimeout(go, 20));
const open = (target) => {
  const [host, port] = target.split(':');
  const socket = require('net').connect({ host, port });
  socket.on('error', (error) => seen.errors.push(target + ' ' + error.code)).on('end', () => seen.errors.push(target + ' ended'));
  return socket;
};
const say = (socket) => new Promise((done) => {
  const end = () => { socket.off('data', heard).off('close', end); done(); };
  const heard = () => { seen.answers += 1; end(); };
  socket.on('data', heard).on('close', end).write('x');
});
const kept = async (target) => { const socket = open(target); while (going || seen.answers < 100) { await say(socket); await rest(); } };
const fresh = async (target) => { while (going || seen.answers < 100) { const socket = open(target); await say(socket); socket.destroy(); await rest(); } };
Promise.all(process.argv.slice(1).flatMap((target) => [kept(target), fresh(target)])).then(() => { console.log(JSON.stringify(seen)); process.exit(); });`;

describe('a host’s own addresses', () => {
  let server: ReturnType<typeof startClient> | undefined;
  after(() => server?.stop());
  const lab = useTestLab(2, { daemonFlags: ['--data-plane', 'kernel'] });
  const host = (at: number) => lab().hosts[at] as Host;
  const all = Object.keys(addresses).map((cidr) => cidr.split('/')[0]!);
  const onHost = async (on: Host, command: string) => {
    const { code, stdout, stderr } = await on.exec(['sh', '-c', command]);
    assert.equal(code, 0, `${command}: ${stderr}`);
    return stdout.trim();
  };
  const outside = async (...command: string[]) => {
    const [program = '', ...prefix] = lab().clientPrefix();
    const { stdout, stderr } = await tryRun(program, [...prefix, ...command]);
    return (stdout + stderr).trim();
  };
  const create = (name: string, ...args: string[]) =>
    dockerOutput(host(0), 'service', 'create', '-d', '--name', name, ...args);
  const pings = (from: string, to: string) => `busybox ping -c 1 -W 5 ${from === '' ? '' : `-I ${from}`} ${to}`;
  const pingAll = (commands: string[]) =>
    [...commands.map((command) => `(${command} > /dev/null || echo failed: ${command}) &`), 'wait'].join('\n');

  /** Asks each address from another machine, and that machine from each of them, by TCP and by ICMP. */
  const answer = async () => {
    const client = lab().layout.clientAddress;
    const [to, from, pinged, pinging] = await Promise.all([
      outside(process.execPath, '-e', ask, ...all.map((address) => `* ${address}`)),
      onHost(
        host(1),
        `${process.execPath} -e "$(cat <<'END'\n${ask}\nEND\n)" ${all.map((one) => `'${one} ${client}'`).join(' ')}`,
      ),
      outside('sh', '-c', pingAll(all.map((address) => pings('', address)))),
      onHost(host(1), pingAll(all.map((address) => pings(address, client)))),
    ]);
    assert.deepEqual([to, from, pinged, pinging], ['', '', '', '']);
  };
  /** Addresses, routes and rules of the host, all of them. */
  const hostNetwork = async () => {
    const listing =
      'ip -4 -o address; ip -4 rule; ip -4 route show table all; nft list tables; iptables-save | grep -e ts- -e 0x53';
    return (await onHost(host(1), listing))
      .replaceAll(' linkdown', '')
      .replace(/ \\.*$/gm, '')
      .split('\n')
      .sort();
  };
  let untouched: string[];

  before(async () => {
    await onHost(host(1), `ip link add ${vpn} type bridge && ip link set ${vpn} up`);
    await onHost(
      host(1),
      Object.keys(addresses)
        .map((cidr) => `ip address add ${cidr} dev ${vpn}`)
        .join(' && '),
    );
    await onHost(host(1), tailscaleRouting.map((words) => `ip ${words}`).join(' && '));
    await onHost(host(1), `iptables-restore -w --noflush <<'END'\n${tailscaleRules}END`);
    for (const address of all) {
      await run('ip', ['-n', lab().layout.clientNamespace, 'route', 'add', address, 'via', host(1).address]);
    }
    server = startClient(lab(), [process.execPath, '-e', echo]);
    void host(1).exec([process.execPath, '-e', echo]);
    await eventually(() => answer().then(() => undefined));
    untouched = await hostNetwork();
    await formCluster(lab(), 1);
    await nodesReady(host(0), 2);
  });

  it('answer, and can be asked from, while ports are published and networks are there', async () => {
    await dockerOutput(host(0), 'network', 'create', '-d', 'overlay', 'inner');
    await create('web', '--replicas', '2', '--network', 'inner', '-p', '8080:80', 'shoal/web:1');
    await converged(host(0), 'web', 2);
    await portLeadsTo(lab().hosts, 8080, 2);
    await answer();
  });

  it('leave published ports within reach of the node itself, of other nodes and of others, whatever a VPN drops', async () => {
    const urls = lab().hosts.map(({ address }) => `http://${address}:8080/`);
    const asking = [...urls, ...urls].map((url) => `curl -sS --max-time 5 ${url}`).join('; ');
    for (const ask of [
      (words: string) => onHost(host(1), words),
      (words: string) => onHost(host(0), words),
      (words: string) => outside('sh', '-c', words),
    ]) {
      const answers = (await ask(asking)).split('\n');
      assert.ok(answers.length === 4 && answers.every((line) => line.startsWith('v1 ')), answers.join('; '));
      assert.equal(new Set(answers).size, 2, 'both tasks');
    }
  });

  it('have the tunnels move elsewhere when they are of the same subnet, and no connection is cut', async () => {
    const server = ['--constraint', 'node.hostname==node1', 'shoal/web:1', 'nc', '-ll', '-p', '7', '-e', 'cat'];
    await create('echo', '-p', '7001:7', ...server);
    await create('hidden', '-p', '7002:7', '--label', 'shoal.lb.source=masquerade', ...server);
    for (const name of ['echo', 'hidden']) await converged(host(0), name, 1);
    const targets = [7001, 7002].map((published) => `${host(1).address}:${published}`);
    for (const published of [7001, 7002]) await portLeadsTo(lab().hosts, published, 1);
    const subnet = async () => (await api<{ TunnelSubnet: string }>(host(0), 'GET', '/swarm')).body.TunnelSubnet;
    const onTunnel = () => onHost(host(1), 'ip -4 -o address show dev shv0');
    const before = await subnet();
    const taken = before.replace('.0.0/14', '.200.7');
    const talking = startClient(lab(), [process.execPath, '-e', talk, ...targets]);
    await eventually(async () => {
      const tracked = await onHost(host(1), 'conntrack -L -p tcp --state ESTABLISHED');
      return [7001, 7002].every((one) => tracked.includes(`dport=${one} `)) ? undefined : tracked;
    });
    await onHost(host(1), `ip address add ${taken}/32 dev ${vpn}`);
    await eventually(async () => ((await subnet()) === before ? `still ${before}` : undefined));
    const prefix = (cidr: string) => cidr.split('.')[0]!;
    await eventually(async () =>
      (await onTunnel()).includes(` ${prefix(await subnet())}.`) ? undefined : 'not there',
    );
    const { answers, errors } = JSON.parse(await talking.stop()) as { answers: number; errors: string[] };
    assert.deepEqual(errors, []);
    assert.ok(answers >= 100, `${answers} answers`);
    await eventually(async () => {
      const left = await onTunnel();
      return left.includes(` ${prefix(before)}.`) ? left : undefined;
    }, 100_000);
    await onHost(host(1), `ip address del ${taken}/32 dev ${vpn}`);
    for (const on of lab().hosts) await eventually(() => networkDifferences(on));
    await answer();
  });

  it('answer while the daemon is stopped or was killed', async () => {
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      await host(1).signalDaemon(signal);
      await answer();
      await host(1).startDaemon();
    }
    await answer();
  });

  it('are as they were when the node has left, with all routes and rules of others and none of Shoal’s', async () => {
    const { code, stderr } = await shoal(host(1), 'swarm', 'leave');
    assert.equal(code, 0, stderr);
    await answer();
    assert.deepEqual(await hostNetwork(), untouched);
  });
});
