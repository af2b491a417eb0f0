import { isDeepStrictEqual } from 'node:util';
import type { Logger } from 'winston';
import {
  claimingKinds,
  claimsVersionOf,
  reserveReleasedClaims,
  serializeNewClaims,
} from '../../manager/access/claims.js';
import { isOutOfSequence } from '../../manager/replicated-store/optimistic-updates.js';
import { noClaims } from '../../model/events/claims.js';
import { nodeNameByID } from '../../model/node/node-names.js';
import { imageLabel } from '../../model/service/stack-label.js';
import type { Actor, OperationInit, ServiceInit, UserChange } from '../../model/types.js';
import { kinds, type NamedKind, objectKinds } from '../../store/kinds.js';
import type { View } from '../../store/view.js';
import type { Backend, ManagerBackend } from '../backend.js';
import { checkChange } from '../objects/check-change.js';
import { withGivenRecord } from '../services/given-objects.js';
import { type Caller, describeCaller } from './caller.js';
import { authorizeChange } from './change-rules.js';
import { withPrivateAlias } from './name-rules.js';
import { VisibleView } from './visible-view.js';

/**
 * The backend as a caller may use it: what they see of the cluster, and what they may change. Changes are recorded with who made them.
 * `isRehearsal`: they are steps of a change that is proposed as a whole later.
 */
