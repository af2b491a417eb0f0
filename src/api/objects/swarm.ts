import { networkInterfaces } from 'node:os';
import * as clusterWrites from '../../features/cluster-writes.js';
import { specChanges } from '../../manager/dry-run/spec-changes.js';
import { hostCollision, tunnelCollision } from '../../manager/ipam/tunnel-collisions.js';
import { fromJSON, toJSON } from '../../model/encoding/message-json.js';
import { ShoalError } from '../../model/errors.js';
import { labelWarnings } from '../../model/labels/label-warnings.js';
import { dataPathPort_default } from '../../model/network/data-path.js';
import { parseCIDR } from '../../model/network/ip.js';
import { requestedTunnelSubnet, tunnelSubnetLabel } from '../../model/network/tunnel-subnet.js';
import { checkConfirmedOutage } from '../../model/node/mass-silence.js';
import { withSwarmDefaults } from '../../model/service/spec-defaults.js';
import { clusterEntryName, trash_days } from '../../model/trash.js';
import type { Cluster, SwarmSpec } from '../../model/types.js';
import { validateSwarmSpec } from '../../model/validate/swarm.js';
import type { View } from '../../store/view.js';
import type { InitRequest, ManagerBackend } from '../backend.js';
import { JSONBody, readJSON, readRequiredJSON } from '../http/request-body.js';
import {
  type Api,
  booleanParameter,
  type RequestContext,
  requireManager,
  versionParameter,
} from '../http/request-context.js';
import { sendEmpty, sendJSON, sendWarnings } from '../http/response.js';
import type { Route } from '../http/router.js';
import type { ClusterEffects } from './cluster-effects.js';
import { isDryRun, sendDryRun } from './dry-run.js';
import { reviewChange } from './review-change.js';

export const swarmRoutes: readonly Route[] = [
  { method: 'GET', pattern: '/swarm', access: 'admins', handle: inspect },
  { method: 'POST', pattern: '/swarm/init', access: 'admins', handle: init },
  { method: 'POST', pattern: '/swarm/join', access: 'admins', handle: join },
  { method: 'POST', pattern: '/swarm/leave', access: 'admins', handle: leave },
  { method: 'POST', pattern: '/swarm/update', access: 'admins', handle: update, supportsDryRun: true },
  { method: 'GET', pattern: '/swarm/unlockkey', access: 'admins', handle: unlockKey },
  { method: 'POST', pattern: '/swarm/unlock', access: 'admins', handle: unlock },
];

export function requireCluster(view: View): Cluster {
  const cluster = view.cluster();
  if (cluster === undefined) throw new ShoalError('no-leader', 'The swarm is being set up. Try again in a moment.');
  return cluster;
}

async function inspect(api: Api, context: RequestContext): Promise<void> {
  const cluster = requireCluster(await requireManager(api).read());
  sendJSON(context, 200, toJSON('Cluster', cluster));
}

async function init(api: Api, context: RequestContext): Promise<void> {
  const body = new JSONBody(await readJSON(api, context));
  const forceNewCluster = body.boolean('ForceNewCluster');
  if (!forceNewCluster) checkInactive(api);
  const given = fromJSON('SwarmSpec', body.raw('Spec') ?? {}, 'Spec');
  if (body.boolean('AutoLockManagers')) given.EncryptionConfig = { AutoLockManagers: true };
  validateSwarmSpec(given);
  checkTunnelSubnetFree(given, (subnet) => hostCollision(subnet, networkInterfaces()));
  const request: InitRequest = {
    ...readNodeAddresses(body),
    dataPathPort: dataPathPort(body),
    defaultAddressPool: body.strings('DefaultAddrPool').map((pool, at) => validatePool(`DefaultAddrPool[${at}]`, pool)),
    subnetSize: body.integer('SubnetSize', 0, 29) || 24,
    forceNewCluster,
    availability: availability(body),
    spec: withSwarmDefaults(given),
  };
  sendJSON(context, 200, await api.backend.init(request));
}

async function join(api: Api, context: RequestContext): Promise<void> {
  const body = new JSONBody(await readJSON(api, context));
  // A node that has lost its managers may be told where they are now.
  if (!api.backend.local().hasLostManagers) checkInactive(api);
  const remoteAddresses = body.strings('RemoteAddrs');
  if (remoteAddresses.length === 0) {
    throw new ShoalError('invalid-argument', 'at least 1 RemoteAddr is required to join (RemoteAddrs)');
  }
  const token = body.string('JoinToken');
  if (!/^SWMTKN-[0-9]-[0-9a-z]{50}-[0-9a-z]{25}$/.test(token)) {
    throw new ShoalError('invalid-argument', 'invalid join token (JoinToken)');
  }
  await api.backend.join({ ...readNodeAddresses(body), remoteAddresses, token, availability: availability(body) });
  sendEmpty(context, 200);
}

