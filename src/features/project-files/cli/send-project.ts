import { statSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { objectPath } from '../../../cli/base/client/client.js';
import type { CommandContext } from '../../../cli/base/context.js';
import { CliError, DaemonError } from '../../../cli/base/errors.js';
import { GitFiles } from '../../../cli/base/files/git-files.js';
import type { StackPlan } from '../../../compose/convert/plan.js';
import { bindMountsOf, pathChoicesOf } from '../../../compose/convert/project-paths.js';
import { framed } from '../../../model/async/stream-reader.js';
import type { ApiType } from '../../../model/encoding/api-type.js';
import type { MissingBlobs, ProjectMount, ProjectPlan } from '../../../model/types.js';
import { formatBytes } from '../../../model/units.js';
import { cleanPath } from '../../../model/volume/directories.js';
import type { UploadEntry } from '../../../model/volume/upload-format.js';
import { countOf } from '../../../model/wording.js';
import { statsAt } from '../../host-paths/file-contents.js';
import { inodeAt, machineIdentity } from '../checkout.js';
import { mergeAdvice } from './merge-advice.js';
import { ProjectScanner } from './project-scanner.js';

interface ProjectOptions {
  /** Only the lists of files are sent. */
  isDryRun?: boolean;
  /** The bind mounts of the containers that the stack takes over. Its relative paths keep those sources. */
  runningMounts?: readonly Pick<ProjectMount, 'Service' | 'Target' | 'Source'>[] | undefined;
}

/** Asks the daemon where the project's relative paths lie, and uploads what it lacks. The result is the deployment's `Project`. */
export async function sendProject(
  context: CommandContext,
  stack: string,
  stackPlan: StackPlan,
  { isDryRun = false, runningMounts: RunningMounts }: ProjectOptions,
): Promise<ApiType<ProjectPlan> | undefined> {
  const { project, services } = stackPlan;
  const Mounts = services.flatMap(([{ Name = '' }, [, service]]) => bindMountsOf(project, Name, service));
  if (!Mounts.some(({ Path }) => Path)) return undefined;
  const choices = pathChoicesOf(project);
  const request = { Checkout: checkoutOf(context, project.directory), Mounts, RunningMounts, DataPaths: choices.data };
  const ask = (body: object) => context.client.post<ApiType<ProjectPlan>>(endpoint(stack, 'project'), { body });
  let plan = await ask(request);
  if (plan.Scans?.length) {
    const writable = plan.Scans.flatMap(({ Path = '', ReadOnly }) => (ReadOnly ? [] : Path));
    const scanner = new ProjectScanner(project.directory, choices, new GitFiles(context.env), writable);
    const Contents = plan.Scans.map(({ Path = '', ReadOnly = false }) =>
      scanner.scan(Path, ReadOnly, mountPointsIn(stackPlan, Mounts, Path)),
    );
    const uploader = new Uploader(context, stack, scanner);
    const lacksChunks = (await uploader.sendLists(Contents)).length > 0;
    plan = await ask({ ...request, Contents }).catch((thrown) => {
      if (thrown instanceof DaemonError) thrown.message = mergeAdvice(thrown.message, choices);
      throw thrown;
    });
    const used = Contents.filter(({ Upload }) => plan.Mounts?.some((mount) => mount.Upload === Upload));
    if (lacksChunks && !isDryRun) await uploader.sendFiles(used);
  }
  if (plan.Warnings?.length) context.err.write(`${mergeAdvice(plan.Warnings.join('\n'), choices)}\n`);
  return plan.Mounts?.length ? plan : undefined;
}

const endpoint = (stack: string, part: string) => `/shoal${objectPath('stacks', stack, part)}`;

/** A runner cleans or deletes its checkout, even if it runs on a node. */
function checkoutOf({ env }: CommandContext, Directory: string) {
  const isPipeline = [env.CI, env.JENKINS_URL, env.TF_BUILD, env.TEAMCITY_VERSION].some(
    (value) => value && value !== 'false',
  );
  return { Directory, Hostname: hostname(), Machine: machineIdentity(), Inode: isPipeline ? '' : inodeAt(Directory) };
}

/** The volumes and directories that services mount inside the path's mounts. A fresh checkout lacks such a `node_modules`. */
function mountPointsIn({ project, services }: StackPlan, mounts: readonly ProjectMount[], path: string): UploadEntry[] {
  const localPathOf = (source: string) => {
    const inProject = mounts.find(({ Source }) => Source === source)?.Path;
    return inProject ? join(project.directory, inProject) : source;
  };
  const paths = mounts
    .filter(({ Path }) => Path === path)
    .flatMap(({ Service, Target }) =>
      (services.find(([{ Name }]) => Name === Service)![0].TaskTemplate?.ContainerSpec?.Mounts ?? [])
        .filter(({ Type, Source = '' }) => Type !== 'bind' || !statsAt(localPathOf(Source), statSync)?.isFile())
        .map((other) => cleanPath(other.Target ?? ''))
        .flatMap((other) => (other.startsWith(`${Target}/`) ? other.slice(Target.length + 1) : [])),
    );
  return Array.from(new Set(paths), (inner) => ({ path: inner }));
}

type Uploads = readonly { Upload?: string | undefined }[];

class Uploader {
  #sent_bytes = 0;

  constructor(
    private readonly context: CommandContext,
    private readonly stack: string,
    private readonly scanner: ProjectScanner,
  ) {}

  /** Resolves with the chunks that the daemon lacks. */
  async sendLists(uploads: Uploads): Promise<string[]> {
    let missing = await this.#send(uploads, digestsOf(uploads));
    if (missing.Lists?.length) missing = await this.#send(uploads, missing.Lists);
    return missing.Chunks ?? [];
  }

  async sendFiles(uploads: Uploads): Promise<void> {
    const chunks = await this.sendLists(uploads);
    if (chunks.length === 0) return;
    this.#sent_bytes = 0;
    await this.#send(uploads, chunks);
    const files = countOf(this.scanner.countFiles(chunks), 'project file');
    this.context.out.write(`Uploaded ${files} (${formatBytes(this.#sent_bytes)})\n`);
  }

  #send(uploads: Uploads, blobs: readonly string[]): Promise<Partial<MissingBlobs>> {
    const call = {
      query: { uploads: digestsOf(uploads).join() },
      headers: { 'Content-Type': 'application/octet-stream' },
      upload: Readable.from(this.#frames(blobs)),
    };
    return this.context.client.post<MissingBlobs>(endpoint(this.stack, 'files'), call).catch((thrown) => {
      if (!(thrown instanceof DaemonError && thrown.status === 413)) throw thrown;
      throw new CliError(
        "the project's files are too large for a proxy in front of the daemon. Raise the limit of the proxy",
      );
    });
  }

  *#frames(digests: readonly string[]): Generator<Buffer> {
    for (const digest of digests) {
      const blob = this.scanner.blob(digest);
      this.#sent_bytes += blob.length;
      yield framed(blob);
    }
  }
}

const digestsOf = (uploads: Uploads) => [...new Set(uploads.flatMap(({ Upload }) => Upload?.split(':')[1] ?? []))];
