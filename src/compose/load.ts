import { basename, dirname, resolve } from 'node:path';
import { checkDeployable, completeService, withAbsoluteDevices } from './complete.js';
import { differences } from './differences.js';
import { ComposeDocument, errorAt, failAt, locate, placeOf, withPlace } from './document.js';
import {
  readProjectEnvironment,
  readReferencedFile,
  readServiceFiles,
  type ServiceFileContext,
} from './environment.js';
import { ComposeError } from './errors.js';
import { localFile, resolveExtends, type ServiceSource } from './extends.js';
import { type Scope, withinScope } from './include.js';
import { type Environment, interpolate, variableOf } from './interpolate.js';
import { servicesWithJobs } from './jobs.js';
import { Budget, documents_max, measure } from './limits.js';
import { extendService, mergeModels, withUniqueEntries } from './merge.js';
import { Notes } from './notes.js';
import { isOfProfiles, noteDifference, type Project, requestedProfiles } from './project.js';
import { TypedScalar } from './scalars.js';
import {
  composeFile,
  type Include,
  type Model,
  modelOf,
  type WorkloadSection,
  workloadSections,
  workloads,
} from './schema.js';
import type { ComposePreStartHook, ComposeService } from './schema-service.js';
import type { Surroundings } from './surroundings.js';
import { type Diagnostics, FieldError, FieldPath, plainValue } from './validators.js';

const sections = ['name', 'include', 'services', 'jobs', 'networks', 'volumes', 'secrets', 'configs'] as const;
/** Assumed by Docker's client for files without a version. */
const defaultVersion = '3.13';

export interface LoadOptions {
  /** Keeps variables unreplaced. */
  skipInterpolation?: boolean;
  /** Read instead of `.env`. */
  envFiles?: readonly string[] | undefined;
  /** The value of COMPOSE_PROJECT_NAME. Without it, that is found as Compose does. */
  projectName?: string;
  /** Enabled instead of those of COMPOSE_PROFILES. The files that other services name are not read. */
  profiles?: readonly string[] | undefined;
  restrictions?: Restrictions;
}

/** Refuses what files must not have, by throwing, before that is followed up. */
export interface Restrictions {
  /** How a variable is set. */
  remedy: string;
  /** A file whose variables are replaced. */
  checkVariables(document: ComposeDocument): void;
  /** A file by itself, before it is merged with what it includes and extends. */
  checkFile(document: ComposeDocument, file: ReturnType<typeof composeFile>): void;
  /** All files together, before other files are read and paths are resolved. */
  checkMerged(project: Project, services: Model['services']): void;
}

/**
 * Reads, interpolates, validates and merges compose files (`-` is standard input); later files override earlier ones.
 * Throws `ComposeError` with file, line and field. Warnings about changed values go to standard error; `notes` are for the caller to print.
 */