export function restrictBackend(backend: Backend, caller: Caller, log: Logger, isRehearsal = false): Backend {
  let known: ManagerBackend | undefined;
  let restricted: ManagerBackend | undefined;
  const manager = () => {
    const current = backend.manager();
    if (current !== known) {
      known = current;
      restricted = current && restrictManager(current, caller, log, backend.local().nodeID, isRehearsal);
    }
    return restricted;
  };
  return new Proxy(backend, {
    get(target, name) {
      if (name === 'manager') return manager;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

/** Who a change is recorded for. `nodeID`: the node that took the request. */
export function actorOf({ kind, name, claims = noClaims }: Caller, view: View, nodeID: string): Actor {
  return { ...claims, Kind: kind, Name: kind === 'socket' ? nodeNameByID(view, nodeID) : name };
}

function restrictManager(
  manager: ManagerBackend,
  caller: Caller,
  log: Logger,
  nodeID: string,
  isRehearsal: boolean,
): ManagerBackend {
  const isFree = caller.role === 'admin';
  const show = (view: ManagerBackend['view']) => (isFree ? view : new VisibleView(view, caller));
  const actor = () => actorOf(caller, manager.view, nodeID);
  const record = (change: string) => log.info('changed through the API', { by: describeCaller(caller), change });
  const requireAdmin = () => authorizeChange(caller, manager.view, [{ Action: 'update', Kind: 'Cluster' }]);
  const restricted: ManagerBackend = {
    read: async () => show(await manager.read()),
    get view() {
      return show(manager.view);
    },
    get diskProblem() {
      return manager.diskProblem;
    },
    watch(call) {
      if (isFree) return manager.watch(call);
      const visible = new VisibleView(manager.view, caller);
      return manager.watch((commit) => {
        const shown = visible.commit(commit);
        if (shown !== undefined) call(shown);
      });
    },
    async propose(transaction, term) {
      const { Operations = [] } = transaction;
      authorizeChange(caller, manager.view, Operations);
      if (!isRehearsal) checkChange(caller, show(manager.view), Operations, Date.parse(transaction.Time ?? ''));
      const change = describeChange(Operations, manager.view); // before: what is removed has its name only now
      const Actor = actor();
      const lastChange = { Kind: Actor.Kind, Name: Actor.Name, At: transaction.Time ?? '' };
      const signed = Operations.map((operation) => withLabelOrigin(operation, caller, manager.view))
        .map((operation) => withPrivateAlias(operation, caller, manager.view))
        .map((operation) => withGivenRecord(operation, caller, manager.view))
        .map((operation) => withLastChange(operation, lastChange))
        .map((operation) => (isRehearsal ? operation : withRemovalToTrash(operation)));
      if (!isRehearsal) signed.push(...reserveReleasedClaims(manager.view, signed, lastChange.At, isFree));
      const claimsVersion = claimsVersionOf(manager.view);
      const checks = isRehearsal || caller.stack === '' ? [] : serializeNewClaims(manager.view, signed);
      try {
        const result = await manager.propose({ ...transaction, Operations: [...signed, ...checks], Actor }, term);
        if (!Operations.some(({ Task }) => Task?.OneOff)) record(change); // a run is logged once, not with each renewal
        return result;
      } catch (error) {
        if (checks.length === 0 || !isOutOfSequence(error)) throw error;
        if (claimsVersionOf(await manager.read()) === claimsVersion) throw error;
        return restricted.propose(transaction, term); // another token's change has succeeded, so authorize this one again
      }
    },
    managers: () => manager.managers(),
    unconfirmedNodeIDs: () => manager.unconfirmedNodeIDs?.() ?? [],
    images: manager.images,
    uploads: manager.uploads,
    outside: manager.outside,
    nodes: {
      connectEngineOf: (node) => manager.nodes.connectEngineOf(node),
      endpointOf: (node) => manager.nodes.endpointOf(node),
      watchUsage({ wants, send }) {
        const visible = show(manager.view);
        return manager.nodes.watchUsage({
          wants: (task) => wants(task) && visible.get('Task', task.ID) !== undefined,
          send,
        });
      },
    },
    checkRoleChange: (node, role) => manager.checkRoleChange(node, role),
    async removeNode(node, force) {
      requireAdmin();
      await manager.removeNode(node, force, actor());
      record(`remove node ${node.Description?.Hostname ?? node.ID}`);
    },
    async updateSwarm(change) {
      requireAdmin();
      await manager.updateSwarm({ ...change, actor: actor() });
      record('update swarm');
    },
  };
  return restricted;
}

/** A deployment also drops the oldest entries of its stack's history, which nobody has removed. */
function withRemovalToTrash(operation: OperationInit): OperationInit {
  const isKept = operation.Action === 'remove' && claimingKinds.some((kind) => kind === operation.Kind);
  return isKept ? { ...operation, ToTrash: true } : operation;
}

/** Events say who made a change too, but only the newest are kept. */
function withLastChange(operation: OperationInit, LastChange: UserChange): OperationInit {
  const { Action, Service } = operation;
  if (!Service || (Action !== 'create' && Action !== 'update')) return operation;
  return { ...operation, Service: { ...Service, LastChange } };
}

const namedKinds = objectKinds.filter((kind): kind is NamedKind => kind === 'Node' || !!kinds[kind].hasUniqueName);

/** Such as `update service web`. `view`: the state before. */
function describeChange(operations: readonly OperationInit[], view: View): string {
  const texts = operations.flatMap((operation) => {
    if (operation.Action === 'check') return [];
    const kind = namedKinds.find((one) => operation[one] || operation.Kind === one);
    const id = operation.ID || (kind && operation[kind]?.ID) || '';
    const known = kind && view.get(kind, id);
    const hostname = known && 'Description' in known ? known.Description?.Hostname : '';
    const name = (kind && operation[kind]?.Spec?.Name) || known?.Spec?.Name || hostname || id;
    return [`${operation.Action} ${(kind ?? operation.Kind ?? 'object').toLowerCase()} ${name}`];
  });
  return texts.join(', ');
}

/** Marks a service whose labels a token that is limited to stacks has written. Other stacks must not rely on those, even after the token is revoked. */
function withLabelOrigin(operation: OperationInit, caller: Caller, view: View): OperationInit {
  const { Service } = operation;
  if (!Service) return operation;
  const before = view.get('Service', operation.ID || Service.ID || '');
  const isWritten = caller.stack !== '' && (!before || !isDeepStrictEqual(labelsOf(before), labelsOf(Service)));
  if (!isWritten && !before?.HasLabelsOfStackToken) return operation;
  return { ...operation, Service: { ...Service, HasLabelsOfStackToken: true } };
}

/** Without the one that changes with each new image. */
const labelsOf = ({ Spec }: ServiceInit) => [
  { ...Spec?.Labels, [imageLabel]: '' },
  { ...Spec?.TaskTemplate?.ContainerSpec?.Labels },
];
