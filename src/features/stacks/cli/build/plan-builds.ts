import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { GitFiles } from '../../../../cli/base/files/git-files.js';
import { describeAsOnLinux, withLF } from '../../../../cli/base/files/linux-view.js';
import { errorAt } from '../../../../compose/document.js';
import { ComposeError } from '../../../../compose/errors.js';
import { variableOf } from '../../../../compose/interpolate.js';
import { builtImageName } from '../../../../compose/names.js';
import { type Project, resolveProjectPath } from '../../../../compose/project.js';
import {
  type ComposeBuild,
  isLocalContext,
  isRemoteContext,
  withAbsoluteBuildPaths,
} from '../../../../compose/schema-build.js';
import { messageOf } from '../../../../model/errors.js';
import { normaliseImageName, repositoryOf } from '../../../../model/service/image-name.js';
import { sha256Hex } from '../../../../model/sha256.js';
import { BuildContext, buildFileError } from './build-context.js';
import { replaceImages } from './dockerfile-images.js';

export const defaultDockerfile = 'Dockerfile';

/** One image: that of a service, or one with the files of an additional context. */
export interface PlannedBuild {
  /** Of the service. */
  key: string;
  /** The first is its name. */
  tags: string[];
  /** With absolute paths. */
  build: ComposeBuild;
  args: Record<string, string>;
  /** Both are absent if the engine fetches them. */
  dockerfile?: string | undefined;
  files?: BuildContext;
  /** By `inputKey` of names in the Dockerfile: the builds and images that stand for them. */
  inputs: Map<string, PlannedBuild | string>;
}

/** After `FROM base AS base`, that name means the stage. */
export const inputKey = (name: string, isStage: boolean): string => (isStage ? `stage ${name}` : name);

/** As an additional context, stands for a service's build under a former name of its image. Unlike `service:`, it replaces no stage. */
export const renamedImage = 'renamed://';

/** Reads the Dockerfiles of a project, and finds out which builds need which. */
export class BuildPlanner {
  /** By service; undefined while its inputs are being planned. */
  readonly #plans = new Map<string, PlannedBuild | undefined>();

  /** `checkPath` throws for a path that builds may not read. */
  constructor(
    private readonly stack: string,
    private readonly project: Project,
    private readonly git: GitFiles,
    private readonly checkPath: (path: string) => void = () => {},
  ) {}

  /** One for each service with `build`. Throws `ComposeError`. */
  planAll(): PlannedBuild[] {
    return [...this.project.services].flatMap(([key, { build }]) => (build ? this.#planOf(key) : []));
  }

  #planOf(key: string): PlannedBuild {
    const keys = ['services', key, 'build'];
    try {
      if (!this.#plans.has(key)) this.#plans.set(key, undefined).set(key, this.#read(key));
      const plan = this.#plans.get(key);
      if (plan === undefined) throw new Error('it needs its own image, through the builds of other services');
      return plan;
    } catch (thrown) {
      if (thrown instanceof ComposeError) throw thrown;
      throw errorAt(this.project.documents, keys, `${keys.join('.')}: ${messageOf(thrown)}`);
    }
  }

  #read(key: string): PlannedBuild {
    const { project, git } = this;
    const build = withAbsoluteBuildPaths({ context: '.', ...project.services.get(key)!.build }, (path) =>
      resolveProjectPath(path, project),
    );
    const { context = '', dockerfile: name = defaultDockerfile, dockerfile_inline: inline } = build;
    const args = [...(build.args ?? [])].map(([name, value]) => [name, value ?? variableOf(project.environment, name)]);
    const plan: PlannedBuild = {
      key,
      tags: this.#tagsOf(key),
      build,
      args: Object.fromEntries(args.filter(([, value]) => value !== undefined)),
      inputs: new Map(),
    };
    for (const path of build.ssh?.values() ?? []) if (path) this.checkPath(path);
    if (isRemoteContext(context)) {
      if (inline === undefined && !build.additional_contexts?.size) return plan;
      throw new Error('dockerfile_inline and additional_contexts need a context on this machine; clone the repository');
    }
    const path = inline === undefined ? resolve(context, name) : undefined;
    for (const one of [context, `${context}/.dockerignore`, ...(path ? [path, `${path}.dockerignore`] : [])])
      this.checkPath(one);
    plan.dockerfile = inline ?? readDockerfile(path!, git);
    plan.files = new BuildContext(context, git, path);
    replaceImages(plan.dockerfile, { args: plan.args, target: build.target }, (used, isStage, paths) => {
      const input = plan.inputs.get(inputKey(used, isStage)) ?? this.#inputOf(plan, used, isStage);
      if (input !== undefined) plan.inputs.set(inputKey(used, isStage), input);
      if (typeof input === 'object' && input.key === key) input.files?.limitTo(paths); // an additional context
      return undefined;
    });
    return plan;
  }

  #tagsOf(key: string): string[] {
    const { image, build } = this.project.services.get(key)!;
    return [image || builtImageName(this.stack, key), ...(build?.tags ?? [])].map(normaliseImageName);
  }

