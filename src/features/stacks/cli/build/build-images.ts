import { hostname } from 'node:os';
import type { CommandContext } from '../../../../cli/base/context.js';
import type { Project } from '../../../../compose/project.js';
import { SerialQueue } from '../../../../model/async/serial-queue.js';
import { copyName } from '../../../../model/service/image-name.js';
import { sha256Hex } from '../../../../model/sha256.js';
import { type BuildJob, buildQueryOf } from './build-job.js';
import { BuildProgress } from './build-output.js';
import {
  type BuilderNode,
  type BuiltImage,
  builtImageOf,
  findBuilders,
  type ImageOnBuilder,
  keepImage,
} from './builders.js';
import { replaceImages } from './dockerfile-images.js';
import { inputKey, type PlannedBuild } from './plan-builds.js';
import { UnchangedBuilds } from './unchanged-builds.js';

export interface BuildOptions {
  stack: string;
  project: Project;
  isQuiet?: boolean | undefined;
  /** The engine is asked also for builds whose inputs are unchanged. */
  isForced?: boolean | undefined;
  /** Returns the build as it may run on that node, or throws. Its Dockerfile has the final names of its inputs. */
  limit?(plan: PlannedBuild, builder: BuilderNode): Promise<PlannedBuild>;
}

/** Builds the images, and those that they need, side by side. The first failure ends them all. Returns them by the keys of their services. */
export async function buildImages(
  context: CommandContext,
  plans: readonly PlannedBuild[],
  options: BuildOptions,
): Promise<Map<string, BuiltImage>> {
  const run = new BuildRun(context, options);
  try {
    return new Map(await Promise.all(plans.map(async (plan) => [plan.key, await run.imageOf(plan)] as const)));
  } finally {
    run.ended.abort();
  }
}

class BuildRun {
  readonly ended = new AbortController();
  /** By plan, and by node and platform. */
  readonly #images = new Map<PlannedBuild, Map<string, Promise<ImageOnBuilder>>>();
  /** By node and context. The engine lends its copy of a context to one build at a time, and the next one finds most steps in the cache. */
  readonly #queues = new Map<string, SerialQueue>();
  readonly #progress: BuildProgress;
  readonly #unchanged: UnchangedBuilds;

  constructor(
    private readonly context: CommandContext,
    private readonly options: BuildOptions,
  ) {
    this.#progress = new BuildProgress(
      (text) => options.isQuiet || this.ended.signal.aborted || context.out.write(text),
    );
    this.#unchanged = new UnchangedBuilds(context);
  }

  async imageOf(plan: PlannedBuild): Promise<BuiltImage> {
    const builders = await findBuilders(this.context, this.options.project.services.get(plan.key)!);
    const images = await Promise.all(builders.map((builder) => this.#imageOn(builder, plan)));
    const built = builtImageOf(plan.tags[0]!, images);
    if (images.length > 1)
      await Promise.all(builders.map((one, at) => keepImage(one, images[at]!.id, built.reference)));
    return built;
  }

  #imageOn(builder: BuilderNode, plan: PlannedBuild): Promise<ImageOnBuilder> {
    const images = this.#images.getOrInsertComputed(plan, () => new Map());
    return images.getOrInsertComputed(`${builder.NodeID} ${builder.Platform}`, async () => {
      const complete = await this.#withInputs(builder, plan);
      const job = this.#jobOf(builder, (await this.options.limit?.(complete, builder)) ?? complete);
      const queue = this.#queues.getOrInsertComputed(builder.NodeID + job.contextKey, () => new SerialQueue());
      const known = this.options.isForced ? undefined : await this.#unchanged.find(job);
      if (known) this.context.out.write(`Image ${plan.tags[0]} is up to date\n`);
      return known ?? queue.run(() => this.#build(job));
    });
  }

  /** The Dockerfile names each build that it needs by its version, so no other image can have taken that name. */
  async #withInputs(builder: BuilderNode, plan: PlannedBuild): Promise<PlannedBuild> {
    if (plan.inputs.size === 0) return plan;
    const nameOf = async (input: PlannedBuild | string) =>
      typeof input === 'string' ? input : copyName(`${input.tags[0]}@${(await this.#imageOn(builder, input)).id}`);
    const names = new Map(
      await Promise.all(Array.from(plan.inputs, async ([used, input]) => [used, await nameOf(input)] as const)),
    );
    // No registry has those builds.
    const needsBuilds = plan.inputs.values().some((input) => typeof input !== 'string');
    const build = needsBuilds ? { ...plan.build, pull: false } : plan.build;
    const dockerfile = replaceImages(plan.dockerfile!, { args: plan.args, target: build.target }, (used, isStage) =>
      names.get(inputKey(used, isStage)),
    );
    return { ...plan, build, dockerfile };
  }

  #jobOf(builder: BuilderNode, plan: PlannedBuild): BuildJob {
    const { stack, project } = this.options;
    const { dockerfile, dockerfile_inline: inline, target } = plan.build;
    const contextKey = sha256Hex(
      JSON.stringify([hostname(), stack, plan.files?.directory ?? plan.tags, dockerfile, inline, target]),
    );
    return { plan, builder, project, contextKey, query: buildQueryOf(stack, plan, builder) };
  }

  async #build(job: BuildJob): Promise<ImageOnBuilder> {
    const { runBuild } = await import('./run-build.js');
    this.ended.signal.throwIfAborted();
    const { plan, builder } = job;
    this.context.out.write(`Building image ${plan.tags[0]}${builder.IsLocal ? '' : ` on ${builder.Name}`}\n`);
    const result = await runBuild(job, this.#progress, this.ended.signal);
    await this.#unchanged.remember(job, result);
    return result.image;
  }
}
