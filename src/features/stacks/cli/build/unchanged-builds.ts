import { createHash } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { CommandContext } from '../../../../cli/base/context.js';
import { userCacheDirectory } from '../../../../cli/base/files/cache-directory.js';
import { findInRegistry, findOnEngine } from '../../../../cli/service/find-image.js';
import { registryAuthFor } from '../../../../cli/service/pin-image.js';
import { copyName, normaliseImageName } from '../../../../model/service/image-name.js';
import { sha256Hex } from '../../../../model/sha256.js';
import { tryParseJSON } from '../../../../model/text.js';
import type { BuildJob, BuildResult } from './build-job.js';
import type { ImageOnBuilder } from './builders.js';

// A build is skipped if all that it read last time is unchanged. The times of files mean something only on the client, so its cache directory has the record.
// A label would not do: it is part of the image, so touching a file would replace the service's tasks.

interface BuildRecord extends Pick<BuildResult, 'image' | 'requests'> {
  /** Of its settings, its Dockerfile and the list of its files. */
  digest: string;
  /** By the images that it has read: their ID on the builder, or else their digest in the registry. */
  bases: Record<string, string>;
}

/** BuildKit's names of the steps that read an image, and that download. */
const imageStep = /^(?:\[[^\]]*\] )?FROM (\S+?)(?:@(sha256:\w+))?$/;
const downloadStep = /^(?:\[[^\]]*\] )?ADD .*(?::\/\/|git@)/s;

/** A record that cannot be read or written only costs a build. */
export class UnchangedBuilds {
  /** By image. Docker Hub counts each lookup as a pull. */
  readonly #registryDigests = new Map<string, Promise<string | undefined>>();

  constructor(private readonly context: CommandContext) {}

  /** The image of the last build, if the builder still has it and the build would give the same. */
  async find(job: BuildJob): Promise<ImageOnBuilder | undefined> {
    const path = this.#pathOf(job);
    const record = path && (tryParseJSON(await readFile(path, 'utf8').catch(() => '')) as BuildRecord | undefined);
    if (!record) return undefined;
    const [{ image, requests, bases }, { tags }] = [record, job.plan];
    const names = [...tags, copyName(`${tags[0]}@${image.id}`)];
    const [found, digest] = await Promise.all([
      Promise.all(names.map((name) => findOnEngine(job.builder.context, name))),
      digestOfInputs(job, requests).catch(() => undefined), // the build says what is wrong
    ]);
    if (digest !== record.digest || !found.every((one) => one?.id === image.id)) return undefined;
    const areSame = Object.entries(bases).map(([name, version]) => this.#hasVersion(job, name, version));
    return (await Promise.all(areSame)).every(Boolean) ? image : undefined;
  }

  async remember(job: BuildJob, { image, requests, steps }: BuildResult): Promise<void> {
    const path = this.#pathOf(job);
    if (path === undefined || steps.some((name) => downloadStep.test(name))) return;
    const bases = steps.flatMap((step) => {
      const [, name, digest = ''] = imageStep.exec(step) ?? [];
      return name === undefined || (digest && job.plan.dockerfile!.includes(digest))
        ? []
        : [[normaliseImageName(name), digest]];
    });
    const versions = bases.map(async ([name, digest]) => [
      name,
      (await findOnEngine(job.builder.context, name!))?.id ?? digest,
    ]);
    const record: BuildRecord = {
      image,
      requests,
      digest: await digestOfInputs(job, requests),
      bases: Object.fromEntries(await Promise.all(versions)),
    };
    await mkdir(dirname(path), { recursive: true, mode: 0o700 })
      .then(() => writeFile(path, JSON.stringify(record)))
      .catch(() => {});
  }

  /** Undefined for a build that is never skipped. */
  #pathOf({ plan, builder }: BuildJob): string | undefined {
    const directory = userCacheDirectory(this.context.env);
    if (directory === undefined || plan.dockerfile === undefined || plan.build.no_cache || plan.build.pull)
      return undefined;
    return join(
      directory,
      'builds',
      sha256Hex(JSON.stringify([builder.NodeID, builder.Platform, plan.key, plan.tags[0]])),
    );
  }

  /** As for BuildKit, an image on the builder counts before the registry's. */
  async #hasVersion({ builder }: BuildJob, name: string, version: string): Promise<boolean> {
    const local = await findOnEngine(builder.context, name);
    if (local) return local.id === version;
    const digest = this.#registryDigests.getOrInsertComputed(name, async () => {
      const found = await findInRegistry(this.context, name, await registryAuthFor(this.context, name), true);
      return typeof found === 'object' ? found.Descriptor?.digest : undefined;
    });
    return (await digest) === version;
  }
}

async function digestOfInputs({ plan, query }: BuildJob, requests: BuildResult['requests']): Promise<string> {
  const hash = createHash('sha256').update(JSON.stringify([`${query}`, plan.dockerfile, plan.files?.directory]));
  for (const paths of requests) {
    const files = (await plan.files?.list(paths)) ?? [];
    const lines = files.map(
      ({ name, type, mode, size, mtime_ms, ctime_ms, link }) =>
        // The times of a directory also change with the files that are left out.
        `${name.toString('latin1')}\0${type} ${mode} ${type === 'directory' ? '' : [size, mtime_ms, ctime_ms]} ${link ?? ''}\0`,
    );
    hash.update(`${lines.join('')}\n`);
  }
  return hash.digest('hex');
}
