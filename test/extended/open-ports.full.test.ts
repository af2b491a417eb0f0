import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../src/model/package-root.js';
import { eventually } from '../helpers/eventually.js';
import { onHost } from '../helpers/host-firewalls.js';
import { formCluster, getFromClient, shoalOutput, useTestLab } from '../helpers/lab.js';
import { addIPv6, containerOf, onClient, startEchoServer } from '../helpers/network/firewall-lab.js';
import { converged, nodesReady } from '../helpers/service.js';

/**
 * Sends a TCP SYN and a UDP datagram to the given ports of each address, and prints `<address> <port>/<protocol>` for those that answer. The datagram is a
 * DNS query, so that name servers answer too.
 */
const scanner = `import random, select, socket, struct, sys
SO_RCVBUFFORCE, SYN, SYN_ACK = 33, 2, 18
query = struct.pack("!6H", 1, 256, 1, 0, 0, 0) + b"\\6joined\\0\\0\\1\\0\\1"
found, sockets = set(), {}
def receive(wait):
    while ready := select.select(list(sockets), [], [], wait)[0]:
        for s in ready:
            address, own = sockets[s]
            try:
                while True:
                    data, sender = s.recvfrom(200, socket.MSG_DONTWAIT)
                    if own is None:
                        found.add(f"{address} {sender[1]}/udp")
                        continue
                    port, to, flags = struct.unpack_from("!HH9xB", data, 0 if ":" in address else 20)
                    if to == own and flags == SYN_ACK: found.add(f"{address} {port}/tcp")
            except OSError: pass
ports = [port for part in sys.argv[1].split() for first, last in [part.split("-")] for port in range(int(first), int(last) + 1)]
for address in sys.argv[2:]:
    family, own = socket.AF_INET6 if ":" in address else socket.AF_INET, random.randrange(1024, 32768)
    tcp, udp = socket.socket(family, socket.SOCK_RAW, socket.IPPROTO_TCP), socket.socket(family, socket.SOCK_DGRAM)
    tcp.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
    tcp.connect((address, 0))
    sockets.update({tcp: (address, own), udp: (address, None)})
    header = lambda port, checksum: struct.pack("!HHIIBBHHH", own, port, 1, 0, 80, SYN, 1024, checksum, 0)
    ends = b"".join(socket.inet_pton(family, one) for one in (tcp.getsockname()[0], address))
    base = int.from_bytes(ends + struct.pack("!HH", 6, 20) + header(0, 0), "big") % 65535
    for port in ports:
        tcp.send(header(port, -(base + port) % 65535))
        udp.sendto(query, (address, port))
        if port % 256 == 0: receive(0)
receive(1)
print("\\n".join(found))`;

/** The ports that the reference page names for a node's own addresses. */
function documentedPorts(): string[] {
  const page = readFileSync(join(packageRoot(), 'docs/reference/ports-and-files.md'), 'utf8');
  const cells = page.split('\n## ')[1]!.match(/^\| \d[^|]*/gm) ?? [];
  return cells.filter((cell) => !cell.includes('gateways')).flatMap((cell) => cell.match(/\d+\/(?:tcp|udp)/g) ?? []);
}

const services = {
  plain: '-p 8081:80 -p 8081:81/udp',
  joined: '--network backend -p 8082:80 -p 8082:81/udp',
  loopback: '-p 127.0.0.1:8083:80',
  site: '-l shoal.http.host=site.test -l shoal.http.port=80',
};
const published = ['8081/tcp', '8081/udp', '8082/tcp', '8082/udp'];
/** At internal addresses: the ports of servers, and both ends of the ranges that tasks get. */
const innerPorts = '1-1024 8000-8100 32768-33000 60700-61300 65300-65535';
/** VXLAN never answers. The list of sockets shows it. */
const tunnelPort = '4789/udp';

