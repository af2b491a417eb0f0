import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type Docker from 'dockerode';
import { ShoalError } from '../../../model/errors.js';
import { newID } from '../../../model/ids.js';
import type { Random } from '../../../model/random.js';
import { protectionLabel } from '../../../model/volume/copies.js';
import type { EngineAccess } from '../../../worker/engine/engine-requests.js';
import { ignoreStatuses } from '../../../worker/engine/engine-requests.js';
import { confinement, HelperContainers } from '../../../worker/helper-containers/helper-containers.js';
import { CopyVolumes, isCopier } from '../machine/copy-volumes.js';
import type { ProtectionEngine } from './volume-protection.js';

const image = 'shoal-volume-protection:1';
const longestSleep_s = 2 ** 31 - 1;
/** The engine ignores the options for a volume that exists, and refuses this one for a new volume: so none is ever created empty. */
const onlyIfExists = { NoCopy: true, DriverConfig: { Name: 'local', Options: { 'must-exist': 'true' } } };

const mountedBy = ({ Mounts }: Docker.ContainerInfo) => (Mounts ?? []).flatMap(({ Name }) => Name ?? []).sort();

/** A prune spares only the volumes of running containers. So one container mounts them all and sleeps, and the engine restarts it after a reboot. */
export class ProtectionContainer implements ProtectionEngine {
  readonly volumes: CopyVolumes;
  readonly #helpers: HelperContainers;
  /** The container of a former node of this machine is replaced once. Later ones are those of daemons that share the engine. */
  #labelFilter = protectionLabel;

  constructor(
    private readonly engine: EngineAccess,
    private readonly nodeID: string,
    private readonly random: Random,
  ) {
    this.#helpers = new HelperContainers(engine, nodeID);
    this.volumes = new CopyVolumes(engine);
  }

  async protectedNames(): Promise<string[]> {
    return (await this.#list()).flatMap(mountedBy);
  }

  /** Mounts cannot change, so the container is replaced. The new one runs before the old one is removed. */
  async protect(names: readonly string[]): Promise<void> {
    const found = await this.#list();
    const own = found.filter(({ Labels }) => Labels[protectionLabel] === this.nodeID);
    const running = own.filter(({ State }) => State === 'running' || State === 'paused');
    let kept = running.find((one) => isDeepStrictEqual(mountedBy(one), [...names].sort()));
    let hasFailed = false;
    try {
      if (kept !== undefined || names.length === 0) return;
      const crashing = found.find(({ State }) => State === 'restarting');
      if (crashing !== undefined)
        throw new ShoalError('unavailable', `its container keeps exiting: ${crashing.Status}`);
      // One attempt may fail because a prune removes the container before it starts, or a volume has just been removed.
      await this.#start(names).catch(async () =>
        this.#start((await this.volumes.findAll(names)).map(({ Name }) => Name)),
      );
    } catch (error) {
      hasFailed = true;
      // On a full disk no container starts, and the owner must still be able to discard a copy.
      kept = running.find((one) => mountedBy(one).every((name) => names.includes(name)));
      throw error;
    } finally {
      for (const one of found) if (one !== kept) await this.#remove(one.Id);
      this.#labelFilter = `${protectionLabel}=${this.nodeID}`;
      // The image may be the cause, so the next attempt imports it again.
      if (hasFailed && kept === undefined) await this.#removeImage();
    }
  }

  /** Calls `use` with a container that is never started, through which the engine reads and writes the volume. */
  async whileMounted(Source: string, Target: string, use: (containerID: string) => Promise<void>): Promise<void> {
    const Mounts = [{ Type: 'volume', Source, Target, VolumeOptions: onlyIfExists }];
    const body = { Image: image, Cmd: ['/sleep'], NetworkDisabled: true, HostConfig: { Mounts } };
    const id = await this.#helpers.create(body, { name: `files-${Source}`, provideImage: () => this.#importImage() });
    await use(id).finally(() => this.#remove(id));
  }

  async #list(): Promise<Docker.ContainerInfo[]> {
    return (await this.#helpers.list({ label: [this.#labelFilter] })).filter(isCopier);
  }

  async #start(names: readonly string[]): Promise<void> {
    const mount = { Type: 'volume', ReadOnly: true, VolumeOptions: onlyIfExists };
    const body = {
      Image: image,
      Cmd: ['/sleep', String(longestSleep_s)],
      User: '65534:65534',
      Labels: { [protectionLabel]: this.nodeID },
      StopSignal: 'SIGKILL', // as process 1 it ignores the others, which would delay a shutdown
      NetworkDisabled: true,
      HostConfig: {
        RestartPolicy: { Name: 'always' },
        ...confinement,
        Mounts: names.map((Source) => ({ ...mount, Source, Target: `/volumes/${Source}` })),
      },
    };
    const name = `protection-${newID(this.random).slice(0, 8)}`;
    const id = await this.#helpers.create(body, { name, provideImage: () => this.#importImage() });
    await this.#helpers.start(id).catch(async (error) => {
      await this.#remove(id);
      throw error;
    });
  }

  /** Of this machine's `sleep`, which needs a fiftieth of the disk space and memory of Node.js. */
  async #importImage(): Promise<void> {
    const { importHostFiles, librariesOf } = await import('../../../worker/helper-containers/program-image.js');
    const directories = ['/usr/bin', '/bin', ...(process.env.PATH ?? '').split(':')];
    const program = directories.map((directory) => `${directory}/sleep`).find((path) => existsSync(path));
    if (program === undefined) throw new ShoalError('not-found', "the program sleep is not in the daemon's PATH");
    const libraries = await librariesOf(program, '0');
    const files = new Map([['/sleep', program], ...libraries.map((path) => [path, path] as const)]);
    await importHostFiles(this.engine, image, files, libraries);
  }

  #remove(id: string): Promise<void> {
    return this.#helpers.remove(id, { keepsVolumes: true });
  }

  async #removeImage(): Promise<void> {
    await this.engine
      .request('a removal', 'DELETE', `/images/${image}`, { query: { force: true } })
      .catch(ignoreStatuses(404, 409));
  }
}
