import { createClient } from '../../cli/base/client/client.js';
import { saveContext } from '../../cli/base/client/docker-contexts.js';
import { grantAccessScript } from '../../cli/base/client/ssh/ssh-dialer.js';
import type { CommandSpec } from '../../cli/base/command-line/command.js';
import type { FlagValues } from '../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../cli/base/context.js';
import { CliError } from '../../cli/base/errors.js';
import { switchContext } from '../../cli/context/contexts.js';
import { initSwarm, printKeyAdvice, readInitRequest, type SwarmInitBody, swarmInit } from '../../cli/swarm/init.js';
import { messageOf } from '../../model/errors.js';
import { shoalVersion } from '../../model/version.js';
import { checkNewNodes } from './install/doctor-checks.js';
import { prepareServer } from './install/prepare-server.js';
import { waitForNode } from './install/wait-for-node.js';
import { chooseFirstAddress, refuseMember } from './plan/membership.js';
import { describeServerPlan, planServer } from './plan/plan-server.js';
import type { ServerFacts } from './plan/server-facts.js';
import { rootCommand, SetupError } from './setup-error.js';
import {
  allowExistingFlag,
  checkServerURL,
  findingsAboutOtherPorts,
  SetupSession,
  typedCommand,
} from './setup-session.js';
import type { RemoteServer } from './ssh/remote-server.js';

/** `swarm init`, which first sets up the server if one is named. */
export const initCommand: CommandSpec = {
  usage: '[OPTIONS] [ssh://SERVER]',
  flags: [...swarmInit.flags, allowExistingFlag],
  async run(context, values, [url]) {
    if (url === undefined) {
      if (values.has(allowExistingFlag))
        throw new CliError('--allow-existing needs a server: ssh://[USER@]HOST[:PORT]', { exitCode: 125 });
      return swarmInit.run(context, values, []);
    }
    checkServerURL(url);
    const session = new SetupSession(context);
    await session.run(() => initServer(session, url, values));
  },
};

async function initServer(session: SetupSession, url: string, values: FlagValues): Promise<void> {
  const request = await readInitRequest(session.context, values);
  const server = await session.logIn(url);
  await server.becomeRoot();
  const facts = await session.readFacts(server);
  // Not a copy, which would evaluate the client of the current context.
  const remote: CommandContext = Object.create(session.context, { client: { value: server.client } });
  const { membership } = facts;
  if (!membership && request.ForceNewCluster) {
    const cause = '--force-new-cluster needs a running daemon with the state of a manager';
    throw new SetupError(`${server.name} has no cluster to recover`, cause, 'To create a new cluster, omit that flag.');
  }
  if (!membership) await prepareFirstNode(session, server, facts, request, values.get(allowExistingFlag) ?? false);
  if (!membership || request.ForceNewCluster) {
    await initSwarm(remote, request);
    await printKeyAdvice(remote, request);
  } else if (membership.ControlAvailable) {
    session.print(`${server.name} already manages a cluster, with Shoal ${facts.version}, and was left as it is.`);
    if (values.names().some((name) => name !== allowExistingFlag.name))
      session.print('The options were not applied: "shoal swarm update" changes the settings of a cluster.');
    if (membership.Cluster?.Spec?.EncryptionConfig?.AutoLockManagers)
      session.print('Autolock is on. If you have not saved the key, "shoal swarm unlock-key" prints it.');
  } else throw refuseMember(server, facts);
  if (server.user !== 'root') await checkAccess(server);
  switchContext(
    remote,
    saveContext(remote.env, { name: server.address.hostname, host: url, description: 'Shoal cluster' }),
  );
  if (!membership) await waitForNode(remote, server);
  await checkNewNodes(remote);
  session.print(
    '\nNext, run "shoal deploy" in the directory of a Compose project. "shoal node add" adds more servers.',
  );
}

/** Also completes the request with the address to advertise. */
async function prepareFirstNode(
  session: SetupSession,
  server: RemoteServer,
  facts: ServerFacts,
  request: SwarmInitBody,
  allowsExisting: boolean,
): Promise<void> {
  const swarmPortFlags = '--listen-addr 0.0.0.0:2378 --data-path-port 4799';
  const goal = { version: shoalVersion(), isManager: true, allowsExisting, command: typedCommand(), swarmPortFlags };
  const plan = planServer(server, facts, goal);
  const listensEverywhere = request.ListenAddr.startsWith('0.0.0.0:');
  if (listensEverywhere) request.AdvertiseAddr ||= chooseFirstAddress(facts, server.loginAddress);
  session.showPlan(server, facts, [
    ...describeServerPlan(server, plan, goal),
    `create a cluster${request.AdvertiseAddr && ` that advertises ${request.AdvertiseAddr}`}`,
    'save a context for it on this machine',
  ]);
  // A single node needs no open cluster port.
  const ignoredFindings = ['firewall-drops', ...findingsAboutOtherPorts(request.ListenAddr, request.DataPathPort)];
  await prepareServer(session, { server, facts, plan, ignoredFindings });
}

/** Connects as later commands will: with a new login, and without sudo. */
async function checkAccess(server: RemoteServer): Promise<void> {
  const client = createClient(server.url);
  try {
    await client.get('/version');
  } catch (thrown) {
    throw new SetupError(
      `${server.user} cannot use the cluster on ${server.name} without sudo`,
      messageOf(thrown),
      'Add the user to the group docker, which is equivalent to root access, and repeat the command.',
      rootCommand(server, grantAccessScript(server.user)),
    );
  } finally {
    client.close();
  }
}