export async function loadProject(
  context: Surroundings,
  files: readonly string[],
  { skipInterpolation = false, envFiles, projectName, profiles, restrictions }: LoadOptions = {},
): Promise<Project> {
  if (files.length === 0) throw new ComposeError('Specify a Compose file (with --compose-file)');
  const directory = dirname(resolve(context.directory, files[0]!));
  const loader = new ProjectLoader(context, skipInterpolation, restrictions);
  const variables = await readProjectEnvironment(loader, directory, context.env, envFiles);
  const documents = await loader.parse(files);
  const [first] = documents;
  if (first === undefined) throw new ComposeError(`top-level object must be a mapping (${files[0]})`);
  const name = loader.nameOf(documents, variables);
  const COMPOSE_PROJECT_NAME =
    projectName ?? (variables.COMPOSE_PROJECT_NAME || normalizedName(name || basename(directory)));
  const scope = { directory, home: context.home, environment: { ...variables, COMPOSE_PROJECT_NAME } };
  const model = await loader.load(documents, scope, []);
  const { jobs: _, ...declared } = model;
  const services = servicesWithJobs(loader.documents, model);
  const project: Project = {
    ...declared,
    ...scope,
    services: new Map(),
    name,
    version: versionOf(first.root.version),
    documents: loader.documents,
    extensions: Object.fromEntries(
      loader.documents.flatMap(({ root }) => Object.entries(root)).filter(([key]) => key.startsWith('x-')),
    ),
    notes: loader.notes,
    workingDirectory: loader.workingDirectory,
  };
  if (projectName !== undefined && (variables.COMPOSE_PROJECT_NAME || projectName) !== projectName)
    context.err.write(
      `Ignoring COMPOSE_PROJECT_NAME=${variables.COMPOSE_PROJECT_NAME}: the stack is named ${projectName}, and the names of its volumes begin with that\n`,
    );
  restrictions?.checkMerged(project, services);
  project.volumes = withAbsoluteDevices(project.volumes, project, (key) =>
    noteDifference(project, ['volumes', key, 'driver_opts', 'device'], differences.relativeDevice),
  );
  for (const [key, written] of services) {
    const service = completeService(project, key, written);
    project.services.set(key, service);
    if (!isOfProfiles(service, requestedProfiles(project, profiles))) continue;
    checkDeployable(project, key, service);
    Object.assign(service, await readFilesOf(loader, project, key, service));
  }
  loader.printWarnings();
  return project;
}

/** What the files that a service and its steps name have in them. */
async function readFilesOf(loader: ProjectLoader, project: Project, key: string, service: ComposeService) {
  const read = (container: ComposeService) =>
    readServiceFiles(loader, project, key, container).catch((thrown: Error) => {
      const isMissingFile = (thrown.cause as NodeJS.ErrnoException | undefined)?.code !== undefined;
      throw isMissingFile ? errorAt(project.documents, ['services', key, 'env_file'], thrown.message) : thrown;
    });
  const own = await read(service);
  const { pre_start: written, ...inherited } = service;
  const steps: ComposePreStartHook[] = [];
  for (const step of written ?? []) {
    measure({ ...inherited, ...own }, loader.budget.meter('the steps of pre_start', project.documents.at(-1)!.file));
    // What the service sets by name wins over the files of a step.
    const hasFiles = step.env_file || step.label_file || step.security_opt;
    steps.push(hasFiles ? { ...step, ...(await read(extendService(inherited, step) as ComposeService)) } : step);
  }
  return { ...own, ...(written && { pre_start: steps }) };
}

class ProjectLoader implements ServiceFileContext {
  readonly notes = new Notes();
  readonly budget = new Budget();
  workingDirectory: string | undefined;
  /** Those that were read, each behind those that it includes. */
  readonly documents: ComposeDocument[] = [];
  /** Numbers and times that Docker's client writes in another way than the file. */
  readonly #reformatted = new Set<string>();
  /** Unset variables, by file. */
  readonly #missing = new Map<string, Set<string>>();
  /** By path: a file may be included or extended many times. */
  readonly #parsed = new Map<string, ComposeDocument[]>();
  #readings = 0;

  constructor(
    private readonly context: Surroundings,
    private readonly skipInterpolation: boolean,
    private readonly restrictions: Restrictions | undefined,
  ) {}

  get env(): Surroundings['env'] {
    return this.context.env;
  }

  readFile(path: string): Promise<Buffer> {
    return this.context.readFile(path);
  }

  missing(file: string, variable: string): void {
    this.#missing.getOrInsert(file, new Set()).add(variable);
  }

  /** `including`: the files that include these, from the outermost on. */
  async load(documents: readonly ComposeDocument[], scope: Scope, including: readonly string[]): Promise<Model> {
    let model = modelOf({});
    for (const document of documents) {
      const read = await this.#read(document, scope, [...including, resolve(this.context.directory, document.file)]);
      const meter = this.budget.meter('merged files', document.file);
      model = mergeModels(model, read, meter, document.replaced, (text, keys) => {
        if (including.length === 0) this.notes.add(text, keys, placeOf([document], keys));
      });
    }
    return model;
  }

