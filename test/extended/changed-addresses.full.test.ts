import assert from 'node:assert/strict';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from '../helpers/eventually.js';
import { formCluster, getFromClient, networkDifferences, shoal, shoalOutput, useTestLab } from '../helpers/lab.js';
import { converged, leaderOf, nodesOf, runningOf } from '../helpers/service.js';

const port = 8080;
const uplink = 'br-ex';

describe('machines that get new addresses', function () {
  this.timeout(180_000);
  const lab = useTestLab(4, { uplink }); // the daemons find their addresses themselves
  const addresses = new Map<Host, string>();
  const managers = () => lab().hosts.slice(0, 3) as [Host, Host, Host];

  before(async () => {
    await formCluster(lab(), 3);
    for (const host of lab().hosts) addresses.set(host, host.address);
    const create = ['service', 'create', '--detach', '--mode', 'global', '--name', 'web', '-p', `${port}:80`];
    assert.equal((await shoal(managers()[0], ...create, 'shoal/web:1')).code, 0);
    const inner = ['--detach', '--mode', 'global', '--name', 'inner', 'shoal/web:1'];
    assert.equal((await shoal(managers()[0], 'service', 'create', ...inner)).code, 0);
    await converged(managers()[0], 'web', 4);
    await converged(managers()[0], 'inner', 4);
  });

  /** As a DHCP server does, with the next address that none of the hosts had. */
  const readdress = async (...hosts: Host[]) => {
    for (const host of hosts) {
      const address = addresses.get(host)!.replace(/\d+$/, (last) => String(Number(last) + 20));
      const { route } = JSON.parse(
        `{"route": ${(await host.exec(['ip', '-json', 'route', 'show', 'default'])).stdout}}`,
      ) as { route: [{ gateway: string }] };
      const commands = [
        `ip addr del ${addresses.get(host)}/24 dev ${uplink}`,
        `ip addr add ${address}/24 dev ${uplink}`,
        `ip route replace default via ${route[0].gateway}`,
      ];
      assert.equal((await host.exec(['sh', '-ec', commands.join('; ')])).code, 0);
      addresses.set(host, address);
    }
  };

  /** Every node is ready and known by its present address, and serves the port there. */
  const isWhole = async (seenBy: Host, managerCount: number) => {
    await eventually(async () => {
      const nodes = await nodesOf(seenBy);
      for (const [host, address] of addresses) {
        const node = nodes.find(({ Description }) => Description.Hostname === host.name)!;
        const manager = node.ManagerStatus;
        if (node.Status.State !== 'ready' || node.Status.Addr !== address) return JSON.stringify(node.Status);
        if (manager && (manager.Reachability !== 'reachable' || manager.Addr !== `${address}:2377`))
          return `${host.name}: ${JSON.stringify(manager)}`;
      }
      const found = nodes.filter(({ ManagerStatus }) => ManagerStatus).length;
      return found === managerCount ? undefined : `${found} managers`;
    });
    for (const service of ['web', 'inner']) await converged(seenBy, service, 4);
    for (const [host, address] of addresses) {
      await eventually(async () => ((await getFromClient(lab(), address, port)) ? undefined : `${address} is silent`));
      await eventually(() => networkDifferences(host));
    }
  };

  it('stay in the cluster: a worker, a manager, and the leader', async () => {
    const leader = await leaderOf(managers(), managers()[0]);
    const follower = managers().find((host) => host !== leader)!;
    for (const host of [lab().host('4'), follower, leader]) {
      await readdress(host);
      await isWhole(managers()[0], 3);
    }
  });

  it('stay in the cluster when most managers change at once, and are restarted', async () => {
    const changed = managers().slice(1);
    for (const host of changed) await host.signalDaemon('SIGTERM');
    await readdress(...changed);
    for (const host of changed) await host.startDaemon();
    await isWhole(managers()[0], 3);
  });

  it('find the cluster again when all change at once, with their containers', async () => {
    const [first, ...others] = lab().hosts as [Host, ...Host[]];
    const containers = async () =>
      (await runningOf(first, 'inner')).map(({ Status }) => Status.ContainerStatus!.ContainerID).sort();
    const before = await containers();
    await readdress(...lab().hosts);
    const forced = await shoal(first, 'swarm', 'init', '--force-new-cluster');
    assert.equal(forced.code, 0, forced.stderr);
    const { stdout: token } = await shoal(first, 'swarm', 'join-token', '-q', 'worker');
    // It is refused until the node has noticed that its managers are gone.
    const join = (host: Host) =>
      eventually(async () => {
        const { code, stderr } = await shoal(host, 'swarm', 'join', '--token', token.trim(), addresses.get(first)!);
        return code === 0 ? undefined : `${host.name}: ${stderr}`;
      });
    await Promise.all(others.map(join));
    await isWhole(first, 1);
    assert.deepEqual(await containers(), before);
    for (const { name } of managers().slice(1)) await shoalOutput(first, 'node', 'promote', name);
    await isWhole(first, 3);
  });
});