export function checkInactive(api: Api): void {
  const { state, error } = api.backend.local();
  if (state === 'inactive') return;
  if (state === 'error') {
    throw new ShoalError(
      'already-in-swarm',
      `This node could not rejoin its cluster: ${error.replace(/\.$/, '')}. Use "docker swarm leave --force" to leave that cluster.`,
    );
  }
  throw new ShoalError(
    'already-in-swarm',
    'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.',
  );
}

/** The addresses of this node that both init and join take; what they mean on this machine the daemon finds out. */
export function readNodeAddresses(body: JSONBody) {
  return {
    listenAddress: body.string('ListenAddr'),
    advertiseAddress: body.string('AdvertiseAddr'),
    dataPathAddress: body.string('DataPathAddr'),
  };
}

/** VXLAN's port, 4789 unless it is given; Docker's range. */
function dataPathPort(body: JSONBody): number {
  const port = body.integer('DataPathPort', 0, 65535) || dataPathPort_default;
  if (port < 1024 || port > 49151) {
    throw new ShoalError(
      'invalid-argument',
      `Datapath port number ${port} is not in valid range (1024-49151) (DataPathPort)`,
    );
  }
  return port;
}

function validatePool(where: string, pool: string): string {
  if (parseCIDR(pool) === undefined) {
    throw new ShoalError('invalid-argument', `${where}: must be a subnet in CIDR form, such as 10.0.0.0/8`);
  }
  return pool;
}

function availability(body: JSONBody): InitRequest['availability'] {
  const value = body.string('Availability');
  if (value === '' || value === 'active') return 'active';
  if (value === 'pause' || value === 'drain') return value;
  throw new ShoalError('invalid-argument', `invalid Availability: "${value}", expected one of active, pause, drain`);
}

async function leave(api: Api, context: RequestContext): Promise<void> {
  const force = booleanParameter(context, 'force');
  if (api.backend.local().state === 'inactive') {
    throw new ShoalError('not-a-manager', 'This node is not part of a swarm');
  }
  if (api.backend.local().state === 'locked' && !force) {
    throw new ShoalError(
      'not-a-manager',
      'Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this message.',
    );
  }
  const manager = api.backend.manager();
  if (manager !== undefined && !force) rejectManagerLeave(api, manager);
  const { state, managerPhase } = api.backend.local();
  if (state === 'pending' && managerPhase !== undefined && !force) {
    throw new ShoalError('not-a-manager', `This manager is ${managerPhase}. Use \`--force\` to leave anyway.`);
  }
  const { isStateKept } = await api.backend.leave(force);
  const note = `The cluster's state is in the trash of this machine for ${trash_days} days. To undo this: "shoal trash restore ${clusterEntryName}"`;
  sendWarnings(context, isStateKept ? [note] : []);
}

/** A manager leaves only by force, or after it was demoted: Docker's warning, by what its leaving would cost. */
function rejectManagerLeave(api: Api, manager: ManagerBackend): never {
  const managers = [...manager.managers()];
  const reachable = managers.filter(([, one]) => one.reachable).length;
  const unreachable = managers.length - reachable;
  const isMember = manager.managers().has(api.backend.local().nodeID);
  let message = 'You are attempting to leave the swarm on a node that is participating as a manager. ';
  if (manager.view.get('Node', api.backend.local().nodeID)?.Spec?.Role === 'worker') {
    message += 'Its demotion is still in progress: try again in a few seconds. Use `--force` to suppress this message.';
  } else if (isMember && reachable === 1 && unreachable === 0) {
    message +=
      'Removing the last manager ends the swarm, and moves its state to the trash. Use `--force` to ignore this message. ';
  } else {
    if (isMember && reachable - 2 <= unreachable) {
      message += `Removing this node leaves ${reachable - 1} managers out of ${managers.length}. Without a Raft quorum your swarm will be inaccessible. `;
    }
    message +=
      'The only way to restore a swarm that has lost consensus is to reinitialize it with `--force-new-cluster`. Use `--force` to suppress this message.';
  }
  throw new ShoalError('not-a-manager', message);
}