for (const plane of ['kernel', 'user-space']) {
  describe(`a node with the ${plane} data plane, seen from a neighbour with routes to its internal addresses`, function () {
    this.timeout(240_000);
    const lab = useTestLab(2, { daemonFlags: ['--data-plane', plane] });
    const host = () => lab().hosts[0]!;
    const must = (line: string) => shoalOutput(host(), ...line.split(' '));
    let ipv6: string;
    /** Addresses of containers, and the pair address of the two nodes. */
    let routed: string[];
    /** The host's own addresses on the tunnel and on an overlay network. */
    let inner: string[];

    const serves = () =>
      eventually(async () => {
        for (const { address } of lab().hosts) {
          for (const port of [8081, 8082])
            if (!(await getFromClient(lab(), address, port))) return `${address}:${port} is closed`;
        }
        return (await onHost(host(), 'ss -Hltn sport = 443')) === '' ? 'no HTTP proxy' : undefined;
      });

    async function prepare(): Promise<void> {
      ipv6 = await addIPv6(lab(), host());
      routed = ['246.198.0.3'];
      for (const name of Object.keys(services)) {
        const { namespace, address } = await containerOf(host(), name);
        await converged(host(), name, 1);
        await startEchoServer(host(), namespace, 81);
        routed.push(address);
      }
      await serves();
      inner = (await onHost(host(), 'ip -4 -br address | grep -E "^sh[lv][0-9]"')).match(/[\d.]+(?=\/)/g) ?? [];
      for (const to of [...routed, ...inner])
        await onClient(lab(), 'ip', 'route', 'replace', to, 'via', host().address);
    }

    async function scan(ports: string, ...addresses: string[]): Promise<string[]> {
      const output = await onClient(lab(), 'python3', '-c', scanner, ports, ...addresses);
      // A full connection tracking table would drop the next probes.
      for (const client of [lab().layout.clientAddress, 'fd99::100'])
        await onHost(host(), `conntrack -D -s ${client} >/dev/null || true`);
      return output.split('\n').filter(Boolean).sort();
    }

    /** Returns what answers at the host's public addresses. */
    async function assertNothingElseAnswers(): Promise<string[]> {
      const allowed = [...documentedPorts(), ...published];
      const own: string[] = [];
      for (const address of [host().address, ipv6]) own.push(...(await scan('1-65535', address)));
      own.push(...(await scan(innerPorts, ...inner)));
      const others = [
        ...own.filter((one) => !allowed.includes(one.split(' ')[1]!)),
        ...(await scan(innerPorts, ...routed)),
      ];
      assert.deepEqual(others, []);
      return own.filter((one) => !inner.includes(one.split(' ')[0]!));
    }

    async function assertAsDocumented(): Promise<void> {
      const ports = [...documentedPorts(), ...published].filter((port) => port !== tunnelPort).sort();
      // The lab's cluster port listens at 0.0.0.0.
      const expected = [host().address, ipv6].flatMap((address) => ports.map((port) => `${address} ${port}`));
      const isOptional = (one: string) => one === `${ipv6} 2377/tcp`;
      const found = await assertNothingElseAnswers();
      assert.deepEqual(
        found.filter((one) => !isOptional(one)),
        expected.filter((one) => !isOptional(one)),
      );
    }

    before(async () => {
      await formCluster(lab(), 1);
      await nodesReady(host(), 2);
      await must('network create -d overlay backend');
      for (const [name, flags] of Object.entries(services)) {
        await must(
          `service create -d --no-resolve-image --name ${name} --constraint node.hostname==node1 ${flags} shoal/web:1`,
        );
      }
      await prepare();
    });

    it('has UDP sockets at its public addresses only for published and documented ports', async () => {
      const sockets = (await onHost(host(), 'ss -Hlun')).split('\n').map((line) => line.split(/ +/)[3]!);
      const addresses = ['*', '0.0.0.0', '[::]', host().address, `[${ipv6}]`];
      const ports = sockets
        .filter((one) => addresses.includes(one.replace(/:\d+$/, '')))
        .map((one) => `${one.split(':').at(-1)}/udp`);
      assert.deepEqual(
        new Set(ports),
        new Set([...documentedPorts(), ...published].filter((port) => port.endsWith('udp'))),
      );
    });

    it('answers exactly at its published ports and those of the reference page', assertAsDocumented);

    it('answers at the same ports after a firewall reload', async () => {
      await onHost(host(), 'iptables-save >/run/saved && nft flush ruleset && iptables-restore /run/saved');
      await serves();
      await assertAsDocumented();
    });

    it('lets its tasks connect to a neighbour, with and without the engine’s NAT', async () => {
      const { namespace, address } = await containerOf(host(), 'plain');
      const other = lab().hosts[1]!;
      const connect = () =>
        onHost(host(), `nsenter --net=${namespace} timeout 10 bash -c ': </dev/tcp/${other.address}/2377'`);
      await connect();
      await onHost(other, `ip route add ${address} via ${host().address}`);
      await onHost(host(), `iptables -t nat -I POSTROUTING -s ${address} -j ACCEPT`);
      await connect();
      await onHost(other, `ip route del ${address}`);
    });

    it('answers at the same ports after a reboot', async () => {
      await host().stop();
      await host().start();
      await prepare();
      await assertAsDocumented();
    });

    it('answers at no other port while its daemon is stopped', async () => {
      await host().signalDaemon('SIGTERM');
      await eventually(async () => !(await host().isDaemonUp()), 'the daemon to stop');
      await assertNothingElseAnswers();
    });

    it('answers at no other port when the engine’s rules are flushed too', async () => {
      await onHost(host(), 'nft flush ruleset');
      await assertNothingElseAnswers();
      await host().startDaemon();
      await serves();
      await assertAsDocumented();
    });
  });
}
