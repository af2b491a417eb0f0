import { volumesController } from '../../../src/manager/controllers/volumes.js';
import { giveUpVolumes } from '../../../src/manager/volumes/give-up.js';
import { releaseDataOfNode } from '../../../src/manager/volumes/rejoined-nodes.js';
import { applyVolumeReport } from '../../../src/manager/volumes/reported-volumes.js';
import { followSavedFiles } from '../../../src/manager/volumes/saved-files.js';
import { namedVolumesOf } from '../../../src/manager/volumes/task-volumes.js';
import { complete } from '../../../src/model/encoding/codec.js';
import { newID } from '../../../src/model/ids.js';
import type {
  MountInit,
  ServiceSpecInit,
  Task,
  TaskState,
  TaskStatusInit,
  VolumeDescription,
} from '../../../src/model/types.js';
import { requestedDriverOf } from '../../../src/model/volume/storage.js';
import { ReconcileHarness } from './reconcile-harness.js';

export const volumeMount = (Source: string, VolumeOptions?: MountInit['VolumeOptions']): MountInit => ({
  Type: 'volume',
  Source,
  Target: `/${Source}`,
  ...(VolumeOptions && { VolumeOptions }),
});

export const mounting = (mounts: MountInit[], spec: ServiceSpecInit = {}): ServiceSpecInit => ({
  ...spec,
  TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { Image: 'db:1', Mounts: mounts } },
});

/** Its workers create the volumes of their tasks as an engine does, and report what they have. */
export class VolumeHarness extends ReconcileHarness {
  readonly #engines = new Map<string, Map<string, VolumeDescription>>();
  readonly #removed = new Map<string, string[]>();

  /** The volumes of a node's engine, by name. */
  engine(nodeID: string): Map<string, VolumeDescription> {
    if (!this.#engines.has(nodeID)) this.#engines.set(nodeID, new Map());
    return this.#engines.get(nodeID)!;
  }

  createVolume(nodeID: string, Name: string, init: Partial<VolumeDescription> = {}): void {
    if (this.engine(nodeID).has(Name)) return;
    this.engine(nodeID).set(Name, complete('VolumeDescription', { Name, Driver: 'local', ...init }));
  }

  /** As `docker volume rm`: the node sees it. */
  removeVolume(nodeID: string, name: string): void {
    this.engine(nodeID).delete(name);
    this.#removed.set(nodeID, [...(this.#removed.get(nodeID) ?? []), name]);
  }

  /** The machine of the node, which is down, joins as another one. */
  rejoin(formerID: string, id: string): void {
    this.#engines.set(id, this.engine(formerID));
    this.addNode(id, { Description: { Hostname: formerID } });
  }

  /** The default of new clusters is `wait`. */
  setOnLoss(value: 'wait' | 'start-empty'): void {
    const cluster = this.store.cluster()!;
    const Labels = { ...cluster.Spec?.Labels, 'shoal.volume.on-loss': value };
    this.commit([{ Action: 'update', Cluster: { ...cluster, Spec: { ...cluster.Spec, Labels } } }]);
  }

  startEmpty(name: string): void {
    this.commit(giveUpVolumes(this.store, this.service(name), this.now));
  }

  override removeNode(id: string): void {
    this.commit(releaseDataOfNode(this.store, id));
    super.removeNode(id);
  }

  override report(task: Task, state: TaskState, more: TaskStatusInit = {}): void {
    if (state !== 'shutdown' && state !== 'rejected') {
      for (const { mount } of namedVolumesOf(this.store, task)) {
        const Labels = mount.VolumeOptions?.Labels ?? {};
        this.createVolume(task.NodeID, mount.Source, { ...requestedDriverOf(mount), Labels });
      }
      this.#reportIfResponsive(task.NodeID);
    }
    super.report(task, state, more);
  }

  override plan(): boolean {
    for (const { ID } of [...this.store.list('Node')]) this.#reportIfResponsive(ID);
    const { transactions } = volumesController.plan(this.store, this.now, this.random);
    for (const transaction of transactions) this.apply(transaction);
    return super.plan() || transactions.length > 0;
  }

  #reportIfResponsive(nodeID: string): void {
    if (!this.unresponsiveNodes.has(nodeID)) this.reportVolumes(nodeID);
  }

  reportVolumes(nodeID: string): void {
    const Volumes = [...this.engine(nodeID).values()];
    const report = { Volumes, Removed: this.#removed.get(nodeID) ?? [], IsIncomplete: false };
    this.#removed.delete(nodeID);
    const { operations: saved, rest } = followSavedFiles(this.store, nodeID, report, new Date(this.now).toISOString());
    if (saved.length > 0) this.commit(saved);
    const nextStep = () => applyVolumeReport(this.store, nodeID, rest, () => newID(this.random));
    for (let operations = nextStep(); operations.length > 0; operations = nextStep()) this.commit(operations);
  }

  nodesOf(name: string): string[] {
    return this.running(name).map(({ NodeID }) => NodeID);
  }

  /** Why tasks of the service have no node. */
  reasonsOf(name: string): string[] {
    return this.desiredUp(name).flatMap(({ NodeID, Status }) => (NodeID === '' ? (Status?.Err ?? '') : []));
  }
}
