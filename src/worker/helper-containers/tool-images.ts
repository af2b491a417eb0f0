import type { Logger } from 'winston';
import { SerialQueue } from '../../model/async/serial-queue.js';
import { messageOf, ShoalError } from '../../model/errors.js';
import { repositoryOf } from '../../model/service/image-name.js';
import { pullReference } from '../engine/docker-engine.js';
import type { EngineAccess } from '../engine/engine-requests.js';
import { pullErrorIn } from '../engine/json-lines.js';
import { HelperContainers } from './helper-containers.js';
import { createHelperImage, removeOtherImages } from './helper-image.js';
import {
  type HelperProgram,
  imageFiles,
  programCommand,
  runtimeLibraries,
  runtimeTag,
  uploadFiles,
} from './program-image.js';

const home = '/shoal-runtime';
const timeout_ms = 600_000;

/** A third-party program that Shoal runs in containers, such as restic. */
export interface ContainerTool {
  name: string;
  /** Shoal's program that runs it. */
  program: HelperProgram;
  /** Completes "name another image …". */
  otherImage: string;
}

/**
 * The owner's image of a tool, with one more layer: Shoal's Node.js, its loader and libraries, and the program that runs the tool. So that image
 * needs nothing but the tool: no shell, and no particular C library.
 */
export class ToolImages {
  readonly #queue = new SerialQueue();
  #libraries: string[] | undefined;

  constructor(
    private readonly tool: ContainerTool,
    private readonly engine: EngineAccess,
    private readonly owner: string,
    private readonly log: Logger,
  ) {}

  /** Makes it unless the engine has it. Resolves with its name, and the command that starts the program in it. */
  provide(base: string): Promise<{ name: string; command: string[] }> {
    return this.#queue.run(async () => {
      this.#libraries ??= await runtimeLibraries();
      const baseID = (await this.#idOf(base)) ?? (await this.#pull(base));
      const name = `shoal-${this.tool.name}:${runtimeTag()}-${baseID.slice(-12)}`;
      if ((await this.#idOf(name)) === undefined) {
        await this.#repairBase(base, baseID, name);
        await createHelperImage(this.engine.images, name, (draft) => this.#build(baseID, draft, this.#libraries!));
      }
      return { name, command: commandWith(this.tool, this.#libraries) };
    });
  }

  async #idOf(name: string): Promise<string | undefined> {
    return (await this.engine.images.find(name))?.id;
  }

  /** A power cut during or after its pull may have damaged it. It is deleted only if its registry has the same. */
  async #repairBase(base: string, id: string, derived: string): Promise<void> {
    const { images } = this.engine;
    const damage = await images.findDamage(id).catch((error) => {
      this.log.warn('could not verify the image of a tool', { image: base, reason: messageOf(error) }); // if it is damaged, the tool fails
    });
    if (!damage) return;
    const { digest, isLocal } = (await images.find(base)) ?? {};
    const exact = `${repositoryOf(base)}@${digest}`;
    const names = (await images.list()).find((one) => one.id === id)?.names ?? [];
    await removeOtherImages(images, derived); // they have its layers
    if (digest && !isLocal && (await this.#tryPull(exact)) === undefined) {
      await images.discard(id);
      await this.#pull(exact);
      for (const name of names) if (!(await images.find(name))) await images.tag(id, name);
      if ((await images.findDamage(id)) === undefined) return;
    }
    throw new ShoalError(
      'unavailable',
      `the image ${base} is damaged on this node (${damage}); remove it there, and load or pull it again`,
    );
  }

  /** Resolves with the error, if any. */
  #tryPull(image: string): Promise<string | undefined> {
    const query = pullReference(image);
    return this.engine.request('a pull', 'POST', '/images/create', { query, timeout_ms }).then(errorOfPull, messageOf);
  }

  async #pull(image: string): Promise<string> {
    const reason = (await this.#tryPull(image)) ?? 'the engine gave no reason';
    const id = await this.#idOf(image);
    if (id !== undefined) return id;
    throw new ShoalError(
      'unavailable',
      `this node lacks the image ${image}, and cannot pull it (${reason}); load it there, or name another image ${this.tool.otherImage}`,
    );
  }

  async #build(baseID: string, name: string, libraries: readonly string[]): Promise<void> {
    const { engine } = this;
    const files = await imageFiles(libraries, home);
    const helpers = new HelperContainers(engine, this.owner);
    const Id = await helpers.create({ Image: baseID, Entrypoint: commandWith(this.tool, libraries) });
    try {
      await uploadFiles(files, (upload) =>
        engine.request('an upload', 'PUT', `/containers/${Id}/archive`, { query: { path: '/' }, upload, timeout_ms }),
      );
      const query = { container: Id, repo: repositoryOf(name), tag: pullReference(name).tag };
      await engine.request('a commit', 'POST', '/commit', { query, body: {}, timeout_ms });
    } catch (cause) {
      const message = `cannot add Shoal's files to the image of ${this.tool.name}: ${messageOf(cause)}`;
      throw new ShoalError('unavailable', message, { cause });
    } finally {
      await helpers.remove(Id);
    }
  }
}

/** The loader is told where the libraries are by an argument: a variable would reach ssh, which has others. */
function commandWith({ program }: ContainerTool, libraries: readonly string[]): string[] {
  const loader = libraries.find((path) => /\/ld[-.\d][^/]*$/.test(path));
  if (loader === undefined) throw new ShoalError('unavailable', 'cannot find the loader of Node.js');
  const folders = new Set(libraries.map((path) => home + path.slice(0, path.lastIndexOf('/'))));
  const command = programCommand(program).map((word) => (word.startsWith('/') ? home + word : word));
  return [home + loader, '--library-path', [...folders].join(':'), ...command];
}

/** `answer`: lines of JSON, or the value of a single one. */
function errorOfPull(answer: unknown): string | undefined {
  const last = Buffer.isBuffer(answer) ? JSON.parse(answer.toString().trim().split('\n').at(-1) || '{}') : answer;
  return pullErrorIn(last);
}
