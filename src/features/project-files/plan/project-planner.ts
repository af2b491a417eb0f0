import { posix } from 'node:path';
import { complete } from '../../../model/encoding/codec.js';
import { messageOf, ShoalError } from '../../../model/errors.js';
import { abbreviatedList } from '../../../model/node/node-names.js';
import type {
  FileComparison,
  ProjectContent,
  ProjectMount,
  ProjectPlan,
  ProjectRequest,
} from '../../../model/types.js';
import { checkoutSource, isProjectPathWithin, ownPlaceOf } from '../../../model/volume/project-mounts.js';
import type { UploadEntry } from '../../../model/volume/upload-format.js';
import type { View } from '../../../store/view.js';
import { deployedMounts, knownSources, sourceAmong } from './known-paths.js';
import { hasContent, type ProjectNodes } from './project-nodes.js';

interface PlannerInputs {
  view: View;
  stack: string;
  /** Others get no new path outside the stack's own place. */
  isAdmin: boolean;
  nodes: Pick<ProjectNodes, 'recognise' | 'compare'>;
  entriesOf(upload: string): Promise<UploadEntry[]>;
}

type Place = Pick<ProjectMount, 'Source' | 'Upload'>;

/** Decides where each relative path of a deployment lies on the nodes, and what is uploaded there. */
export class ProjectPlanner {
  readonly #deployed: ProjectMount[];
  readonly #sources: Map<string, string>;
  /** The client's absolute paths. */
  readonly #local: Map<string, string>;
  readonly #writable: string[];
  readonly #warnings: string[] = [];
  readonly #refusals: string[] = [];
  #directory = '';
  #isOnNode = false;

  constructor(
    private readonly inputs: PlannerInputs,
    private readonly request: ProjectRequest,
  ) {
    this.#deployed = deployedMounts(inputs.view, inputs.stack);
    this.#sources = knownSources(inputs.view, inputs.stack, request);
    const others = this.#deployed.filter(({ Service }) => !request.Mounts.some((mount) => mount.Service === Service));
    this.#writable = [...request.Mounts, ...others].flatMap(({ Path, ReadOnly }) => (Path && !ReadOnly ? Path : []));
    this.#local = new Map(request.Mounts.flatMap(({ Path, Source }) => (Path ? [[Path, Source]] : [])));
  }

