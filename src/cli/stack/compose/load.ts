import { resolve } from 'node:path';
import type { CommandContext } from '../../base/context.js';
import { CliError } from '../../base/errors.js';
import { ComposeDocument, errorAt, locate, placeOf } from './document.js';
import type { EnvFileContext } from './dotenv.js';
import { readProjectEnvironment, readReferencedFile, readServiceFiles } from './environment.js';
import { directoryOf, resolveExtends, type ServiceSource, withAbsoluteFile, withAbsolutePaths } from './extends.js';
import { type Environment, interpolate, variableOf } from './interpolate.js';
import { mergeProjects } from './merge.js';
import { Notes } from './notes.js';
import type { Project } from './project.js';
import { TypedScalar } from './scalars.js';
import { composeFile, type Include } from './schema.js';
import { type ComposeService, composeService } from './schema-service.js';
import { type Diagnostics, FieldError, FieldPath } from './validators.js';

const sections = ['name', 'include', 'services', 'networks', 'volumes', 'secrets', 'configs'] as const;
/** Assumed by Docker's client for files without a version. */
const defaultVersion = '3.13';

export interface LoadOptions {
  /** Keeps variables unreplaced. */
  skipInterpolation?: boolean;
  /** Read instead of `.env`. */
  envFiles?: readonly string[] | undefined;
  /** The value of COMPOSE_PROJECT_NAME. */
  projectName?: string;
}

/**
 * Reads, interpolates, validates and merges compose files (`-` is standard input); later files override earlier ones.
 * Throws `CliError` with file, line and field. Warnings about changed values go to standard error; `notes` are for the caller to print.
 */
export async function loadProject(
  context: CommandContext,
  files: readonly string[],
  { skipInterpolation = false, envFiles, projectName }: LoadOptions = {},
): Promise<Project> {
  if (files.length === 0) throw new CliError('Specify a Compose file (with --compose-file)');
  const directory = directoryOf(files[0]!);
  const named = projectName === undefined ? {} : { COMPOSE_PROJECT_NAME: projectName };
  const loader = new ProjectLoader(context, skipInterpolation);
  const environment = await readProjectEnvironment(loader, directory, { ...named, ...context.env }, envFiles);
  const project = await loader.load(files, { directory, environment }, []);
  loader.printWarnings();
  return project;
}

/** What relative paths and variables of a file refer to. */
interface Scope {
  directory: string;
  environment: Environment;
}

class ProjectLoader implements EnvFileContext {
  readonly #notes = new Notes();
  /** Numbers and times that Docker's client writes in another way than the file. */
  readonly #reformatted = new Set<string>();
  /** Unset variables, by file. */
  readonly #missing = new Map<string, Set<string>>();
  /** Files that are extended, by path. */
  readonly #opened = new Map<string, Promise<ServiceSource>>();

  constructor(
    private readonly context: CommandContext,
    private readonly skipInterpolation: boolean,
  ) {}

  get env(): CommandContext['env'] {
    return this.context.env;
  }

  readFile(path: string): Promise<Buffer> {
    return this.context.readFile(path);
  }

  missing(file: string, variable: string): void {
    this.#missing.set(file, (this.#missing.get(file) ?? new Set()).add(variable));
  }

