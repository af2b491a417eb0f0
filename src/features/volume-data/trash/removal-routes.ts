import { getJSON } from '../../../api/engine/engine-request.js';
import { proxyRequest } from '../../../api/engine/proxy.js';
import { type Api, type RequestContext, requireManager } from '../../../api/http/request-context.js';
import { sendEmpty, sendJSON } from '../../../api/http/response.js';
import { propose } from '../../../api/objects/propose.js';
import { mountedNamesOf } from '../../../api/volumes/mounted-names.js';
import { listedVolumesOf } from '../../../api/volumes/volume-copies.js';
import { stackOfVolume } from '../../../api/volumes/volume-stacks.js';
import { usagesOf } from '../../../api/volumes/volumes.js';
import { retryOnConflict } from '../../../manager/replicated-store/optimistic-updates.js';
import { copyInPlaceOn } from '../../../manager/volumes/changes.js';
import { shownText } from '../../../manager/volumes/shown-text.js';
import { waitAtMost } from '../../../model/async/pause.js';
import { toJSON } from '../../../model/encoding/message-json.js';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import { nodeNameByID } from '../../../model/node/node-names.js';
import { composeLabels } from '../../../model/service/compose-labels.js';
import { stackOf } from '../../../model/service/stack-label.js';
import type { Service, TrashResult, Volume, VolumeCopy } from '../../../model/types.js';
import { isImplicitName } from '../../../model/volume/aliases.js';
import { copyLabel, keepsItsName } from '../../../model/volume/copies.js';
import { isPlainVolume, nameOfVolume } from '../../../model/volume/storage.js';
import { type View, wholeView } from '../../../store/view.js';
import { resolveSource } from '../api/resolve-nodes.js';
import { isOnReadyNode } from '../changes/old-copies.js';
import { volumeDataLabels } from '../labels.js';
import { engineNameOf } from '../mounts/track-mounts.js';
import { planRemoval, removalObstacle, unrecordedDirectoriesOf } from './plan-removal.js';
import { entryOfCopy, shownNameOf } from './source.js';

/** Enough for tasks to stop and for a rename. A large directory takes longer, because it is copied. */
const setAside_ms_max = 25_000;
/** As `volume ls` shows IDs. A shorter reference may be a mistyped name. */
const idLength_min = 12;

/** Moves the volumes of that name on all nodes to the trash, or only that on `?node=`. */
export async function removeNamedVolume(api: Api, context: RequestContext): Promise<void> {
  const [reference, nodeName] = [context.params.id!, context.query.get('node')];
  const result = await removeChosen(api, context, (view) => {
    const node = resolveSource(view, nodeName, reference);
    const found = volumesCalled(view, reference).filter(({ NodeID }) => !node || NodeID === node.ID);
    if (found.length > 0) return found;
    throw new ShoalError('not-found', `volume ${reference} not found${node ? ` on ${nodeName}` : ''}`);
  });
  sendJSON(context, 200, toJSON('TrashResult', result));
}

/** Moves all volumes that a stack has created to the trash, except those that something else uses. */
export async function removeVolumesOfStack(api: Api, context: RequestContext): Promise<void> {
  const stack = context.params.name!;
  const choose = (view: View) => [
    ...[...view.list('Volume')].filter(({ Owner, Description }) => Owner?.Stack === stack && !Description?.Anonymous),
    ...unrecordedDirectoriesOf(view, stack),
  ];
  sendJSON(context, 200, toJSON('TrashResult', await removeChosen(api, context, choose, stack)));
}