  /** Several documents in a file count as several files. */
  async parse(files: readonly string[]): Promise<ComposeDocument[]> {
    const all: ComposeDocument[][] = [];
    for (const file of files) {
      const documents = this.#parsed.get(file) ?? (await this.#parseFile(file));
      this.#parsed.set(file, documents);
      all.push(documents);
      this.#readings += documents.length;
      if (this.#readings > documents_max) {
        const limit = `more than ${documents_max} YAML documents, the maximum; a file counts each time it is included`;
        throw new ComposeError(`the project has ${limit} (${file})`);
      }
    }
    return all.flat();
  }

  async #parseFile(path: string): Promise<ComposeDocument[]> {
    const content = await readComposeFile(this.context, path);
    const documents = ComposeDocument.parse(content, path === '-' ? 'standard input' : path, this.budget);
    for (const later of documents.slice(1))
      this.notes.add(differences.laterDocument, [], placeOf([later], Object.keys(later.root).slice(0, 1)));
    for (const { file, unknownTags } of documents) {
      for (const { tag, line } of unknownTags)
        this.notes.add(`the tag ${tag} has no effect; put a value that begins with ! in quotes`, [], { file, line });
    }
    return documents;
  }

  /** The last `name` of the files. */
  nameOf(documents: readonly ComposeDocument[], environment: Environment): string | undefined {
    const document = documents.findLast(({ root }) => typeof root.name === 'string');
    if (document === undefined) return undefined;
    const replaced = () => this.#replaceVariables(document, document.root.name, ['name'], environment);
    return plainValue(withPlace(document, replaced), this.#fieldPath(document)) as string;
  }

  printWarnings(): void {
    const { err } = this.context;
    for (const [file, names] of this.#missing) {
      err.write(`Variables that are not set default to an empty string: ${[...names].join(', ')} (${file})\n`);
    }
    if (this.#reformatted.size === 0) return;
    err.write(
      `Numbers and times are normalized; quote them to keep their exact text:\n${[...this.#reformatted].join('')}`,
    );
  }

  async #read(document: ComposeDocument, scope: Scope, including: readonly string[]): Promise<Model> {
    const { environment } = scope;
    const includes = this.budget.meter('includes', document.file);
    if (this.documents.includes(document)) measure(document.root, includes);
    const read = withPlace(document, () =>
      composeFile(this.#interpolated(document, environment), this.#fieldPath(document)),
    );
    this.restrictions?.checkFile(document, read);
    let included = modelOf({});
    for (const entry of read.include ?? []) {
      const next = await this.#include(entry, scope, including).catch((thrown) => failAt(document, thrown));
      // Where included projects meet, the first one wins. Services keep their order.
      measure(next, includes);
      const merged = mergeModels(next, included, includes);
      included = { ...merged, services: new Map([...included.services, ...merged.services]) };
    }
    this.documents.push(document);
    const model = mergeModels(included, modelOf(read), includes, document.replaced);
    const inherited = this.budget.meter('the services with extends', document.file);
    for (const section of workloadSections) {
      const written = model[section];
      const source: ServiceSource = { ...scope, document, section, read: (name) => written.get(name) };
      model[section] = new Map();
      for (const name of written.keys()) {
        const extended = resolveExtends(source, name, (path) => this.#open(path, section, environment), inherited);
        model[section].set(name, withUniqueEntries(await extended.catch((thrown) => failAt(document, thrown))));
      }
    }
    return model;
  }

  /** Another project, with its own directory and variables. */
  async #include(
    { path, project_directory: projectDirectory, env_file: envFiles }: Include,
    outer: Scope,
    including: readonly string[],
  ): Promise<Model> {
    const absolute = (one: string) => resolve(outer.directory, one);
    const files = path.map((one) => absolute(localFile(one, ['include'])));
    const again = files.find((file) => including.includes(file));
    if (again !== undefined) throw new FieldError(['include'], `include: ${again} includes itself`);
    const directory = projectDirectory === undefined ? dirname(files[0]!) : absolute(projectDirectory);
    const environment = await readProjectEnvironment(this, directory, outer.environment, envFiles?.map(absolute));
    const own = { ...outer, directory, environment };
    return withinScope(await this.load(await this.parse(files), own, including), own, outer);
  }

  /** Reads a file of which single services are extended: the others need not be valid. */
  async #open(path: string, section: WorkloadSection, environment: Environment): Promise<ServiceSource> {
    const [document] = this.#parsed.get(path) ?? (await this.parse([path]));
    if (document === undefined) throw new ComposeError(`top-level object must be a mapping (${path})`);
    const services = (document.root[section] ?? {}) as Record<string, unknown>;
    const read = (name: string) => {
      if (!Object.hasOwn(services, name)) return undefined;
      measure(services[name], this.budget.meter('the services with extends', path));
      const service = this.#replaceVariables(document, services[name] ?? {}, [section, name], environment);
      return workloads[section](service, this.#fieldPath(document).child(section).child(name));
    };
    const folders = { directory: dirname(path), home: this.context.home };
    return { ...folders, document, section, read: (name) => withPlace(document, () => read(name)) };
  }

  #fieldPath(document: ComposeDocument): FieldPath {
    const diagnostics: Diagnostics = {
      reformatted: ({ source, text }, fieldPath) => {
        const place = locate([document], fieldPath.keys);
        this.#reformatted.add(`  ${fieldPath}: ${source} becomes ${text} (${place})\n`);
      },
      note: (text, { keys }) => this.notes.add(text, keys, placeOf([document], keys)),
      located: ({ keys, message }) => errorAt([document], keys, message),
      countPorts: this.budget.meter('port ranges'),
    };
    return new FieldPath(diagnostics);
  }

  #interpolated(document: ComposeDocument, environment: Environment): Record<string, unknown> {
    const root = { ...document.root };
    for (const key of sections) {
      if (Object.hasOwn(root, key)) root[key] = this.#replaceVariables(document, root[key], [key], environment);
    }
    this.restrictions?.checkVariables(document);
    return root;
  }

  #replaceVariables(
    document: ComposeDocument,
    value: unknown,
    keys: readonly string[],
    environment: Environment,
  ): unknown {
    if (this.skipInterpolation) return value;
    const note = (text: string, at: readonly string[]) => this.notes.add(text, at, placeOf([document], at));
    const meter = this.budget.meter('variables', document.file);
    const lookUp = (name: string, at: readonly string[]) => {
      const found = variableOf(environment, name);
      meter(1, found?.length);
      if (name === 'COMPOSE_PROJECT_NAME' && (this.env[name] ?? found) !== found) note(differences.projectName, at);
      if (name === 'PWD' && (at[2] === 'pre_start' ? at[4] : at[2]) === 'volumes') this.workingDirectory = found;
      return found;
    };
    const missing = (name: string, at: readonly string[]) => {
      this.missing(document.file, name);
      document.addUnset(name, at);
    };
    return interpolate(value, { lookUp, missing, differs: note, remedy: this.restrictions?.remedy }, keys);
  }
}

async function readComposeFile(context: Surroundings, file: string): Promise<Buffer> {
  if (file !== '-') return readReferencedFile(context, resolve(context.directory, file));
  return Buffer.concat(await Array.fromAsync(context.input, (chunk) => Buffer.from(chunk)));
}

/** Compose ignores the version. One of `docker stack` is kept, for `stack config`. */
function versionOf(version: unknown): string {
  const text = version instanceof TypedScalar ? version.source : String(version);
  return /^3(\.\d{1,2})?$/.test(text) ? text : defaultVersion;
}

export const normalizedName = (name: string) =>
  name
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '');
