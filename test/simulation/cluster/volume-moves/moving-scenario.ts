import assert from 'node:assert/strict';
import { planDrain, planMove } from '../../../../src/features/volume-data/changes/plan-move.js';
import { updateIfUnchanged } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { complete } from '../../../../src/model/encoding/codec.js';
import { newID } from '../../../../src/model/ids.js';
import { withStoredDefaults } from '../../../../src/model/service/spec-defaults.js';
import type { OperationInit, ServiceSpecInit, VolumeChange } from '../../../../src/model/types.js';
import type { Commit, View } from '../../../../src/store/view.js';
import type { Host } from '../hosts/host.js';
import type { Content } from '../hosts/volume-disk.js';
import { DataScenario } from './data-scenario.js';
import { Databases } from './databases.js';

export const phases = ['waiting', 'filling', 'preparing', 'stopping', 'finishing', 'installing', 'done'] as const;
export type Phase = (typeof phases)[number];

export interface Move {
  id: string;
  source: Host;
  target: Host;
  volumes: readonly string[];
}

/** What the scenarios with moves of volumes do and check alike. */
export abstract class MovingScenario extends DataScenario {
  protected readonly databases = new Databases(this.cluster);
  protected readonly counts = { done: 0, failed: 0 };
  /** The latest state of each change: the store does not keep them for ever. */
  private readonly changes = new Map<string, VolumeChange>();
  /** What the source had when a change was done, by its id. */
  private readonly leftBehind = new Map<string, Map<string, Content | undefined>>();

  /** Each leaves the repair to `recover`. */
  protected readonly faults: Record<string, (move: Move) => unknown> = {
    ...this.faultsOf('source', ({ source }) => source),
    ...this.faultsOf('target', ({ target }) => target),
    ...this.faultsOf('leader', () => this.cluster.leader!),
    cancel: ({ id }) =>
      this.propose(() => [
        updateIfUnchanged('VolumeChange', { ...this.view.get('VolumeChange', id)!, IsCancelled: true }),
      ]),
    'full target': ({ target }) => (target.volumes.isFull = true),
  };

  private faultsOf(whom: string, hostOf: (move: Move) => Host): Record<string, (move: Move) => void> {
    return {
      [`dead daemon of the ${whom}`]: (move) => hostOf(move).kill(),
      [`power cut of the ${whom}`]: (move) => hostOf(move).powerOff(),
      [`cut of the ${whom}`]: (move) => this.isolate(hostOf(move)),
    };
  }

  protected async found(): Promise<void> {
    this.cluster.onCommit = (commit, view) => this.committed(commit, view);
    await this.cluster.found();
  }

  private committed({ changes }: Commit, view: View): void {
    for (const { kind, id, after } of changes) {
      if (kind !== 'VolumeChange' || after === undefined) continue;
      const [was, is] = [this.changes.get(id), after as VolumeChange];
      this.changes.set(id, is);
      if (is.Phase === was?.Phase) continue;
      this.tell(`the move is ${is.Phase} ${is.Error}`);
      assert.ok(was?.Phase !== 'done' && was?.Phase !== 'failed', `a move is ${is.Phase} after it was ${was?.Phase}`);
      if (is.Phase === 'failed') assert.notEqual(is.Error, '', 'a move has failed without a reason');
      if (is.Phase !== 'done') continue;
      for (const { ID, ServiceName, Slot, Volume, NodeID } of view.list('VolumeLocation')) {
        const use = is.Uses.find((one) => one.ServiceName === ServiceName && one.Slot === Slot);
        if (use?.Sources.includes(Volume))
          assert.equal(NodeID, is.ToNodeID, `${ID} has moved, but is recorded on ${NodeID}`);
      }
      const { volumes } = this.hostOf(is.FromNodeID);
      this.leftBehind.set(id, new Map(is.Volumes.map(({ Name }) => [Name, volumes.read(Name)])));
    }
  }

  protected holdersOf(volume: string): Host[] {
    return this.cluster.hosts.filter(({ volumes }) => this.databases.isCurrent(volumes.read(volume)));
  }

