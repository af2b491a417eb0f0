import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import type { Host } from '../../src/lab/hosts/host.js';
import type { NamespaceHost } from '../../src/lab/hosts/namespace-host.js';
import { tryRun } from '../../src/lab/run.js';
import { eventually } from '../helpers/eventually.js';
import { onHost, prepareFirewalls, restartFirewalld, stopFirewalld } from '../helpers/host-firewalls.js';
import { docker, formCluster, getFromClient, shoal, shoalOutput, startClient, useTestLab } from '../helpers/lab.js';
import type { Reachability } from '../helpers/network/reachability.js';
import { converged, nodesReady, runningOf } from '../helpers/service.js';

const probe = fileURLToPath(new URL('../helpers/network/reachability.js', import.meta.url));

describe('published ports and networks on a node whose firewall changes', function () {
  this.timeout(300_000);
  const lab = useTestLab(2, { daemonFlags: ['--data-plane', 'kernel'], addresses: ['lan0=192.168.50.1/24'] });
  const host = (at: number) => lab().hosts[at] as NamespaceHost;
  const must = (...args: string[]) => shoalOutput(host(0), ...args);
  const create = (name: string, on: string, ...args: string[]) =>
    must(
      'service',
      'create',
      '-d',
      '--no-resolve-image',
      '--name',
      name,
      '--constraint',
      `node.hostname==${on}`,
      ...args,
      'shoal/web:1',
    );

  before(async () => {
    await formCluster(lab(), 1);
    await nodesReady(host(0), 2);
    await must('network', 'create', '-d', 'overlay', 'open');
    await must('network', 'create', '-d', 'overlay', '--internal', 'closed');
    await create('here', 'node1', '--network', 'open', '-p', '8081:80');
    await create('there', 'node2', '--network', 'open', '-p', '8082:80');
    await create('hidden', 'node1', '--network', 'closed');
    await create('lan', 'node1', '-p', '192.168.50.1:8090:80');
    for (const name of ['here', 'there', 'hidden', 'lan']) await converged(host(0), name, 1);
    await prepareFirewalls(host(0));
  });

  const inspect = async (on: Host, service: string, format: string) => {
    const [task] = await runningOf(host(0), service);
    const { stdout } = await docker(on, 'engine', 'inspect', '-f', format, task!.Status.ContainerStatus!.ContainerID);
    return stdout.trim();
  };
  const addressOf = (service: string, on: Host = host(0)) =>
    inspect(on, service, '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}');

  /** Ports and networks work, from outside and between the nodes. */
  const works = () =>
    eventually(async () => {
      for (const { address } of lab().hosts) {
        for (const port of [8081, 8082]) {
          if ((await getFromClient(lab(), address, port)) === undefined) return `${address}:${port} does not answer`;
        }
      }
      const container = await inspect(host(0), 'here', '{{.State.Pid}}');
      const command = `nsenter -t ${container} -n curl -s --max-time 2`;
      for (const target of ['there', await addressOf('there', host(1))]) {
        const to = target === 'there' ? await virtualIPOf('there') : target;
        if ((await host(0).exec(['sh', '-c', `${command} http://${to}/`])).code !== 0) return `no way to ${target}`;
      }
      const { code, stdout, stderr } = await shoal(host(0), 'network', 'verify');
      return code === 0 ? undefined : stdout + stderr;
    });
  const virtualIPOf = async (service: string) => {
    const { stdout } = await shoal(host(0), 'service', 'inspect', service);
    return (
      JSON.parse(stdout) as { Endpoint: { VirtualIPs: { Addr: string }[] } }[]
    )[0]!.Endpoint.VirtualIPs[0]!.Addr.split('/')[0]!;
  };

  /** Nothing is reachable meanwhile that is not meant to be: a neighbour has routes to all containers, and tries all the time. */
  async function staysClosed(change: () => Promise<unknown>): Promise<void> {
    const containers = await Promise.all(['here', 'hidden', 'lan'].map((name) => addressOf(name)));
    for (const container of containers) {
      const [program = '', ...args] = lab().clientPrefix();
      await tryRun(program, [...args, 'ip', 'route', 'replace', container, 'via', host(0).address]);
    }
    const targets = [...containers.map((address) => `${address}:80`), `${host(0).address}:8090`];
    const client = startClient(lab(), [process.execPath, probe, ...targets]);
    try {
      await change();
      await works();
    } finally {
      const { attempts, reached } = JSON.parse(await client.stop('SIGINT')) as Reachability;
      assert.ok(attempts > 0);
      assert.deepEqual(reached, []);
    }
  }

  const restartEngine = async () => {
    const services = ['here', 'hidden', 'lan'];
    const before = new Set<string>(); // they count as running until the daemon has reached the engine again
    for (const service of services) before.add((await converged(host(0), service, 1))[0]!.ID);
    await host(0).killEngine();
    await host(0).startEngine();
    for (const service of services) await converged(host(0), service, 1, ({ ID }) => !before.has(ID));
  };

  const commands: Record<string, string> = {
    'all of nftables is flushed': 'nft flush ruleset',
    'iptables is flushed, and drops by default': 'iptables -P FORWARD DROP; iptables -F; iptables -t nat -F',
    'iptables-legacy drops what is forwarded': 'iptables-legacy -P FORWARD DROP',
    // The cluster's ports, as docs/guide/firewalls.md says.
    'ufw is enabled': 'ufw allow 2377/tcp; ufw allow 4789/udp; ufw --force enable',
    'ufw is reloaded': 'ufw reload',
    'ufw is disabled': 'ufw disable',
  };
  for (const [name, command] of Object.entries(commands)) {
    it(`work again when ${name}, and nothing is open meanwhile`, () => staysClosed(() => onHost(host(0), command)));
  }

  it('stay isolated while the rules are missing and no daemon restores them', () =>
    staysClosed(async () => {
      const container = await inspect(host(0), 'here', '{{.State.Pid}}');
      const hidden = await addressOf('hidden');
      await host(0).signalDaemon('SIGSTOP');
      await onHost(host(0), 'nft flush ruleset');
      const { code } = await host(0).exec(['nsenter', '-t', container, '-n', 'curl', '-s', '--max-time', '2', hidden]);
      await host(0).signalDaemon('SIGCONT');
      assert.notEqual(code, 0, 'another network is reachable');
    }));

  it('work again when the engine restarts, and nothing is open meanwhile', () => staysClosed(restartEngine));

  it('work with firewalld once the cluster’s ports are open, when it is reloaded and restarted, too', async () => {
    const permanent = (...options: string[]) =>
      onHost(host(0), `firewall-cmd --permanent ${options.map((option) => `--${option}`).join(' ')}`);
    await restartFirewalld(host(0));
    await permanent('add-port=2377/tcp', 'add-port=4789/udp');
    await permanent('zone=trusted', 'add-interface=shv0');
    await restartEngine(); // as on a machine where firewalld starts first: the engine adds its bridges to a zone
    for (const change of [
      () => onHost(host(0), 'firewall-cmd --reload'),
      () => onHost(host(0), 'firewall-cmd --complete-reload'),
      () => restartFirewalld(host(0)),
      () => stopFirewalld(host(0)),
    ]) {
      await staysClosed(change);
    }
  });
});
