import assert from 'node:assert/strict';
import { createStandbyController } from '../../src/features/volume-data/standby/controller.js';
import { standbyStatus } from '../../src/features/volume-data/standby/status.js';
import type { Controller } from '../../src/manager/controllers/controller.js';
import type { Judgement } from '../../src/manager/status/judgement.js';
import { buildLabels } from '../../src/model/feature-level.js';
import { seededRandom } from '../../src/model/random.js';
import type { NodeState, OperationInit, VolumeCopy, VolumeWork, VolumeWorkStatusInit } from '../../src/model/types.js';
import { copyLabel, copyVolumeName } from '../../src/model/volume/copies.js';
import type { ObjectKind } from '../../src/store/kinds.js';
import { LocalProposer } from './local-proposer.js';
import { newClusterFields } from './new-cluster.js';

type Labels = Record<string, string>;

/** The controller of standby copies over a store, called only when it asks for that. The test acts for the nodes. */
export class StandbyCluster {
  now = Date.parse('2027-01-01T00:00:00Z');
  /** The entries that the controller has written, and its plans. */
  entries = 0;
  plans = 0;
  readonly #local = new LocalProposer();
  readonly store = this.#local.store;
  readonly #random = seededRandom(1);
  #controller!: Controller;
  #wakeAt: number | undefined;

  constructor(nodeIDs = ['a', 'b', 'c']) {
    this.elect();
    this.store.watch(({ changes }) => {
      for (const change of changes) if (this.#controller.concerns(change, this.store)) this.#wakeAt = this.now;
    });
    this.create({ Cluster: { ID: 'cluster', ...newClusterFields() } });
    for (const id of nodeIDs) this.addNode(id);
  }

  /** Another manager leads. */
  elect(): void {
    this.#controller = createStandbyController({ raftStatus: () => undefined, monotonic_ms: () => this.now })!;
    this.#wakeAt = this.now;
  }

  commit(...Operations: OperationInit[]): void {
    this.#apply(Operations);
    this.wait(0);
  }

  create(...objects: OperationInit[]): void {
    this.commit(...objects.map((object) => ({ Action: 'create', ...object })));
  }

  updateOf(kind: ObjectKind, ID: string, fields: object): OperationInit {
    const object = this.store.get(kind, ID)!;
    return { Action: 'update', ID, ExpectedVersion: object.Version?.Index ?? 0, [kind]: { ...object, ...fields } };
  }

  update(kind: ObjectKind, ID: string, fields: object): void {
    this.commit(this.updateOf(kind, ID, fields));
  }

  remove(Kind: ObjectKind, ID: string): void {
    this.commit({ Action: 'remove', Kind, ID });
  }

  wait(time_ms: number): void {
    const end = this.now + time_ms;
    for (let count = 0; this.#wakeAt !== undefined && this.#wakeAt <= end; count++) {
      assert.ok(count < 1_000, 'the controller does not come to rest');
      this.now = Math.max(this.now, this.#wakeAt);
      const { transactions, wakeAt } = this.#controller.plan(this.store, this.now, this.#random);
      this.plans++;
      this.#wakeAt = wakeAt;
      this.entries += transactions.length;
      for (const { Operations = [] } of transactions) this.#apply(Operations as OperationInit[]);
    }
    this.now = end;
  }

  addNode(ID: string, labels = buildLabels()): void {
    const Description = { Hostname: ID, Platform: { OS: 'linux' }, Engine: { Labels: labels } };
    this.create({ Node: { ID, Spec: { Availability: 'active' }, Description, Status: { State: 'ready' } } });
  }

  setState(ID: string, State: NodeState): void {
    this.commit({ Action: 'observe', Node: { ID, Status: { State } } });
  }

  /** With a task that runs on the node a, and its volume, whose id is `VOLUME@a`. */
  addService(Name: string, Labels: Labels, volume = `${Name}-data`, more = {}): void {
    const Mounts = [{ Type: 'volume', Source: volume, Target: '/data' }];
    const TaskTemplate = { ContainerSpec: { Image: 'db', Mounts }, ...more };
    const Status = { State: 'running' as const, RunningAt: new Date(this.now).toISOString() };
    const task = { ID: `${Name}.1`, ServiceID: Name, ServiceName: Name, Slot: 1, NodeID: 'a', Spec: TaskTemplate };
    this.create(
      { Service: { ID: Name, Spec: { Name, Labels, TaskTemplate, Mode: { Replicated: { Replicas: 1 } } } } },
      { Task: { ...task, DesiredState: 'running', Status } },
      ...(this.store.volumeOn('a', volume) ? [] : [volumeOn('a', volume)]),
    );
  }

  setLabels(name: string, Labels: Labels): void {
    this.update('Service', name, { Spec: { ...this.store.get('Service', name)!.Spec, Labels } });
  }

  get copies(): VolumeCopy[] {
    return [...this.store.list('VolumeCopy')].filter(({ IsDiscarded }) => !IsDiscarded);
  }

  /** Such as `standby on b`, or `incomplete standby on b`. */
  get shown(): string[] {
    return this.copies.map(({ Purpose, NodeID, StateAt }) => `${StateAt ? '' : 'incomplete '}${Purpose} on ${NodeID}`);
  }

  /** Those that nodes are to do. */
  get works(): VolumeWork[] {
    return [...this.store.list('VolumeWork')].filter(({ Status }) => Status?.State !== 'failed');
  }

  /** As its nodes do at the end of the round that is ordered. */
  endRound(work: VolumeWork, status: VolumeWorkStatusInit = {}): void {
    const { ID, CopyID, PeerNodeID, Volumes, Round } = this.store.get('VolumeWork', work.ID)!;
    const parts = [undefined, ...Volumes.map(({ Name }) => Name)].map((name) => copyVolumeName(CopyID, name));
    if (!this.store.volumeOn(PeerNodeID, parts[0]!))
      this.create(...parts.map((name) => volumeOn(PeerNodeID, name, { [copyLabel]: CopyID })));
    this.update('VolumeWork', ID, { Status: { State: 'settled', Round, TotalBytes: 1_000, ...status } });
  }

  endRounds(status: VolumeWorkStatusInit = {}): void {
    for (const work of this.works) if (work.RoundEndedAt === '') this.endRound(work, status);
  }

  fail(work: VolumeWork, Err = 'the connection broke'): void {
    this.update('VolumeWork', work.ID, { Status: { State: 'failed', Err } });
  }

  get problems(): string[] {
    return standbyStatus.problems!(this.store, this.now).map(({ Message, Details }) => `${Message}: ${Details}`);
  }

  /** Copies, age and pause. */
  gaugesOf(name: string): unknown[] {
    const of = { view: this.store, service: this.store.get('Service', name)!, now_ms: this.now };
    return Object.values(standbyStatus.gauges!).map(({ read }) => read(of.service, {} as Judgement, of));
  }

  #apply(Operations: OperationInit[]): void {
    this.#local.commit({ Operations, Time: new Date(this.now).toISOString() });
  }
}

export function volumeOn(NodeID: string, Name: string, Labels: Labels = {}, ID = `${Name}@${NodeID}`): OperationInit {
  return { Volume: { ID, NodeID, Description: { Name, Driver: 'local', Labels } } };
}