  protected create(...specs: ServiceSpecInit[]): Promise<void> {
    const services = specs.map((spec) => ({
      ID: newID(this.world.random),
      Spec: withStoredDefaults(complete('ServiceSpec', spec)),
    }));
    return this.propose(() => services.map((Service) => ({ Action: 'create', Service })));
  }

  protected move(name: string, target: Host): Promise<Move> {
    return this.begin(() => {
      const { view } = this;
      const volume = view.volumeOn(this.holdersOf(name)[0]!.nodeID, name)!;
      return [planMove(view, { volume, to: view.get('Node', target.nodeID), rate: 0 }, this.now(), this.world.random)];
    });
  }

  protected drain({ nodeID }: Host): Promise<Move> {
    const node = () => this.view.get('Node', nodeID)!;
    return this.begin(
      () => {
        const { moves, refused } = planDrain(this.view, node(), 0, this.now(), this.world.random);
        assert.deepEqual(refused, [], this.story);
        return moves;
      },
      () => [updateIfUnchanged('Node', { ...node(), Spec: { ...node().Spec!, Availability: 'drain' } })],
    );
  }

  private async begin(plan: () => VolumeChange[], others: () => OperationInit[] = () => []): Promise<Move> {
    let planned: VolumeChange[] = [];
    await this.propose(() => {
      planned = plan();
      return [...planned.map((VolumeChange) => ({ Action: 'create', VolumeChange })), ...others()];
    });
    const { ID: id, FromNodeID, ToNodeID, Volumes } = this.oneOf(planned) ?? assert.fail('there is nothing to move');
    const [source, target] = [this.hostOf(FromNodeID), this.hostOf(ToNodeID)];
    this.tell(`a move from ${source.name} to ${target.name}, led by ${this.cluster.leader?.name}`);
    return { id, source, target, volumes: Volumes.map(({ Name }) => Name) };
  }

  /** Returns as the move enters the phase, or a moment later. */
  protected async reach({ id }: Move, phase: Phase): Promise<void> {
    const at = () => phases.indexOf(this.changes.get(id)?.Phase as Phase);
    const hasFailed = () => this.changes.get(id)?.Phase === 'failed';
    await this.pass(60_000, () => at() >= phases.indexOf(phase) || hasFailed());
    const { Phase, Error: why, Awaits } = this.changes.get(id)!;
    assert.ok(at() >= phases.indexOf(phase), `${this.story}: without a fault the move is ${Phase}: ${why}${Awaits}`);
    const entered = at();
    if (!this.world.oneIn(3)) await this.pass(this.world.between(0, 150), () => at() > entered);
  }

  protected async recover(): Promise<void> {
    this.tell('all is repaired');
    this.cluster.heal();
    for (const host of this.cluster.hosts) {
      host.volumes.isFull = false;
      if (host.process === undefined) host.powerOn();
    }
    await this.settle();
  }

  /** Of a move that has ended, once the cluster has settled. Returns whether it is done. */
  protected checkEnd({ id, source, target, volumes }: Move): boolean {
    const isDone = this.changes.get(id)!.Phase === 'done';
    this.counts[isDone ? 'done' : 'failed']++;
    const [home, other] = isDone ? [target, source] : [source, target];
    for (const name of volumes) {
      const what = `after ${this.story} the move is ${this.changes.get(id)!.Phase}, but`;
      assert.ok(this.holdersOf(name).includes(home), `${what} ${home.name} lacks the data of ${name}`);
      assert.equal(other.volumes.read(name), undefined, `${what} ${other.name} has data under the name ${name}`);
      if (!isDone) continue;
      const old = this.leftBehind.get(id)!.get(name);
      const isKept = [...this.view.list('VolumeCopy')].some(
        ({ ID, Purpose, NodeID }) =>
          Purpose === 'moved' && NodeID === source.nodeID && source.volumes.copies.get(ID)?.contents.get(name) === old,
      );
      assert.ok(old !== undefined && isKept, `${what} ${source.name} has no whole copy of ${name}`);
    }
    return isDone;
  }
}