/** For Docker's clients, which mean the volume of this node if it has one. The engine gets what the trash cannot take. */
export async function removeEngineVolume(api: Api, context: RequestContext): Promise<void> {
  const [manager, name] = [api.backend.manager(), context.params.name!];
  if (manager === undefined) return proxyRequest(api, context, api.engines.local);
  // A new volume may not be on record yet.
  const { response } = await getJSON(api.engines.local.connect, `/volumes/${encodeURIComponent(name)}`);
  const choose = (view: View) =>
    volumesCalled(view, name)
      .filter(({ NodeID }) => response.statusCode === 404 || NodeID === api.backend.local().nodeID)
      .filter(({ Description }) => !Description!.Anonymous && !keepsItsName(Description!))
      .filter(
        ({ Description }) => !Description!.Labels[copyLabel] && !Description!.Labels[volumeDataLabels.cache.name],
      );
  const view = await manager.read();
  if (choose(view).length === 0) {
    const obstacle = deletionObstacle(view, name);
    if (obstacle) throw new ShoalError('name-conflict', `the volume ${name} ${obstacle}`);
    return proxyRequest(api, context, api.engines.local);
  }
  const { Entries, Warnings } = await removeChosen(api, context, choose);
  if (Entries.some(({ ID }) => holdsItsName(manager.view, ID)))
    throw new ShoalError('unavailable', Warnings.join('; '));
  sendEmpty(context, 204);
}

/** The engine would delete a plugin's data for all nodes. The trash cannot stand in: clients take success to mean that the name is free. */
function deletionObstacle(view: View, name: string): string | undefined {
  const volumes = volumesCalled(view, name).filter(({ Description: one }) => keepsItsName(one!) && !one!.Anonymous);
  if (volumes.some(({ NodeID }) => copyInPlaceOn(view, NodeID, name)))
    return `is in the trash. To delete it now: "shoal trash empty ${name}"`;
  return volumes.some(({ Owner }) => Owner?.ServiceName)
    ? `would keep its name in the trash. To move it there all the same: "shoal volume rm ${name}"`
    : undefined;
}

/** A kept anonymous volume also goes by the engine's name for it. */
function volumesCalled(view: View, reference: string): Volume[] {
  const nodeIDs = new Set(Array.from(wholeView(view).list('Volume'), ({ NodeID }) => NodeID));
  const all = [...nodeIDs].flatMap((id) => listedVolumesOf(view, id));
  return (
    [
      all.filter(({ Description }) => Description?.Alias?.Volume === reference),
      all.filter((volume) => nameOfVolume(volume) === reference),
      all.filter(({ ID }) => reference.length >= idLength_min && ID.startsWith(reference)),
    ].find((some) => some.length > 0) ?? []
  );
}

/** Without `stack`, it removes all of the volumes or throws. Resolves once the nodes that are up have freed the names. */
async function removeChosen(
  api: Api,
  context: RequestContext,
  choose: (view: View) => Volume[],
  stack?: string,
): Promise<TrashResult> {
  const manager = requireManager(api);
  const first = await manager.read();
  const nodes = new Set(choose(first).flatMap(({ NodeID }) => first.get('Node', NodeID) ?? []));
  const usages = await usagesOf(api, context, [...nodes]);
  const sizeOf = (volume: Volume) => usages.get(volume.NodeID)?.sizes?.get(engineNameOf(volume)) ?? 0;
  const containerObstacle = (volume: Volume) => {
    const containers = usages.get(volume.NodeID)?.containers ?? [];
    const user = containers.find(({ taskID, volumes }) => taskID === '' && volumes.includes(engineNameOf(volume)));
    return user && `is in use by ${context.caller.stack === '' ? `the container ${user.name}` : 'a container'}`;
  };
  return retryOnConflict(async () => {
    const view = await manager.read();
    const all = wholeView(view);
    const [removed, Warnings] = [[] as Volume[], [] as string[]];
    for (const volume of choose(view).map((one) => all.get('Volume', one.ID) ?? one)) {
      const owner = stack ?? (context.caller.stack === '' ? undefined : volume.Owner?.Stack);
      const obstacle =
        removalObstacle(all, volume) ??
        (owner ? ownerObstacle(all, volume, owner) : undefined) ??
        containerObstacle(volume);
      if (obstacle === undefined) {
        removed.push(volume);
        continue;
      }
      const isShown = shownText(view, obstacle, { Volumes: [volume.Description!] }) === obstacle;
      const text = `the volume ${placeOf(view, volume)} ${isShown ? obstacle : 'is in use outside its stack'}`;
      if (stack === undefined) throw new ShoalError('name-conflict', text); // Docker's status for a volume in use
      Warnings.push(`not removed: ${text}`);
    }
    const planning = { view: all, now: api.clock.now(), newID: () => newID(api.random) };
    const { operations, copyIDs } = planRemoval(planning, removed, sizeOf);
    if (operations.length > 0) await propose(api, manager, operations);
    await awaitSetAside(api, [...copyIDs.values()]);
    const copies = removed.map((volume) => manager.view.get('VolumeCopy', copyIDs.get(volume) ?? ''));
    return {
      Entries: copies.flatMap((copy) => (copy && !copy.IsDiscarded ? entryOfCopy(manager.view, copy) : [])),
      Warnings: [...Warnings, ...removed.flatMap((volume, at) => warningOf(manager.view, volume, copies[at]) ?? [])],
    };
  });
}

