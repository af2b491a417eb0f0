import tar from 'tar-stream';
import type { Logger } from 'winston';
import { SerialQueue } from '../../../model/async/serial-queue.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { copierLabel } from '../../../model/volume/copies.js';
import { pullReference } from '../../../worker/engine/docker-engine.js';
import { ignoreStatuses } from '../../../worker/engine/engine-requests.js';
import { pullErrorIn } from '../../../worker/engine/json-lines.js';
import { copierCommand, imageFiles, pack, runtimeLibraries, runtimeTag } from '../machine/copier-image.js';
import type { EngineCalls } from '../machine/engine-calls.js';

const repository = 'shoal-restic';
const home = '/shoal-runtime';
const timeout_ms = 600_000;

/**
 * The owner's image of restic, with one more layer: Shoal's Node.js, its loader and libraries, and the program that runs restic. So that image
 * needs nothing but `restic` and `ssh`: no shell, and no particular C library.
 */
export class ResticImages {
  readonly #queue = new SerialQueue();
  #libraries: string[] | undefined;

  constructor(
    private readonly engine: EngineCalls,
    private readonly nodeID: string,
    private readonly log: Logger,
  ) {}

  /** Makes it unless the engine has it. Resolves with its name, and the command that starts the program in it. */
  provide(base: string): Promise<{ name: string; command: string[] }> {
    return this.#queue.run(async () => {
      this.#libraries ??= await runtimeLibraries();
      const baseID = (await this.#idOf(base)) ?? (await this.#pull(base));
      const tag = `${runtimeTag()}-${baseID.slice(-12)}`;
      const name = `${repository}:${tag}`;
      if ((await this.#idOf(name)) === undefined) {
        await this.#build(baseID, tag, this.#libraries);
        await this.#removeOthers(name).catch((error) =>
          this.log.warn('could not remove older images for restic', { reason: messageOf(error) }),
        );
      }
      return { name, command: commandWith(this.#libraries) };
    });
  }

  async #idOf(name: string): Promise<string | undefined> {
    const path = `/images/${encodeURIComponent(name)}/json`;
    return (await this.engine.request<{ Id: string }>('an image', 'GET', path).catch(ignoreStatuses(404)))?.Id;
  }

  async #pull(image: string): Promise<string> {
    const query = pullReference(image);
    const reason = await this.engine
      .request('a pull', 'POST', '/images/create', { query, timeout_ms })
      .then(errorOfPull, messageOf);
    const id = await this.#idOf(image);
    if (id !== undefined) return id;
    throw new ShoalError(
      'unavailable',
      `this node lacks the image ${image}, and cannot pull it (${reason}); load it there, or name another image ` +
        'that has restic and ssh with the cluster label shoal.volume.backup.image',
    );
  }

  async #build(baseID: string, tag: string, libraries: readonly string[]): Promise<void> {
    const { engine } = this;
    const files = new Map([...(await imageFiles(libraries))].map(([path, source]) => [home + path, source]));
    const body = { Image: baseID, Entrypoint: commandWith(libraries), Labels: { [copierLabel]: this.nodeID } };
    const { Id } = await engine.request<{ Id: string }>('a create', 'POST', '/containers/create', { body });
    const upload = tar.pack();
    try {
      await Promise.all([
        engine.request('an upload', 'PUT', `/containers/${Id}/archive`, { query: { path: '/' }, upload, timeout_ms }),
        pack(files, upload),
      ]);
      const query = { container: Id, repo: repository, tag };
      await engine.request('a commit', 'POST', '/commit', { query, body: {}, timeout_ms });
    } catch (cause) {
      const message = `cannot add Shoal's files to the image of restic: ${messageOf(cause)}`;
      throw new ShoalError('unavailable', message, { cause });
    } finally {
      upload.destroy();
      await engine
        .request('a removal', 'DELETE', `/containers/${Id}`, { query: { v: true } })
        .catch(ignoreStatuses(404));
    }
  }

  async #removeOthers(kept: string): Promise<void> {
    const query = { filters: JSON.stringify({ reference: [repository] }) };
    type Images = { RepoTags: string[] | null }[];
    const images = await this.engine.request<Images>('a list', 'GET', '/images/json', { query });
    for (const name of images.flatMap(({ RepoTags }) => RepoTags ?? [])) {
      if (name === kept || !name.startsWith(`${repository}:`)) continue;
      await this.engine.request('a removal of an image', 'DELETE', `/images/${name}`).catch(ignoreStatuses(404, 409));
    }
  }
}

/** The loader is told where the libraries are by an argument: a variable would reach ssh, which has others. */
function commandWith(libraries: readonly string[]): string[] {
  const loader = libraries.find((path) => /\/ld[-.\d][^/]*$/.test(path));
  if (loader === undefined) throw new ShoalError('unavailable', 'cannot find the loader of Node.js');
  const folders = new Set(libraries.map((path) => home + path.slice(0, path.lastIndexOf('/'))));
  const command = copierCommand('volume-restic').map((word) => (word.startsWith('/') ? home + word : word));
  return [home + loader, '--library-path', [...folders].join(':'), ...command];
}

/** `answer`: lines of JSON, or the value of a single one. */
function errorOfPull(answer: unknown): string {
  const last = Buffer.isBuffer(answer) ? JSON.parse(answer.toString().trim().split('\n').at(-1) || '{}') : answer;
  return pullErrorIn(last) ?? 'the engine gave no reason';
}
