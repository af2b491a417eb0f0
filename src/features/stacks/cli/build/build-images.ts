import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { allRegistryLogins, storedLogin } from '../../../../cli/base/client/registry-auth.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import { readDeclaredContent } from '../../../../compose/convert/files.js';
import { errorAt } from '../../../../compose/document.js';
import { variableOf } from '../../../../compose/interpolate.js';
import { builtImageName } from '../../../../compose/names.js';
import type { Project } from '../../../../compose/project.js';
import { type ComposeBuild, isRemoteContext } from '../../../../compose/schema-build.js';
import { maskOutput } from '../../../../model/access/mask-output.js';
import { requiredPlatform } from '../../../../model/node/platforms.js';
import { buildLabel, copyName, normaliseImageName } from '../../../../model/service/image-name.js';
import { sha256Hex } from '../../../../model/sha256.js';
import { packBuildContext, readBuildContext } from './build-context.js';
import { BuildOutput } from './build-output.js';
import { openBuildSession, sessionDockerfile } from './build-session.js';

export interface BuiltImage {
  /** With the image's ID in place of a registry's digest, so that a changed build changes the service. */
  reference: string;
  /** Only nodes of this platform can run it. */
  platform: { OS: string; Architecture?: string } | undefined;
}

/** The `cause` of the error of a failed build: the engine's own words, or none if the connection to it broke. */
export class BuildFailure extends Error {}

export const defaultDockerfile = 'Dockerfile';

/** Builds the images of all services with `build`, on the engine of the daemon's node. Returns them by the name of their service in the file. */
export async function buildImages(
  context: CommandContext,
  stack: string,
  project: Project,
  isQuiet: boolean,
): Promise<Map<string, BuiltImage>> {
  const built = new Map<string, BuiltImage>();
  const services = [...project.services].filter(([, { build }]) => build !== undefined);
  if (services.length === 0) return built;
  const usesBuildKit = await prefersBuildKit(context);
  for (const [name, { image, build, platform }] of services) {
    const tag = normaliseImageName(image || builtImageName(stack, name));
    context.out.write(`Building image ${tag}\n`);
    const request = { name, tag, build: build!, platform: build!.platforms?.[0] || platform, usesBuildKit, isQuiet };
    built.set(name, await new Build(context, stack, project, request).run());
  }
  return built;
}

/** As Docker's client: the builder that the engine recommends, unless the user chose one. */
async function prefersBuildKit({ client, env }: CommandContext): Promise<boolean> {
  if (env.DOCKER_BUILDKIT) return !['0', 'false'].includes(env.DOCKER_BUILDKIT);
  const response = await client.stream('/_ping');
  response.resume();
  return response.headers['builder-version'] === '2';
}

interface BuildRequest {
  /** Of the service. */
  name: string;
  tag: string;
  build: ComposeBuild;
  platform: string | undefined;
  usesBuildKit: boolean;
  isQuiet: boolean;
}

/** The build of one service's image. */
class Build {
  constructor(
    private readonly context: CommandContext,
    private readonly stack: string,
    private readonly project: Project,
    private readonly request: BuildRequest,
  ) {}

  async run(): Promise<BuiltImage> {
    const { build, usesBuildKit } = this.request;
    const { context = '.', dockerfile = defaultDockerfile, dockerfile_inline: inline } = build;
    const isRemote = isRemoteContext(context);
    if (isRemote && inline !== undefined)
      throw this.refusal(
        'dockerfile_inline',
        'needs a context on this machine; put the Dockerfile into the repository',
      );
    if (!usesBuildKit && build.secrets?.length)
      throw this.refusal(
        'secrets',
        'need BuildKit, which is not the default builder of this engine; set DOCKER_BUILDKIT=1',
      );
    const directory = resolve(this.project.directory, context);
    const builder = usesBuildKit ? 'buildkit' : 'classic';
    const local = isRemote
      ? undefined
      : await readBuildContext(directory, { dockerfile, inline, builder }).catch((thrown: Error) => {
          const keys = ['services', this.request.name, 'build'];
          throw errorAt(this.project.documents, keys, `${keys.join('.')}: ${thrown.message}`);
        });
    const packed = local && !usesBuildKit ? await packBuildContext(local) : undefined;
    const session = usesBuildKit
      ? await openBuildSession(this.context.client, {
          login: (host) => this.login(host),
          secret: (id) => this.secret(id),
          context: local,
          contextKey: sha256Hex(JSON.stringify([hostname(), this.stack, directory])),
        })
      : undefined;
    try {
      const query = this.query(isRemote ? dockerfile : (packed?.dockerfile ?? sessionDockerfile));
      if (!packed) query.set('remote', isRemote ? context : 'client-session');
      if (session !== undefined) query.set('session', session.id);
      const response = await this.context.client.stream(`/build?${query}`, {
        method: 'POST',
        headers: {
          'Content-Type': 'application/x-tar',
          ...(!usesBuildKit && { 'X-Registry-Config': await allRegistryLogins(this.context) }),
        },
        ...(packed && { upload: packed.archive }),
      });
      return await this.finish(await this.readOutput(response));
    } finally {
      session?.close();
    }
  }