  /** An additional context also replaces a stage of its name. A build may start from an earlier image of its own name. */
  #inputOf(plan: PlannedBuild, used: string, isStage: boolean): PlannedBuild | string | undefined {
    const name = normaliseImageName(used);
    const [, given] =
      [...(plan.build.additional_contexts ?? [])].find(([one]) => normaliseImageName(one) === name) ?? [];
    if (given?.startsWith(renamedImage)) return isStage ? undefined : this.#planOf(given.slice(renamedImage.length));
    if (given !== undefined) return this.#contextOf(plan, used, given);
    if (isStage || plan.tags.includes(name)) return undefined;
    const [other] =
      [...this.project.services].find(([key, { build }]) => build && this.#tagsOf(key).includes(name)) ?? [];
    return other === undefined ? undefined : this.#planOf(other);
  }

  #contextOf({ key, tags, build }: PlannedBuild, name: string, given: string): PlannedBuild | string {
    if (given.startsWith('docker-image://')) return given.slice('docker-image://'.length);
    if (given.startsWith('service:')) {
      const other = given.slice('service:'.length);
      const service = this.project.services.get(other);
      if (service === undefined)
        throw new Error(`the context ${name} needs the service ${other}, which is not defined or not enabled`);
      return service.build ? this.#planOf(other) : this.#tagsOf(other)[0]!;
    }
    const tag = `${repositoryOf(tags[0]!)}:context-${sha256Hex(`${key} ${name}`).slice(0, 12)}`;
    const holder = { key, tags: [tag], args: {}, inputs: new Map() };
    // An engine that cannot add a repository refuses the flag. Without it, it would download the page at that address.
    const isFile = /^https?:/.test(given) && !/\.git(?:#|$)/.test(given);
    const add = isFile ? JSON.stringify([given, '/context']) : `--keep-git-dir=false ${JSON.stringify([given, '/'])}`;
    if (isRemoteContext(given))
      return { ...holder, build: { ssh: build.ssh }, dockerfile: `FROM scratch\nADD ${add}\n` };
    if (!isLocalContext(given))
      throw new Error(
        `the context ${name} is of a kind that is not supported; use a directory, a URL, service: or docker-image://`,
      );
    for (const one of [given, `${given}/.dockerignore`]) this.checkPath(one);
    return { ...holder, build: {}, dockerfile: 'FROM scratch\nCOPY . /\n', files: new BuildContext(given, this.git) };
  }
}

function readDockerfile(path: string, git: GitFiles): string {
  try {
    const content = readFileSync(path);
    return String(describeAsOnLinux(git, path)?.needsLF ? withLF(content) : content);
  } catch (thrown) {
    throw buildFileError(path, thrown);
  }
}
