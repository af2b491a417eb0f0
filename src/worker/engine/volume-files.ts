import type { Readable } from 'node:stream';
import type Docker from 'dockerode';
import { readTar } from '../../model/encoding/read-tar.js';
import type { VolumeContents } from '../../model/types.js';
import { isPathWithin } from '../../model/volume/directories.js';
import { dialEngine } from './dial-engine.js';
import type { MountingContainer } from './engine.js';
import { type EngineRequests, ignoreStatuses } from './engine-requests.js';

const timeout_ms = 120_000;
const listings_max = 16;

/** By path below the mount: what changes when the file does. */
type Listing = Map<string, string>;

/** Placeholders and the skeleton of a home directory, which images put into data directories. */
const isPlaceholder = (path: string) => /^\.|(?:^|\/)(?:readme[^/]*|\.\w*keep|\.gitignore)$/i.test(path);
/** Programs write these beside their code. */
const isByproduct = (path: string) => /(?:^|\/)(?:__pycache__|node_modules|\.cache)\/|\.(?:pyc|pid)$/.test(path);

/** Reads volumes through the engine's archives: the daemon may not see their files. */
export class VolumeFiles {
  readonly #docker: Docker;
  readonly #requests: EngineRequests;
  /** By image and path. */
  readonly #shipped = new Map<string, { files: Listing; isRelease: boolean }>();

  constructor(docker: Docker, requests: EngineRequests) {
    this.#docker = docker;
    this.#requests = requests;
  }

  /** Stops at the first file that differs, so it reads no more of the volume than the image ships. */
  async contentsOf({ id, imageID, targets }: MountingContainer, target: string): Promise<VolumeContents> {
    const { files, isRelease } = await this.#shippedBy(imageID, target);
    const inner = targets.filter((other) => other !== target && isPathWithin(other, target));
    const isIgnored = (path: string) =>
      (isRelease && isByproduct(path)) || inner.some((other) => isPathWithin(`${target}/${path}`, other));
    const isChanged = await this.#someFile(id, target, (path, stamp) => files.get(path) !== stamp && !isIgnored(path));
    if (isRelease) return isChanged ? 'mixed' : 'image';
    return isChanged ? 'data' : 'empty';
  }

  /** From a container that is never started. */
  async #shippedBy(Image: string, target: string) {
    const known = this.#shipped.get(Image + target);
    if (known) return known;
    const name = `shoal-volume-check-${Image.slice(-12)}`;
    const { request } = this.#requests;
    const remove = () =>
      request('a removal', 'DELETE', `/containers/${name}`, { query: { v: true } }).catch(ignoreStatuses(404));
    const shipped = { files: new Map() as Listing, isRelease: false };
    await remove();
    const body = { Image, Entrypoint: ['none'], NetworkDisabled: true, Volumes: { [target]: {} } };
    await request('a create', 'POST', '/containers/create', { query: { name }, body });
    await this.#someFile(name, target, (path, stamp, size) => {
      shipped.files.set(path, stamp);
      shipped.isRelease ||= size > 0 && !isPlaceholder(path);
      return false;
    }).finally(remove);
    if (this.#shipped.size === listings_max) this.#shipped.delete([...this.#shipped.keys()][0]!);
    this.#shipped.set(Image + target, shipped);
    return shipped;
  }

  #someFile(id: string, target: string, test: (path: string, stamp: string, size: number) => boolean) {
    return this.#requests.run('a request for files', timeout_ms, async (abortSignal) => {
      const request = { method: 'GET', path: `/containers/${id}/archive?`, options: { path: `${target}/` } };
      const archive = await this.#requests.whileReading(id, () =>
        dialEngine<Readable>(this.#docker.modem, { ...request, isStream: true, abortSignal }),
      );
      let isFound = false;
      await readTar(archive, async ({ name, type, size = 0, mtime, linkname }, content) => {
        const stamp = linkname || `${size} ${mtime?.getTime()}`;
        isFound = type !== 'directory' && test(name.slice(name.indexOf('/') + 1), stamp, size);
        if (isFound) throw new Error('the rest is not needed');
        content.resume();
      }).catch((error) => {
        if (!isFound) throw error;
      });
      return isFound;
    });
  }
}
