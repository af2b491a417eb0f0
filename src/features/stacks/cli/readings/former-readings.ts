import { basename } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { CommandContext } from '../../../../cli/base/context.js';
import type { LoadOptions } from '../../../../compose/load.js';
import type { Project } from '../../../../compose/project.js';
import { ShoalError } from '../../../../model/errors.js';
import { sections, withFormerMerges } from './former-merges.js';

// What `docker stack`, which may have deployed a stack before, makes of its files, as far as volumes, networks, secrets and configs depend on it. The files are
// read again as Compose reads them, with the input and the result changed where it differs.

/** Loads the same files again; `options` replace those of the command. */
export type Reload = (context: CommandContext, options: LoadOptions) => Promise<Project>;

/** A context in which standard input and pipes can be read more than once. */
export function withRepeatableInput(context: CommandContext): CommandContext {
  const files = new Map<string, Promise<Buffer>>();
  let input: Promise<Buffer> | undefined;
  async function* replay() {
    input ??= buffer(context.input);
    yield await input;
  }
  return Object.create(context, {
    input: { get: () => Readable.from(replay()) },
    readFile: { value: (path: string) => files.getOrInsertComputed(path, () => context.readFile(path)) },
  });
}

/** Undefined if `docker stack` refuses the files: it has not deployed them. */
export async function readAsDockerStack(
  context: CommandContext,
  project: Project,
  envFiles: readonly string[],
  reload: Reload,
): Promise<Project | undefined> {
  const isProjectEnvFile = (path: string) => basename(path) === '.env' || envFiles.includes(path);
  const quiet: CommandContext = Object.create(context, {
    err: { value: { write: () => true } },
    env: { value: shellVariables(context, project) },
    readFile: { value: async (path: string) => (isProjectEnvFile(path) ? Buffer.alloc(0) : context.readFile(path)) },
  });
  try {
    const merged = withFormerMerges(await reload(quiet, { projectName: context.env.COMPOSE_PROJECT_NAME ?? '' }));
    const services = [...merged.services].map(([name, { network_mode: _, ...service }]) => [name, service] as const);
    return { ...merged, services: new Map(services) };
  } catch (thrown) {
    if (!(thrown instanceof ShoalError)) throw thrown;
    return undefined;
  }
}

/**
 * Docker's client reads no env file. Only the variables that objects may depend on, and that may be unset, are taken away: the others may have been set in
 * the shell, and the files may not be valid without them.
 */
function shellVariables({ env }: CommandContext, { documents, environment }: Project): CommandContext['env'] {
  const holders = documents.flatMap(({ root }) => [root, ...Object.values(root.services ?? {})]);
  const text = JSON.stringify(holders.flatMap((holder) => sections.map((section) => holder?.[section])));
  const optional = new Set([...text.matchAll(/\$\{?(\w+)\b(?!:?\?)/g)].map(([, name]) => name));
  return { ...Object.fromEntries(Object.entries(environment).filter(([name]) => !optional.has(name))), ...env };
}
