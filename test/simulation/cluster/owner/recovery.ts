import assert from 'node:assert/strict';
import { toJSON } from '../../../../src/model/encoding/message-json.js';
import { directoryVolumeName, isDirectoryName } from '../../../../src/model/volume/aliases.js';
import { Store } from '../../../../src/store/store.js';
import type { View } from '../../../../src/store/view.js';
import { commandIn } from '../../../helpers/suggested-commands.js';
import type { World } from '../../world.js';
import { composeFile } from '../features/command-line.js';
import type { Host } from '../hosts/host.js';
import { contains } from './database.js';
import { describeRecords } from './describe-records.js';
import { Owner } from './owner.js';
import { describeState } from './recoverable-data.js';

const steps = 20;
const directory = '/srv/db';

/** The owner of one database does ordinary things in random order, and in the end gets it back by following `shoal status`. */
class RecoveryScenario extends Owner {
  /** The command that gives the service its labels. */
  private protection = '';
  private stateBackup: View | undefined;

  /** Each with its weight. */
  private readonly actions: readonly [number, () => unknown][] = [
    [3, () => this.followAnyAdvice()],
    [3, () => this.prune()],
    [3, () => this.switchOff()],
    [2, () => this.switchOneOn()],
    [2, () => this.reinstall()],
    [2, () => this.removeNode()],
    [2, () => this.makeMistake()],
    [3, () => this.loseManagers()],
    [1, () => this.removeVolume()],
    [1, () => this.backUpState()],
    [1, () => this.reboot()],
    [1, () => this.pass(70_000)],
    [1, () => this.attempt(`shoal volume backup ${this.volume}`)],
    [1, () => this.change(`shoal volume restore --detach --force ${this.volume}`)],
    [1, () => this.change(`shoal volume move --detach ${this.volume}`)],
    [1, () => this.attempt('shoal service rollback --accept-data-loss --detach db')],
    [1, () => this.type(this.protection)],
  ];

  /** On the files and directories of a project. */
  private readonly projectActions: typeof this.actions = [
    [2, () => this.crash()],
    [1, () => this.whileServing(() => this.release())],
    [1, () => this.whileServing(() => this.scaleToZeroAndBack())],
    [1, () => this.whileServing(() => this.removeAndDeploy())],
    [2, () => this.whileServing(() => this.mountSomethingElse())],
    [1, () => this.whileServing(() => this.drain())],
  ];

  private readonly removalActions: typeof this.actions = [[8, () => this.whileServing(() => this.removeAndRestore())]];

  async run({ removesVolumes = false } = {}) {
    const { world } = this;
    try {
      await this.setUp();
      const weighted = [...this.actions, ...this.projectActions, ...(removesVolumes ? this.removalActions : [])];
      const actions = weighted.flatMap(([weight, action]) => Array<typeof action>(weight).fill(action));
      for (let step = 0; step < steps; step++) {
        this.database.write();
        if (!this.database.isServing && world.oneIn(3)) await this.followAnyAdvice();
        else await this.oneOf(actions)();
        await this.pass(world.between(1_000, world.oneIn(4) ? 30_000 : 4_000));
      }
      await this.recover();
    } catch (error) {
      if (error instanceof Error)
        error.message += `\n${[...this.diary, ...describeRecords(this.cluster.checks.latest(), this.volume)].join('\n')}`;
      throw error;
    }
    return { trace: this.cluster.trace.digest(), ...this.counts, snapshots: this.repository.made.length };
  }

