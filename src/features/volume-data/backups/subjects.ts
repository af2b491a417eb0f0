import { isDeepStrictEqual } from 'node:util';
import { hostPathOn } from '../../../manager/volumes/host-directories.js';
import { currentData, type ReplicaData } from '../../../manager/volumes/replica-data.js';
import { futureTask } from '../../../manager/volumes/service-data.js';
import { namedMountsOf, volumeNamesByNode } from '../../../manager/volumes/task-volumes.js';
import { complete } from '../../../model/encoding/codec.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import { compareCodeUnits } from '../../../model/text.js';
import type { Service, Volume, VolumeBackup } from '../../../model/types.js';
import { directoryVolumeName, dumpName, isImplicitName } from '../../../model/volume/aliases.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { groupsOn, type MovingGroup, replicaName, usesOfPath } from '../changes/group.js';
import { isUnmanagedDirectory } from '../mounts/aliased-volumes.js';
import { leftOutMounts } from '../mounts/left-out.js';
import { latestTasksOf, writableMountsOf } from '../mounts/writable-mounts.js';
import { globalUsers, globalVolumes } from './global-services.js';
import { backedUpPathsOf, isHostPathBackup } from './host-paths.js';
import { backupLabels } from './labels.js';
import { backupLabelsOf, backupMakesRedundant, isCoveredImplicitly } from './settings.js';

/** Volumes that are backed up together, where they are now. */
export type BackupSubject = Pick<VolumeBackup, 'ID' | 'Stack' | 'ServiceName' | 'Slot' | 'Volumes' | 'NodeID'>;

/** Whether it has no volumes, and so nothing to save but the output of a command. */
export const isDumpOnly = (view: View, { ServiceName, Volumes: [name], NodeID }: BackupSubject): boolean =>
  name === dumpName(ServiceName) && view.volumeOn(NodeID, name) === undefined;

/** For a name from `dumpName`: a stand-in without an ID, of the service's first replica that is to run, on that node if one is given. */
export function dumpVolume(view: View, Name: string, nodeID?: string): Volume | undefined {
  const service = [...view.list('Service')].find(({ Spec }) => dumpName(Spec?.Name ?? '') === Name);
  if (service === undefined) return undefined;
  const tasks = [...latestTasksOf(view, service).values()].sort((a, b) => a.Slot - b.Slot);
  const { NodeID = '', Slot = 1 } =
    tasks.find((task) => isDesiredUp(task) && task.NodeID === (nodeID ?? task.NodeID)) ?? {};
  const Owner = { Stack: stackOf(service), ServiceName: service.Spec?.Name, Slot };
  return complete('Volume', { NodeID, Description: { Name }, Owner });
}

/** Finds subjects in one state of the cluster. The first question looks at all tasks. */
export class Subjects {
  #data: ReadonlyMap<string, ReplicaData[]> | undefined;
  readonly #groups = new Map<string, MovingGroup[]>();

  /** `view`: the whole state. */
  constructor(private readonly view: View) {}

