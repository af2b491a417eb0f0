import assert from 'node:assert/strict';
import { backupController } from '../../src/features/volume-data/backups/controller.js';
import { groupsOn } from '../../src/features/volume-data/changes/group.js';
import { createVolumeDataController } from '../../src/features/volume-data/controller.js';
import { MountController } from '../../src/features/volume-data/mounts/controller.js';
import { followOrigin } from '../../src/features/volume-data/standby/origins.js';
import { eventsOfCommit } from '../../src/manager/event-store/cluster-events.js';
import { nodeRemoval } from '../../src/manager/membership/removal.js';
import type { ClusterEvent } from '../../src/model/events/cluster-event.js';
import { reason } from '../../src/model/reasons/reasons.js';
import { splitWords } from '../../src/model/shell-words.js';
import type { Problem } from '../../src/model/status/report.js';
import type {
  BackupSnapshotInit,
  Node,
  Task,
  TaskState,
  TaskStatusInit,
  VolumeCopy,
  VolumeDescription,
  VolumeWork,
  VolumeWorkStatusInit,
} from '../../src/model/types.js';
import { isDirectoryName } from '../../src/model/volume/aliases.js';
import { copyVolumeName, keepsItsName, volumeNamesOf } from '../../src/model/volume/copies.js';
import { ApiFixture } from './api-fixture.js';
import { cli } from './cli.js';
import { VolumeHarness } from './manager/volume-harness.js';

const controllers = [
  backupController,
  createVolumeDataController({ raftStatus: () => undefined, monotonic_ms: () => 0 })!,
];

/** The leader's controllers of volumes, and nodes that do their work at once. The content of a volume is a text that says where it came from. */
class WorkingNodes extends VolumeHarness {
  readonly contents = new WeakMap<VolumeDescription, string>();
  readonly #snapshots: BackupSnapshotInit[] = [];
  readonly #copies = new Map<string, string>();

  /** The volumes and directories in which nodes find no files. */
  readonly emptied = new Set<string>();

  /** `NODE:NAME` of the directories that have files. */
  readonly directories = new Set<string>();
  /** Why installations fail. */
  failure = '';

  override report(task: Task, state: TaskState, more: TaskStatusInit = {}): void {
    const volumes = task.VolumesWithData?.Volumes.find(({ Name }) => this.emptied.has(Name))?.Name;
    if (state !== 'running' || volumes === undefined) super.report(task, state, more);
    else if (task.Status?.State !== 'starting')
      super.report(task, 'starting', { Err: 'no data', Reasons: [reason('volume-empty', { volumes })] });
  }

