import { ClaimOwners, portClaimsOf, publicDnsClaimsOf } from '../../manager/access/claims.js';
import { credentialUsesOf } from '../../manager/access/cluster-credentials.js';
import { awaitsApproval, rightsForService } from '../../manager/access/required-rights.js';
import type { StateCheck } from '../../manager/access/token-rules.js';
import { matchesStack } from '../../model/access/roles.js';
import { ShoalError } from '../../model/errors.js';
import type { LabelMap } from '../../model/labels/label-row.js';
import { knownLabels } from '../../model/labels/label-table.js';
import { driverOf, isOnNodesLink } from '../../model/network/per-node-networks.js';
import { namespaceService } from '../../model/service/container-options/shared-namespaces.js';
import { dependenciesOf } from '../../model/service/depends-on.js';
import { networkAttachmentsOf } from '../../model/service/service-networks.js';
import { stackLabel, stackOf } from '../../model/service/stack-label.js';
import type { OperationInit, Service, ServiceSpec } from '../../model/types.js';
import type { HeldClaim } from '../../store/feature-claims.js';
import { kinds, type ObjectKind, type ObjectTypes } from '../../store/kinds.js';
import { withPendingOperations } from '../../store/pending-view.js';
import { restorableSpecs } from '../../store/restorable-specs.js';
import type { View } from '../../store/view.js';
import { withGivenVolumes } from '../services/given-objects.js';
import { withNetworkIDs } from '../services/spec-references.js';
import type { Caller } from './caller.js';
import { addedHostAccess } from './host-access.js';
import { authorizeDnsNames, takenByOthers } from './name-rules.js';
import { requireRole } from './permissions.js';
import { authorizeCodeChange, withoutOwnMounts } from './project-rules.js';
import { authorizeMounts, limitedError, whyNotOwnName } from './volume-rules.js';

/** Applies the table of rules to a service that `operations` write. It keeps what it has. Throws `forbidden`. */
export function authorizeService(
  caller: Caller,
  view: View,
  stored: Service | undefined,
  { Spec }: Service,
  operations: readonly OperationInit[],
): void {
  if (Spec === null) return;
  const [before, earlier] = [stored?.Spec, earlierSpecsOf(view, stored)];
  const given = stored?.Given?.Privileges ?? [];
  const beyondStack = withoutOwnMounts(view, operations, Spec);
  const withNetworks = withPendingOperations(
    view,
    operations.filter(({ Network }) => Network),
  );
  const rightsFor = (spec: ServiceSpec) => rightsForService(withNetworks, caller.stack, spec);
  const { privileges, rules } = rightsFor(Spec);
  const run = (checks: Partial<Record<StateCheck, () => void>>) => {
    for (const [rule, check] of Object.entries(checks)) if (rules.has(rule)) check();
  };

  run({
    role: () => authorizeLabels(caller, before?.Labels ?? {}, beyondStack.Labels),
    host() {
      const added = addedHostAccess(before, beyondStack) ?? addedLink(view, before, Spec);
      if (added !== undefined)
        requireRole(caller, 'admin', `adding ${added} to a service, which gives access to its node,`);
    },
    credentials() {
      const kept = [...given, ...(before ? credentialUsesOf(view, before) : [])];
      const added = credentialUsesOf(view, Spec).find((use) => !kept.includes(use));
      if (added) requireRole(caller, 'admin', `using ${added.split('=')[0]}`);
    },
  });
  const notGiven = privileges.filter((one) => !given.includes(one));
  const kept = notGiven.length > 0 ? earlier.flatMap((spec) => rightsFor(spec).privileges) : [];
  for (const added of notGiven.filter((one) => !kept.includes(one)))
    requireRole(caller, 'admin', `adding ${added} to a service, which can affect other stacks or its node,`);
  if (before) authorizeCodeChange(caller, view, before, Spec);
  if (caller.stack === '') return;
  run({
    volumes: () => authorizeMounts(caller, view, withGivenVolumes(view, before), Spec),
    namespaces: () => requireOwnNamespaces(caller, view, before, Spec),
    ports: () => authorizePorts(caller, view, stored, Spec),
    dns: () =>
      authorizeDnsNames(
        caller,
        view,
        earlier.flatMap((spec) => publicDnsClaimsOf(spec, stored?.PrivateAlias)),
        Spec,
      ),
  });
  if (!before) requireUnclaimedName(caller, view, Spec.Name);
}

