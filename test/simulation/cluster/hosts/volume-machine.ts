import type {
  Freeze,
  Transfer,
  TransferPermit,
  TransferRequest,
  VolumeMachine,
  VolumeUser,
} from '../../../../src/features/volume-data/machine/volume-machine.js';
import { ShoalError } from '../../../../src/model/errors.js';
import type { VolumeDescription } from '../../../../src/model/types.js';
import { isDirectoryName, isInStackDirectory } from '../../../../src/model/volume/aliases.js';
import { SimulatedBackupMachine } from './backup-machine.js';
import { taskOf } from './engine.js';
import type { Ground, Host } from './host.js';
import { MachineSteps } from './machine-steps.js';
import type { StoredCopy, VolumeDisk } from './volume-disk.js';
import { freezeVolumes } from './volume-freeze.js';
import { SimulatedTransfer } from './volume-transfer.js';

const answerOf = ({ contents }: StoredCopy) => ({ hadData: [...contents.values()].some(Boolean) });

/** The machine of one start of a daemon. */
export class SimulatedVolumeMachine implements VolumeMachine {
  readonly backups: SimulatedBackupMachine;
  private readonly steps: MachineSteps;
  private readonly receiver: NonNullable<VolumeDisk['receiver']>;
  private isClosed = false;

  constructor(
    ground: Ground,
    private readonly host: Host,
    alive: () => boolean,
  ) {
    this.steps = new MachineSteps(ground, host, alive);
    this.backups = new SimulatedBackupMachine(this.steps);
    this.receiver = { permits: [], alive: () => alive() && !this.isClosed };
    host.volumes.receiver = this.receiver;
    host.volumes.aliases.clear();
  }

  setAliases(volumes: readonly VolumeDescription[]): void {
    const { aliases } = this.host.volumes;
    for (const { Name } of volumes) aliases.delete(Name);
    for (const { Name, Alias } of volumes) if (Alias) aliases.set(Name, Alias);
  }

  copyVolume(from: string, to: string): Promise<void> {
    const disk = this.host.volumes;
    return this.steps.inEngine(() => disk.write(to, disk.all().get(from)));
  }

  create(volumes: readonly VolumeDescription[]): Promise<void> {
    const disk = this.host.volumes;
    return this.steps.inEngine(() => {
      const used = volumes.find(({ Name }) => disk.read(Name) !== undefined);
      if (used !== undefined) throw new ShoalError('name-conflict', `the volume ${used.Name} has data`);
      for (const volume of volumes) disk.create({ ...volume, Alias: undefined });
    });
  }

  findEmpty(volumes: readonly VolumeDescription[]): Promise<VolumeDescription[]> {
    return this.steps.inEngine(() => volumes.filter(({ Name }) => this.host.volumes.read(Name) === undefined));
  }

  users(volumes: readonly string[]): Promise<VolumeUser[]> {
    return this.steps.inEngine(() =>
      this.host.volumes
        .usersOf(volumes)
        .map((one) => ({ name: one.name, isTask: taskOf(one) !== '', isRunning: one.phase === 'running' })),
    );
  }

  freeze(volumes: readonly string[], limit_ms: number): Promise<Freeze> {
    return freezeVolumes(this.steps, volumes, limit_ms);
  }

  accept(permits: readonly TransferPermit[]): void {
    this.receiver.permits = permits;
  }

  send(request: TransferRequest, signal: AbortSignal): Promise<Transfer> {
    return new SimulatedTransfer(this.steps, request, () => signal.aborted || this.isClosed).open();
  }

  install(copyID: string, volumes: readonly VolumeDescription[], formerCopyID: string): Promise<{ hadData: boolean }> {
    const disk = this.host.volumes;
    const names = volumes.map(({ Name }) => Name);
    return this.steps.inEngine(() => {
      const copy = disk.copies.get(copyID);
      if (copy?.installed?.formerCopyID === formerCopyID) return copy.installed;
      if (!copy?.isComplete) throw new ShoalError('failed-precondition', `the copy ${copyID} is not complete`);
      this.refuseRunning(names);
      disk.endTransfers(copyID, names);
      const former = this.copyOf(names);
      const installed = { ...answerOf(former), formerCopyID };
      if (installed.hadData) disk.keep(formerCopyID, former);
      for (const volume of volumes) {
        if (disk.has(volume.Name)) disk.write(disk.engineName(volume.Name), undefined);
        // The real machine has a new volume protected before it fills it.
        else disk.protectedNames = [...disk.protectedNames, volume.Name];
        disk.create({ ...volume, Alias: undefined });
        disk.write(volume.Name, copy.contents.get(volume.Name));
      }
      disk.keep(copyID, { contents: new Map(), isComplete: false, installed });
      return installed;
    });
  }

  setAside(copyID: string, volumes: readonly string[]): Promise<{ hadData: boolean }> {
    const disk = this.host.volumes;
    return this.steps.inEngine(() => {
      const known = disk.copies.get(copyID);
      if (known !== undefined) return answerOf(known);
      this.refuseRunning(volumes);
      disk.endTransfers(copyID, volumes);
      const copy = this.copyOf(volumes);
      disk.keep(copyID, copy);
      for (const name of volumes) {
        if (!isDirectoryName(name)) disk.removeVolume(disk.engineName(name));
        else if (isInStackDirectory(disk.aliases.get(name))) disk.write(name, undefined);
      }
      return answerOf(copy);
    });
  }

  remove(copyID: string): Promise<void> {
    const disk = this.host.volumes;
    return this.steps.inEngine(() => {
      disk.endTransfers(copyID);
      disk.remove(copyID);
    });
  }

  async close(): Promise<void> {
    this.isClosed = true;
  }

  private copyOf(names: readonly string[]): StoredCopy {
    const contents = new Map(names.map((name) => [name, this.host.volumes.read(name)]));
    return { contents, isComplete: true };
  }

  private refuseRunning(names: readonly string[]): void {
    const user = this.host.volumes.usersOf(names).find(({ phase }) => phase === 'running');
    if (user !== undefined) throw new ShoalError('failed-precondition', `the container ${user.name} uses the volume`);
  }
}
