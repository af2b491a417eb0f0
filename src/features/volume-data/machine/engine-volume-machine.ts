import { SerialQueue } from '../../../model/async/serial-queue.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import type { DiskReserve } from '../../../model/node/disks.js';
import type { Runtime } from '../../../model/runtime.js';
import type { VolumeDescription } from '../../../model/types.js';
import { copyVolumeName, copyVolumeNames, keepsItsName } from '../../../model/volume/copies.js';
import type { Dialer, IdentityOf } from '../../../security/identity.js';
import type { EngineAccess } from '../../../worker/engine/engine-requests.js';
import { ProgramContainers, type RunningProgram } from '../../../worker/helper-containers/program-containers.js';
import { type FileSaver, removeSavedTasks } from '../container-files/file-saver.js';
import { exclusionVariable } from '../copier/excluded-paths.js';
import { finishCopy } from '../copier/finish-copy.js';
import { startTransfer } from '../copier/transfer.js';
import type { VolumeProtection } from '../protection/volume-protection.js';
import { ResticMachine } from '../restic/restic-machine.js';
import { receiverCapabilities, senderCapabilities } from './copier-capabilities.js';
import { CopyVolumes, type NodeAlias, requirePlainVolume, volumeMount } from './copy-volumes.js';
import { Freezes } from './freeze/freezes.js';
import type { PauseSurroundings } from './freeze/pause-records.js';
import { HostDirectories } from './host-directories.js';
import { IncomingTransfers } from './incoming-transfers.js';
import { callReceiver, type FillCall } from './transfer-call.js';
import type { Freeze, Transfer, TransferPermit, TransferRequest, VolumeMachine, VolumeUser } from './volume-machine.js';
import { VolumeSwaps } from './volume-swaps.js';

export interface VolumeMachineOptions extends Pick<Runtime, 'clock' | 'log'> {
  nodeID: string;
  engine: EngineAccess;
  diskReserve: DiskReserve;
  dialer: Dialer;
  identityOf: IdentityOf;
  protection?: VolumeProtection;
  files?: FileSaver;
  /** The prefix of the paths of PauseRecords. */
  pauseRecords: string | undefined;
}

/** Works on the volumes of a Docker Engine through containers: the daemon may neither see their files nor make all kinds of them. */
export class EngineVolumeMachine implements VolumeMachine {
  readonly backups: ResticMachine;
  readonly #volumes: CopyVolumes;
  readonly #containers: ProgramContainers;
  readonly #directories: HostDirectories;
  readonly #swaps: VolumeSwaps;
  readonly #incoming: IncomingTransfers;
  readonly #freezes: Freezes;
  /** By the function that ends it. */
  readonly #outgoing = new Map<(error: Error) => void, TransferRequest>();
  readonly #closing = new AbortController();
  /** By the id of a copy that has work, or a copier that may still write to it. */
  readonly #copies = new Map<string, { queue: SerialQueue; calls: number; receiver?: RunningProgram | undefined }>();

