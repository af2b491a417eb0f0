import type { Client } from '../../cli/base/client/client.js';
import { splitHostPort } from '../../daemon/addresses/node-addresses.js';
import { dataPathPort_default } from '../../model/network/data-path.js';
import { quoteArgument, quoteShellCommand } from '../../model/shell-words.js';
import { openFirewallFix } from '../doctor/judge-machine.js';
import { requestDiagnosis } from './install/doctor-checks.js';
import { SetupError } from './setup-error.js';
import type { RemoteServer } from './ssh/remote-server.js';
import type { TargetCluster } from './target-cluster.js';

/** Those of the addresses (host:port) that accept a connection from the server. bash is the one program for that on every Debian and Ubuntu. */
export async function findReachable(server: RemoteServer, addresses: readonly string[]): Promise<string[]> {
  const probes = addresses.map((address) => {
    const { host, port } = splitHostPort(address, 0, `invalid address ${address}`);
    return `timeout 5 bash -c ': <"/dev/tcp/$0/$1" && echo "$2"' ${quoteShellCommand([host, String(port), address])} &`;
  });
  const reached = String(await server.run('test the network', `${probes.join('\n')}\nwait`)).split('\n');
  return addresses.filter((address) => reached.includes(address));
}

/** For a server that cannot connect to the managers at `missed`: finds the better address or the firewall rule, if there is one. */
export async function explainUnreachable(
  client: Client,
  cluster: TargetCluster,
  server: RemoteServer,
  missed: readonly string[],
): Promise<SetupError> {
  const problem = `${server.name} cannot reach the cluster at ${missed.join(', ')}, and was left as it is`;
  const { port } = splitHostPort(missed[0]!, 0, '');
  // With more nodes, the others depend on the address, and doctor sees open ports.
  if (cluster.nodes.length === 1) {
    const others = (await cluster.findManagerHosts())
      .map((host) => `${host}:${port}`)
      .filter((one) => !missed.includes(one));
    const [better] = await findReachable(server, others);
    if (better !== undefined) {
      return new SetupError(
        problem,
        `the manager advertises that address, but this server reaches it only at ${better}`,
        'Change the advertised address, and repeat the command. Services and data stay; tasks with published ports may restart.',
        `shoal swarm init --force-new-cluster --advertise-addr ${better} ${quoteArgument(client.host)}`,
      );
    }
    const rule = (await requestDiagnosis(client)).Notes.find(({ Code }) => Code === 'firewall-drops');
    if (rule !== undefined) {
      const cause = `the firewall of ${rule.Node} drops the connection (${rule.Cause})`;
      return new SetupError(problem, cause, openFirewallFix, await cluster.commandOnManager(rule.Command));
    }
  }
  return new SetupError(
    problem,
    'a firewall drops the connection, or the machines share no network',
    `Allow ${port}/tcp and ${cluster.swarm.DataPathPort || dataPathPort_default}/udp between this server and all nodes, in their firewalls and in your provider's firewall or security group. If the address is private, attach the server to that network.`,
  );
}
