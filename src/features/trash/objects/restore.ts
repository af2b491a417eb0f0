import { authorizeImage } from '../../../api/access/image-rules.js';
import type { Api, RequestContext } from '../../../api/http/request-context.js';
import { newNetwork } from '../../../api/networks/networks.js';
import type { TrashPlan } from '../../../api/objects/trash-source.js';
import { applyNetworkOptions } from '../../../api/services/network-options.js';
import { resolveSpecReferences } from '../../../api/services/spec-references.js';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { createdService } from '../../../manager/services/write-service.js';
import { replicaOf } from '../../../manager/volumes/changes.js';
import { volumeNamesByNode } from '../../../manager/volumes/task-volumes.js';
import { complete } from '../../../model/encoding/codec.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { ingressPortKeys } from '../../../model/service/published-ports.js';
import type { OperationInit, Service, ServiceSpec, TrashedObject } from '../../../model/types.js';
import { isImplicitName } from '../../../model/volume/aliases.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { mountsIn } from '../../../model/volume/spec-mounts.js';
import type { NamedKind } from '../../../store/kinds.js';
import { referencedNetworkIDs } from '../../../store/networks.js';
import { withPendingOperations } from '../../../store/pending-view.js';
import { trashedKinds } from '../../../store/trashed-objects.js';
import { type View, wholeView } from '../../../store/view.js';
import { originalOf, removeTrashed, type TrashGroup, trashedKindOf, trashedNameOf } from './groups.js';
import { requireFreeNames } from './taken-names.js';

// Secrets, configs and the history keep their IDs, by which deployments refer to them. Services and networks get new ones, since nodes may still
// have containers and bridges of the removed ones.

/** Creates the objects of an entry again, and what its services need from other entries. */
export async function planObjectRestore(
  api: Api,
  context: RequestContext,
  view: View,
  { entry, objects: own }: TrashGroup,
): Promise<TrashPlan> {
  const needed = neededFromTrash(view, own);
  const order = (trashed: TrashedObject) => trashedKinds.indexOf(trashedKindOf(trashed));
  const objects = [...needed, ...own].sort((a, b) => order(a) - order(b));
  requireFreeNames(view, entry, objects);
  const operations: OperationInit[] = [];
  for (const trashed of objects) {
    const { Network, Service, Token } = trashed;
    if (Token) operations.push({ Action: 'create', AccessToken: Token });
    if (Service)
      operations.push(
        ...(await restoreService(api, context, view, operations, Service)),
        ...handBackLeftovers(view, trashed),
      );
    else if (!Network)
      operations.push({ Action: 'create', ID: originalOf(trashed).ID, [trashedKindOf(trashed)]: originalOf(trashed) });
    else if (!view.byName('Network', Network.Spec!.Name)) {
      const ID = newID(api.random);
      const all = withPendingOperations(wholeView(view), operations);
      operations.push({ Action: 'create', ID, Network: newNetwork(all, ID, Network.Spec!) });
    }
    operations.push(removeTrashed(trashed));
  }
  const warnings = [
    ...needed.map(
      (one) => `${trashedKindOf(one).toLowerCase()} ${trashedNameOf(one)} was restored too: ${entry.Name} uses it`,
    ),
    ...new Set(own.flatMap((one) => deletedVolumesOf(wholeView(view), one))),
  ];
  return { operations, warnings };
}

/** The anonymous volumes that a global service had at its removal count as left by its newest tasks, so the next ones take them back. */
function handBackLeftovers(view: View, { Service, Version }: TrashedObject): OperationInit[] {
  return [...view.list('VolumeCopy')].flatMap((copy) => {
    const { ServiceName, TaskIndex = 0, IsHeld } = copy.Retired ?? {};
    if (!IsHeld || !Service!.Spec!.Mode?.Global || ServiceName !== Service!.Spec!.Name) return [];
    const wasLeftByUpdate = TaskIndex < Service!.SpecVersion && copy.Version!.Index < Version!.Index;
    if (TaskIndex > Version!.Index || wasLeftByUpdate) return [];
    return updateIfUnchanged('VolumeCopy', {
      ...copy,
      Retired: { ...copy.Retired, TaskIndex: Number.MAX_SAFE_INTEGER },
    });
  });
}

