import type { Node } from '../../../model/api-types.js';
import { rootCommand, type ServerIdentity, SetupError } from '../setup-error.js';
import type { ServerFacts } from './server-facts.js';

/** For a server that is in a cluster, but not in the way that the command wants. */
export function refuseMember(server: ServerIdentity, { membership = {} }: ServerFacts): SetupError {
  const refuse = (cause: string, fix: string, command: string) =>
    new SetupError(`${server.name} is already in a cluster, and was left as it is`, cause, fix, command);
  if (membership.LocalNodeState === 'locked')
    return refuse(
      'it is a locked manager',
      'Unlock it, and repeat the command.',
      rootCommand(server, 'shoal swarm unlock'),
    );
  if (membership.ControlAvailable) {
    return refuse(
      'it is a manager of another cluster',
      'See what runs there first. "shoal --context default swarm leave --force" on the server frees it, and moves that cluster to the trash if it has no other manager.',
      rootCommand(server, 'shoal service ls'),
    );
  }
  const managers = (membership.RemoteManagers ?? []).map(({ Addr }) => Addr).join(', ');
  return refuse(
    membership.Error || `it is a node of the cluster at ${managers}`,
    'Drain it in that cluster, unless it was removed there. Then let it leave, which removes its tasks, and repeat the command.',
    rootCommand(server, 'shoal swarm leave'),
  );
}

/** Throws if a node, or one of the servers that join before this one, has its hostname. A node that is down at the same address is its former self. */
export function checkHostnameUnique(
  server: ServerIdentity,
  { hostname, addresses, hasProgram }: ServerFacts,
  nodes: readonly Node[],
  joining: Set<string>,
): void {
  const own = [...addresses, server.address.hostname];
  const others = nodes.filter(({ Status }) => Status?.State !== 'down' || !own.includes(Status.Addr ?? ''));
  const isTaken = (name: string) =>
    joining.has(name) || others.some(({ Description }) => Description?.Hostname === name);
  let free = hostname;
  for (let number = 2; isTaken(free); number++) free = hostname.replace(/(?=\.|$)/, `-${number}`);
  joining.add(free); // so that no two servers are advised to take the same name
  if (free === hostname) return;
  throw new SetupError(
    `${server.name} needs a hostname of its own`,
    `another node is named ${hostname}, and commands and placement constraints select nodes by name`,
    'Rename the server, and repeat the command.',
    rootCommand(server, `hostnamectl set-hostname ${free}${hasProgram ? ' && systemctl restart shoal' : ''}`),
  );
}

/**
 * What the first node advertises; '' leaves it to the daemon, which then follows changes of the address. Of several, that of the login is the one
 * that is known to be reachable from another machine.
 */
export function chooseFirstAddress(facts: ServerFacts, loginAddress: string): string {
  if (facts.hasConfiguredAddress || facts.addresses.length < 2) return '';
  return facts.addresses.includes(loginAddress) ? loginAddress : facts.defaultRouteAddress;
}
