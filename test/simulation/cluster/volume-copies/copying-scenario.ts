import assert from 'node:assert/strict';
import { planPromotion } from '../../../../src/features/volume-data/changes/plan-replacement.js';
import { backoffAfter_ms } from '../../../../src/features/volume-data/standby/rounds.js';
import { hasFailed } from '../../../../src/features/volume-data/standby/standby-objects.js';
import { retryOnConflict } from '../../../../src/manager/replicated-store/optimistic-updates.js';
import { isUnderWay } from '../../../../src/manager/volumes/changes.js';
import type { ServiceSpecInit, VolumeChange, VolumeCopy } from '../../../../src/model/types.js';
import { volumeNamesOf } from '../../../../src/model/volume/copies.js';
import type { Commit } from '../../../../src/store/view.js';
import type { Host } from '../hosts/host.js';
import type { Moment } from '../hosts/volume-disk.js';
import { phases } from '../volume-moves/moving-scenario.js';
import { CopyRules, isGoodStandby } from './copy-rules.js';
import { FaultyScenario } from './faulty-scenario.js';
import { firstMissing, Histories } from './histories.js';

export const interval_ms = 8_000;
export const maxLoss_ms = 90_000;

export interface Protection {
  copies: number;
  isAutomatic: boolean;
}

/** What the scenarios with standby copies and backups do and check alike. One set of services exists at a time. */
export abstract class CopyingScenario extends FaultyScenario {
  protected readonly histories = new Histories(this.cluster);
  protected readonly rules = new CopyRules(this.cluster, this.histories, (nodeID) => this.hostOf(nodeID));
  protected specs: ServiceSpecInit[] = [];
  protected protection: Protection = { copies: 0, isAutomatic: false };
  /** The volume that is watched. */
  protected volume = '';
  private readonly formerNodes = new Map<string, Host>();

  protected async found(settings = {}): Promise<void> {
    this.cluster.onCommit = (commit, view) => {
      for (const { kind, id, after } of commit.changes) {
        const change = after as VolumeChange | undefined;
        if (kind === 'VolumeChange' && change && change.Phase !== this.rules.changes.get(id)?.Phase)
          this.tell(`a ${change.Kind} to ${change.ToNodeID} is ${change.Phase} ${change.Error}`);
      }
      if (process.env.SIMULATION_LOG !== undefined) this.log(commit);
      this.rules.committed(commit, view);
    };
    for (const { watchdog } of this.cluster.hosts) watchdog.lateness_ms = this.world.between(0, 2_500);
    await this.cluster.found({ 'shoal.local-restarts': 'on', ...settings });
  }

  private log({ changes }: Commit): void {
    for (const { kind, id, after } of changes) {
      if (!['VolumeCopy', 'VolumeWork', 'Lease'].includes(kind)) continue;
      const isShown = (key: string, value: unknown) =>
        value && !['Volumes', 'Version', 'CreatedAt', 'UpdatedAt'].includes(key);
      const text = JSON.stringify(after, (key, value) => (isShown(key, value) ? value : undefined));
      console.log(Math.round(this.world.now_ms), kind, text ?? `${id} is gone`);
    }
  }

  /** What is thrown says what has happened before. */
  protected async play(script: () => Promise<void>) {
    try {
      await this.found();
      await script();
    } catch (error) {
      if (error instanceof Error) error.message += `\nat ${Math.round(this.world.now_ms)} ms, in: ${this.story}`;
      throw error;
    }
    return { trace: this.cluster.trace.digest(), ...this.rules.counts, starts: this.histories.starts };
  }

  protected override hostOf(nodeID: string): Host {
    return this.formerNodes.get(nodeID) ?? super.hostOf(nodeID);
  }

  /** The host with the data of the watched volume; of several replicas the first. */
  protected get home(): Host {
    return this.histories.current(this.volume)[0]!.home;
  }

  protected standbysOf(source: Host, name = this.volume): VolumeCopy[] {
    return [...(this.cluster.checks.latest()?.list('VolumeCopy') ?? [])].filter(
      (copy) => isGoodStandby(copy) && this.hostOf(copy.SourceNodeID) === source && volumeNamesOf(copy).includes(name),
    );
  }

