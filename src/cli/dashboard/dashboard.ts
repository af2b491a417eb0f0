import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import type { Node } from '../../model/api-types.js';
import { joinHostPort } from '../../model/network/host-port.js';
import { type Client, createClient } from '../base/client/client.js';
import { defaultPorts, parseHost } from '../base/client/host-address.js';
import { localUser } from '../base/client/local-user.js';
import type { CommandSpec } from '../base/command-line/command.js';
import { booleanFlag, integerFlag, listFlag } from '../base/command-line/flag.js';
import { CliError } from '../base/errors.js';
import { ManagerConnections } from './connection.js';
import { startLocalServer } from './local-server.js';

const portFlag = integerFlag('port', 'Port to listen on at 127.0.0.1 (default any free port)', {
  min: 1,
  max: 65_535,
  short: 'p',
});
const noOpenFlag = booleanFlag('no-open', 'Only print the URL, without opening a browser');
const managerFlag = listFlag(
  'manager',
  'Fallback manager to use when the daemon does not respond (same format as -H)',
  (host) => host,
);

export const dashboard: CommandSpec = {
  usage: '[OPTIONS]',
  flags: [managerFlag, noOpenFlag, portFlag],
  async run(context, values) {
    const { client, env, out } = context;
    const clientOf = (host: string) =>
      createClient(host, client.tls, { accessToken: env.SHOAL_TOKEN, user: localUser(env) });
    const others = (values.get(managerFlag) ?? []).map(clientOf);
    await client.get('/shoal/session'); // fails with the reason if there is no daemon
    others.push(...(await otherManagers(client)).map(clientOf));
    const connections = new ManagerConnections([client, ...others]);
    const server = await startLocalServer(connections, values.get(portFlag) ?? 0).catch((error: Error) => {
      throw new CliError(`--port: cannot listen on 127.0.0.1: ${error.message}`, { cause: error });
    });
    const lines = [`Dashboard: ${server.url}`, 'The address works once, in one browser. Press Ctrl-C to stop.'];
    if (!hasScreen(env)) {
      lines.push('To open it on another machine, run this there first:');
      lines.push(`  ssh -L ${server.port}:127.0.0.1:${server.port} ${userInfo().username}@${hostname()}`);
    }
    out.write(`${lines.join('\n')}\n`); // at once: a script may close the pipe when it has the address, and a further write would end the command
    const removePage = hasScreen(env) && !values.get(noOpenFlag) ? openBrowser(server.url) : () => {};
    await new Promise<void>((resolve) => context.onInterrupt(resolve));
    removePage();
    await server.close();
    for (const other of others) other.close();
  },
};

/** The API of the cluster's other managers, if all serve it at the same TCP port. */
async function otherManagers(client: Client): Promise<string[]> {
  const address = parseHost(client.host, client.tls === undefined ? defaultPorts.plain : defaultPorts.tls);
  if (!('host' in address)) return [];
  const nodes = await client.get<Node[]>('/nodes').catch(() => []);
  return nodes
    .flatMap(({ Spec, Status }) => (Spec?.Role === 'manager' && Status?.Addr ? [Status.Addr] : []))
    .filter((ip) => ip !== address.host)
    .map((host) => `tcp://${joinHostPort({ host, port: address.port })}`);
}

type Env = Readonly<Record<string, string | undefined>>;

/** Of the systems that always have a desktop. */
const openers: Partial<Record<NodeJS.Platform, string>> = { darwin: 'open', win32: 'explorer.exe' };

/** Whether this session has a screen, and is not one over ssh whose screen is elsewhere. */
function hasScreen(env: Env): boolean {
  return Boolean(process.platform in openers || env.DISPLAY || env.WAYLAND_DISPLAY) && !env.SSH_CONNECTION;
}

/**
 * Opens the address in the user's browser, if there is one. It is passed in a file that only this user can read: everyone can see arguments.
 * Returns a function that removes the file.
 */
function openBrowser(url: string): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-dashboard-'));
  const page = join(folder, 'open.html');
  writeFileSync(page, `<!doctype html><meta http-equiv="refresh" content="0;url=${url}"><title>Shoal</title>`, {
    mode: 0o600,
  });
  const opener = spawn(openers[process.platform] ?? 'xdg-open', [page], { detached: true, stdio: 'ignore' });
  opener.on('error', () => {}); // the address is printed as well
  opener.unref();
  return () => rmSync(folder, { recursive: true, force: true });
}
