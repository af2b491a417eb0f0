import { isDeepStrictEqual } from 'node:util';
import { updateIfUnchanged } from '../../../manager/replicated-store/optimistic-updates.js';
import { createdService, updatedService } from '../../../manager/services/write-service.js';
import { tracksData } from '../../../manager/volumes/implicit-mounts.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { engineNetworks } from '../../../model/network/engine-networks.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { ComposeTakeover, FormerStack, FormerStackInit, OperationInit, Service } from '../../../model/types.js';
import { volumeNamesOf } from '../../../model/volume/copies.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import { referencedNetworkIDs } from '../../../store/networks.js';
import { Store } from '../../../store/store.js';
import { encodeTransaction } from '../../../store/transaction-codec.js';
import type { View } from '../../../store/view.js';
import { recordingSteps } from '../../volume-data/mounts/record-contents.js';
import { newCopy } from '../../volume-data/mounts/retire-volumes.js';
import { engineNameOf, type MountPlan, volumeAt } from '../../volume-data/mounts/track-mounts.js';

// A stack may have services before its takeover. A rollback could not bring them back: it needs a client, and knows nothing of their data.

/** Obstacles: the leader needs a few commits to keep a new anonymous volume, and until then `recordFormerStack` would miss it. */
export function unrecordedVolumes(planning: MountPlan, after: View): string[] {
  const { view: before } = planning;
  const steps = recordingSteps(planning);
  const isPending = (service: Service) => steps.some((step) => step(service).length > 0);
  return [...before.list('Service')]
    .filter((one) => !after.get('Service', one.ID) && tracksData(one) && isPending(one))
    .map(({ Spec }) => `service ${Spec!.Name}: its volumes are still being recorded. Deploy again in a moment`);
}

/**
 * What the deployment and the `adoptions` of data replace in `planning.view`. `operations` hold the anonymous volumes of replaced services as old copies,
 * since they would be deleted with their containers.
 */
export function recordFormerStack(
  planning: MountPlan,
  after: View,
  stack: string,
  adoptions: readonly OperationInit[],
): { Former: FormerStackInit; operations: OperationInit[] } {
  const { view: before, newID } = planning;
  const Services = [...before.list('Service')]
    .filter((one) => stackOf(one) === stack && !isDeepStrictEqual(one.Spec, after.get('Service', one.ID)?.Spec))
    .map(({ ID, Version, Spec, RegistryAuth, Endpoint, HasLabelsOfStackToken, IsAuthorized, UrlAuthors }) => ({
      ...(after.get('Service', ID) ? { ID, Version } : { ID: newID() }),
      Endpoint: { Ports: Endpoint?.Ports },
      Spec,
      RegistryAuth,
      HasLabelsOfStackToken,
      IsAuthorized,
      UrlAuthors,
    }));
  // A removed service leaves its locations too.
  const isReplaced = (name: string) => before.byName('Service', name)?.ID !== after.byName('Service', name)?.ID;
  const Locations = [...before.list('VolumeLocation')].filter(({ ServiceName }) => isReplaced(ServiceName));
  const Volumes = Locations.flatMap((one) => (one.IsKept && volumeAt(before, one)) || []);
  const operations = Volumes.flatMap((volume) => {
    const { Alias, Name, ...rest } = volume.Description!;
    const adopted = adoptions.find(({ Volume }) => Volume?.Description?.Name === Name)?.Volume?.Description?.Alias;
    if (!Alias?.Volume || !adopted || adopted.Volume === Alias.Volume) return [];
    const Retired = { ServiceName: volume.Owner?.ServiceName, TaskIndex: before.index, IsHeld: true };
    return newCopy(planning, { ...volume, Description: { ...rest, Name: Alias.Volume } }, Retired);
  });
  const [Project, VolumeNames] = [before.get('StackProject', stack), before.get('ComposeTakeover', stack)?.VolumeNames];
  return { Former: { Services, Locations, Volumes, Project, VolumeNames }, operations };
}