/** A warning for each volume that was removed after the service, and has left the trash since. */
function deletedVolumesOf(view: View, { Service, Version }: TrashedObject): string[] {
  const inTrash = [...view.list('VolumeCopy')].filter(({ IsDiscarded }) => !IsDiscarded).flatMap(volumeNamesOf);
  return [...view.list('VolumeLocation')].flatMap((one) => {
    if (one.ServiceName !== Service?.Spec?.Name || one.NodeID !== '' || one.Version!.Index < Version!.Index) return [];
    if (!isImplicitName(one.Volume) && !mountsIn(Service.Spec).some(({ Source }) => Source === one.Volume)) return [];
    const name = volumeNamesByNode(view, one.Volume, replicaOf(one))('');
    return inTrash.includes(name)
      ? []
      : `${one.ServiceName} starts without the data of ${name}, which is not in the trash`;
  });
}

const containerOf = (spec: ServiceSpec | null) => spec?.TaskTemplate?.ContainerSpec ?? { Secrets: [], Configs: [] };

/** The removed secrets, configs and networks of the services, except those that have a successor of their name. */
function neededFromTrash(view: View, own: readonly TrashedObject[]): TrashedObject[] {
  const ids = own.flatMap(({ Service }) => {
    if (!Service) return [];
    const { Secrets, Configs } = containerOf(Service.Spec);
    const fileIDs = [...Secrets.map(({ SecretID }) => SecretID), ...Configs.map(({ ConfigID }) => ConfigID)];
    return [...fileIDs, ...referencedNetworkIDs(Service)];
  });
  return [...new Set(ids)]
    .flatMap((id) => view.get('TrashedObject', id) ?? [])
    .filter((one) => !own.includes(one) && !view.byName(trashedKindOf(one) as NamedKind, trashedNameOf(one)));
}

/** `earlier`: the operations of the restore so far. */
async function restoreService(
  api: Api,
  context: RequestContext,
  before: View,
  earlier: readonly OperationInit[],
  former: Service,
): Promise<OperationInit[]> {
  const view = withPendingOperations(before, earlier);
  const [ID, Spec] = [newID(api.random), withPresentReferences(view, former)];
  const checks = resolveSpecReferences(view, Spec);
  applyNetworkOptions(view, Spec, ID);
  await authorizeImage(api, context, view, former);
  const taken = new Set([...wholeView(view).list('Service')].flatMap(ingressPortKeys));
  const keepsPorts = !ingressPortKeys(former).some((port) => taken.has(port));
  // The rest says how its tasks were doing.
  const { RegistryAuth, HasLabelsOfStackToken, UrlAuthors, Maintenance, FollowedImage, CronjobTimezone } = former;
  const kept = { RegistryAuth, HasLabelsOfStackToken, Maintenance, FollowedImage, CronjobTimezone };
  const Endpoint = { Ports: keepsPorts ? (former.Endpoint?.Ports ?? []) : [] };
  const write = { view, now: api.clock.now(), isRestored: true, deploymentID: former.Release ? newID(api.random) : '' };
  const service = createdService({ ID, Spec, Endpoint, ...kept }, write);
  const PrivateAlias = former.PrivateAlias && {
    ...former.PrivateAlias,
    NetworkIDs: former.PrivateAlias.NetworkIDs.flatMap((id) => presentNetworkID(view, former, id) ?? []),
  };
  return [{ Action: 'create', ID, Service: { ...service, UrlAuthors, PrivateAlias } }, ...checks];
}

/** The service's spec, in which a secret, config or network that is gone is replaced by the present one of its name. */
function withPresentReferences(view: View, former: Service): ServiceSpec {
  const spec = complete('ServiceSpec', former.Spec!);
  const missing = (kind: string, name: string): never => {
    throw new ShoalError(
      'failed-precondition',
      `service ${spec.Name} needs the ${kind} ${name}, which is neither in the cluster nor in the trash: create it first`,
    );
  };
  const presentID = (kind: 'Secret' | 'Config', id: string, name: string) =>
    (view.get(kind, id) ?? view.byName(kind, name) ?? missing(kind.toLowerCase(), name)).ID;
  const { Secrets, Configs } = containerOf(spec);
  for (const one of Secrets) one.SecretID = presentID('Secret', one.SecretID, one.SecretName);
  for (const one of Configs) one.ConfigID = presentID('Config', one.ConfigID, one.ConfigName);
  for (const one of [...spec.Networks, ...(spec.TaskTemplate?.Networks ?? [])]) {
    const name = formerNetworkName(view, former, one.Target);
    if (name !== undefined) one.Target = presentNetworkID(view, former, one.Target) ?? missing('network', name);
  }
  return spec;
}

const formerNetworkName = (view: View, { ID }: Service, networkID: string): string | undefined =>
  view.get('TrashedObject', ID)!.NetworkNames[networkID];

function presentNetworkID(view: View, former: Service, id: string): string | undefined {
  return (view.get('Network', id) ?? view.byName('Network', formerNetworkName(view, former, id) ?? ''))?.ID;
}
