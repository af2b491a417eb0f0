import { basename } from 'node:path';
import { json } from 'node:stream/consumers';
import type { Clock } from '../../../model/async/clock.js';
import { startDeadline } from '../../../model/async/stall-tolerant-clock.js';
import { ShoalError } from '../../../model/errors.js';
import type { VolumeDescription } from '../../../model/types.js';
import { copyVolumeName } from '../../../model/volume/copies.js';
import { volumeDirectoriesLabel } from '../../../model/volume/directories.js';
import type { ProgramContainer, ProgramContainers } from '../../../worker/helper-containers/program-containers.js';
import { reserveVariable } from '../../../worker/helper-containers/reserve-variable.js';
import { exclusionVariable } from '../copier/excluded-paths.js';
import { type HelperMount, identityVariable } from '../copier/mount-identity.js';
import { startTransfer } from '../copier/transfer.js';
import { receiverCapabilities } from './copier-capabilities.js';
import { type HostDirectory, mountSourceOf } from './copy-volumes.js';
import type { DirectoryState, PathState } from './inspect-directory.js';

/** A network file system may hang. */
const emptyCheckTimeout_ms = 60_000;

const topOf = (path: string) => `/${path.split('/')[1]}`;

/** Copies between host directories and the volumes of copies. No rename would do: a directory may be a mount point, or on another file system. */
export class HostDirectories {
  /** By mount source, as of its latest check. */
  readonly #identities = new Map<string, string | null>();

  constructor(
    private readonly containers: ProgramContainers,
    private readonly clock: Clock,
  ) {}

  /** Creates the directory, or an empty file. Throws if it exists and has data. */
  async create(directory: HostDirectory): Promise<void> {
    const { name, path, included } = directory;
    const kind = included ? 'file' : 'directory';
    if (!(await this.requireReplaceable(directory)).isEmpty)
      throw new ShoalError(
        'name-conflict',
        `the ${kind} ${path} has data on the target node; rename it there first, unless both nodes share that ${kind}`,
      );
    if (included) await this.#run(name, ['touch', basename(path)], [mountSourceOf(directory)]);
  }