  /**
   * One for each group of volumes that tasks of the service have run with. So the volumes that a move has created on its target are none, and neither
   * are those of replicas that are scaled away. A service without any gets one without volumes, whose runs fail: its owner must not believe in backups.
   */
  ofService(service: Service): BackupSubject[] {
    const isGlobal = service.Spec?.Mode?.Global;
    const found = [
      ...(isGlobal ? this.#ofGlobalService(service) : this.#ofReplicas(service)),
      ...this.#ofPaths(service),
    ];
    if (found.length > 0 || isCoveredImplicitly(service.Spec)) return found;
    const replica = { ServiceName: service.Spec?.Name ?? '', Slot: isGlobal ? 0 : 1 };
    return [{ ...replica, ID: replicaName(replica), Stack: stackOf(service), NodeID: '', Volumes: [] }];
  }

  /** The service whose backups have the data of this one's subject, and its subject. Of those that share data and settings, only one saves it. */
  saverOf(service: Service, subject: BackupSubject): { service: Service; subject: BackupSubject } {
    const { NodeID, Volumes } = subject;
    const savesFiles = ({ Spec }: Service) => isHostPathBackup(subject) || !backupLabels.command.read(Spec?.Labels);
    const twins = (savesFiles(service) ? this.#usersOf(NodeID, Volumes[0] ?? '') : [])
      .filter(
        (other) => other.ID !== service.ID && savesFiles(other) && backupMakesRedundant(other.Spec!, service.Spec!),
      )
      .flatMap((other) => this.ofService(other).map((subject) => ({ service: other, subject })))
      .filter((twin) => twin.subject.NodeID === NodeID && isDeepStrictEqual(twin.subject.Volumes, Volumes));
    return [{ service, subject }, ...twins].sort((a, b) => compareCodeUnits(this.#rankOf(a), this.#rankOf(b)))[0]!;
  }

  /** The lowest saves shared data: one with labels, a replica, a writer, and then the one that has done so before, whose series continues. */
  #rankOf({ service: { Spec }, subject: { ID, Slot, NodeID, Volumes } }: ReturnType<Subjects['saverOf']>): string {
    const task = { ...futureTask(Spec!, Slot), NodeID };
    const isReader = leftOutMounts(this.view, task, Volumes).length === writableMountsOf(this.view, task).length;
    const isNew = !this.view.get('VolumeBackup', ID)?.Location;
    return [isCoveredImplicitly(Spec), Slot === 0, isReader, isNew].map(Number).join('') + ID;
  }

  /** The services with backups whose group of volumes has this one. */
  #usersOf(nodeID: string, name: string, uses = this.groupWith(nodeID, name).uses): Service[] {
    const services = uses.flatMap((use) => this.view.byName('Service', use.ServiceName) ?? []);
    const all = new Set([...services, ...globalUsers(this.view, nodeID, [name])]);
    return [...all].filter(({ Spec }) => backupLabelsOf(this.view, Spec));
  }

  /** One for each unlisted host path and node, in the series of the first replica that has it there. */
  #ofPaths(service: Service): BackupSubject[] {
    const [{ Name: ServiceName, Mode }, Stack] = [service.Spec!, stackOf(service)];
    return backedUpPathsOf(this.view, service.Spec).flatMap((path) => {
      const name = directoryVolumeName(path);
      return [...this.view.volumesNamed(name)].flatMap(({ NodeID, Owner, IsGivenUp }) => {
        const use = this.groupWith(NodeID, name).uses.find((one) => one.ServiceName === ServiceName);
        const isThere = Mode?.Global ? globalVolumes(this.view, service).has(NodeID) : use !== undefined;
        const isShared = hostPathOn(this.view, NodeID, path)?.Kind === 'shared';
        if (!isThere || isShared || IsGivenUp || (Stack !== '' && Owner?.Stack !== Stack)) return [];
        const ID = `${ServiceName}.${use?.Slot ?? NodeID}.${name}.path`;
        return { ID, Stack, ServiceName, Slot: use?.Slot ?? 0, NodeID, Volumes: [name] };
      });
    });
  }

  #ofReplicas(service: Service): BackupSubject[] {
    const [ServiceName, Stack] = [service.Spec?.Name ?? '', stackOf(service)];
    const sources = namedMountsOf(service.Spec?.TaskTemplate).map(({ Source }) => Source);
    const replicas = [...this.view.tasksOfService(service.ID)].filter((task) => isDesiredUp(task) || task.IsSuspended);
    const slots = new Set(replicas.map(({ Slot }) => Slot));
    const subject = (Slot: number, NodeID: string, Volumes: string[]) => {
      return { ID: replicaName({ ServiceName, Slot }), Stack, ServiceName, Slot, NodeID, Volumes };
    };
    const found: BackupSubject[] = [];
    for (const data of this.#dataOf(ServiceName)) {
      const { nodeID, replica } = data;
      const isMounted = sources.includes(data.source) || isImplicitName(data.source);
      if (!isMounted || (slots.size > 0 && !slots.has(replica.slot))) continue;
      const volumes = this.#volumesWith(nodeID, this.#nameOf(data), Stack);
      const isKnown = (one: BackupSubject) =>
        one.Slot === replica.slot || (one.NodeID === nodeID && one.Volumes[0] === volumes[0]);
      if (volumes.length > 0 && !found.some(isKnown)) found.push(subject(replica.slot, nodeID, volumes));
    }
    if (found.length === 0 && backupLabels.command.read(service.Spec?.Labels)) {
      const tasks = [...latestTasksOf(this.view, service).values()].filter(({ Slot }) => slots.has(Slot));
      found.push(...tasks.map(({ Slot, NodeID }) => subject(Slot, NodeID, [dumpName(ServiceName)])));
    }
    return found;
  }

