import { messageOf, ShoalError } from '../../../model/errors.js';
import type { VolumeDescription, VolumeTransferHandlers } from '../../../model/types.js';
import { grpcStatusOf } from '../../../security/grpc-calls.js';
import type { BackupMachine } from './backup-machine.js';
import type { NodeAlias } from './copy-volumes.js';
import type { EngineVolumeMachine, VolumeMachineOptions } from './engine-volume-machine.js';
import { PauseRecords, type PauseSurroundings, resumeAbandoned } from './freeze/pause-records.js';
import type { TransferPermit, TransferRequest, VolumeMachine } from './volume-machine.js';

/** The VolumeMachine of a daemon. Most nodes never move a volume, so it loads the code for that with the first need. */
export class NodeVolumeMachine implements VolumeMachine {
  readonly backups: BackupMachine = {
    prepare: async (...args) => (await this.#load()).backups.prepare(...args),
    save: async (...args) => (await this.#load()).backups.save(...args),
    forget: async (...args) => (await this.#load()).backups.forget(...args),
    list: async (...args) => (await this.#load()).backups.list(...args),
    readDump: async (...args) => (await this.#load()).backups.readDump(...args),
    restore: async (...args) => (await this.#load()).backups.restore(...args),
    restoreInPlace: async (...args) => (await this.#load()).backups.restoreInPlace(...args),
    listFiles: async (...args) => (await this.#load()).backups.listFiles(...args),
    changeKeys: async (...args) => (await this.#load()).backups.changeKeys(...args),
    check: async (...args) => (await this.#load()).backups.check(...args),
    runIsolated: async (...args) => (await this.#load()).backups.runIsolated(...args),
  };
  #machine: EngineVolumeMachine | undefined;
  #permits: readonly TransferPermit[] = [];
  readonly #aliases = new Map<string, NodeAlias>();
  #isClosed = false;
  readonly #pauses: PauseSurroundings;
  readonly #inherited: Promise<void>;

  constructor(private readonly options: VolumeMachineOptions) {
    const { pauseRecords, engine, clock, log } = options;
    const records = new PauseRecords(pauseRecords);
    this.#pauses = { records, socketPath: engine.socketPath, clock, log };
    // The program of a pause may have been killed together with the daemon before, as in a container.
    this.#inherited = resumeAbandoned(records.list(), this.#pauses);
  }

  handlers(): VolumeTransferHandlers {
    return {
      Fill: (call) => {
        this.#load()
          .then((machine) => machine.receive(call))
          .catch((error) => call.emit('error', grpcStatusOf(error)));
      },
    };
  }

  /** Other names keep theirs: work that was withdrawn may still run. */
  setAliases(volumes: readonly VolumeDescription[], repositories: readonly string[] = []): void {
    for (const { Name } of volumes) this.#aliases.delete(Name);
    for (const { Name, Alias } of volumes) if (Alias) this.#aliases.set(Name, { ...Alias, repositories });
  }

  async create(volumes: readonly VolumeDescription[]) {
    return (await this.#load()).create(volumes);
  }

  async findEmpty(volumes: readonly VolumeDescription[], taskID: string) {
    return (await this.#load()).findEmpty(volumes, taskID);
  }

  async copyVolume(from: string, to: string) {
    return (await this.#load()).copyVolume?.(from, to);
  }

  async users(volumes: readonly string[]) {
    return (await this.#load()).users(volumes);
  }

  async send(request: TransferRequest, signal: AbortSignal) {
    return (await this.#load()).send(request, signal);
  }

  async freeze(volumes: readonly string[], limit_ms: number) {
    return (await this.#load()).freeze(volumes, limit_ms);
  }

  accept(permits: readonly TransferPermit[]): void {
    this.#permits = permits;
    this.#machine?.accept(permits);
  }

  async install(copyID: string, volumes: readonly VolumeDescription[], formerCopyID: string) {
    return (await this.#load()).install(copyID, volumes, formerCopyID);
  }

  async setAside(copyID: string, volumes: readonly string[]) {
    return (await this.#load()).setAside(copyID, volumes);
  }

  async remove(copyID: string, inPlace?: readonly string[]) {
    return (await this.#load()).remove(copyID, inPlace);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#machine?.close();
  }

  async #load(): Promise<EngineVolumeMachine> {
    const { EngineVolumeMachine } = await import('./engine-volume-machine.js').catch((cause: unknown) => {
      const advice = 'if Shoal was upgraded on this node, restart its daemon';
      throw new ShoalError('unavailable', `cannot load the code that moves volumes (${messageOf(cause)}); ${advice}`);
    });
    if (this.#isClosed) throw new ShoalError('unavailable', 'the daemon of this node is stopping');
    if (this.#machine === undefined) {
      this.#machine = new EngineVolumeMachine(this.options, this.#pauses, this.#inherited, this.#aliases);
      this.#machine.accept(this.#permits);
    }
    return this.#machine;
  }
}
