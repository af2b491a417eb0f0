import type { Socket } from 'node:net';
import type { Logger } from 'winston';
import { maskOutput, OutputTail } from '../../model/access/mask-output.js';
import { stdoutStream } from '../../model/encoding/log-frames.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import type { DiskReserve } from '../../model/node/disks.js';
import { protectionLabel } from '../../model/volume/copies.js';
import type { EngineAccess } from '../engine/engine-requests.js';
import { ignoreStatuses, labelFilter } from '../engine/engine-requests.js';
import { ByteChannel } from './byte-channel.js';
import { confinement, HelperContainers } from './helper-containers.js';
import { OutputPieces } from './output-pieces.js';
import { type HelperProgram, ProgramImage, programCommand } from './program-image.js';
import { reserveVariable } from './reserve-variable.js';

const complaint_max = 1_000;
const scratchRemoval_ms_max = 1_800_000;
/** An engine that is told to stop has done so after the delay. */
const scratchSweep = { delay_ms: 30_000, attempts: 120 };

export interface ProgramContainer {
  /** What it does, and to what. One that has the same name is removed first, so two never do the same at once. */
  name: string;
  program: HelperProgram;
  args: readonly string[];
  /** NAME=VALUE; they replace the usual ones. */
  variables?: readonly string[];
  capabilities: readonly string[];
  mounts: readonly object[];
  /** It works on the engine's own folders, which neither a remapped root nor a container with a SELinux label may change. */
  actsAsHost?: boolean;
  /** It mounts host directories, whose SELinux labels may be those of another container. */
  mountsHostPaths?: boolean;
  /** For one of another image: fields of the engine's request that replace the usual ones. */
  overrides?: { config: object; hostConfig: object };
}

export interface RunningProgram {
  /** Its standard input and output. Destroying it removes the container. */
  channel: ByteChannel;
  /** Resolves once its program does not run any more. */
  stop(): Promise<void>;
}

/** Runs Shoal's programs in containers that have nothing but their mounts. Each ends with its standard input, and the engine removes it then. */
export class ProgramContainers {
  readonly image: ProgramImage;
  readonly #helpers: HelperContainers;
  #sweep: Promise<void> | undefined;
  #scratchTimer: NodeJS.Timeout | undefined;

  constructor(
    private readonly engine: EngineAccess,
    owner: string,
    private readonly log: Logger,
    private readonly diskReserve: DiskReserve,
  ) {
    this.#helpers = new HelperContainers(engine, owner);
    this.image = new ProgramImage(engine);
  }

  async start(container: ProgramContainer): Promise<RunningProgram> {
    const id = await this.#create(container);
    let running: RunningProgram | undefined;
    try {
      running = this.#follow(id, await this.#helpers.attach(id));
      await this.#helpers.start(id);
      return running;
    } catch (error) {
      running?.channel.destroy();
      await this.#discard(id);
      throw error;
    }
  }

