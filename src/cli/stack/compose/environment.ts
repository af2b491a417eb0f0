import { resolve } from 'node:path';
import type { CommandContext } from '../../base/context.js';
import { CliError, fileErrorMessage } from '../../base/errors.js';
import { readEnvFile } from '../../service/flags/env-file.js';
import { type EnvFileContext, readDotenv } from './dotenv.js';
import { type Environment, variableOf } from './interpolate.js';
import type { ComposeService } from './schema-service.js';

/** Reads a file that the compose file refers to. */
export async function readReferencedFile(context: Pick<CommandContext, 'readFile'>, path: string): Promise<Buffer> {
  try {
    return await context.readFile(path);
  } catch (thrown) {
    throw new CliError(fileErrorMessage(path, thrown), { cause: thrown });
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
  const found = new Map<string, string>();
  for (const path of paths) {
    const known = { ...Object.fromEntries(found), ...inherited };
    for (const [name, value] of (await readDotenv(context, path, known, files.length > 0)) ?? [])
      found.set(name, value);
  }
  return { ...Object.fromEntries(found), ...inherited };
}

/** All variables and labels of a service, those of `env_file` and `label_file` included, and its security options with the content of profiles. */
export async function readServiceFiles(
  context: EnvFileContext,
  directory: string,
  environment: Environment,
  service: ComposeService,
): Promise<Pick<ComposeService, 'environment' | 'labels' | 'security_opt'>> {
  const labels = await resolveLabels(context, directory, environment, service);
  const profiles = (service.security_opt ?? []).map((option) => withSeccompProfile(context, directory, option));
  return {
    environment: await resolveEnvironment(context, directory, environment, service),
    ...(labels !== undefined && { labels }),
    ...(profiles.length > 0 && { security_opt: await Promise.all(profiles) }),
  };
}

/**
 * Merges `env_file` and `environment` of a service; the latter wins. Variables without a value take it from the project's environment and
 * are null when it is unset there too. As in Docker, an empty one takes it from the client's environment.
 */
async function resolveEnvironment(
  context: EnvFileContext,
  directory: string,
  environment: Environment,
  service: ComposeService,
): Promise<Map<string, string | null>> {
  const variables = new Map<string, string | null>();
  const set = (key: string, value: string | null) =>
    variables.set(
      key,
      value || ((value === null ? variableOf(environment, key) : variableOf(context.env, key)) ?? value),
    );
  for (const { path, isRequired, isRaw } of service.env_file ?? []) {
    const file = resolve(directory, path);
    if (isRaw) {
      for (const line of await readEnvFile(context, file, isRequired)) {
        const at = line.indexOf('=');
        set(line.slice(0, at), line.slice(at + 1));
      }
    } else {
      const known = { ...Object.fromEntries([...variables].filter(([, value]) => value !== null)), ...environment };
      for (const [key, value] of (await readDotenv(context, file, known as Environment, isRequired)) ?? [])
        set(key, value);
    }
  }
  for (const [key, value] of service.environment ?? []) set(key, value);
  return variables;
}

/** The labels of `label_file`, and those of `labels`, which win. */
async function resolveLabels(
  context: EnvFileContext,
  directory: string,
  environment: Environment,
  service: ComposeService,
): Promise<Map<string, string> | undefined> {
  if (service.label_file === undefined) return service.labels;
  const labels = new Map<string, string>();
  for (const path of service.label_file) {
    for (const [key, value] of (await readDotenv(context, resolve(directory, path), environment)) ?? [])
      labels.set(key, value);
  }
  for (const [key, value] of service.labels ?? []) labels.set(key, value);
  return labels;
}

/** The nodes do not have the file of a seccomp profile, so its content is sent. */
async function withSeccompProfile(context: EnvFileContext, directory: string, option: string): Promise<string> {
  const [, path = ''] = /^seccomp[:=](.*)$/s.exec(option) ?? [];
  if (path === '' || ['unconfined', 'builtin'].includes(path) || path.startsWith('{')) return option;
  const file = resolve(directory, path);
  const profile = await readReferencedFile(context, file);
  try {
    return `seccomp=${JSON.stringify(JSON.parse(profile.toString()))}`;
  } catch {
    throw new CliError(`${file}: the seccomp profile is not valid JSON`);
  }
}
