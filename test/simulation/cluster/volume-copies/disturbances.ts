import type { World } from '../../world.js';
import type { Host } from '../hosts/host.js';
import type { Moment } from '../hosts/volume-disk.js';
import { replicas, setups } from '../volume-moves/setups.js';
import { CopyingScenario } from './copying-scenario.js';

const setupsPerSeed = 2;
const roundsPerSetup = 3;
const moments: readonly Moment[] = ['reading', 'frozen', 'thawed', 'committed'];
const phasesOfPromotion = ['waiting', 'stopping', 'installing', 'done'] as const;
const usedSetups = Object.keys(setups).filter((name) => !['no restarts', 'no replicas', 'a job'].includes(name));

/** Services with standby copies meet faults and their owner's changes, during a round of copying and during a promotion. */
class DisturbancesScenario extends CopyingScenario {
  private readonly operations: Record<string, () => Promise<unknown>> = {
    'an update': () => this.update(this.oneOf(this.specs).Name!),
    'a rollback': async () => {
      await this.update(this.db);
      await this.pass(this.world.between(0, 1_000));
      await this.request(this.db, {}, '&rollback=previous');
    },
    'down and up': async () => {
      const { Mode } = this.stored(this.db).Spec!;
      await this.request(this.db, replicas(0));
      await this.linger();
      await this.request(this.db, { Mode });
    },
    'removal and creation': async () => {
      await this.removeServices();
      await this.linger();
      await this.deployAgain();
    },
    'a move': () => this.refusable(`/shoal/volumes/${this.volume}/move?node=${this.home.nodeID}`, {}),
    'a move to the standby': () =>
      this.refusable(`/shoal/volumes/${this.volume}/move?node=${this.home.nodeID}`, { Node: this.standby.nodeID }),
    'a drain of the source': () => this.refusable(`/shoal/nodes/${this.home.nodeID}/drain`, {}),
    'a drain of the standby': () => this.refusable(`/shoal/nodes/${this.standby.nodeID}/drain`, {}),
    'a plain drain of the source': () => this.setAvailability([this.home], 'drain'),
    'a crash of the program': async () => {
      for (const { id } of this.home.volumes.usersOf([this.volume])) this.home.engine.exit(id, 1);
    },
    'a discarded standby': async () => {
      for (const { ID } of this.standbysOf(this.home).slice(0, 1)) await this.discard(ID);
    },
    'clocks that are set': async () => this.setClocks(),
  };

  run(seed: number) {
    return this.play(async () => {
      for (let count = 0; count < setupsPerSeed; count++) {
        const setup = usedSetups[(seed * setupsPerSeed + count) % usedSetups.length]!;
        const protection = { copies: this.oneOf([1, 1, 2]), isAutomatic: this.world.oneIn(2) };
        await this.deploy(setup, setups[setup]!(`db${count}`, `data${count}`), protection);
        if (this.world.oneIn(2)) await this.disturb(this.oneOf(['opened', ...moments]));
        await this.recover();
        for (let round = 0; round < roundsPerSetup; round++) await this.round();
        await this.clear();
      }
    });
  }

  private get db(): string {
    return this.specs[0]!.Name!;
  }

  /** The host that has a copy, or is getting one. */
  private get standby(): Host {
    const others = this.others(this.home);
    return others.find(({ volumes }) => volumes.incoming.size > 0) ?? this.oneOf(others);
  }

  private async round(): Promise<void> {
    const kind = this.oneOf(['disturbance', 'loss', 'loss', 'switch']);
    if (kind === 'disturbance') await this.disturb(this.oneOf(moments));
    else if (kind === 'loss') await this.loseSource();
    else await this.promoteAny();
    await this.recover();
  }

  private async disturb(moment: Moment): Promise<void> {
    await this.reachMoment(this.home, moment);
    this.happens(`the moment ${moment}`);
    await this.anything();
    if (this.world.oneIn(3)) await this.anything();
    await this.linger();
  }

  /** The source fails for long. The leader promotes a copy if the label says so, and otherwise the owner does. */
  private async loseSource(): Promise<void> {
    const { home, rules } = this;
    await this.reachMoment(home, this.oneOf(moments));
    const known = rules.changes.size;
    await this.fault('source', home);
    if (this.world.oneIn(3)) {
      await this.pass(this.world.between(0, 15_000));
      await this.anything();
    }
    const isBegun = () => rules.changes.size > known;
    await this.pass(this.protection.isAutomatic ? 45_000 : this.world.between(5_000, 25_000), isBegun);
    const [copy] = this.standbysOf(home);
    if (!isBegun() && copy !== undefined && (await this.awaitLeader())) await this.promoteUnlessRefused(copy.ID);
    if (isBegun()) await this.disturbPromotion([...rules.changes.keys()].at(-1)!, home);
  }

  /** While all is well, the owner goes on from a standby, or returns to outdated data. */
  private async promoteAny(): Promise<void> {
    const copies = [...this.view.list('VolumeCopy')].filter(({ Volumes }) =>
      Volumes.some(({ Name }) => Name === this.volume),
    );
    const { home } = this;
    await this.reachMoment(home, this.oneOf(moments));
    const id = await this.promoteUnlessRefused(this.oneOf(copies).ID);
    if (id !== undefined) await this.disturbPromotion(id, home);
  }

  private async promoteUnlessRefused(copyID: string): Promise<string | undefined> {
    const copy = this.view.get('VolumeCopy', copyID);
    if (copy === undefined) return undefined;
    this.happens(`the owner promotes the ${copy.Purpose} copy on ${copy.NodeID}`);
    return this.promote(copy).catch((error) => this.refused(error));
  }

  private async disturbPromotion(id: string, source: Host): Promise<void> {
    const phase = this.oneOf(phasesOfPromotion);
    await this.reachPhase(id, phase);
    this.happens(`the phase ${phase}`);
    const what = this.oneOf(['nothing', 'return', 'cancel', 'target', 'target', 'anything', 'anything']);
    if (what === 'return') return;
    if (what === 'anything') await this.anything();
    if (what === 'target') await this.fault('target', this.hostOf(this.rules.changes.get(id)!.ToNodeID));
    if (what === 'cancel' && (await this.awaitLeader())) await this.cancel(id);
    await this.pass(this.world.between(1_000, 25_000));
    if (source.process === undefined || !this.world.oneIn(3)) return;
    this.happens('the former source restarts');
    source.powerOff();
  }

  private async anything(): Promise<void> {
    const { cluster, world } = this;
    if (world.oneIn(2)) {
      const hosts = { source: this.home, standby: this.standby, leader: cluster.leader ?? this.home };
      return this.fault(...this.oneOf(Object.entries(hosts)));
    }
    const [name, operation] = this.oneOf(Object.entries(this.operations));
    if (!this.isLed() && !(await this.awaitLeader())) return;
    this.happens(name);
    await operation();
  }
}

export function simulateVolumeCopies(world: World, seed: number) {
  return new DisturbancesScenario(world, { rebalances: true }).run(seed);
}