  #ofGlobalService(service: Service): BackupSubject[] {
    const { Name: ServiceName, Labels } = service.Spec!;
    const common = { Stack: stackOf(service), ServiceName, Slot: 0 };
    const dump = backupLabels.command.read(Labels) ? [dumpName(ServiceName)] : [];
    return [...globalVolumes(this.view, service)]
      .map(([NodeID, names]) => ({
        ...common,
        ID: `${ServiceName}.${NodeID}`,
        NodeID,
        Volumes: names.length > 0 ? names : dump,
      }))
      .filter(({ Volumes }) => Volumes.length > 0);
  }

  /** For a run by hand. `labelled`: the subject that a service's labels back up, if there is one; those that mount the volume come first. */
  ofVolume(volume: Volume): { subject: BackupSubject; labelled?: { service: Service; subject: BackupSubject } } {
    const [name, { NodeID }, Stack] = [nameOfVolume(volume), volume, volume.Owner?.Stack ?? ''];
    if (volume.ID === '') return this.#ofDump(volume);
    const mountsIt = (serviceName: string) =>
      this.#dataOf(serviceName).some((data) => data.nodeID === NodeID && this.#nameOf(data) === name);
    const uses = this.groupWith(NodeID, name).uses.toSorted(
      (a, b) => Number(mountsIt(b.ServiceName)) - Number(mountsIt(a.ServiceName)) || a.Slot - b.Slot,
    );
    const [own] = this.#usersOf(NodeID, name, uses)
      .sort((a, b) => Number(isCoveredImplicitly(a.Spec)) - Number(isCoveredImplicitly(b.Spec)))
      .flatMap((service) => this.ofService(service).map((subject) => ({ service, subject })))
      .filter(({ subject }) => subject.NodeID === NodeID && subject.Volumes.includes(name));
    const labelled = own && this.saverOf(own.service, own.subject);
    const { ServiceName = '', Slot = 0 } = labelled?.subject ?? uses.find((use) => mountsIt(use.ServiceName)) ?? {};
    const Volumes = this.#volumesWith(NodeID, name, Stack);
    const ID = `${Slot === 0 ? NodeID : replicaName({ ServiceName, Slot })}.${Volumes[0]}`;
    return { subject: { ID, Stack, ServiceName, Slot, NodeID, Volumes }, ...(labelled && { labelled }) };
  }

  /** For a `dumpVolume`. */
  #ofDump({ NodeID, Owner }: Volume): ReturnType<Subjects['ofVolume']> {
    const { ServiceName, Slot, Stack } = Owner!;
    const service = this.view.byName('Service', ServiceName)!;
    const ID = Slot === 0 ? `${ServiceName}.${NodeID}` : replicaName(Owner!);
    const own = { ID, Stack, ServiceName, Slot, NodeID, Volumes: [dumpName(ServiceName)] };
    const subject = { ...own, ID: `${own.ID}.${own.Volumes[0]}` };
    return { subject, ...(backupLabelsOf(this.view, service.Spec) && { labelled: { service, subject: own } }) };
  }

  /** Where the volumes of a record are now that no labels lead to. */
  followed({ ID, Stack, ServiceName, Slot, Volumes, NodeID }: BackupSubject): BackupSubject {
    const data = this.#dataOf(ServiceName).find(
      (one) => one.replica.slot === Slot && Volumes.includes(this.#nameOf(one)),
    );
    return { ID, Stack, ServiceName, Slot, Volumes, NodeID: data?.nodeID ?? NodeID };
  }

  groupWith(nodeID: string, name: string): MovingGroup {
    const groups = this.#groups.getOrInsertComputed(nodeID, () => groupsOn(this.view, nodeID));
    return (
      groups.find(({ names }) => names.includes(name)) ?? { names: [name], uses: usesOfPath(this.view, nodeID, name) }
    );
  }

  /** The repository of a stack gets no volume of another one. */
  #volumesWith(nodeID: string, name: string, stack: string): string[] {
    const isOwn = (one: string) => stack === '' || (this.view.volumeOn(nodeID, one)?.Owner?.Stack ?? stack) === stack;
    // Named volumes come first: a dump is saved under the first name.
    return this.groupWith(nodeID, name)
      .names.filter(isOwn)
      .sort((a, b) => Number(isImplicitName(a)) - Number(isImplicitName(b)));
  }

  /** By slot. */
  #dataOf(serviceName: string): ReplicaData[] {
    this.#data ??= Map.groupBy(
      [...currentData(this.view).values()]
        .filter(({ nodeID, isLocal, source }) => nodeID !== '' && isLocal && !isUnmanagedDirectory(this.view, source))
        .sort((a, b) => a.replica.slot - b.replica.slot || b.index - a.index),
      ({ replica }) => replica.serviceName,
    );
    return this.#data.get(serviceName) ?? [];
  }

  #nameOf({ source, replica, nodeID }: ReplicaData): string {
    return volumeNamesByNode(this.view, source, replica)(nodeID);
  }
}
