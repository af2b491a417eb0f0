import type { JoinRequest } from '../../api/backend.js';
import type { Clock } from '../../model/async/clock.js';
import { poll } from '../../model/async/poll.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { joinHostPort } from '../../model/network/host-port.js';
import type { FormerNode, JoiningAddress } from '../../model/types.js';
import { whileGreeting } from '../../security/join/address-check.js';
import { joinCluster } from '../../security/join/join.js';
import { parseJoinToken } from '../../security/join/tokens.js';
import { managerConnection } from '../addresses/advertised-address.js';
import { checkAddresses, needsTranslation } from '../addresses/check-addresses.js';
import { type HostPort, parseRemoteAddresses, splitHostPort } from '../addresses/node-addresses.js';
import { localAddressTowards } from '../addresses/probe.js';
import { type NodeAddresses, requestedAddresses } from '../addresses/requested-addresses.js';
import type { DaemonDependencies } from '../dependencies.js';
import { advertisedAddressObstacle } from '../host/kernel-features.js';
import type { DaemonOptions } from '../options.js';
import { loadFormerNode } from '../state/former-node-file.js';
import { NodeKeyStore } from '../state/node-key-store.js';
import type { NodeState, StateDirectory } from '../state/state-directory.js';
import { ClusterMember } from './cluster-member.js';
import { isTemporary } from './known-managers.js';

type Application = JoinRequest & { FormerNode: FormerNode | null; wireGuardProblem: string };

/**
 * Only another machine can tell whether an address works that must be translated, or whether a detected one is behind NAT: the manager tries before it
 * registers the node. Resolves with the addresses that hold then.
 */
async function joinThrough(
  manager: string,
  addresses: NodeAddresses,
  { token, availability, FormerNode, wireGuardProblem }: Application,
) {
  const listen = splitHostPort(addresses.listenAddress, 0, '');
  const { host: Host, port: Port } = splitHostPort(addresses.advertiseAddress, 0, '');
  const IsDetected = addresses.advertiseSource === managerConnection;
  const WireGuardProblem = advertisedAddressObstacle(Host) ?? wireGuardProblem;
  const join = (Address: JoiningAddress | null) =>
    joinCluster(manager, token, availability, { FormerNode, Address, WireGuardProblem });
  const { publicHost, ...joined } =
    IsDetected || (await needsTranslation(listen, { host: Host, port: Port }))
      ? await whileGreeting(listen, (Greeting) => join({ Host, Port, Greeting, IsDetected }))
      : await join(null);
  if (publicHost === '') return { ...joined, addresses };
  const advertiseAddress = joinHostPort({ host: publicHost, port: Port });
  return { ...joined, addresses: { ...addresses, advertiseAddress, advertiseSource: '' } };
}

/** Joins through the first manager that accepts the node. A refused token or address is final: the other managers are not tried. */
async function joinThroughAnyManager(remotes: readonly HostPort[], request: Application, options: DaemonOptions) {
  const failures: string[] = [];
  for (const remote of remotes) {
    const address = joinHostPort(remote);
    try {
      const addresses = await requestedAddresses(request, options, await localAddressTowards(remote));
      return { ...(await joinThrough(address, addresses, request)), address };
    } catch (error) {
      if (!isTemporary(error)) throw error;
      failures.push(messageOf(error));
    }
  }
  throw new ShoalError('unavailable', `could not join the swarm through any manager: ${failures.join('; ')}`);
}

/**
 * `swarm join`: gets a certificate with the token and starts the node in the certificate's role. Resolves before the node has joined; `isActive`
 * tells when it has. When it throws, nothing is left behind; errors of the manager are passed on.
 */
export async function joinAsMember(
  parts: DaemonDependencies,
  directory: StateDirectory,
  options: DaemonOptions,
  request: JoinRequest,
): Promise<ClusterMember> {
  parseJoinToken(request.token);
  const remotes = parseRemoteAddresses(request.remoteAddresses);
  // Before a manager registers the node. Loopback stands in for the address by which it will be reached.
  await checkAddresses(await requestedAddresses(request, options, '127.0.0.1'));

  await directory.clear();
  const application = {
    ...request,
    FormerNode: await loadFormerNode(directory, request.token),
    wireGuardProblem: (await parts.probeWireGuard?.()) ?? '',
  };
  const { keyPair, identity, addresses, address } = await joinThroughAnyManager(remotes, application, options);
  const state: NodeState = {
    nodeID: identity.nodeID,
    clusterID: identity.clusterID,
    role: identity.role,
    ...addresses,
    raftID: 0,
    previousRaftID: 0,
    managers: [{ NodeID: '', Addr: address }],
    trustedManagers: [],
    trustedAsOf: 0,
  };
  let member: ClusterMember | undefined;
  try {
    await NodeKeyStore.create(directory.certificates, keyPair);
    await directory.save(state);
    member = await ClusterMember.start(parts, directory, state);
    parts.log.info('joined the cluster', { cluster: identity.clusterID, node: identity.nodeID, role: identity.role });
    return member;
  } catch (error) {
    await member?.stop({ handOver: false });
    await directory.clear().catch(() => {});
    throw error;
  }
}

/** As in Docker: how long `join` waits before it reports that joining continues in the background. */
export const joinTimeout_ms = 20_000;

/**
 * Waits until the node has joined. Throws `forbidden` with the managers' message when they refuse it. When it takes too long, throws `unavailable`
 * with Docker's message and what failed, else the address at which managers must reach the node; joining continues.
 */
export async function waitUntilJoined(member: ClusterMember, clock: Clock): Promise<void> {
  const end_ms = clock.monotonic() + joinTimeout_ms;
  await waitUntil(member, clock, () => member.hasJoined);
  if (member.manager !== undefined) await member.manager.waitUntilReady(Math.max(end_ms - clock.monotonic(), 0));
}

/** The same for a node that was told where its managers are now. Its role may have changed; it takes the new one by itself. */
export function waitUntilFound(member: ClusterMember, clock: Clock): Promise<void> {
  return waitUntil(member, clock, () => member.hasSession);
}

async function waitUntil(member: ClusterMember, clock: Clock, isDone: () => boolean): Promise<void> {
  await poll(clock, joinTimeout_ms, () => isDone() || member.rejection !== '');
  if (isDone()) return;
  if (member.rejection !== '') throw new ShoalError('forbidden', member.rejection);
  throw new ShoalError(
    'unavailable',
    'Timeout was reached before node joined. The attempt to join the swarm will continue in the background. ' +
      'Use the "docker info" command to see the current swarm status of your node. ' +
      (member.roleProblem || `Can managers reach it at ${member.state.advertiseAddress} (--advertise-addr)?`),
  );
}