  /** Resolves with its id, for another to attach to. Its program must end by itself if nobody does. */
  async startDetached(container: ProgramContainer): Promise<string> {
    const id = await this.#create(container);
    await this.#helpers.start(id).catch(async (error) => {
      await this.#discard(id);
      throw error;
    });
    return id;
  }

  /** Removes, once, the containers of an earlier daemon: it may have crashed before it started one. */
  removeLeftovers(): Promise<void> {
    this.#sweep ??= this.removeAll()
      .then(() => this.#removeScratch())
      .catch((error) => {
        this.#sweep = undefined;
        throw error;
      });
    return this.#sweep;
  }

  /** Removes the owner's helpers, or those of them that mount one of `volumes`; never the protection container. */
  async removeAll(volumes?: readonly string[]): Promise<void> {
    const found = await this.#helpers.list({ volume: volumes });
    await Promise.all(found.filter(({ Labels }) => !Labels[protectionLabel]).map(({ Id }) => this.#helpers.remove(Id)));
  }

  /** An engine that starts after a crash removes the containers, but not their volumes without a name. */
  async #removeScratch(): Promise<void> {
    const filters = JSON.stringify({ label: labelFilter(this.#helpers.labels), dangling: ['true'] });
    type List = { Volumes: { Name: string }[] | null };
    const { Volumes } = await this.engine.request<List>('a list of volumes', 'GET', '/volumes', { query: { filters } });
    const remove = (name: string) =>
      this.engine.request('a removal of a volume', 'DELETE', `/volumes/${name}`, { timeout_ms: scratchRemoval_ms_max });
    await Promise.all((Volumes ?? []).map(({ Name }) => remove(Name).catch(ignoreStatuses(404, 409))));
  }

  /** A container may have ended with its engine, so this waits for that to be back. */
  #removeScratchLater(attempts = scratchSweep.attempts): void {
    clearTimeout(this.#scratchTimer);
    this.#scratchTimer = setTimeout(() => {
      this.#removeScratch().catch(() => attempts > 1 && this.#removeScratchLater(attempts - 1));
    }, scratchSweep.delay_ms).unref();
  }

  async #create(container: ProgramContainer): Promise<string> {
    await this.removeLeftovers();
    const { name, program, args, capabilities, mounts, actsAsHost, overrides } = container;
    const Labels = this.#helpers.labels;
    const isScratch = (mount: object) => 'Type' in mount && mount.Type === 'volume' && !('Source' in mount);
    const variables = [reserveVariable(this.diskReserve), ...(container.variables ?? [])];
    const body = {
      Image: this.image.name,
      Cmd: [...programCommand(program), ...args],
      Env: [...new Map(variables.map((one) => [one.split('=')[0], one])).values()],
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
      OpenStdin: true,
      StdinOnce: true,
      NetworkDisabled: true,
      ...overrides?.config,
      HostConfig: {
        AutoRemove: true,
        ...confinement,
        CapAdd: capabilities,
        SecurityOpt: [
          ...confinement.SecurityOpt,
          ...(actsAsHost || container.mountsHostPaths ? ['label=disable'] : []),
        ],
        UsernsMode: actsAsHost ? 'host' : '',
        Mounts: mounts.map((mount) => (isScratch(mount) ? { ...mount, VolumeOptions: { Labels } } : mount)),
        ...overrides?.hostConfig,
      },
    };
    return this.#helpers.create(body, { name, provideImage: () => this.image.provide() });
  }

  #follow(id: string, socket: Socket): RunningProgram {
    let hasExited = false;
    const errorOutput = new OutputTail();
    let socketError = '';
    const channel = new ByteChannel({
      write: (pieces, done) => {
        socket.cork();
        for (const piece of pieces.slice(0, -1)) socket.write(piece);
        socket.write(pieces.at(-1)!, () => done());
        socket.uncork();
      },
      end: () => socket.end(),
      pause: () => socket.pause(),
      resume: () => socket.resume(),
      close: () => {
        socket.destroy();
        if (!hasExited) void this.#discard(id);
      },
    });
    const decoder = new OutputPieces();
    socket.on('data', (chunk: Buffer) => {
      try {
        for (const { stream, payload } of decoder.push(chunk)) {
          if (stream === stdoutStream) channel.deliver(payload);
          else errorOutput.add(payload);
        }
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    socket.on('end', () => {
      hasExited = true;
    });
    socket.on('error', (error) => {
      socketError ||= messageOf(error);
    });
    socket.on('close', () => {
      this.#removeScratchLater();
      const complaint = maskOutput(errorOutput.unmasked, []).slice(0, complaint_max) || socketError;
      const failure = new ShoalError('unavailable', `the copier's container has exited: ${complaint.trim()}`);
      channel.conclude(complaint === '' ? undefined : failure);
    });
    const stop = async () => {
      channel.destroy();
      await this.#helpers.kill(id); // its removal takes longer
    };
    return { channel, stop };
  }

  #discard(id: string): Promise<void> {
    return this.#helpers.remove(id).catch((error) => {
      this.log.warn('could not remove a container of the copier', { container: id, reason: messageOf(error) });
    });
  }
}