  /** Throws `failed-precondition` with every choice that the owner has to make. */
  async plan(): Promise<ProjectPlan> {
    const { view, stack } = this.inputs;
    const Version = view.get('StackProject', stack)?.Version?.Index ?? 0;
    await this.#locateProject();
    const contents = new Map(this.request.Contents.map((content) => [content.Path, content]));
    const travelling = [...this.#local.keys()].filter((path) => !this.#isLive(path)).sort(); // outer paths first
    if (!travelling.every((path) => contents.has(path)))
      return complete('ProjectPlan', {
        Scans: travelling.map((Path) => ({ Path, ReadOnly: !this.#isWritable(Path) })),
      });
    const places = new Map<string, Place>();
    for (const path of travelling) places.set(path, await this.#placeOf(contents.get(path)!));
    if (this.#refusals.length > 0)
      throw new ShoalError('failed-precondition', [`stack ${stack} was not deployed:`, ...this.#refusals].join('\n'));
    const Mounts = this.request.Mounts.filter(({ Path }) => Path).map((mount) => ({
      ...mount,
      ...places.get(mount.Path),
    }));
    return { Scans: [], Mounts, Directory: this.#directory, Version, Warnings: this.#warnings };
  }

  /** The first deployment decides whether the project lives on a node. */
  async #locateProject(): Promise<void> {
    const { view, stack, isAdmin, nodes } = this.inputs;
    const [checkout, record] = [this.request.Checkout!, view.get('StackProject', stack)];
    const known = [...this.#local].filter(([path]) => this.#sources.has(path));
    const isHere = known.every(([path, source]) => this.#sources.get(path) === source);
    const isOpen =
      isAdmin && isHere && !record?.Directory && (known.length > 0 || !this.#deployed.some(({ Path }) => Path));
    const found = await nodes.recognise({ ...checkout, Inode: isOpen ? checkout.Inode : '' });
    this.#isOnNode = found.IsSameMachine;
    this.#directory = found.IsSameDirectory ? checkout.Directory : (record?.Directory ?? '');
  }

  #sourceOf(path: string): string | undefined {
    const inProject = this.#directory && this.inputs.isAdmin ? posix.join(this.#directory, path) : undefined;
    return sourceAmong(this.#sources, path) ?? inProject;
  }

  #isLive(path: string): boolean {
    return (
      this.#isOnNode &&
      this.#sourceOf(path) === this.#local.get(path) &&
      !ownPlaceOf(this.inputs.stack, this.#local.get(path)!)
    );
  }

  #isWritable(path: string): boolean {
    return [...this.#writable, ...this.request.DataPaths].some((one) => isProjectPathWithin(path, one));
  }

  /** Whether tasks can write in the path, or in a part of it. */
  #isWritten(path: string): boolean {
    return this.#isWritable(path) || this.#writable.some((one) => isProjectPathWithin(one, path));
  }

  async #placeOf(content: ProjectContent): Promise<Place> {
    const { stack } = this.inputs;
    const { Path: path } = content;
    const source = this.#sourceOf(path);
    const isReleased = this.#deployed.some((one) => one.Path === path && ownPlaceOf(stack, one.Source) === 'release');
    if (source !== undefined && !ownPlaceOf(stack, source) && !isReleased) {
      const kept = await this.#keptSource(content, source);
      if (kept !== undefined) return { Source: kept, Upload: '' };
    }
    // What an application has written stays mounted, even once nothing writes there any more.
    const staysInCheckout =
      source !== undefined && ownPlaceOf(stack, source) && (await this.#mayHaveData(content, source));
    if (!this.#isWritten(path) && !staysInCheckout) return { Source: '', Upload: this.#uploadOf(content, false) };
    const inner = [...this.#sources].find(
      ([one, at]) => source === undefined && isProjectPathWithin(one, path) && !ownPlaceOf(stack, at),
    );
    if (inner)
      this.#refusals.push(
        `${path} contains ${inner[0]}, which the stack has at ${inner[1]}. Mount it by its absolute path on the node.`,
      );
    this.#sources.set(path, checkoutSource(stack, path));
    return { Source: checkoutSource(stack, path), Upload: this.#uploadOf(content, true) };
  }

  /** For a read-only path in the stack's checkout: whether nodes have more there than was uploaded. */
  async #mayHaveData({ Path }: ProjectContent, source: string): Promise<boolean> {
    const before = this.#deployed.find((one) => one.Path === Path);
    if (this.#isWritten(Path) || (before && before.Source !== source)) return false;
    if (!this.#sources.has(Path)) return true; // inside a former mount, where it may be a task's link to anywhere
    const entries = before?.Upload ? await this.inputs.entriesOf(before.Upload) : [];
    const found = await this.inputs.nodes.compare(source, entries).catch(() => undefined);
    return found?.some(({ Kind, Extra }) => Kind === 'data-file' || Extra.length > 0) ?? true;
  }

  #uploadOf({ Path, Upload, HasNoFiles, IsAbsent, HasData, Refusal }: ProjectContent, isInCheckout: boolean): string {
    const before = this.#deployed.find((one) => one.Path === Path && one.Upload)?.Upload;
    const isDeclared = this.request.DataPaths.some((one) => isProjectPathWithin(Path, one));
    if (IsAbsent && before && (isInCheckout || before.startsWith('file:'))) {
      if (!isDeclared)
        this.#warnings.push(`${Path} does not exist here: the stack keeps the version that was uploaded before`);
      return before;
    }
    const isKeptDirectory =
      IsAbsent &&
      isInCheckout &&
      this.#deployed.some((one) => one.Path === Path && ownPlaceOf(this.inputs.stack, one.Source));
    if (isKeptDirectory) return '';
    if (Refusal) this.#refusals.push(Refusal);
    else if (HasData)
      this.#warnings.push(
        `${Path} is writable, so the files in it that git ignores were not uploaded${HasNoFiles ? `. ${silenceAdvice(Path)}` : ''}`,
      );
    return HasNoFiles && isInCheckout && !before && Upload.startsWith('directory:') ? '' : Upload;
  }

  /** For a path that the stack has outside its own place, where no upload may write. Undefined: the path moves into that place. */
  async #keptSource(content: ProjectContent, source: string): Promise<string | undefined> {
    const { Path: path, Upload, HasNoFiles, Refusal } = content;
    const { isAdmin, nodes, entriesOf } = this.inputs;
    const local = this.#local.get(path)!;
    const isKnown = sourceAmong(this.#sources, path) !== undefined;
    const keep = (note = '') => {
      if (note || source !== local) this.#warnings.push(`${path} is ${source} on the nodes${note}`);
      return source;
    };
    if (!isAdmin && !this.#deployed.some(({ Source }) => Source === source))
      return isKnown && this.#isWritten(path) ? keep() : undefined; // the deployment then says which role it needs
    const mayHaveMoved =
      this.#isOnNode && isAdmin && isKnown && !content.IsAbsent && this.request.Checkout!.Inode !== '';
    const offersNothing = HasNoFiles || Refusal !== '';
    const localData = content.HasData ? '; its local contents were not uploaded' : '';
    if (offersNothing && isKnown && !mayHaveMoved) return keep(localData);
    let found: FileComparison[];
    try {
      found = await nodes.compare(source, offersNothing ? [] : await entriesOf(Upload));
    } catch (error) {
      if (!offersNothing && source !== local)
        this.#refusals.push(`${path} may have changed, but ${messageOf(error)}. ${keepAdvice(path)}`);
      return keep(`; nothing was uploaded, because ${messageOf(error)}`);
    }
    if (mayHaveMoved && (content.HasData || !this.#isWritten(path)) && found.every(({ Kind }) => Kind === 'missing')) {
      this.#directory = this.request.Checkout!.Directory;
      return local;
    }
    const isShared = this.#overlapsOthers(path) && this.#isWritten(path);
    if (!found.some(hasContent) && !(isKnown && (offersNothing || isShared))) return undefined;
    if (offersNothing) return keep(localData);
    // A takeover starts on the node that has the path, whose container may write to it until it stops.
    const isTakenOver = this.request.RunningMounts.some(({ Source }) => Source === source);
    const differing = found.filter((one) => one.Changed.length > 0 && (!isTakenOver || hasContent(one)));
    const extra = this.#isWritten(path) ? [] : found.flatMap(({ Extra }) => Extra);
    if (differing.length === 0 && extra.length === 0) return keep(localData);
    if (differing.length === 0 && !content.IsChosen)
      return keep(`, which also has ${namesIn(path, extra)}. ${replaceAdvice(path)}`);
    const obstacle = this.#obstacleToUpload(content, differing, extra);
    if (obstacle)
      this.#refusals.push(`${path} differs from ${source} on the nodes, ${obstacle}\n  ${keepAdvice(path)}`);
    else
      this.#warnings.push(
        `${path} differs from ${source} on the nodes, which stays as it is: tasks get the uploaded version`,
      );
    return obstacle ? source : undefined;
  }

  #overlapsOthers(path: string): boolean {
    return [...this.#local.keys()].some(
      (one) => one !== path && (isProjectPathWithin(one, path) || isProjectPathWithin(path, one)),
    );
  }

  /** Why tasks would lose something if the upload took the place of what the nodes have. */
  #obstacleToUpload(
    { Path, Upload, IsChosen }: ProjectContent,
    differing: FileComparison[],
    extra: string[],
  ): string | undefined {
    if (this.#isWritten(Path) && (Upload.startsWith('directory:') || this.#overlapsOthers(Path))) {
      const changed = namesIn(
        Path,
        differing.flatMap(({ Changed }) => Changed),
      );
      return `where tasks write and uploads may not.\n  Update ${changed} on the node, and deploy again.`;
    }
    if (IsChosen) return undefined;
    if (extra.length > 0) return `which also has ${namesIn(Path, extra)}.\n  ${replaceAdvice(Path)}`;
    const writers = this.#deployed.filter(({ Source, ReadOnly }) => Source === this.#sourceOf(Path) && !ReadOnly);
    const created = writers.map(({ Service }) =>
      Date.parse(this.inputs.view.byName('Service', Service)?.CreatedAt ?? ''),
    );
    const isUntouched = ({ Kind, ModifiedAt }: FileComparison) =>
      Kind === 'file' && created.length > 0 && ModifiedAt < Math.min(...created);
    if (!this.#isWritten(Path) || differing.filter(hasContent).every(isUntouched)) return undefined;
    return `which the application may have changed.\n  ${replaceAdvice(Path)}`;
  }
}

const namesIn = (path: string, inner: string[]) =>
  abbreviatedList([...new Set(inner)].map((one) => (one ? `${path}/${one}` : path)));
const keepAdvice = (path: string) =>
  `To keep what the nodes have, add to the Compose file: x-shoal: {data: [${JSON.stringify(path)}]}`;
const silenceAdvice = (path: string) =>
  `That is right for data. To silence this note, add to the Compose file: x-shoal: {data: [${JSON.stringify(path)}]}\n  Only if the application never writes there, as with build output, upload them by mounting it with :ro`;
const replaceAdvice = (path: string) =>
  `To mount only your version, add to the Compose file: x-shoal: {files: [${JSON.stringify(path)}]}`;