  private query(dockerfile: string): URLSearchParams {
    const { build, tag, platform, usesBuildKit } = this.request;
    const { environment } = this.project;
    const args = [...(build.args ?? [])].map(([key, value]) => [key, value ?? variableOf(environment, key) ?? null]);
    const limits = [...(build.ulimits ?? [])].map(([Name, { soft, hard }]) => ({
      Name,
      Soft: Number(soft),
      Hard: Number(hard),
    }));
    const query = new URLSearchParams({
      t: tag,
      dockerfile,
      rm: '1',
      forcerm: '1',
      buildargs: JSON.stringify(Object.fromEntries(args)),
      labels: JSON.stringify({ ...Object.fromEntries(build.labels ?? []), [buildLabel]: this.stack }),
      ...(usesBuildKit && { version: '2' }),
      ...(build.cache_from && { cachefrom: JSON.stringify(build.cache_from) }),
      ...(build.target && { target: build.target }),
      ...(build.network && { networkmode: build.network }),
      ...(build.no_cache && { nocache: '1' }),
      ...(build.pull && { pull: '1' }),
      ...(build.shm_size && { shmsize: String(build.shm_size) }),
      ...(limits.length > 0 && { ulimits: JSON.stringify(limits) }),
      ...(platform && { platform }),
    });
    for (const other of build.tags ?? []) query.append('t', other);
    for (const [host, address] of build.extra_hosts ?? []) query.append('extrahosts', `${host}:${address}`);
    return query;
  }

  /** Returns the ID of the image; '' if the engine does not say. Throws `CliError` when the build failed. */
  private async readOutput(response: NodeJS.ReadableStream): Promise<string> {
    const { name, isQuiet } = this.request;
    const hidden: string[] = [];
    const output = new BuildOutput((text) => {
      if (isQuiet) hidden.push(text);
      else this.context.out.write(Buffer.from(text));
    });
    response.setEncoding('utf8');
    let rest = '';
    try {
      for await (const text of response) {
        const lines = (rest + String(text)).split('\n');
        rest = lines.pop() ?? '';
        for (const line of lines) output.add(line);
      }
    } catch (thrown) {
      throw new CliError(`services.${name}.build: the connection broke before the build ended`, {
        cause: new BuildFailure('', { cause: thrown }),
      });
    }
    output.add(rest);
    if (output.error === '') return output.imageID;
    const error = errorAt(
      this.project.documents,
      ['services', name, 'build'],
      `${maskOutput(hidden.join(''), [])}services.${name}.build: the build failed: ${output.error}`,
    );
    throw Object.assign(error, { cause: new BuildFailure(output.error) });
  }

  private async finish(id: string): Promise<BuiltImage> {
    const { tag } = this.request;
    const { client } = this.context;
    if (id === '') return { reference: tag, platform: undefined };
    const reference = `${tag}@${id}`;
    // Under this name a rollback finds it when the tag has moved to a later build.
    const [repo, ownTag] = copyName(reference).split(/:(?=[^:]*$)/);
    await client.post(`/images/${id}/tag`, { query: { repo, tag: ownTag } });
    const image = await client.get<{ Os?: string; Architecture?: string }>(`/images/${id}/json`);
    return { reference, platform: requiredPlatform(image.Os ?? '', image.Architecture ?? '') };
  }

  private async login(host: string): Promise<{ username: string; password: string } | undefined> {
    const login = await storedLogin(this.context, host === 'registry-1.docker.io' ? 'docker.io' : host);
    if (login === undefined) return undefined;
    // The registry takes a token as the password of nobody.
    return login.identitytoken
      ? { username: '', password: login.identitytoken }
      : { username: login.username ?? '', password: login.password ?? '' };
  }

  private async secret(id: string): Promise<Uint8Array | undefined> {
    const used = this.request.build.secrets?.find(({ source, target }) => (target || source) === id);
    return used && readDeclaredContent(this.context, this.project, 'secrets', used.source);
  }

  private refusal(key: string, reason: string): Error {
    const keys = ['services', this.request.name, 'build', key];
    return errorAt(this.project.documents, keys, `${keys.join('.')} ${reason}`);
  }
}
