import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import type { Problem } from '../../src/model/status/report.js';
import { eventually } from '../helpers/eventually.js';
import { onHost } from '../helpers/host-firewalls.js';
import { api, docker, formCluster, networkDifferences, shoalOutput, useTestLab } from '../helpers/lab.js';
import {
  allowList,
  cases,
  commandFor,
  office,
  officeOnly,
  outcomeOf,
  ports,
  probe,
  stranger,
  targetsAt,
} from '../helpers/network/docker-user-cases.js';
import { addIPv6, containerOf, onClient, startEchoServer } from '../helpers/network/firewall-lab.js';
import { nodesReady } from '../helpers/service.js';
import { inUserModeLinux } from '../helpers/user-mode-linux.js';

describe('rules in DOCKER-USER under Docker Swarm', () => {
  // Its routing mesh needs IPVS, which not every machine's kernel has.
  it('have the outcomes that are expected of Shoal', async function () {
    this.timeout(460_000);
    const modules =
      `ipv6 veth vxlan br_netfilter ip_vs ip_vs_rr nf_conntrack_netlink iptable_filter iptable_nat iptable_mangle ipt_REJECT
      xt_addrtype xt_conntrack xt_ipvs xt_mark xt_multiport xt_nat xt_state xt_tcpudp xt_MASQUERADE xt_REDIRECT`.split(
        /\s+/,
      );
    const script = fileURLToPath(new URL('../helpers/network/swarm-firewall.js', import.meta.url));
    const expected = Object.fromEntries(Object.entries(cases).map(([name, [, outcome]]) => [name, outcome]));
    assert.deepEqual(await inUserModeLinux({ script, modules, limit_ms: 450_000 }), expected);
  });
});