  /** Creates the services. Those with volumes get the labels. */
  protected async deploy(what: string, specs: ServiceSpecInit[], protection: Protection, more = {}): Promise<void> {
    const { copies, isAutomatic } = protection;
    const labels = {
      ...(copies > 0 && { 'shoal.volume.copies': String(copies), 'shoal.volume.interval': `${interval_ms}ms` }),
      ...(isAutomatic && { 'shoal.volume.failover': 'auto', 'shoal.volume.max-loss': `${maxLoss_ms}ms` }),
      ...more,
    };
    const mountsOf = ({ TaskTemplate }: ServiceSpecInit) => TaskTemplate!.ContainerSpec!.Mounts!;
    this.specs = specs.map((spec) =>
      mountsOf(spec).length > 0 ? { ...spec, Labels: { ...spec.Labels, ...labels } } : spec,
    );
    this.volume = specs.flatMap(mountsOf)[0]!.Source!.replace('{{.Task.Slot}}', '1');
    this.protection = protection;
    this.rules.maxLoss_ms = isAutomatic ? maxLoss_ms : undefined;
    this.rules.wantsStandbys = copies > 0;
    this.story = `${what} with ${copies} copies${isAutomatic ? ' and failover' : ''}`;
    this.tell(this.story);
    for (const spec of this.specs) {
      await this.call('POST', '/services/create', spec);
      const isRunning = ({ engine }: Host) => engine.running().some(({ name }) => name.startsWith(`${spec.Name}.`));
      await this.until(`${spec.Name} runs`, 30_000, () => this.cluster.hosts.some(isRunning));
    }
    await this.until('the volume is used', 30_000, () => this.histories.current(this.volume).length > 0);
  }

  protected async removeServices(): Promise<void> {
    this.rules.wantsStandbys = false;
    for (const { Name } of this.specs) await this.call('DELETE', `/services/${Name}`);
  }

  protected async deployAgain(): Promise<void> {
    for (const spec of this.specs) await this.call('POST', '/services/create', spec);
    await this.pass(500); // a plan from before may be under way
    this.rules.wantsStandbys = true;
  }

  /** Removes the services, their copies and their volumes. */
  protected async clear(): Promise<void> {
    await this.removeServices();
    await this.settle();
    for (const { ID } of [...this.view.list('VolumeCopy')]) await this.discard(ID);
    await this.settle();
    assert.deepEqual([this.view.count('VolumeCopy'), this.view.count('VolumeWork')], [0, 0], 'copies or work are left');
    for (const history of this.histories.all) this.histories.giveUp(history);
    for (const { engine } of this.cluster.hosts)
      for (const name of engine.volumes.all.keys()) engine.volumes.remove(name);
  }

  protected async discard(ID: string): Promise<void> {
    this.rules.discarded.add(ID);
    await this.call('DELETE', `/shoal/volume-copies/${ID}`).catch((error) => {
      this.rules.discarded.delete(ID);
      if (error.code !== 'not-found') this.refused(error);
    });
  }

  protected async until(what: string, limit_ms: number, holds: () => boolean): Promise<void> {
    await this.pass(limit_ms, holds);
    assert.ok(holds(), `it is not true within ${limit_ms / 1000} s that ${what}`);
  }

  /** Returns as work on the host's volumes gets there, or after two intervals. */
  protected async reachMoment({ volumes }: Host, moment: Moment): Promise<void> {
    let isReached = false;
    volumes.onMoment = (reached) => (isReached ||= reached === moment);
    await this.pass(2 * interval_ms, () => isReached);
  }

  /** Returns as the change enters the phase or a later one, or a moment after that. */
  protected async reachPhase(id: string, phase: (typeof phases)[number]): Promise<void> {
    const at = () => [...phases, 'failed'].indexOf(this.rules.changes.get(id)?.Phase ?? '');
    await this.pass(60_000, () => at() >= phases.indexOf(phase));
    const entered = at();
    if (!this.world.oneIn(3)) await this.pass(this.world.between(0, 150), () => at() > entered);
  }

  /** Proposes a change as the owner's. Returns its id. */
  protected async ask(plan: (now_ms: number) => VolumeChange): Promise<string> {
    const leader = this.cluster.leader!;
    const attempt = async () => {
      const now_ms = this.now() + leader.error.wall_ms;
      const VolumeChange = plan(now_ms);
      this.rules.asked.add(VolumeChange.ID);
      await leader.propose({ Time: new Date(now_ms).toISOString(), Operations: [{ Action: 'create', VolumeChange }] });
      return VolumeChange.ID;
    };
    return this.complete(retryOnConflict(attempt));
  }

  protected promote({ ID }: VolumeCopy, from?: Host): Promise<string> {
    const request = () => ({
      copy: this.view.get('VolumeCopy', ID)!,
      from: from && this.view.get('Node', from.nodeID),
    });
    return this.ask((now_ms) => planPromotion(this.view, request(), now_ms, this.world.random));
  }

  protected async cancel(id: string): Promise<void> {
    const isOpen = () => isUnderWay(this.view.get('VolumeChange', id)!);
    await this.call('POST', `/shoal/volume-moves/${id}/cancel`).catch((error) =>
      assert.ok(error.code === 'failed-precondition' || !isOpen(), error),
    );
  }

  protected async refusable(path: string, body: object): Promise<void> {
    await this.call('POST', path, body).catch((error) => this.refused(error));
  }

  protected refused(error: Error & { code?: string }): undefined {
    assert.ok(error.code === 'failed-precondition' || error.code === 'conflict', error);
    this.happens(`refused: ${error.message}`);
  }

