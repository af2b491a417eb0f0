import { serviceDefinition } from '../../model/encoding/rpc.js';
import type { Explanation } from '../../model/reasons/reasons.js';
import { runtimeOf } from '../../model/runtime.js';
import type { Task, ToNode, VolumeWork, VolumeWorkReport } from '../../model/types.js';
import { volumeNamesOf } from '../../model/volume/copies.js';
import type { NodeContext, NodeFeature, StartNodeFeature } from '../../worker/tasks/node-feature.js';
import { ContainerArchives } from './container-files/container-archives.js';
import { FileSaver } from './container-files/file-saver.js';
import { hasItsData } from './lost/empty-start-guard.js';
import { CopyVolumes } from './machine/copy-volumes.js';
import { NodeVolumeMachine } from './machine/node-volume-machine.js';
import type { VolumeMachine } from './machine/volume-machine.js';
import { fillNamedVolumes } from './mounts/fill-named-volumes.js';
import { ProtectionContainer } from './protection/protection-container.js';
import { VolumeProtection } from './protection/volume-protection.js';
import { RunningWork } from './work/running-work.js';

/** They pause the containers that mount their volumes. */
const copyingActions = ['keep', 'backup'];
/** None of them changes a volume under its own name. */
const longActions = [...copyingActions, 'send', 'restore'];

export const startVolumeWorker: StartNodeFeature = (node) => {
  const { nodeID, host } = node;
  if (host?.engineAccess === undefined) return undefined;
  const container = new ProtectionContainer(host.engineAccess, nodeID, node.random);
  const protection = new VolumeProtection(node, container);
  const copies = new CopyVolumes(host.engineAccess, protection);
  const archives = new ContainerArchives(host.engineAccess, node.engine.volumes, copies, container, host.diskReserve);
  const files = new FileSaver(node, archives, protection);
  const machine = new NodeVolumeMachine({
    protection,
    files,
    nodeID,
    engine: host.engineAccess,
    diskReserve: host.diskReserve,
    dialer: host.dialer,
    identityOf: host.clusterPort.identityOf,
    pauseRecords: host.tmpfsDirectory && `${host.tmpfsDirectory}.paused.`,
    ...runtimeOf(host, 'volumes'),
  });
  host.clusterPort.addService(serviceDefinition('VolumeTransfer'), machine.handlers());
  return new VolumeWorker(node, machine, protection, files);
};

/** Does the work with volumes that managers order from this node. */
export class VolumeWorker implements NodeFeature {
  readonly #ordered = new Map<string, RunningWork>();
  /** Also what was withdrawn, and has not ended yet. */
  readonly #running = new Set<RunningWork>();
  readonly #tasks = new Map<string, Task>();
  #isStopped = false;

  constructor(
    private readonly node: NodeContext,
    private readonly machine: VolumeMachine,
    private readonly protection?: VolumeProtection,
    private readonly files?: FileSaver,
  ) {}

  add(task: Task): void {
    this.#tasks.set(task.ID, task);
  }

  remove(taskID: string): void {
    this.#tasks.delete(taskID);
  }

  admitsCreation(task: Task, signal: AbortSignal, onWait: (why: Explanation) => void): Promise<boolean> {
    return hasItsData(this.node, this.machine, task, signal, onWait);
  }

  admits(task: Task, signal: AbortSignal, onWait: (why: Explanation) => void): Promise<boolean> {
    return fillNamedVolumes(this.node, this.machine, task, signal, onWait);
  }

  /** The engine removes anonymous volumes with their container, so those that are kept must be protected by then. */
  beforeRemoval(): Promise<void> | undefined {
    return this.protection?.whenIdle();
  }

  saveFiles(containerID: string, task: Task | undefined): Promise<void> | undefined {
    return this.files?.save(containerID, task);
  }

  receive({ VolumeOrders, ProtectedVolumes }: ToNode): void {
    if (ProtectedVolumes) this.protection?.follow(ProtectedVolumes);
    if (!VolumeOrders || this.#isStopped) return;
    const { Orders, Repositories } = VolumeOrders;
    const { nodeID, engine, clock } = this.node;
    const send = (VolumeWorkReport: VolumeWorkReport) => this.node.send({ VolumeWorkReport });
    const works = Orders.flatMap(({ Work }) => Work ?? []);
    this.machine.setAliases?.(
      works.filter(({ NodeID }) => NodeID === nodeID).flatMap(({ Volumes }) => Volumes),
      Repositories,
    );
    this.machine.accept(
      works
        .filter(({ PeerNodeID }) => PeerNodeID === nodeID)
        .map((work) => ({
          workID: work.ID,
          copyID: work.CopyID,
          volumes: volumeNamesOf(work),
          fromNodeID: work.NodeID,
          baseCopyID: work.BaseCopyID,
          isMove: work.Action === 'send',
        })),
    );
    // Work that has failed is ordered again under its id.
    const keyOf = ({ ID, CreatedAt }: VolumeWork) => `${ID} ${CreatedAt}`;
    const keys = new Set(works.map(keyOf));
    for (const [key, running] of this.#ordered) {
      if (keys.has(key)) continue;
      running.withdraw();
      this.#ordered.delete(key);
    }
    for (const order of Orders) {
      if (order.Work?.NodeID !== nodeID) continue;
      const known = this.#ordered.get(keyOf(order.Work));
      known?.follow(order);
      if (known !== undefined) continue;
      const { Work } = order;
      const isCopiedByOthers = () =>
        this.#sharingVolumes(Work).some(({ work }) => work.ID !== Work.ID && copyingActions.includes(work.Action));
      const surroundings = {
        machine: this.machine,
        files: this.files?.engine,
        send,
        clock,
        isCopiedByOthers,
        secretsOf: (taskID: string) => (this.#tasks.has(taskID) ? this.node.secretsOf(this.#tasks.get(taskID)!) : []),
        volumes: engine.volumes,
        host: this.node.host,
        images: this.node.images,
      };
      const running = new RunningWork(order, surroundings, this.#earlierWork(order.Work));
      this.#ordered.set(keyOf(order.Work), running);
      this.#running.add(running);
      void running.ended.then(() => this.#running.delete(running));
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.protection?.stop();
    this.files?.engine.stop();
    for (const running of this.#ordered.values()) running.withdraw();
  }

  async close(): Promise<void> {
    await Promise.all([this.machine.close(), this.protection?.whenIdle()]);
  }

  /** An installation that was withdrawn must have ended before its volumes are set aside, or its copy is removed. Long work that goes on is not waited for. */
  #earlierWork(work: VolumeWork): Promise<unknown> {
    const ordered = new Set(this.#ordered.values());
    const earlier = this.#sharingVolumes(work).filter(
      (other) => !(longActions.includes(other.work.Action) && ordered.has(other)),
    );
    return Promise.all(earlier.map(({ ended }) => ended));
  }

  #sharingVolumes(work: VolumeWork): RunningWork[] {
    // For a list of snapshots, names are only a filter.
    const usedBy = (one: VolumeWork) => (one.Action === 'snapshots' ? [] : volumeNamesOf(one));
    return [...this.#running].filter((other) => usedBy(other.work).some((name) => usedBy(work).includes(name)));
  }
}