  private async setUp(): Promise<void> {
    const { world } = this;
    this.watch();
    await this.cluster.found({ 'shoal.volume.on-loss': 'wait', 'shoal.volume.backup.keep-within': '48h' });
    await this.type(`shoal secret create restic ${composeFile}`);
    if (!world.oneIn(4)) {
      this.data.keepWithin_ms = 40_000;
      await this.labelCluster({ 'shoal.volume.backup.keep-within': '40s' });
    }
    const first = this.oneOf(this.cluster.hosts);
    const others = this.cluster.hosts.filter((host) => host !== first);
    const Constraints = world.oneIn(5) ? [`node.hostname==${first.name}`] : [];
    this.tell(`db is created on ${first.name} ${Constraints}`);
    await this.setAvailability(others, 'pause');
    const isBound = isDirectoryName(this.volume);
    const Mounts = [{ Type: isBound ? 'bind' : 'volume', Source: isBound ? directory : this.volume, Target: '/data' }];
    const Labels = !world.oneIn(3)
      ? { 'shoal.project.paths': '{"/data":"./db"}' }
      : { 'shoal.volume.directories': directory };
    await this.call('POST', '/services/create', {
      Name: 'db',
      Labels: isBound ? Labels : {},
      TaskTemplate: { ContainerSpec: { Image: 'db', Mounts }, Placement: { Constraints } },
    });
    await this.until('the database serves', () => this.database.isServing);
    await this.activate();
    await this.pass(1_000);
    const keep = this.oneOf(['last=1', 'daily=7,weekly=4']);
    const backups = (label: string) => ({
      [label]: '@every 30s',
      [`${label}.keep`]: keep,
      [`${label}.repository`]: this.repository.location,
      [`${label}.password`]: 'restic',
      [`${label}.credentials`]: 'restic',
    });
    const scope = this.oneOf(['cluster', 'cluster', 'service', 'service', 'only copies']);
    if (scope === 'cluster') await this.labelCluster(backups('shoal.backup'));
    const copies = scope !== 'only copies' && world.oneIn(3) ? '' : '--volume-copies 1 --volume-interval 15s';
    const labels = Object.entries(scope === 'service' ? backups('shoal.volume.backup') : {}).map(
      ([name, value]) => `--label-add "${name}=${value}"`,
    );
    this.protection = `shoal service update --detach --force ${copies} ${labels.join(' ')} db`;
    await this.type(this.protection);
    if (scope === 'only copies') await this.pass(10_000);
    else await this.until('there is a backup', () => Boolean(this.view.get('VolumeBackup', 'db.1')?.LastGood));
    this.backUpState();
  }

  private async whileServing(act: () => Promise<void>): Promise<void> {
    await this.awaitManagers();
    if (this.database.isServing) await act();
  }

  private crash(): void {
    const { engine, volumes } = this.database.home!;
    this.tell('the database crashes');
    for (const { id } of volumes.writersOf(this.volume)) engine.exit(id, 1);
  }

  private async scaleToZeroAndBack(): Promise<void> {
    await this.type('shoal service scale --detach db=0');
    await this.pass(this.world.between(0, 20_000));
    this.prune();
    await this.type('shoal service scale --detach db=1');
    await this.release(); // or a rollback would undo the scaling
  }

  private release(): Promise<void> {
    return this.type(`shoal service update --detach --env-add AT=${this.now()} db`);
  }

  private async removeAndDeploy(): Promise<void> {
    const spec = toJSON('ServiceSpec', this.view.byName('Service', 'db')!.Spec!);
    await this.type('shoal service rm db');
    await this.pass(this.world.between(0, 20_000));
    this.prune();
    this.tell('db is deployed again');
    await this.call('POST', '/services/create', spec);
  }

  /** The invariants allow no loss here: all that the volume had must be in the trash. */
  private async removeAndRestore(): Promise<void> {
    const { database, world } = this;
    const [spec, home] = [toJSON('ServiceSpec', this.view.byName('Service', 'db')!.Spec!), database.home!];
    const deploy = async () => {
      this.tell('db is deployed again');
      await this.call('POST', '/services/create', spec);
    };
    await this.type('shoal service rm db');
    const isOff = home.raftID === 0 && world.oneIn(3);
    if (isOff) {
      this.tell(`${home.name} is switched off`);
      home.powerOff();
      await this.awaitManagers();
    }
    const { output } = await this.attempt(`shoal volume rm --node ${home.nodeID} ${this.volume}`);
    const restore = commandIn(output, 'trash restore');
    this.cluster.checks.volumes.giveUp(this.volume);
    if (isOff) await this.switchOneOn(home);
    await this.until('the name is free', () => !home.volumes.has(this.volume));
    await this.pass(world.between(3_000, 20_000));
    this.prune();
    const removed = database.newest!;
    const isDeployedFirst = world.oneIn(2);
    if (isDeployedFirst) {
      database.allowStart((found) => !contains(found, removed));
      await deploy();
      await this.pass(60_000, () => database.isServing);
    }
    await this.change(restore);
    if (!isDeployedFirst) await deploy();
  }