  override plan(): boolean {
    const { store } = this;
    const before = store.index;
    super.plan();
    for (const controller of [new MountController(), ...controllers])
      for (const transaction of controller.plan(store, this.now, this.random).transactions) this.apply(transaction);
    for (const copy of [...store.list('VolumeCopy')]) {
      const operations = copy.Purpose === 'standby' && followOrigin(store, copy, groupsOn(store, copy.SourceNodeID));
      if (operations) this.commit(operations);
    }
    for (const work of [...store.list('VolumeWork')]) {
      const isLastPass = work.Status?.State === 'settled' && work.Passes === 'last';
      if ((work.Status && !isLastPass) || this.unresponsiveNodes.has(work.NodeID)) continue;
      this.commit([{ Action: 'update', VolumeWork: { ...work, Status: { State: 'done', ...this.#do(work) } } }]);
    }
    return store.index > before;
  }

  #do(work: VolumeWork): VolumeWorkStatusInit {
    const { Action, NodeID, CopyID, Backup, Restore, Stack } = work;
    const Volumes = volumeNamesOf(work);
    if (Action === 'snapshots') return { Snapshots: this.#snapshots };
    if (Action === 'backup') {
      const [ID, Time] = [String(this.#snapshots.length + 1).repeat(64), new Date(this.now).toISOString()];
      this.#snapshots.push({
        ID,
        Time,
        Series: Backup!.Series,
        Volumes,
        Stack,
        Size: 1000,
        IsDump: Backup!.Command.length > 0,
      });
      return { Snapshots: this.#snapshots.slice(-1) };
    }
    if (Action === 'send' && work.Passes === 'more') return { State: 'settled' };
    if (Action === 'create')
      for (const name of Volumes)
        if (!isDirectoryName(name) && !this.engine(NodeID).has(name)) this.createVolume(NodeID, name);
    if (Action === 'restore') this.#copies.set(CopyID, `backup ${Restore!.SnapshotID[0]}`);
    if (Action === 'remove') for (const { Name } of work.Volumes.filter(keepsItsName)) this.removeVolume(NodeID, Name);
    if (this.failure && Action === 'install') return { State: 'failed', Err: this.failure };
    if (Action !== 'install' && Action !== 'set-aside') return {};
    for (const name of Volumes) this.emptied.delete(name);
    const HadData =
      Volumes.filter((name) => this.engine(NodeID).delete(name) || this.directories.delete(`${NodeID}:${name}`))
        .length > 0;
    if (Action === 'install')
      for (const name of Volumes.filter(isDirectoryName)) this.directories.add(`${NodeID}:${name}`);
    for (const name of Action === 'install' ? Volumes.filter((one) => !isDirectoryName(one)) : []) {
      this.createVolume(NodeID, name);
      this.contents.set(this.engine(NodeID).get(name)!, this.#copies.get(CopyID) ?? CopyID);
    }
    const keptID = Action === 'install' ? work.FormerCopyID : CopyID;
    if (HadData && keptID) for (const name of Volumes) this.createVolume(NodeID, copyVolumeName(keptID, name));
    return { HadData };
  }
}

/** The CLI and the API of a new cluster with node1 and the secret `key`. */
export class RecoveringCluster extends ApiFixture {
  readonly nodes = new WorkingNodes(1, {}, this.backend.proposer);
  readonly events: ClusterEvent[] = [];

  override async start(): Promise<this> {
    await super.start();
    const { backend, nodes } = this;
    Object.assign(backend, { state: 'active', isManager: true });
    backend.raftMembers.set('manager', { leader: true, reachable: true, address: '' });
    nodes.now = Date.now() - 3_600_000;
    nodes.addNode('node1');
    const removeNode = async (node: Node) =>
      nodes.commit(nodeRemoval(nodes.store, node, new Date(nodes.now).toISOString()));
    Object.assign(backend.manager()!, { removeNode }).watch((commit) => {
      this.events.push(...eventsOfCommit(commit, 0));
      // The API responds only once nodes have listed snapshots, or set a removed volume aside.
      const isAwaited = commit.changes.some(
        ({ before, after }) =>
          !before && ((after as VolumeWork).Action === 'snapshots' || (after as VolumeCopy).Retired),
      );
      if (isAwaited) setImmediate(() => nodes.settleNow());
    });
    await this.call('POST', '/secrets/create', { Name: 'key', Data: 'a2V5' });
    return this;
  }

  settle(): void {
    this.nodes.settleNow();
    this.nodes.now = Math.max(this.nodes.now, Date.now()) + 10_000;
    this.nodes.settleNow();
  }

  /** Runs commands that are joined by `&&`, and returns their output. Throws if one fails. */
  async run(line: string): Promise<string> {
    let output = '';
    for (const command of line.split(' && ')) {
      const { code, out, err } = await this.try(command);
      assert.equal(code, 0, `${command}: ${out}${err}`);
      output += out + err;
    }
    this.settle();
    return output;
  }

  try(command: string) {
    return cli({ host: `unix://${this.socket}` }, splitWords(command).slice(1), { onSleep: () => this.settle() });
  }

  /** Creates the service `db` on the nodes that there are, with the volume `data`. Then adds these nodes. */
  async deploy(flags: string, others = ['node2', 'node3']): Promise<void> {
    await this.run(
      `shoal service create -d --no-resolve-image --name db --mount source=data,target=/data ${flags} db:1`,
    );
    for (const id of this.nodes.nodesOf('db')) this.nodes.contents.set(this.nodes.engine(id).get('data')!, 'current');
    for (const id of others) this.nodes.addNode(id);
  }

  addStandby(NodeID: string, StateAt = new Date(this.nodes.now).toISOString()): void {
    const fields = { Volumes: [{ Name: 'data', Driver: 'local' }], StateAt };
    const VolumeCopy = {
      ID: 'standby',
      Purpose: 'standby' as const,
      NodeID,
      SourceNodeID: 'node1',
      Size: 1000,
      ...fields,
    };
    this.nodes.commit([{ Action: 'create', VolumeCopy }]);
    this.nodes.createVolume(NodeID, copyVolumeName('standby', 'data'));
    this.settle();
  }

  crash(id = 'node1'): void {
    this.nodes.setNodeState(id, 'down');
    this.settle();
  }

  /** The node crashes, and its owner confirms that it is off. */
  powerOff(id = 'node1'): void {
    this.crash(id);
    this.nodes.confirmOff(id);
  }

  /** The machine joins again with an empty disk, as the node `new`. */
  reinstall(Hostname = 'node1'): void {
    this.crash(Hostname);
    this.nodes.addNode('new', { Description: { Hostname } });
    this.settle();
  }

  async prune(name = 'data'): Promise<void> {
    await this.run('shoal service scale -d db=0');
    this.nodes.removeVolume('node1', name);
    this.settle();
    await this.run('shoal service scale -d db=1');
  }

  /** What the running tasks of `db` find in the volume, by slot. */
  served(name = 'data'): string[] {
    return this.nodes.nodesOf('db').map((id) => {
      const volume = this.nodes.engine(id).get(name);
      return volume ? (this.nodes.contents.get(volume) ?? 'empty') : 'gone';
    });
  }

  /** The commands of Shoal that `shoal status` prints. */
  async advice(): Promise<string[]> {
    return (await this.try('shoal status')).out.match(/(?<=^ {2}\$ )shoal .*/gm) ?? [];
  }

  async problems(code: string): Promise<Problem[]> {
    return (await this.call('GET', '/shoal/status')).body.Problems.filter(({ Code }: Problem) => Code === code);
  }
}