describe('rules in DOCKER-USER under Shoal', function () {
  this.timeout(180_000);
  const lab = useTestLab(2, { daemonFlags: ['--data-plane', 'kernel'] });
  const first = () => lab().hosts[0]!;
  const must = (line: string) => shoalOutput(first(), ...line.split(' '));
  const onAll = (command: string) => Promise.all(lab().hosts.map((host) => onHost(host, command)));
  const setRules = (rules: readonly string[]) => onAll(commandFor(rules));
  const tryTargets = async (...targets: string[]) => (await onClient(lab(), 'python3', '-c', probe, ...targets)).trim();
  const clientsGet = (expected: string) =>
    eventually(async () => {
      const outcome = outcomeOf(await tryTargets(...targetsAt(first().address)));
      return outcome === expected ? undefined : `${outcome} instead of ${expected}`;
    });

  before(async () => {
    for (const source of [office, stranger]) {
      await onClient(lab(), 'ip', 'address', 'add', `${source}/32`, 'dev', 'lo');
      await onAll(`ip route add ${source} via ${lab().layout.clientAddress}`);
    }
    await setRules(allowList);
    await formCluster(lab(), 1);
    await nodesReady(first(), 2);
    await must('network create -d overlay backend');
    for (const [index, host] of lab().hosts.entries()) {
      const flags = `--constraint node.hostname==${host.name} --network backend -p ${ports[index]}:81 -p ${ports[index]}:81/udp`;
      await must(`service create -d --no-resolve-image --name on-${host.name} ${flags} shoal/web:1`);
      await startEchoServer(host, (await containerOf(host, `on-${host.name}`)).namespace, 81);
    }
  });

  it('apply when they were there before the cluster', () => clientsGet('++++ ----'));

  for (const [name, [rules, outcome]] of Object.entries(cases)) {
    it(`let the same clients in as under Docker Swarm: ${name}`, async () => {
      await setRules(rules);
      await clientsGet(outcome);
    });
  }

  /** The details of the warning in `shoal status`, if it names the first host. */
  const warning = async (code = 'docker-user-bypassed') => {
    const { Problems } = (await api<{ Problems: Problem[] }>(first(), 'GET', '/shoal/status')).body;
    return Problems.find(({ Facts }) => Facts?.limitation === code && String(Facts.nodes).includes('node1'))?.Details;
  };
  /** Runs the commands that the warning suggests, and waits until it is gone. */
  async function followAdvice(expected: RegExp, code?: string): Promise<void> {
    await eventually(async () => assert.match((await warning(code)) ?? '', expected) ?? undefined, 100_000);
    for (const [, command = ''] of (await warning(code))!.matchAll(/run "(.*?)"/g)) {
      await (command.startsWith('shoal ') ? must(command.slice('shoal '.length)) : onHost(first(), command));
    }
    await eventually(() => warning(code));
  }

  it('do not apply to overlay networks, also after the engine has created a network', async () => {
    await setRules(['-I -j DROP']);
    for (const host of lab().hosts) assert.equal((await docker(host, 'engine', 'network', 'create', 'other')).code, 0);
    const { namespace } = await containerOf(first(), 'on-node1');
    const { address } = await containerOf(lab().hosts[1]!, 'on-node2');
    await eventually(
      async () => void (await onHost(first(), `nsenter --net=${namespace} curl -sSm2 --noproxy '*' ${address}`)),
    );
    await eventually(() => networkDifferences(first()));
    assert.equal(await warning(), undefined);
  });

  it('apply when a saved firewall is restored', async () => {
    await setRules(allowList);
    await onAll('iptables-save | grep -v 0x53 >/run/saved && nft flush ruleset && iptables-restore /run/saved');
    await clientsGet('++++ ----');
  });

  it('apply when they are added while no daemon runs', async () => {
    await setRules([]);
    await clientsGet('++++ ++++');
    await first().signalDaemon('SIGTERM');
    await eventually(async () => !(await first().isDaemonUp()), 'the daemon to stop');
    await setRules(officeOnly);
    await clientsGet('++++ ----').finally(() => first().startDaemon());
    await nodesReady(first(), 2);
  });

  it('apply to the clients that would wake a service from zero after the command that status suggests', async () => {
    // Without a task, only the daemon's listener can accept a connection.
    await must(
      'service create -d --name idle -p 8090:80 --scale-min 0 --scale-max 1 --constraint node.hostname==none shoal/web:1',
    );
    const connects = (source: string) => {
      const script = `import socket; socket.create_connection(("${first().address}", 8090), 1.5, ("${source}", 0))`;
      return onClient(lab(), 'python3', '-c', script).then(
        () => true,
        () => false,
      );
    };
    await setRules([`-I ! -s ${office} -p tcp --dport 8090 -j DROP`]);
    await eventually(() => connects(stranger), 'the stranger to get in');
    await followAdvice(/IPv4 clients of port 8090.*Affects idle/);
    await eventually(async () => (await connects(office)) && !(await connects(stranger)), 'only the office to get in');
    await must('service rm idle');
  });

  it('apply to IPv6 clients and to the HTTP proxy after the commands that status suggests', async () => {
    await must('service create -d --name site -l shoal.http.host=site.test -l shoal.http.port=80 shoal/web:1');
    const ipv6 = await addIPv6(lab(), first());
    const targets = [
      `${office},${first().address},80,tcp`,
      `${stranger},${first().address},80,tcp`,
      `::,${ipv6},8081,tcp`,
    ];
    await eventually(async () => (await tryTargets(...targets)) === '+++', 'all ports to answer');
    await setRules([`-I ! -s ${office} -p tcp -m multiport --dports 80,8081 -j DROP`]);
    await followAdvice(/IPv6 clients of port 8081.*IPv4 clients of port 80\/.*Affects on-node1.* site/);
    await eventually(async () => (await tryTargets(...targets)) === '+--', 'only the office to get in');
  });

  it('are not blamed when another firewall drops the tunnel, which the command in status opens', async () => {
    await setRules([]);
    await onHost(first(), 'iptables -w -I INPUT -p udp --dport 4789 -j DROP');
    await followAdvice(/port 4789\/udp/, 'firewall-blocks-cluster');
    await clientsGet('++++ ++++');
  });

  it('are reported as lost when the engine’s rules are flushed', async () => {
    await onHost(first(), 'iptables -w -F');
    await eventually(async () => /restart the engine/.test((await warning('engine-firewall')) ?? ''), 'the warning');
  });
});