/** A service that awaits approval has no record of who removed what, so it may return to all that it had. */
function earlierSpecsOf(view: View, stored: Service | undefined): ServiceSpec[] {
  if (!stored?.Spec) return [];
  if (!awaitsApproval(stored)) return [stored.Spec];
  const isSame = (Spec: ServiceSpec) => Spec.Name === stored.Spec!.Name && stackOf({ Spec }) === stackOf(stored);
  return [...restorableSpecs(view)].filter(isSame).map((spec) => withNetworkIDs(view, spec));
}

/** A port in host mode is free whenever its task is replaced, so it counts on all nodes. */
function authorizePorts(caller: Caller, view: View, stored: Service | undefined, Spec: ServiceSpec): void {
  const owners = ClaimOwners.of(view);
  const keyOf = ({ Value, isUnique }: HeldClaim) => `${Value} ${isUnique}`;
  const kept = new Set(stored && portClaimsOf(stored).map(keyOf));
  const taken = portClaimsOf({ Spec, Endpoint: null }).find(
    (claim) => !kept.has(keyOf(claim)) && owners.belongsToOthers(caller.stack, claim),
  );
  if (taken === undefined) return;
  const [protocol, port] = taken.Value.split('/');
  throw limitedError(
    caller,
    `the port ${port}/${protocol} ${takenByOthers}; publish another port, or ask an admin to add it`,
  );
}

/** Throws `forbidden` unless the object belongs to the caller's stacks. */
export function requireStack<K extends ObjectKind>(caller: Caller, view: View, kind: K, object: ObjectTypes[K]): void {
  const actual = kinds[kind].stackOf?.(object, (id) => view.get('Service', id)) ?? '';
  if (caller.stack === '' || matchesStack(caller.stack, actual)) return;
  throw limitedError(
    caller,
    `a ${kinds[kind].word} needs the label ${stackLabel} with one of them, not ${JSON.stringify(actual)}`,
  );
}

/** The roles that the table of labels asks for. */
function authorizeLabels(caller: Caller, before: LabelMap, after: LabelMap): void {
  for (const { row, name, text } of knownLabels('service', after)) {
    if (row.role === undefined || before[name] === text) continue;
    const change = { given: `${name}=${text}`, value: row.read(after), before: row.read(before) };
    const what = row.guardedChange
      ? row.guardedChange({ ...change, isLimited: caller.stack !== '' })
      : `setting ${change.given}`;
    if (what !== undefined) requireRole(caller, row.role, what);
  }
}

/** A network that would put the service's tasks on a link of their nodes, where they can pose as any machine. */
function addedLink(view: View, before: ServiceSpec | null | undefined, after: ServiceSpec): string | undefined {
  const known = new Set(networkAttachmentsOf(before ?? null).map(({ Target }) => Target));
  const networks = networkAttachmentsOf(after).flatMap(({ Target }) => view.get('Network', Target) ?? []);
  const added = networks.find((network) => !known.has(network.ID) && isOnNodesLink(network));
  return added && `the ${driverOf(added)} network ${added.Spec?.Name}`;
}

/** Tasks may share namespaces and volumes with services of the caller's stacks only, also with those that are created later. */
function requireOwnNamespaces(
  caller: Caller,
  view: View,
  before: ServiceSpec | null | undefined,
  after: ServiceSpec,
): void {
  for (const [label, value] of Object.entries(after.Labels)) {
    const name = namespaceService({ [label]: value });
    if (name === undefined || before?.Labels[label] === value) continue;
    const owner = view.byName('Service', name);
    if (owner !== undefined) requireStack(caller, view, 'Service', owner);
    const reason = owner ? undefined : whyNotOwnName(caller, view, after.Labels[stackLabel] ?? '', name);
    if (reason !== undefined)
      throw new ShoalError('forbidden', `the service ${name} does not belong to the stack: ${reason}`);
  }
}

/** Whoever creates a service that others wait for, or share namespaces with, gets access to their tasks. */
function requireUnclaimedName({ name: token, stack }: Caller, view: View, name: string): void {
  for (const service of view.list('Service')) {
    const labels = service.Spec?.Labels ?? {};
    const isNamed =
      namespaceService(labels) === name || dependenciesOf(labels).some((dependency) => dependency.service === name);
    if (!isNamed || matchesStack(stack, stackOf(service))) continue;
    throw new ShoalError(
      'forbidden',
      `the access token ${token} is limited to the stacks ${stack}, and a service of another stack depends on the name ${name}`,
    );
  }
}