  /** `including`: the files that include these, from the outermost on. */
  async load(files: readonly string[], scope: Scope, including: readonly string[]): Promise<Project> {
    const projects: Project[] = [];
    for (const file of files) {
      const document = await this.#parse(file);
      projects.push(await this.#read(document, scope, [...including, resolve(file)]));
    }
    return projects.reduce(mergeProjects);
  }

  async #parse(file: string): Promise<ComposeDocument> {
    const content = await readComposeFile(this.context, file);
    return ComposeDocument.parse(content, file === '-' ? 'standard input' : file);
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

  async #read(document: ComposeDocument, scope: Scope, including: readonly string[]): Promise<Project> {
    const { directory, environment } = scope;
    const [version, read] = withPlace(document, () => [
      checkVersion(document.root.version),
      composeFile(this.#interpolated(document, environment), this.#fieldPath(document)),
    ]);
    const source: ServiceSource = { document, directory, read: (name) => read.services?.get(name) };
    const services = new Map<string, ComposeService>();
    for (const name of read.services?.keys() ?? []) {
      const service = await resolveExtends(source, name, (path) => this.#open(path, environment)).catch((thrown) =>
        failAt(document, thrown),
      );
      const files = await readServiceFiles(this, directory, environment, service).catch((thrown: Error) => {
        const isMissingFile = (thrown.cause as NodeJS.ErrnoException | undefined)?.code !== undefined;
        throw isMissingFile ? errorAt([document], ['services', name, 'env_file'], thrown.message) : thrown;
      });
      services.set(name, { ...service, ...files });
    }
    const own: Project = {
      services,
      networks: read.networks ?? new Map(),
      volumes: read.volumes ?? new Map(),
      secrets: read.secrets ?? new Map(),
      configs: read.configs ?? new Map(),
      name: read.name,
      version,
      directory,
      documents: [document],
      extensions: plainExtensions(document.root),
      environment,
      notes: this.#notes,
    };
    const included: Project[] = [];
    for (const entry of read.include ?? []) {
      included.push(await this.#include(entry, scope, including).catch((thrown) => failAt(document, thrown)));
    }
    return { ...[...included, own].reduce(mergeProjects), name: own.name, version, directory, environment };
  }

  /** Another project, with its own directory and variables. */
  async #include(
    { path, project_directory: projectDirectory, env_file: envFiles }: Include,
    { directory, environment }: Scope,
    including: readonly string[],
  ): Promise<Project> {
    const files = path.map((one) => resolve(directory, one));
    const again = files.find((file) => including.includes(file));
    if (again !== undefined) throw new FieldError(['include'], `include: ${again} includes itself`);
    const own = projectDirectory === undefined ? directoryOf(files[0]!) : resolve(directory, projectDirectory);
    const variables = await readProjectEnvironment(
      this,
      own,
      environment,
      envFiles?.map((file) => resolve(directory, file)),
    );
    const project = await this.load(files, { directory: own, environment: variables }, including);
    if (own === directory) return project;
    const absolute = <T>(objects: ReadonlyMap<string, T>, convert: (object: T, from: string) => T) =>
      new Map([...objects].map(([name, object]): [string, T] => [name, convert(object, own)]));
    return {
      ...project,
      services: absolute(project.services, withAbsolutePaths),
      secrets: absolute(project.secrets, withAbsoluteFile),
      configs: absolute(project.configs, withAbsoluteFile),
    };
  }

  /** Reads a file of which single services are extended: the others need not be valid. */
  #open(path: string, environment: Environment): Promise<ServiceSource> {
    const known = this.#opened.get(path);
    if (known !== undefined) return known;
    const opened = this.#parse(path).then((document): ServiceSource => {
      const services = (document.root.services ?? {}) as Record<string, unknown>;
      const read = (name: string) => {
        if (!Object.hasOwn(services, name)) return undefined;
        const service = this.#replaceVariables(document, services[name], ['services', name], environment);
        return composeService(service, this.#fieldPath(document).child('services').child(name));
      };
      return { document, directory: directoryOf(path), read: (name) => withPlace(document, () => read(name)) };
    });
    this.#opened.set(path, opened);
    return opened;
  }

  #fieldPath(document: ComposeDocument): FieldPath {
    const diagnostics: Diagnostics = {
      reformatted: ({ source, text }, fieldPath) => {
        const place = locate([document], fieldPath.keys);
        this.#reformatted.add(`  ${fieldPath}: ${source} becomes ${text} (${place})\n`);
      },
      note: (text, { keys }) => this.#notes.add(text, keys, placeOf([document], keys)),
    };
    return new FieldPath(diagnostics);
  }

  #interpolated(document: ComposeDocument, environment: Environment): Record<string, unknown> {
    const root = { ...document.root };
    for (const key of sections) {
      if (Object.hasOwn(root, key)) root[key] = this.#replaceVariables(document, root[key], [key], environment);
    }
    return root;
  }

  #replaceVariables(
    document: ComposeDocument,
    value: unknown,
    keys: readonly string[],
    environment: Environment,
  ): unknown {
    if (this.skipInterpolation) return value;
    const lookUp = (name: string) => variableOf(environment, name);
    const missing = (name: string, at: readonly string[]) => {
      this.missing(document.file, name);
      document.addUnset(name, at);
    };
    return interpolate(value, { lookUp, missing }, keys);
  }
}

/** Adds file and line to the errors of `read`. */
function withPlace<T>(document: ComposeDocument, read: () => T): T {
  try {
    return read();
  } catch (thrown) {
    return failAt(document, thrown);
  }
}

function failAt(document: ComposeDocument, thrown: unknown): never {
  if (thrown instanceof FieldError) throw errorAt([document], thrown.keys, thrown.message);
  throw thrown;
}

async function readComposeFile(context: CommandContext, file: string): Promise<Buffer> {
  if (file !== '-') return readReferencedFile(context, resolve(file));
  const chunks: Buffer[] = [];
  for await (const chunk of context.input) chunks.push(Buffer.from(chunk as Buffer));
  return Buffer.concat(chunks);
}

/** Compose ignores the version. Files of version 2 have the same keys, so they count as the default one. */
function checkVersion(version: unknown): string {
  const text = version instanceof TypedScalar ? version.source : (version ?? defaultVersion);
  if (typeof text !== 'string') throw new FieldError(['version'], 'version must be a string');
  if (!/^[23](\.\d{1,2})?$/.test(text)) {
    throw new FieldError(['version'], `unsupported Compose file version: ${text}; remove the line, or use 2 or 3`);
  }
  return text.startsWith('2') ? defaultVersion : text;
}

function plainExtensions(root: object): Record<string, unknown> {
  return Object.fromEntries(Object.entries(root).filter(([key]) => key.startsWith('x-')));
}