  private async mountSomethingElse(): Promise<void> {
    const source = this.oneOf(['source=renamed', 'type=bind,source=/srv/checkout', 'type=tmpfs']);
    const flags = this.world.oneIn(4) ? '--mount-rm /data' : `--mount-add ${source},target=/data`;
    const { code, output } = await this.attempt(`shoal service update --detach ${flags} db`);
    assert.ok(
      code !== 0 && /--accept-data-loss|shoal\.volume\.directories/.test(output),
      `data is left behind: ${output}`,
    );
  }

  private async drain(): Promise<void> {
    const { nodeID } = this.database.home!;
    await this.change(`shoal node drain --detach ${nodeID}`);
    await this.type(`shoal node update --availability active ${nodeID}`);
  }

  /** Mostly the one with the database. */
  private pickWorker(fits = (_host: Host) => true): Host | undefined {
    const workers = this.cluster.hosts.filter((host) => host.raftID === 0 && fits(host));
    const home = this.database.home!;
    return workers.includes(home) && !this.world.oneIn(4) ? home : this.world.pick(workers);
  }

  private prune(): void {
    this.tell('all machines that are on are pruned');
    this.data.check();
    for (const host of this.cluster.hosts) if (this.isOn(host)) host.volumes.prune();
    this.data.check(({ host }) => host === undefined || this.isOn(host));
  }

  private switchOff(): void {
    const host = this.pickWorker((one) => this.isOn(one));
    if (host === undefined) return;
    this.tell(`${host.name} is switched off`);
    host.powerOff();
  }

  private async switchOneOn(host = this.pickWorker((one) => !this.isOn(one))): Promise<void> {
    if (host === undefined) return;
    this.tell(`${host.name} is switched on`);
    await this.switchOn(host);
  }

  /** For maintenance, during which the nightly prune runs. */
  private async reboot(): Promise<void> {
    const host = this.pickWorker((one) => this.isOn(one));
    if (host === undefined) return;
    await this.type(`shoal node drain --keep-data ${host.nodeID}`);
    host.powerOff();
    await this.switchOneOn(host);
    this.prune();
    await this.type(`shoal node update --availability active ${host.nodeID}`);
  }

  private wipe(host: Host): void {
    this.tell(`${host.name} is reinstalled`);
    host.powerOff();
    this.data.destroy(() => {
      for (const name of host.engine.volumes.all.keys()) host.volumes.removeVolume(name);
      host.volumes.directories.clear();
    });
    this.leave(host);
  }

  private async reinstall(): Promise<void> {
    const host = this.pickWorker()!;
    this.wipe(host);
    await this.awaitManagers();
    await this.switchOn(host);
  }

  private async removeNode(): Promise<void> {
    await this.awaitManagers();
    const node = this.world.pick([...this.view.list('Node')].filter(({ Status }) => Status?.State === 'down'));
    if (node === undefined) return;
    // The cluster no longer looks after what is on that machine, unless the database still needs it.
    const there = this.data.all().filter(({ host }) => host?.nodeID === node.ID);
    this.data.discard(
      ({ host, state }) =>
        there.some((one) => one.host === host && one.state === state) && !contains(this.database.newest, state),
    );
    await this.type(`shoal node rm --force --accept-data-loss ${node.ID}`);
  }