const placeOf = (view: View, { Description, NodeID }: Volume) =>
  `${shownNameOf(Description!)} on ${nodeNameByID(view, NodeID)}`;

/** A stack's part is what it has created or taken over, and not what it was only given to mount. */
function ownerObstacle(view: View, volume: Volume, stack: string): string | undefined {
  const { Name, Labels } = volume.Description!;
  const mountsIt = ({ Spec }: Service) => mountedNamesOf(view, Spec).some((names) => names.includes(Name));
  const other = [...view.list('Service')].find((service) => stackOf(service) !== stack && mountsIt(service));
  if (other) return `is in use by the service ${other.Spec!.Name}`;
  const isOwn = isImplicitName(Name) || Labels[composeLabels.project] === stack || stackOfVolume(volume, []) === stack;
  return isOwn ? undefined : 'was not created by its stack';
}

/** Whether a node that is up has yet to set the copy aside. */
function holdsItsName(view: View, copyID: string): boolean {
  const copy = view.get('VolumeCopy', copyID);
  return copy?.IsInPlace === true && !copy.Retired?.IsHeld && isOnReadyNode(view, copy);
}

async function awaitSetAside(api: Api, copyIDs: readonly string[]): Promise<void> {
  const manager = requireManager(api);
  await manager.read(); // a follower may not have applied the removal yet
  const isPending = (id: string) => holdsItsName(manager.view, id) && manager.view.get('VolumeCopy', id)!.Error === '';
  let unwatch = () => {};
  await waitAtMost(api.clock, setAside_ms_max, (end) => {
    const check = () => (copyIDs.some(isPending) ? undefined : end());
    unwatch = manager.watch(check);
    check();
  });
  unwatch();
}

function warningOf(view: View, volume: Volume, copy: VolumeCopy | undefined): string | undefined {
  const [name, node] = [shownNameOf(volume.Description!), nodeNameByID(view, volume.NodeID)];
  if (volume.IsMissing) return `${name} was missing on ${node}, and no task waits for it any more`;
  if (keepsItsName(volume.Description!))
    return `${name} on ${node} keeps its name in the trash, and a service that mounts it gets its data back. To start empty: shoal trash empty ${copy?.ID}`;
  if (!isPlainVolume(volume.Description!))
    return `${name} on ${node} only mounted other storage, whose files stay where they are`;
  if (copy === undefined || copy.IsDiscarded) return `${name} on ${node} had no files, so the trash does not keep it`;
  if (!copy.IsInPlace) return undefined;
  if (copy.Error !== '')
    return `${node} moves ${name} to the trash once this error is fixed: ${shownText(view, copy.Error, copy)}`;
  return isOnReadyNode(view, copy)
    ? `${node} is still moving ${name} to the trash. New tasks that mount it wait for that, or start on another node`
    : `${node} is down, and moves ${name} when it is back`;
}
