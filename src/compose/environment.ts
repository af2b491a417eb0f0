import { resolve } from 'node:path';
import { splitPair } from '../model/text.js';
import { fileErrorMessage } from '../model/text-files.js';
import { differences } from './differences.js';
import { type EnvFileContext, readDotenv } from './dotenv.js';
import { ComposeError } from './errors.js';
import { type Environment, variableOf } from './interpolate.js';
import { checkFileSize } from './limits.js';
import { noteDifference, type Project, resolveProjectPath } from './project.js';
import { readEnvFile } from './raw-env-file.js';
import type { ComposeService } from './schema-service.js';
import type { Folders, Surroundings } from './surroundings.js';

/** Reads a file that the compose file refers to. */
export async function readReferencedFile(context: Pick<Surroundings, 'readFile'>, path: string): Promise<Buffer> {
  try {
    return await context.readFile(path);
  } catch (thrown) {
    throw new ComposeError(fileErrorMessage(path, thrown), { cause: thrown });
  }
}

/**
 * The variables for a compose file: those of `inherited`, and behind them those of its env files, of which a later one wins.
 * Without `files` that is `.env` in the project's directory, if it exists.
 */
export async function readProjectEnvironment(
  context: EnvFileContext,
  directory: string,
  inherited: Environment,
  files: readonly string[] = [],
): Promise<Environment> {
  const paths = files.length > 0 ? files : [resolve(directory, '.env')];
  let found = new Map<string, string>();
  for (const path of paths)
    found = await readDotenv(context, path, inherited, { isRequired: files.length > 0, earlier: found });
  if (found.size === 0) return inherited;
  context.budget?.meter('env files', paths[0])(Object.keys(inherited).length);
  return { ...Object.fromEntries(found), ...inherited };
}

/** Gives variables without a value that of `environment`; they stay null where it has none either. */
export function withInherited(variables: ReadonlyMap<string, string | null>, environment: Environment) {
  return new Map([...variables].map(([key, value]) => [key, value ?? variableOf(environment, key) ?? null]));
}

/** What reading the files of a service needs: `env` is the client's own environment. */
export type ServiceFileContext = EnvFileContext & Pick<Surroundings, 'env'>;

/** All variables and labels of a service, those of `env_file` and `label_file` included, and its security options with the content of profiles. */
export async function readServiceFiles(
  context: ServiceFileContext,
  project: Project,
  name: string,
  service: ComposeService,
): Promise<Pick<ComposeService, 'environment' | 'labels' | 'security_opt'>> {
  const labels = await resolveLabels(context, project, service);
  const profiles: string[] = [];
  for (const option of service.security_opt ?? [])
    profiles.push(await withSeccompProfile(context, project.directory, option));
  return {
    ...(profiles.length > 0 && { security_opt: profiles }),
    environment: await resolveEnvironment(context, project, name, service),
    ...(labels !== undefined && { labels }),
  };
}

/** Merges `env_file` and `environment` of a service; the latter wins, and the files may use its variables. */
async function resolveEnvironment(
  context: ServiceFileContext,
  project: Project,
  name: string,
  service: ComposeService,
): Promise<Map<string, string | null>> {
  const keys = ['services', name, 'env_file'];
  const own = withInherited(service.environment ?? new Map(), project.environment);
  const known = Object.fromEntries([...own].filter(([, value]) => value !== null)) as Environment;
  const env = service.env_file ? { ...known, ...project.environment } : {};
  let found = new Map<string, string>();
  for (const { path, isRequired, isRaw } of service.env_file ?? []) {
    const file = resolveProjectPath(path, project);
    const note = (text: string) => (line: number) => project.notes.add(text, keys, { file, line });
    const meter = context.budget?.meter('env files', file);
    meter?.(Object.keys(env).length);
    if (isRaw) {
      const readFile = async (one: string) => {
        const content = await context.readFile(one);
        checkFileSize(content, file);
        meter?.(0, content.length);
        return content;
      };
      for (const line of await readEnvFile({ env, readFile }, file, isRequired)) {
        meter?.(1, line.length);
        found.set(...splitPair(line));
      }
    } else {
      found = await readDotenv(context, file, env, {
        isRequired,
        earlier: found,
        interpreted: note(differences.envFileValue),
        cut: note('the text after the closing quote is not part of the value; put all of it in quotes'),
      });
    }
  }
  const variables = new Map<string, string | null>([...found, ...own]);
  const written = project.documents.map(({ root }) => Object(Object(root.services)[name]));
  const lastWithFiles = written.findLastIndex((one) => one.env_file);
  const setSince = new Set(written.slice(lastWithFiles).flatMap((one) => namesIn(one.environment)));
  for (const [key, value] of variables) {
    const place = own.has(key) ? ['services', name, 'environment', key] : keys;
    if (value === '' && variableOf(context.env, key)) noteDifference(project, place, differences.emptyVariable);
    if (found.has(key) && found.get(key) !== value && lastWithFiles > 0 && !setSince.has(key))
      noteDifference(project, keys, differences.environmentWins);
  }
  return variables;
}

/** The variables of an `environment` as it is written, a list or a mapping. */
const namesIn = (written: unknown): string[] =>
  Array.isArray(written) ? written.map((line) => String(line).split('=', 1)[0]!) : Object.keys(Object(written));

/** The labels of `label_file`, and those of `labels`, which win. The only variables in these files are their own labels; those of an earlier file come first. */
async function resolveLabels(
  context: EnvFileContext,
  folders: Folders,
  service: ComposeService,
): Promise<Map<string, string> | undefined> {
  if (service.label_file === undefined) return service.labels;
  let labels = new Map<string, string>();
  for (const path of service.label_file)
    labels = await readDotenv(context, resolveProjectPath(path, folders), Object.fromEntries(labels), {
      earlier: labels,
    });
  return new Map([...labels, ...(service.labels ?? [])]);
}

/** The file that a security option names, if any. */
export function seccompFileOf(option: string): string | undefined {
  const [, path = ''] = /^seccomp[:=](.*)$/s.exec(option) ?? [];
  return ['', 'unconfined', 'builtin'].includes(path) || path.startsWith('{') ? undefined : path;
}

/** The nodes do not have the file of a seccomp profile, so its content is sent. */
async function withSeccompProfile(context: EnvFileContext, directory: string, option: string): Promise<string> {
  const path = seccompFileOf(option);
  if (path === undefined) return option;
  const file = resolve(directory, path);
  const profile = await readReferencedFile(context, file);
  context.budget?.meter('seccomp profiles', file)(1, profile.length);
  try {
    return `seccomp=${JSON.stringify(JSON.parse(profile.toString()))}`;
  } catch {
    throw new ComposeError(`${file}: the seccomp profile is not valid JSON`);
  }
}
