import { hostname, userInfo } from 'node:os';
import type { Node } from '../base/client/api-types.js';
import { defaultPorts, parseHost } from '../base/client/client.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, listFlag, valueFlag } from '../base/command-line/flag.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';
import { parseInteger } from '../base/output/units.js';
import { type DaemonAddress, ManagerConnections } from './connection.js';
import { startLocalServer } from './local-server.js';
import { hasScreen, openBrowser } from './open-browser.js';

const portFlag = valueFlag(
  'port',
  'int',
  'Port on 127.0.0.1 (default a free one)',
  (word) => parseInteger(word, 1, 65_535),
  { short: 'p' },
);
const noOpenFlag = booleanFlag('no-open', 'Only print the address, without opening a browser');
const managerFlag = listFlag(
  'manager',
  'API of another manager, to go on with when the daemon does not respond (unix://PATH or tcp://HOST:PORT)',
  (host) => host,
);

export const dashboard: CommandSpec = {
  usage: '[OPTIONS]',
  operands: { min: 0, max: 0 },
  flags: [managerFlag, noOpenFlag, portFlag],
  async run(context, values) {
    const { client, env, out } = context;
    const defaultPort = client.tls === undefined ? defaultPorts.plain : defaultPorts.tls;
    const hosts = [client.host, ...(values.get(managerFlag) ?? [])].map((host) => parseHost(host, defaultPort));
    await client.get('/shoal/session'); // fails with the reason if there is no daemon
    const connections = new ManagerConnections(hosts, client.tls, client.authorization);
    if ('host' in hosts[0]!) connections.add(await otherManagers(context, hosts[0].port));
    const server = await startLocalServer(connections, values.get(portFlag) ?? 0).catch((error: Error) => {
      throw new CliError(`--port: cannot listen on 127.0.0.1: ${error.message}`, { cause: error });
    });
    const lines = [`Dashboard: ${server.url}`, 'The address works once, in one browser. Press Ctrl-C to end.'];
    if (!hasScreen(env)) {
      lines.push('To open it on another machine, run this there first:');
      lines.push(`  ssh -L ${server.port}:127.0.0.1:${server.port} ${userInfo().username}@${hostname()}`);
    }
    out.write(`${lines.join('\n')}\n`); // at once: a script may close the pipe when it has the address, and a further write would end the command
    const removePage = hasScreen(env) && !values.get(noOpenFlag) ? openBrowser(server.url) : () => {};
    await new Promise<void>((resolve) => {
      context.onInterrupt(resolve);
    });
    removePage();
    await server.close();
  },
};

/** The API of the cluster's other managers, if all serve it at the same port. */
async function otherManagers({ client }: CommandContext, port: number): Promise<DaemonAddress[]> {
  const nodes = await client.get<Node[]>('/nodes').catch(() => []);
  return nodes.flatMap(({ Spec, Status }) =>
    Spec?.Role === 'manager' && Status?.Addr ? [{ host: Status.Addr, port }] : [],
  );
}
