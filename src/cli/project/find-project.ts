import { existsSync, statSync } from 'node:fs';
import { basename, delimiter, dirname, join, resolve } from 'node:path';
import { ComposeDocument, errorAt, withPlace } from '../../compose/document.js';
import { readProjectEnvironment, readReferencedFile } from '../../compose/environment.js';
import { type Environment, interpolate, variableOf } from '../../compose/interpolate.js';
import { normalizedName } from '../../compose/load.js';
import { Notes } from '../../compose/notes.js';
import { InterpolatedText } from '../../compose/validators.js';
import type { CommandContext } from '../base/context.js';
import { CliError } from '../base/errors.js';

// Both lists are in Docker Compose's order of preference.
const fileNames = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const overrideNames = ['compose', 'docker-compose'].flatMap((base) => [
  `${base}.override.yml`,
  `${base}.override.yaml`,
]);

/** What the command line says. */
export interface ProjectChoice {
  files?: readonly string[] | undefined;
  envFiles?: readonly string[] | undefined;
  name?: string | undefined;
}

/** Paths are absolute, or `-`. */
export interface FoundProject {
  stack: string;
  files: string[];
  /** Empty for just the `.env` beside the first file. */
  envFiles: string[];
  /** Nobody has named the files. A second one is then the override file. */
  hasDefaultFiles: boolean;
  isNamedAfterDirectory: boolean;
}

type Reader = Pick<CommandContext, 'env' | 'readFile'>;

export const filesOfEnvironment = (env: Environment): string[] =>
  (env.COMPOSE_FILE ?? '').split(env.COMPOSE_PATH_SEPARATOR || delimiter).filter((path) => path !== '');

/** The files and the name that `docker compose` would use; undefined without a Compose file. Throws if the name cannot be read. */
export async function findLocalProject(
  context: Reader,
  choice: ProjectChoice = {},
  cwd = process.cwd(),
): Promise<FoundProject | undefined> {
  const absolute = (path: string) => (path === '-' ? path : resolve(cwd, path));
  // Warnings are left to the deployment, which reads these files again.
  const quiet = { readFile: (path: string) => context.readFile(path), missing() {}, notes: new Notes() };
  let envFiles = (choice.envFiles ?? context.env.COMPOSE_ENV_FILES?.split(',') ?? []).filter(Boolean).map(absolute);
  const named = choice.files ?? filesOfEnvironment(await readProjectEnvironment(quiet, cwd, context.env, envFiles));
  const files = named.length > 0 ? named.map(absolute) : findDefaultFiles(cwd);
  if (files.length === 0) return undefined;
  const directory = dirname(resolve(cwd, files[0]!));
  // The .env in which COMPOSE_FILE was looked up applies too, and wins over the project's.
  if (envFiles.length === 0 && !choice.files && directory !== cwd && isFile(join(cwd, '.env')))
    envFiles = [directory, cwd].map((one) => join(one, '.env')).filter(isFile);
  const variables = await readProjectEnvironment(quiet, directory, context.env, envFiles);
  const name = choice.name || variables.COMPOSE_PROJECT_NAME || (await readName(context, files, variables));
  const stack = name || normalizedName(basename(directory));
  if (stack === '')
    throw new CliError(`cannot name the stack after the directory ${directory}: add "name: NAME" to the Compose file`);
  return { stack, files, envFiles, hasDefaultFiles: named.length === 0, isNamedAfterDirectory: name === '' };
}

const isFile = (path: string) => existsSync(path) && statSync(path).isFile();

function findDefaultFiles(directory: string): string[] {
  const [file, override] = [fileNames, overrideNames].map((names) =>
    names.map((name) => join(directory, name)).find(isFile),
  );
  if (file !== undefined) return override === undefined ? [file] : [file, override];
  return dirname(directory) === directory ? [] : findDefaultFiles(dirname(directory));
}

/** The last `name` of the files; '' for none. Nothing else in them has to be valid, and no other variable has to be set. */
async function readName(context: Reader, files: readonly string[], variables: Environment): Promise<string> {
  const documents: ComposeDocument[] = [];
  for (const file of files) {
    if (file === '-' || (existsSync(file) && statSync(file).isFIFO()))
      throw new CliError('a Compose file from a pipe can be read only once: name the stack with --project-name');
    documents.push(...ComposeDocument.parse(await readReferencedFile(context, file), file));
  }
  const document = documents.findLast(({ root }) => typeof root.name === 'string' && root.name !== '');
  if (document === undefined) return '';
  const source = { lookUp: (name: string) => variableOf(variables, name), missing() {} };
  const name = withPlace(document, () => interpolate(document.root.name, source, ['name']));
  const stack = normalizedName(name instanceof InterpolatedText ? name.text : String(name));
  if (stack === '')
    throw errorAt(
      [document],
      ['name'],
      `name ${JSON.stringify(document.root.name)} must result in at least one letter or digit`,
    );
  return stack;
}