  private removeVolume(): void {
    const home = this.database.home!;
    if (!this.isOn(home) || isDirectoryName(this.volume)) return;
    this.tell(`the volume on ${home.name} is removed, with its containers`);
    this.data.destroy(() => home.volumes.removeVolume(this.volume));
    // The next task gets a new volume at once, also if a machine joins with a copy before it starts.
    if (this.backupsAndCopies().length === 0) this.database.allowStart((found) => found === undefined);
  }

  /** A copy is no backup: only snapshots must keep what the owner has deleted. */
  private async makeMistake(): Promise<void> {
    const { data, database, world } = this;
    if (!database.isServing) return;
    const before = database.newest!;
    const isShrunk = before.isShrunk || world.oneIn(2);
    this.tell(`${isShrunk ? 'most' : 'some'} data is deleted by mistake`);
    data.discard(({ state }) => contains(before, state));
    database.write({ parent: undefined, isShrunk });
    if (world.oneIn(2)) await this.attempt(`shoal volume backup ${this.volume}`);
  }

  private async change(command: string): Promise<void> {
    await this.awaitManagers();
    await this.attempt(command);
    await this.awaitManagers();
  }

  private backUpState(): void {
    this.tell('the state of the managers is backed up');
    this.stateBackup = Store.copyOf(this.view);
  }

  private async loseManagers(): Promise<void> {
    const { cluster, world, database } = this;
    const wiped = this.oneOf([[], [], cluster.managers, cluster.managers, cluster.hosts]);
    for (const host of wiped) this.wipe(host);
    this.tell('the managers are restored');
    // Nobody can know of data that is gone, or wait for a machine that the backup does not have as a running worker.
    const [home, newest] = [database.home!, database.newest];
    const node = this.stateBackup!.get('Node', home.nodeID);
    const isAwaited = home === cluster.hosts[0] || (node?.Spec?.Role === 'worker' && node.Status?.State === 'ready');
    const isWrittenOff = () => this.view.get('Node', home.nodeID)?.Spec?.Availability !== 'active';
    database.allowStart(
      (found) => found !== undefined && (!isAwaited || isWrittenOff() || home.volumes.read(this.volume) !== newest),
    );
    await this.restoreManagers(this.stateBackup!);
    for (const host of wiped) if (!this.isOn(host) && world.oneIn(2)) await this.switchOneOn(host);
  }

  private async followAnyAdvice(): Promise<void> {
    const command = this.world.pick((await this.readAdvice()).commands);
    if (command !== undefined) await this.follow(command);
  }

  /** With whatever machines are on, the first advice leads to a running database, and that is not an empty one. */
  private async recover(): Promise<void> {
    const { database } = this;
    for (let round = 0; ; round++) {
      await this.pass(30_000, () => database.isServing);
      if (database.isServing) return this.data.check();
      const { commands, output } = await this.readAdvice();
      const left = this.backupsAndCopies().filter(({ host }) => host === undefined || this.isOn(host));
      // Data must come with a command. Without any, the owner may have to drop a constraint that names a node that is removed or down.
      const [, unmet] =
        /^ *(\S+) fails on .* (?:change the constraints|restart one that is down)\./m.exec(output) ?? [];
      if (unmet && left.length === 0) commands.push(`shoal service update --detach --constraint-rm ${unmet} db`);
      const [command] = commands.filter((one) => left.length === 0 || !one.includes('--start-empty'));
      assert.ok(command && round < 6, `the status shows no way to ${left.map(describeState).at(-1)}\n${output}`);
      await this.follow(command);
    }
  }
}

export function simulateRecovery(world: World, seed: number) {
  const managers = seed % 8 === 0 ? 3 : 1;
  const volume = seed % 3 === 0 ? directoryVolumeName(directory) : 'data';
  return new RecoveryScenario(world, managers, volume).run();
}

/** The same owner also moves the volume to the trash, and brings it back. */
export const simulateRecoveryWithTrash = (world: World, seed: number) =>
  new RecoveryScenario(world, seed % 4 === 0 ? 3 : 1, 'data').run({ removesVolumes: true });
