import { basename } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { CommandContext } from '../../../../cli/base/context.js';
import type { LoadOptions } from '../../../../compose/load.js';
import type { Project } from '../../../../compose/project.js';
import { ShoalError } from '../../../../model/errors.js';
import { decodeText } from '../../../../model/text-files.js';
import { formerlyExtended, sections, withFormerMerges } from './former-merges.js';

// What the tools that may have deployed a stack before make of its files, as far as volumes, networks, secrets and configs depend on it. The files are
// read again as Compose reads them, with the input and the result changed where those tools differ.

/** Loads the same files again; `options` replace those of the command. */
export type Reload = (context: CommandContext, options: LoadOptions) => Promise<Project>;

export interface FormerReading {
  reader: string;
  project: Project;
}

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
    readFile: { value: (path: string) => files.get(path) ?? files.set(path, context.readFile(path)).get(path) },
  });
}

/** Without the readers that refuse the files: they have not deployed them. */
export async function formerReadings(
  context: CommandContext,
  project: Project,
  envFiles: readonly string[],
  reload: Reload,
): Promise<FormerReading[]> {
  const isComposeFile = (path: string) => project.documents.some(({ file }) => file === path);
  const isProjectEnvFile = (path: string) => basename(path) === '.env' || envFiles.includes(path);
  const readers: Record<string, () => Promise<Project>> = {
    async 'shoal 0.2.0'() {
      const edit = (text: string, path: string) => (isComposeFile(path) ? text : withoutHashValues(text));
      const env = { COMPOSE_PROJECT_NAME: project.environment.COMPOSE_PROJECT_NAME, ...context.env };
      const read = await reload(quietContext(context, env, edit), {
        projectName: env.COMPOSE_PROJECT_NAME,
        extend: formerlyExtended,
      });
      return withFormerMerges(read, false);
    },
    async 'docker stack'() {
      const edit = (text: string, path: string) => (isProjectEnvFile(path) ? '' : text);
      const read = await reload(quietContext(context, shellVariables(context, project), edit), {
        projectName: context.env.COMPOSE_PROJECT_NAME ?? '',
      });
      const merged = withFormerMerges(read, true);
      const services = [...merged.services].map(([name, { network_mode: _, ...service }]) => [name, service] as const);
      return { ...merged, services: new Map(services) };
    },
  };
  const found: FormerReading[] = [];
  for (const [reader, read] of Object.entries(readers)) {
    try {
      found.push({ reader, project: await read() });
    } catch (thrown) {
      if (!(thrown instanceof ShoalError)) throw thrown;
    }
  }
  return found;
}

/** A context that prints no warnings, with other variables and edited files. */
function quietContext(
  context: CommandContext,
  env: CommandContext['env'],
  edit: (text: string, path: string) => string,
): CommandContext {
  const readFile = async (path: string) => Buffer.from(edit(decodeText(await context.readFile(path), path), path));
  return Object.create(context, {
    err: { value: { write: () => true } },
    env: { value: env },
    readFile: { value: readFile },
  });
}

/** In 0.2.0 a comment also began with the first character of a value without quotes, and after a tab. */
function withoutHashValues(text: string): string {
  return text.replace(/^([ \t]*(?:export[ \t]+)?[\w.[\]-]+[ \t]*[=:](?![ \t]*["'])(?:.*?[ \t])??)#.*$/gm, '$1');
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
