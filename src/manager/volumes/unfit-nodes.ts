import { abbreviatedNodeList } from '../../model/node/node-names.js';
import { explained, reason } from '../../model/reasons/reasons.js';
import { takeoverLabel } from '../../model/service/import-hold.js';
import { isGlobal } from '../../model/service/service-mode.js';
import type { Mount, Node, Service, Volume } from '../../model/types.js';
import { differsFromRequest, isExternalVolume, isSameDriver } from '../../model/volume/requests.js';
import { isGeneratedName, nameOfVolume, requestedDriverOf, storageOf } from '../../model/volume/storage.js';
import type { NodeExclusion } from '../../scheduler/placement.js';
import type { View } from '../../store/view.js';
import { hasRun } from './replica-data.js';
import { isTemplatedMount, mountsByNode, namedVolumesOf } from './task-volumes.js';

const disappearance = (name: string, nodes: string) =>
  `the volume ${name} has disappeared from ${nodes}: make it available again`;

/** Why a task must not run on a node: the engine would give it another volume than the one that it asks for, without a word. */
const sentences = {
  missing: (name: string, nodes: string, service: string) =>
    `${disappearance(name, nodes)}, or to start with an empty one: shoal service update --start-empty ${service}`,
  external: (name: string, nodes: string) =>
    `the external volume ${name} does not exist on ${nodes}: create it there with docker volume create`,
  unshared: (name: string, nodes: string) =>
    `the volume ${name} mounts external storage on some nodes, but not on ${nodes}: create it there with the same options`,
  different: (name: string, nodes: string) =>
    `the volume ${name} on ${nodes} has different options than the service specifies: remove it there, or use another name`,
};
type Unfitness = keyof typeof sentences;

export interface VolumeRequest {
  service: Service;
  slot: number;
  /** Of a named volume. */
  mount: Mount;
  /** Whether the volume has the current data of a replica. */
  hasCurrentData(volume: Volume): boolean;
}

/** The nodes that cannot give a task of the service this volume, by reason. */
export function unfitNodes(view: View, request: VolumeRequest): NodeExclusion[] {
  const { service, slot, mount: written } = request;
  const { Name: serviceName = '', Labels = {} } = service.Spec ?? {};
  const isExternal = isExternalVolume(written, Labels);
  const [any] = view.volumesNamed(written.Source);
  if (isGeneratedName(written.Source)) return []; // reported only while a container has it
  if (!isExternal && any === undefined && !isTemplatedMount(written)) return [];
  const judge = new VolumeJudge(view, request, isExternal);
  const mountOn = mountsByNode(view, written, { serviceName, slot });
  const unfit = new Map<Unfitness, { name: string; nodes: Node[] }>();
  for (const node of view.list('Node')) {
    const mount = mountOn(node.ID);
    const why = judge.unfitness(mount, view.volumeOn(node.ID, mount.Source));
    if (why === undefined) continue;
    const group = unfit.getOrInsert(why, { name: mount.Source, nodes: [] });
    if (group.name !== mount.Source) group.name = written.Source;
    group.nodes.push(node);
  }
  return [...unfit].map(([why, { name, nodes }]) => ({
    nodeIDs: new Set(nodes.map(({ ID }) => ID)),
    ...(why === 'missing' && { cause: disappearance(name, abbreviatedNodeList(nodes)) }),
    why: explained(
      sentences[why](name, abbreviatedNodeList(nodes), serviceName),
      reason(`volume-${why}`, { volume: name }, nodes),
    ),
  }));
}

/** Whether the mount leaves the options open, and a node has a volume of its name that mounts storage from elsewhere: NFS, created by hand. */
export function isSharedByHand(view: View, mount: Mount): boolean {
  if (!isSameDriver(requestedDriverOf(mount), { Driver: 'local', Options: {} })) return false;
  return [...view.volumesNamed(mount.Source)].some(
    ({ Description: one }) => one && ['shared', 'folder'].includes(storageOf(one)) && !differsFromRequest(one, mount),
  );
}

class VolumeJudge {
  readonly #sharedByHand = new Map<string, boolean>();
  #used: Volume[] | undefined;

  constructor(
    private readonly view: View,
    private readonly request: VolumeRequest,
    private readonly isExternal: boolean,
  ) {}

  unfitness(mount: Mount, volume: Volume | undefined): Unfitness | undefined {
    if (!volume?.Description) return this.isExternal ? 'external' : this.#isShared(mount) ? 'unshared' : undefined;
    if (volume.IsMissing) return 'missing';
    if (differsFromRequest(volume.Description, mount))
      return this.#isTakenOver() || this.#isLikeOneInUse(volume) ? undefined : 'different';
    const isApart = storageOf(volume.Description) === 'local' && this.#isShared(mount);
    return isApart && !this.#hasDataIn(volume) ? 'unshared' : undefined;
  }

  /** Its tasks have run with these volumes in Docker's Swarm mode, of which the store has no trace. */
  #isTakenOver(): boolean {
    return this.request.service.Spec?.Labels[takeoverLabel] !== undefined;
  }

  /** Where a global service has data is not recorded: on each node that it has run on. */
  #hasDataIn(volume: Volume): boolean {
    const { service, hasCurrentData } = this.request;
    const { Name, Mode } = service.Spec ?? {};
    if (hasCurrentData(volume)) return true;
    if (!isGlobal(Mode)) return false;
    const isOwn = volume.Owner?.ServiceName === Name && !volume.IsUnwritten;
    return isOwn || this.#isTakenOver() || this.#usedVolumes().includes(volume);
  }

  #isShared(mount: Mount): boolean {
    return this.#sharedByHand.getOrInsertComputed(mount.Source, () => isSharedByHand(this.view, mount));
  }

  /** A service whose options differed before anybody checked them goes on with the storage that it has. Its deployments warn of that. */
  #isLikeOneInUse(volume: Volume): boolean {
    const isAlike = (used: Volume) =>
      nameOfVolume(used) === nameOfVolume(volume) && isSameDriver(used.Description!, volume.Description!);
    return this.#usedVolumes().some(isAlike) || this.request.hasCurrentData(volume);
  }

  #usedVolumes(): readonly Volume[] {
    const { service, mount } = this.request;
    this.#used ??= [...this.view.tasksOfService(service.ID)]
      .filter(hasRun)
      .flatMap((task) => namedVolumesOf(this.view, task))
      .flatMap((one) => (one.source === mount.Source ? (one.volume ?? []) : []));
    return this.#used;
  }
}
