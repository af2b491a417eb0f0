import { homedir } from 'node:os';
import { join } from 'node:path';

export type ClientEnvironment = Readonly<Record<string, string | undefined>>;

/** The folder of Docker's client, with config.json and the contexts. */
export function dockerConfigFolder(env: ClientEnvironment): string {
  // On Windows, Docker ignores HOME, which Git Bash may set to another directory.
  return env.DOCKER_CONFIG || join((process.platform !== 'win32' && env.HOME) || homedir(), '.docker');
}

/** A field of an object that Docker's client reads: as in all of Go's JSON, the case of its name does not matter. */
export function configField(object: unknown, name: string): unknown {
  if (typeof object !== 'object' || object === null) return undefined;
  return Object.entries(object).findLast(([key]) => key.toLowerCase() === name.toLowerCase())?.[1];
}

/** The same for a field that is text; '' if it is missing or anything else. */
export function configText(object: unknown, name: string): string {
  const value = configField(object, name);
  return typeof value === 'string' ? value : '';
}