  protected linger(): Promise<void> {
    const { world } = this;
    return this.pass(world.oneIn(3) ? world.between(2 * interval_ms, 35_000) : world.between(50, 4_000));
  }

  /** Sets the clocks of some or all hosts, by minutes in either direction. */
  protected setClocks(): void {
    const { world, cluster, rules } = this;
    const draw = () => this.oneOf([-1, 1]) * world.between(20, 600) * 1000;
    const common_ms = world.oneIn(2) ? draw() : undefined;
    const steps_ms = cluster.hosts.map(() => common_ms ?? draw());
    for (const [at, { error }] of cluster.hosts.entries()) error.wall_ms += steps_ms[at]!;
    // The cluster's time follows the steps of each manager that comes to lead.
    for (const step_ms of steps_ms) rules.errors[step_ms > 0 ? 'ahead_ms' : 'behind_ms'] += Math.abs(step_ms);
    this.happens(`clocks are set by ${steps_ms.map((step_ms) => step_ms / 1000)} s`);
  }

  /** The worker, which is off, comes back as another node. */
  protected async rejoin(worker: Host): Promise<void> {
    const ID = `${worker.name}x${this.formerNodes.size + 1}x`.padEnd(25, '0');
    this.formerNodes.set(worker.nodeID, worker);
    Object.assign(worker, { nodeID: ID });
    worker.engine.prune();
    this.cluster.checks.volumes.giveUp(this.volume); // it knows nodes, and the histories know machines
    const Node = {
      ID,
      Spec: { Role: 'worker', Availability: 'active', Labels: {} },
      Status: { State: 'unknown' },
    } as const;
    await this.propose(() => [{ Action: 'create', Node }]);
    worker.powerOn();
  }

  /** Ends all faults. Then nothing may be stuck, and copies must be fresh again. */
  protected async recover(): Promise<void> {
    this.repair();
    await this.awaitDaemons();
    await this.activate();
    await this.settle();
    await this.awaitCopies();
    await this.settle();
    this.rules.checkKept(this.view);
  }

  /**
   * Within two intervals of the next try. The leader puts that off after several failures in a row, and after a pause that was longer than the interval:
   * tasks run for as long as they stood still.
   */
  protected async awaitCopies(): Promise<void> {
    const works = () => [...this.view.list('VolumeWork')];
    // A first round that began before the repair may still fail from the last fault.
    const tries = works().filter((work) => hasFailed(work) || work.Round === 1);
    const failures = Math.max(0, ...tries.map(({ Failures }) => Failures));
    const backoff_ms = failures > 0 ? backoffAfter_ms(failures + 1) : 0;
    // That is in the cluster's time, which runs at half speed until it has absorbed a clock's step back.
    let delay_ms = backoff_ms + Math.min(backoff_ms, this.rules.errors.behind_ms);
    const end_ms = this.world.now_ms + 2 * interval_ms;
    while (this.lackOfCopies() !== undefined && this.world.now_ms < end_ms + delay_ms) {
      await this.pass(200);
      // A daemon that hung tells of its pause only now.
      const pauses_ms = works().map(({ Status }) => Status?.PauseMilliseconds ?? 0);
      delay_ms = Math.max(delay_ms, ...pauses_ms.filter((pause_ms) => pause_ms > interval_ms));
    }
    assert.equal(this.lackOfCopies(), undefined);
  }

  private isMounted(name: string): boolean {
    const mounts = this.specs.flatMap(({ TaskTemplate }) => TaskTemplate!.ContainerSpec!.Mounts!);
    return mounts.some(({ Source }) => name.startsWith(Source!.replace('{{.Task.Slot}}', '')));
  }

  private troubles(): string {
    return [...this.view.list('VolumeWork')].map(({ Status }) => Status?.Err || Status?.State).join('; ');
  }

  private lackOfCopies(): string | undefined {
    const wanted = Math.min(
      this.protection.copies,
      this.cluster.hosts.filter(({ nodeID }) => this.view.get('Node', nodeID)).length - 1,
    );
    for (const { name, home, last, end, isGivenUp } of this.histories.all) {
      if (end !== undefined || isGivenUp || !this.isMounted(name)) continue;
      const isFresh = (copy: VolumeCopy) => {
        const missing = firstMissing(last, this.rules.contentsOf(copy)?.get(name));
        return this.hostOf(copy.NodeID) !== home && this.world.now_ms - (missing?.at_ms ?? Infinity) <= 2 * interval_ms;
      };
      const count = new Set(
        this.standbysOf(home, name)
          .filter(isFresh)
          .map(({ NodeID }) => NodeID),
      ).size;
      if (count < wanted)
        return `${name} on ${home.name} has ${count} fresh copies instead of ${wanted}: ${this.troubles()}`;
    }
    return undefined;
  }
}
