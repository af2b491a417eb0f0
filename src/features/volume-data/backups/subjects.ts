import { currentData, type ReplicaData } from '../../../manager/volumes/replica-data.js';
import { namedMountsOf, volumeNamesByNode } from '../../../manager/volumes/task-volumes.js';
import { complete } from '../../../model/encoding/codec.js';
import { stackOf } from '../../../model/service/stack-label.js';
import { isDesiredUp } from '../../../model/task/task-states.js';
import type { Service, Volume, VolumeBackup } from '../../../model/types.js';
import { dumpName, isImplicitName } from '../../../model/volume/aliases.js';
import { nameOfVolume } from '../../../model/volume/storage.js';
import type { View } from '../../../store/view.js';
import { groupsOn, type MovingGroup, replicaName } from '../changes/group.js';
import { isUnmanagedDirectory } from '../mounts/aliased-volumes.js';
import { latestTasksOf } from '../mounts/writable-mounts.js';
import { globalUsers, globalVolumes } from './global-services.js';
import { backupLabels } from './labels.js';
import { backupLabelsOf, isCoveredImplicitly } from './settings.js';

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
    const [ServiceName, Stack] = [service.Spec?.Name ?? '', stackOf(service)];
    if (service.Spec?.Mode?.Global) return this.#ofGlobalService(service);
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
    return found.length > 0 || isCoveredImplicitly(service.Spec) ? found : [subject(1, '', [])];
  }

  #ofGlobalService(service: Service): BackupSubject[] {
    const { Name: ServiceName, Labels } = service.Spec!;
    const common = { Stack: stackOf(service), ServiceName, Slot: 0 };
    const dump = backupLabels.command.read(Labels) ? [dumpName(ServiceName)] : [];
    const found = [...globalVolumes(this.view, service)]
      .map(([NodeID, names]) => ({
        ...common,
        ID: `${ServiceName}.${NodeID}`,
        NodeID,
        Volumes: names.length > 0 ? names : dump,
      }))
      .filter(({ Volumes }) => Volumes.length > 0);
    return found.length > 0 || isCoveredImplicitly(service.Spec)
      ? found
      : [{ ...common, ID: replicaName(common), NodeID: '', Volumes: [] }];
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
    const services = uses.flatMap((use) => this.view.byName('Service', use.ServiceName) ?? []);
    const [labelled] = [...services, ...globalUsers(this.view, NodeID, [name])]
      .filter(({ Spec }) => backupLabelsOf(this.view, Spec))
      .sort((a, b) => Number(isCoveredImplicitly(a.Spec)) - Number(isCoveredImplicitly(b.Spec)))
      .flatMap((service) => this.ofService(service).map((subject) => ({ service, subject })))
      .filter(({ subject }) => subject.NodeID === NodeID && subject.Volumes.includes(name));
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
    return groups.find(({ names }) => names.includes(name)) ?? { names: [name], uses: [] };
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