/**
 * Ends an undone takeover with `removals`, and with the stack as it was. The containers of Compose must run by now, or a restored task could start on
 * their data first.
 */
export function endUndoneTakeover(
  view: View,
  takeover: ComposeTakeover,
  now_ms: number,
  removals: readonly OperationInit[] = [],
): OperationInit[] {
  const [store, former] = [Store.copyOf(view), takeover.Former!];
  const [operations, errors] = [[] as OperationInit[], [takeover.Err]];
  const apply = (some: readonly OperationInit[]) => {
    const verdict = store.apply(store.index + 1, encodeTransaction({ Operations: [...some] }));
    if (!verdict.ok) throw new ShoalError(verdict.code, verdict.message);
    operations.push(...some);
  };
  apply(removals);
  apply(restoreData(store, former, view.index));
  // Updates first: they may free a port.
  for (const service of former.Services.toSorted((a, b) => Number(!a.Version) - Number(!b.Version))) {
    try {
      apply(restoreService(store, service, now_ms));
    } catch (thrown) {
      errors.push(`the former service ${service.Spec!.Name} was not restored: ${messageOf(thrown)}`);
    }
  }
  const ended = { Phase: 'failed' as const, Err: errors.join('; '), VolumeNames: former.VolumeNames, Former: null };
  return [updateIfUnchanged('ComposeTakeover', { ...takeover, ...ended }), ...operations];
}

/** `TaskIndex`: where the takeover's tasks have run does not count. */
function restoreData(view: View, { Locations, Volumes, Project }: FormerStack, TaskIndex: number): OperationInit[] {
  const hasNode = ({ NodeID }: { NodeID: string }) => view.get('Node', NodeID) !== undefined;
  const actionOn = (present: object | undefined) => (present ? 'update' : 'create');
  const held = [...view.list('VolumeCopy')].filter(
    (copy) => copy.Retired?.IsHeld && Volumes.some((one) => volumeNamesOf(copy).includes(engineNameOf(one))),
  );
  return [
    ...held.map(({ ID }) => ({ Action: 'remove', Kind: 'VolumeCopy', ID })),
    ...Locations.filter(hasNode).map((one) => ({
      Action: actionOn(view.get('VolumeLocation', one.ID)),
      VolumeLocation: { ...one, TaskIndex },
    })),
    ...Volumes.filter(hasNode).map((one) => {
      const present = view.volumeOn(one.NodeID, nameOfVolume(one));
      return { Action: actionOn(present), Volume: { ...one, ID: present?.ID ?? one.ID } };
    }),
    ...(Project ? [{ Action: actionOn(view.get('StackProject', Project.ID)), StackProject: Project }] : []),
  ];
}

function restoreService(view: View, former: Service, now: number): OperationInit[] {
  const { ID, Version, Spec, RegistryAuth, UrlAuthors } = former;
  const { Secrets = [], Configs = [] } = Spec!.TaskTemplate?.ContainerSpec ?? {};
  const checks = [
    ...referencedNetworkIDs(former).map((id) => ({ Action: 'check', Kind: 'Network', ID: id })),
    ...Secrets.map(({ SecretID }) => ({ Action: 'check', Kind: 'Secret', ID: SecretID })),
    ...Configs.map(({ ConfigID }) => ({ Action: 'check', Kind: 'Config', ID: ConfigID })),
  ].filter((one) => !engineNetworks.has(one.ID));
  if (!Version)
    return [
      ...checks,
      { Action: 'create', Service: { ...createdService(former, { view, now, isRestored: true }), UrlAuthors } },
    ];
  const before = view.get('Service', ID);
  if (before === undefined || isDeepStrictEqual(before.Spec, Spec)) return [];
  const updated = updatedService({ view, now, before, given: Spec!, isRestored: true });
  const Endpoint = { ...before.Endpoint, Spec: Spec!.EndpointSpec, Ports: former.Endpoint?.Ports };
  return [...checks, updateIfUnchanged('Service', { ...updated, Spec, Endpoint, RegistryAuth })];
}