  /**
   * The engine follows symbolic links, and a task that mounts a parent directory could plant one. Top-level links are the system's own.
   * `copyID`: of a copy that is to be made, for which a single file must exist.
   */
  async requireRealPath(directory: HostDirectory, copyID = ''): Promise<void> {
    const { name, path, included } = directory;
    const source = mountSourceOf(directory);
    const state = (await this.#run(copyID + name, ['check', path, source], [topOf(path)])) as PathState;
    if (source !== '/') this.#identities.set(source, state.identity); // the check does not see the root
    if (included && state.isFile) return;
    const found = state.nonDirectory;
    if (included && (found !== null || copyID !== ''))
      throw new ShoalError(
        'failed-precondition',
        `${path} is missing, is no regular file, or lies behind a symbolic link`,
      );
    if (found === null) return;
    throw new ShoalError(
      'failed-precondition',
      `${found} is a symbolic link or a file; the label ${volumeDirectoriesLabel} and the mount need the real path of a directory`,
    );
  }

  /** Makes a helper refuse any of these mounts that is not the directory that `requireRealPath` saw. */
  identityVariableOf(mounts: readonly HelperMount[]): string {
    return identityVariable(
      mounts.flatMap(({ Source, Target }) => {
        const identity = this.#identities.get(Source);
        return identity === undefined ? [] : { Source, Target, identity };
      }),
    );
  }

  /** As `requireRealPath`, but creates a missing directory, which has no identity yet. */
  async #provide(directory: HostDirectory): Promise<void> {
    const source = mountSourceOf(directory);
    await this.requireRealPath(directory);
    if (this.#identities.get(source) !== null) return;
    await this.#run(directory.name, ['create'], [source]);
    await this.requireRealPath(directory);
  }

  /** Creates the directory if it is missing. `copyID`: of its next contents. */
  async inspect(directory: HostDirectory, copyID?: string): Promise<DirectoryState> {
    const { name } = directory;
    if (copyID === undefined) await this.#provide(directory); // with a copy, this is a second look
    const sources = [mountSourceOf(directory), ...(copyID === undefined ? [] : [copyVolumeName(copyID, name)])];
    return (await this.#run(name, ['inspect'], sources, directory)) as DirectoryState;
  }

  /** As `inspect`, but throws if it cannot take other contents, or those of the copy. */
  async requireReplaceable(directory: HostDirectory, copyID?: string): Promise<DirectoryState> {
    const state = await this.inspect(directory, copyID);
    if (state.obstacle === undefined) return state;
    throw new ShoalError(
      'failed-precondition',
      `the contents of ${directory.path} cannot be replaced: ${state.obstacle}`,
    );
  }

  async findEmpty(volumes: readonly VolumeDescription[], taskID: string): Promise<VolumeDescription[]> {
    const paths = volumes.map(({ Alias }) => Alias?.Directory ?? '');
    // A mount of a missing directory would create it, and `mv` would then put the real one inside it.
    const sources = volumes.map(({ Name, Alias }) =>
      Alias?.Directory ? topOf(Alias.Directory) : Alias?.Volume || Name,
    );
    const { channel, stop } = await this.#start(
      `empty-${taskID}`,
      'volume-swap',
      ['empty', JSON.stringify(paths)],
      sources,
    );
    const cancel = startDeadline(this.clock, emptyCheckTimeout_ms, () =>
      channel.destroy(new ShoalError('unavailable', `no response within ${emptyCheckTimeout_ms / 1000} s`)),
    );
    const areEmpty = (await json(channel).finally(cancel).finally(stop)) as boolean[];
    return volumes.filter((_, at) => areEmpty[at]);
  }

  save(directory: HostDirectory, copyID: string): Promise<void> {
    return this.#copy(directory, mountSourceOf(directory), copyVolumeName(copyID, directory.name));
  }

  /** Replaces all contents of the directory. It may use the disk reserve: stopping would leave neither state. */
  fill(directory: HostDirectory, copyID: string): Promise<void> {
    return this.#copy(directory, copyVolumeName(copyID, directory.name), mountSourceOf(directory), [
      reserveVariable({ bytes: 0, share: 0 }),
    ]);
  }

  async clear(directory: HostDirectory, copyID: string): Promise<void> {
    await this.#provide(directory);
    await this.#run(
      directory.name,
      ['clear'],
      [mountSourceOf(directory), copyVolumeName(copyID, directory.name)],
      directory,
    );
  }

  async #run(name: string, args: string[], sources: string[], directory?: HostDirectory): Promise<unknown> {
    const { channel, stop } = await this.#start(`${args[0]}-${name}`, 'volume-swap', args, sources, directory);
    return json(channel).finally(stop);
  }

  async #copy(directory: HostDirectory, from: string, to: string, variables: string[] = []): Promise<void> {
    await this.#provide(directory);
    await this.mirror(directory, from, to, variables);
  }

  /** Replaces all contents of `to`. Both may be volumes. */
  async mirror(directory: HostDirectory, from: string, to: string, variables: string[] = []): Promise<void> {
    const { name, path } = directory;
    const sender = await this.#start(`send-${name}`, 'volume-copier', ['send', '/scratch'], [from], directory);
    try {
      const receiver = await this.#start(
        `receive-${name}`,
        'volume-copier',
        ['receive', '/scratch'],
        [to],
        directory,
        variables,
      );
      const ends = { sender: sender.channel, receiver: receiver.channel };
      const transfer = startTransfer({ ...ends, rate: 0, clock: this.clock, names: [path], peerName: 'this node' });
      await transfer
        .pass({ isLast: true })
        .then(() => transfer.commit())
        .finally(() => transfer.close().then(receiver.stop));
    } finally {
      await sender.stop();
    }
  }

  /** `sources`: host paths or volumes. As `Binds`, by which engines of all versions create a missing directory. */
  #start(
    name: string,
    program: ProgramContainer['program'],
    args: string[],
    sources: string[],
    directory?: HostDirectory,
    variables: string[] = [],
  ) {
    const mounts = sources.map((Source, at) => ({ Source, Target: `/data/${at}` }));
    const isCheck = ['check', 'create', 'empty'].includes(args[0]!);
    return this.containers.start({
      name,
      program,
      args: [...args, ...mounts.map(({ Target }) => Target)],
      variables: [exclusionVariable([directory]), this.identityVariableOf(isCheck ? [] : mounts), ...variables],
      capabilities: [...receiverCapabilities, 'LEASE'],
      mounts: [{ Type: 'volume', Target: '/scratch' }],
      mountsHostPaths: true,
      overrides: {
        config: {},
        hostConfig: {
          Binds: mounts.map(({ Source, Target }) => `${Source}:${Target}${isCheck || args[0] === 'send' ? ':ro' : ''}`),
        },
      },
    });
  }
}
