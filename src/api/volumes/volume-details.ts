import { hostDirectoriesOf } from '../../manager/volumes/host-directories.js';
import { namedVolumesOf } from '../../manager/volumes/task-volumes.js';
import { concealDescription } from '../../model/access/conceal.js';
import { maskedNamesOf } from '../../model/access/masked-settings.js';
import { complete } from '../../model/encoding/codec.js';
import { valuesOf } from '../../model/generated/unions.js';
import { nodeDisplayName } from '../../model/node/node-names.js';
import { containerName } from '../../model/task/task-names.js';
import { isFinal } from '../../model/task/task-states.js';
import type { Task, Volume, VolumeDetails } from '../../model/types.js';
import { directoryVolumeName, isDirectoryName, isImplicitName, slotTemplate } from '../../model/volume/aliases.js';
import { differsFromRequest } from '../../model/volume/requests.js';
import { nameOfVolume, storageOf } from '../../model/volume/storage.js';
import { type View, wholeView } from '../../store/view.js';
import type { Caller } from '../access/caller.js';
import type { EngineUsage } from './engine-usage.js';
import { type MountedNames, mountedNamesOf } from './mounted-names.js';
import { moveDetailsOf } from './volume-copies.js';

export const volumeStates = valuesOf.VolumeState;

/** Describes the volumes of a node to a caller. Users that the caller does not see count for the state, and are not named. */
export class VolumesOfNode {
  readonly #all: View;
  /** By name of a volume; also those that have ended. */
  readonly #tasks = new Map<string, Set<Task>>();
  readonly #containers = new Map<string, Set<string>>();
  /** By source of a mount: the services whose tasks had it here, and have left the store. */
  readonly #recorded = new Map<string, Set<string>>();
  /** By name of an anonymous volume or a directory: the services that have their data in it. */
  readonly #implicit = new Map<string, Set<string>>();

  constructor(
    private readonly view: View,
    private readonly caller: Caller,
    private readonly nodeID: string,
    private readonly usage: EngineUsage,
    private readonly mounts: ClusterMounts,
  ) {
    this.#all = wholeView(view);
    for (const task of this.#all.tasksOfNode(nodeID))
      for (const { mount } of namedVolumesOf(this.#all, task)) add(this.#tasks, mount.Source, task);
    for (const { Description } of this.#all.volumesOfNode(nodeID)) {
      const task = this.#all.get('Task', Description?.Anonymous?.TaskID ?? '');
      if (task !== undefined) add(this.#tasks, Description!.Name, task);
    }
    for (const { NodeID, Volume, ServiceName, Slot } of this.#all.list('VolumeLocation')) {
      if (NodeID !== nodeID) continue;
      add(this.#recorded, Volume, ServiceName);
      const spec = this.#all.byName('Service', ServiceName)?.Spec;
      const directories = hostDirectoriesOf(this.#all, spec).map(({ path }) => directoryVolumeName(path));
      if (isDirectoryName(Volume) ? directories.includes(Volume) : spec && isImplicitName(Volume))
        add(this.#implicit, Volume.replace(slotTemplate, String(Slot)), ServiceName);
    }
    for (const { name, taskID, volumes } of usage.containers ?? []) {
      const task = this.#all.get('Task', taskID);
      for (const volume of volumes) {
        if (task?.NodeID === nodeID)
          add(this.#tasks, volume, task); // as by `volumes_from`
        else add(this.#containers, volume, name);
      }
    }
  }

  /** `volume`: as the caller sees it. */
  describe(volume: Volume): VolumeDetails {
    const { ID, CreatedAt, NodeID, Description, Owner } = volume;
    const name = nameOfVolume(volume);
    const node = this.#all.get('Node', this.nodeID);
    const tasks = [...(this.#tasks.get(name) ?? [])].filter(({ Status }) => !isFinal(Status?.State ?? ''));
    const mounts = this.mounts.of(name);
    const services = [...this.#servicesOf(volume, tasks, mounts), ...(this.#implicit.get(name) ?? [])];
    const containers = [...(this.#containers.get(name) ?? [])].sort();
    const visible = (names: readonly string[]) =>
      [...new Set(names)].filter((service) => this.view.byName('Service', service) !== undefined).sort();
    const actual = this.#all.get('Volume', ID) ?? volume;
    const differing = mounts.filter(
      (names) =>
        differsFromRequest(actual.Description!, names.mountOf(actual)) && (node === undefined || names.mayBeOn(node)),
    );
    const moves = moveDetailsOf(this.view, volume);
    const [original] = moves.CopyOf ? this.view.volumesNamed(moves.CopyOf) : [volume];
    const { ProjectPath = '', Directory = '' } = original?.Description?.Alias ?? {};
    // A volume that is older than its service's decrypted values does not list them itself.
    const masked = mounts.flatMap(({ spec }) => maskedNamesOf(spec.TaskTemplate?.ContainerSpec));
    return complete('VolumeDetails', {
      ...(this.caller.role === 'view' ? concealDescription(Description!, masked) : Description),
      ID,
      CreatedAt,
      NodeID,
      Owner,
      Node: node === undefined ? (volume.RemovedNodeName ?? NodeID) : nodeDisplayName(node),
      Storage: storageOf(actual.Description!),
      State: this.#stateOf(volume, tasks.length + services.length + containers.length > 0),
      Size: this.usage.sizes?.get(Description?.Alias?.Volume || name) ?? -1,
      Services: visible(services),
      Tasks: tasks.flatMap((task) => (this.view.get('Task', task.ID) ? containerName(task) : [])).sort(),
      Containers: this.caller.stack === '' ? containers : [],
      DiffersFor: visible(differing.map(({ spec }) => spec.Name)),
      ProjectPath,
      HostPath: ProjectPath && Directory,
      ...moves,
    });
  }

  #stateOf({ IsMissing, IsGivenUp }: Volume, isUsed: boolean): (typeof volumeStates)[number] {
    if (IsMissing) return 'missing';
    if (IsGivenUp) return 'given-up';
    return isUsed ? 'in-use' : this.usage.containers === undefined ? 'unknown' : 'unused';
  }

  /** Those whose tasks have it now, and those that had it and still mount it: a stopped database uses its volume. */
  #servicesOf(volume: Volume, active: readonly Task[], mounts: readonly MountedNames[]): string[] {
    const earlier = new Set([...(this.#tasks.get(nameOfVolume(volume)) ?? [])].map(({ ServiceName }) => ServiceName));
    const hadIt = ({ spec: { Name }, mount }: MountedNames) =>
      earlier.has(Name) || volume.Owner?.ServiceName === Name || this.#recorded.get(mount.Source)?.has(Name);
    const stopped = volume.IsGivenUp ? [] : mounts.filter(hadIt);
    return [...active.map(({ ServiceName }) => ServiceName), ...stopped.map(({ spec }) => spec.Name)];
  }
}

/** The mounts of all services, by the names of their volumes. */
export class ClusterMounts {
  readonly #byName = new Map<string, Set<MountedNames>>();
  readonly #templates: MountedNames[] = [];

  constructor(view: View) {
    for (const names of [...view.list('Service')].flatMap(({ Spec }) => mountedNamesOf(view, Spec))) {
      if (names.isTemplate) this.#templates.push(names);
      else add(this.#byName, names.example, names);
    }
  }

  of(name: string): MountedNames[] {
    return [...(this.#byName.get(name) ?? []), ...this.#templates.filter((names) => names.includes(name))];
  }
}

function add<T>(groups: Map<string, Set<T>>, key: string, item: T): void {
  groups.set(key, (groups.get(key) ?? new Set<T>()).add(item));
}