async function update(api: Api, context: RequestContext): Promise<void> {
  const manager = requireManager(api);
  const body = await readRequiredJSON(api, context);
  const given = fromJSON('SwarmSpec', body, 'Spec');
  const version = versionParameter(context, 'swarm');
  const rotate = {
    workerToken: strictBooleanParameter(context, 'rotateWorkerToken'),
    managerToken: strictBooleanParameter(context, 'rotateManagerToken'),
    unlockKey: strictBooleanParameter(context, 'rotateManagerUnlockKey'),
  };
  validateSwarmSpec(given);
  const view = await manager.read();
  const current = view.cluster()?.Spec ?? null;
  const spec = withSwarmDefaults(keepOmittedSettings(given, new JSONBody(body), current));
  // What was allowed once is no reason to refuse another change.
  if (spec.Labels[tunnelSubnetLabel.name] !== current?.Labels[tunnelSubnetLabel.name]) {
    checkTunnelSubnetFree(spec, (subnet) => tunnelCollision(subnet, view));
  }
  checkConfirmedOutage(view.cluster(), spec);
  const effects: ClusterEffects[] = [];
  for (const effectsOf of Object.values(clusterWrites)) {
    const effect = await effectsOf(view, spec, isDryRun(context), { api, manager, body: new JSONBody(body) });
    if (effect.write?.labels) spec.Labels = effect.write.labels;
    effects.push(effect);
  }
  const writes = effects.flatMap(({ write }) => write ?? []);
  const fields = Object.assign({}, ...writes.map((write) => write.fields));
  const operations = writes.flatMap((write) => write.operations ?? []);
  const warnings = [...labelWarnings('cluster', spec.Labels), ...effects.flatMap((one) => one.warnings)];
  const Cluster = { ...view.cluster(), ...fields, Spec: spec };
  const operation = { Action: 'update', ID: Cluster.ID, ExpectedVersion: version, Cluster };
  const review = reviewChange(api, context, view, [operation]);
  operations.push(...review.operations.slice(1));
  warnings.push(...review.warnings);
  if (isDryRun(context)) {
    if (Object.values(rotate).includes(true))
      throw new ShoalError('invalid-argument', 'dryRun: the rotation of tokens and keys cannot be previewed');
    const changes = [...specChanges('SwarmSpec', current, spec), ...effects.flatMap((one) => one.changes)];
    return sendDryRun(api, context, manager, [operation, ...operations], changes, warnings);
  }
  for (const write of writes) await write.prepare?.();
  await manager.updateSwarm({ version, spec, rotate, fields, operations });
  sendWarnings(context, warnings);
}

/** Rejects a tunnel subnet whose addresses are in use; `collisionOf` describes by what, in words that follow "is". */
function checkTunnelSubnetFree({ Labels }: SwarmSpec, collisionOf: (subnet: string) => string | undefined): void {
  const subnet = requestedTunnelSubnet(Labels);
  const collision = subnet && collisionOf(subnet);
  if (collision) {
    throw new ShoalError('invalid-argument', `Spec.Labels["${tunnelSubnetLabel}"]: ${subnet} is ${collision}`);
  }
}

/**
 * Settings that the body omits keep their value. SDKs rotate a key with an empty spec; Docker then resets every setting, and turns off autolock
 * together with the key that was to be rotated.
 */
function keepOmittedSettings(given: SwarmSpec, body: JSONBody, current: SwarmSpec | null): SwarmSpec {
  const kept = Object.entries(current ?? {}).filter(([name]) => name !== 'Name' && !body.has(name));
  return { ...given, ...Object.fromEntries(kept) };
}

/** A flag that must be one of Go's words for true and false. */
function strictBooleanParameter(context: RequestContext, name: string): boolean {
  const value = context.query.get(name) ?? '';
  if (value === '' || /^(0|f|F|FALSE|false|False)$/.test(value)) return false;
  if (/^(1|t|T|TRUE|true|True)$/.test(value)) return true;
  throw new ShoalError('invalid-argument', `invalid value for ${name}: ${value.slice(0, 100)}`);
}

async function unlockKey(api: Api, context: RequestContext): Promise<void> {
  const cluster = (await requireManager(api).read()).cluster();
  sendJSON(context, 200, { UnlockKey: cluster?.UnlockKey ?? '' });
}

async function unlock(api: Api, context: RequestContext): Promise<void> {
  const key = new JSONBody(await readJSON(api, context)).string('UnlockKey');
  const { state } = api.backend.local();
  if (state === 'inactive') throw new ShoalError('not-a-manager', 'This node is not part of a swarm');
  if (state !== 'locked') throw new ShoalError('conflict', 'swarm is not locked');
  await api.backend.unlock(key);
  sendEmpty(context, 200);
}