  constructor(
    private readonly options: VolumeMachineOptions,
    pauses: PauseSurroundings,
    inherited: Promise<void>,
    aliases?: ReadonlyMap<string, NodeAlias>,
  ) {
    const engine = options.engine;
    this.#volumes = new CopyVolumes(engine, options.protection, aliases);
    this.#containers = new ProgramContainers(engine, options.nodeID, options.log, options.diskReserve);
    this.#directories = new HostDirectories(this.#containers, options.clock);
    this.#swaps = new VolumeSwaps(this.#volumes, this.#containers, options.clock, this.#directories, options.files);
    this.#freezes = new Freezes(engine, this.#volumes, pauses, inherited);
    this.backups = new ResticMachine({
      ...options,
      engine,
      volumes: this.#volumes,
      containers: this.#containers,
      alone: (copyID, work) => this.#alone(copyID, work),
      identityVariableOf: (mounts) => this.#directories.identityVariableOf(mounts),
      requireSources: (volumes, workID) => this.#requireSources(volumes, workID),
      provideTargets: (volumes) => this.#provideTargets(volumes),
    });
    this.#incoming = new IncomingTransfers({
      ...options,
      startReceiver: (permit, signal) => this.#startReceiver(permit, signal),
    });
  }

  create(volumes: readonly VolumeDescription[]): Promise<void> {
    return this.#swaps.create(volumes);
  }

  findEmpty(volumes: readonly VolumeDescription[], taskID: string): Promise<VolumeDescription[]> {
    return this.#directories.findEmpty(volumes, taskID);
  }

  async copyVolume(from: string, to: string): Promise<void> {
    await this.#requireVolumes([from]);
    await this.#directories.mirror({ name: to, path: to, excluded: [], isInStackDirectory: false }, from, to);
  }

  async users(volumes: readonly string[]): Promise<VolumeUser[]> {
    return (await this.#volumes.users(volumes)).map(({ name, isTask, isRunning }) => ({ name, isTask, isRunning }));
  }

  async send(request: TransferRequest, cancelled: AbortSignal): Promise<Transfer> {
    const { dialer, clock, nodeID } = this.options;
    const { volumes: names, rate, peer, onMeasured } = request;
    await this.#requireVolumes(names); // before the peer empties its copy
    const signals = [cancelled, this.#closing.signal];
    const call = peer.nodeID === nodeID ? undefined : callReceiver(request, dialer, clock);
    const receiving = call ? Promise.resolve(call) : this.#startReceiver(request, cancelled);
    const starting = this.#startSender(request);
    const end = (error?: Error) => {
      this.#outgoing.delete(end);
      for (const signal of signals) signal.removeEventListener('abort', onAbort);
      for (const side of [starting, receiving]) {
        side.then(
          ({ channel }) => channel.destroy(error),
          () => {}, // it is thrown below
        );
      }
    };
    this.#outgoing.set(end, request);
    const onAbort = () => end(new ShoalError('unavailable', 'the transfer was cancelled'));
    for (const signal of signals) signal.addEventListener('abort', onAbort);
    if (signals.some(({ aborted }) => aborted)) onAbort();
    try {
      const [{ channel: sender }, { channel: receiver }, response] = await Promise.all([
        starting,
        receiving,
        call?.ready,
      ]);
      if (receiver.errored) throw receiver.errored;
      const hasBase = response?.HasBase;
      const transfer = startTransfer({
        sender,
        receiver,
        rate,
        clock,
        names,
        peerName: peer.name,
        hasBase,
        onMeasured,
      });
      return {
        pass: (options) => transfer.pass(options),
        commit: () => transfer.commit(),
        close: () => transfer.close().then(() => end()),
      };
    } catch (error) {
      end();
      throw error;
    }
  }

  freeze(volumes: readonly string[], limit_ms: number): Promise<Freeze> {
    return this.#freezes.freeze(volumes, limit_ms);
  }

  accept(permits: readonly TransferPermit[]): void {
    this.#incoming.accept(this.#closing.signal.aborted ? [] : permits);
  }

  /** Serves a call of another node's `send`. */
  async receive(call: FillCall): Promise<void> {
    await this.#incoming.serve(call);
    call.end();
  }

  install(copyID: string, volumes: readonly VolumeDescription[], formerCopyID: string): Promise<{ hadData: boolean }> {
    this.#incoming.end(copyID, 'the copy is being installed');
    const names = volumes.map(({ Name }) => Name);
    this.#endTransfers((request) => request.copyID === copyID, 'the copy is being installed');
    this.#endTransfers(
      (request) => request.volumes.some((name) => names.includes(name)),
      'a copy is being put in place of the volumes',
    );
    const applyJournal = () => this.#applyJournal(copyID, names);
    return this.#alone(copyID, () => this.#swaps.install(copyID, volumes, formerCopyID, applyJournal));
  }

  setAside(copyID: string, volumes: readonly string[]): Promise<{ hadData: boolean }> {
    this.#endTransfers(
      (request) => request.volumes.some((name) => volumes.includes(name)),
      'the volumes are being set aside',
    );
    return this.#alone(copyID, () => this.#swaps.setAside(copyID, volumes));
  }

  remove(copyID: string, inPlace: readonly string[] = []): Promise<void> {
    this.#incoming.end(copyID, 'the copy is being removed');
    return this.#alone(copyID, async () => {
      this.#swaps.unprepare(copyID);
      const names = await this.#volumes.namesOfCopy(copyID);
      if (names.length > 0) await this.#containers.removeAll(names);
      // The state goes first, so that what an interruption leaves does not pass for a complete copy.
      for (const name of names) await this.#volumes.remove(name);
      // Another volume may have taken the name while the managers could not see it.
      const own = (await this.#volumes.findAll(inPlace))
        .filter(({ Driver, Options }) => keepsItsName({ Driver, Options: Options ?? {} }))
        .map(({ Name }) => Name);
      await removeSavedTasks(this.#volumes, this.options.files, own);
      await this.#volumes.removeUnused(own);
    });
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#freezes.close();
    this.#swaps.unprepare();
    this.#incoming.accept([]);
  }

  async #requireVolumes(names: readonly string[]): Promise<void> {
    for (const name of this.#volumes.engineNames(names)) {
      const volume = await this.#volumes.find(name);
      if (volume === undefined) throw new ShoalError('not-found', `the volume ${name} does not exist on this node`);
      requirePlainVolume(volume);
    }
  }

  /** Throws unless a helper that mounts the volumes gets their data. */
  async #requireSources(volumes: readonly string[], workID: string): Promise<void> {
    await this.#containers.image.provide();
    for (const directory of this.#volumes.directories(volumes))
      await this.#directories.requireRealPath(directory, workID);
    await this.#requireVolumes(volumes); // that took a while, and the engine creates what a container lacks
  }

  /** Creates those that are missing. */
  async #provideTargets(volumes: readonly VolumeDescription[]): Promise<void> {
    for (const volume of volumes) {
      const [directory] = this.#volumes.directories([volume.Name]);
      if (directory) await this.#directories.requireReplaceable(directory);
      else requirePlainVolume(await this.#volumes.create({ ...volume, Name: this.#volumes.engineName(volume.Name) }));
    }
  }

  async #startSender({ copyID, volumes, excluded }: TransferRequest): Promise<RunningProgram> {
    await this.#requireSources(volumes, copyID);
    const roots = volumes.map((name, at) => ({ ...this.#volumes.mountOf(name, `/data/${at}`), ReadOnly: true }));
    return this.#containers.start({
      name: `send-${copyID}`,
      program: 'volume-copier',
      args: ['send', '/scratch', ...roots.map(({ Target }) => Target)],
      capabilities: senderCapabilities,
      variables: [
        exclusionVariable(volumes.map((name) => this.#volumes.selectionOf(name, excluded))),
        this.#directories.identityVariableOf(roots),
      ],
      mountsHostPaths: roots.some(({ Type }) => Type === 'bind'),
      mounts: [{ Type: 'volume', Target: '/scratch' }, ...roots], // a volume without a name goes with its container
    });
  }

  #startReceiver(
    { copyID, volumes, isMove, baseCopyID }: Omit<TransferPermit, 'fromNodeID'>,
    signal: AbortSignal,
  ): Promise<RunningProgram> {
    return this.#alone(copyID, async () => {
      signal.throwIfAborted();
      await this.#volumes.requireNoLoss(copyID, volumes);
      const [state] = await this.#volumes.createCopy(copyID, volumes);
      const base = baseCopyID ? await this.#baseMounts(baseCopyID, volumes) : undefined;
      const receiver = await this.#startWriter('receive', copyID, volumes, base).catch((error) => {
        if (!base?.length) throw error;
        this.options.log.warn('could not mount the earlier copy, so all data is sent', { reason: messageOf(error) });
        return this.#startWriter('receive', copyID, volumes, []);
      });
      this.#copies.get(copyID)!.receiver = receiver;
      if (isMove && !this.#closing.signal.aborted) this.#swaps.prepareInstall(copyID, state!);
      return receiver;
    });
  }

  /** Bind mounts: the receiver outlives its base, and the engine would not remove volumes that it mounts by name. */
  async #baseMounts(copyID: string, volumes: readonly string[]): Promise<object[]> {
    const found = await Promise.all(volumes.map((name) => this.#volumes.find(copyVolumeName(copyID, name))));
    return found.flatMap((volume, at) =>
      volume ? { Type: 'bind', Source: volume.Mountpoint, Target: `/base/${at}`, ReadOnly: true } : [],
    );
  }

  async #applyJournal(copyID: string, names: readonly string[]): Promise<void> {
    const { channel, stop } = await this.#startWriter('finish', copyID, names);
    await finishCopy({ program: channel, clock: this.options.clock, names }).finally(stop);
  }

  #startWriter(job: 'receive' | 'finish', copyID: string, volumes: readonly string[], base?: object[]) {
    const mounts = copyVolumeNames(copyID, volumes).map((name, at) =>
      volumeMount(name, at === 0 ? '/state' : `/data/${at - 1}`),
    );
    return this.#containers.start({
      name: `${job}-${copyID}`,
      program: 'volume-copier',
      args: [job, ...mounts.map(({ Target }) => Target), ...(base ? ['--base', '/base'] : [])],
      capabilities: receiverCapabilities,
      mounts: [...mounts, ...(base ?? [])],
    });
  }

  /** A sender would go on reading a folder that is no longer the volume's. */
  #endTransfers(isAffected: (request: TransferRequest) => boolean, why: string): void {
    for (const [end, request] of this.#outgoing) if (isAffected(request)) end(new ShoalError('unavailable', why));
  }

  /** Runs `work` when nothing else works on the copy, not even a copier of an earlier daemon. */
  #alone<Result>(copyID: string, work: () => Promise<Result>): Promise<Result> {
    const copy = this.#copies.getOrInsertComputed(copyID, () => ({ queue: new SerialQueue(), calls: 0 }));
    copy.calls += 1;
    return copy.queue
      .run(async () => {
        await this.#containers.removeLeftovers();
        await copy.receiver?.stop();
        copy.receiver = undefined;
        return work();
      })
      .finally(() => {
        copy.calls -= 1;
        if (copy.calls === 0 && copy.receiver === undefined) this.#copies.delete(copyID);
      });
  }
}
