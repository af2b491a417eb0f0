import { parseJSONValue } from '../../labels/label-values.js';
import { splitWords } from '../../shell-words.js';
import { tryParseJSON } from '../../text.js';

/** A command that runs in a task's container after its start, or before its stop. */
export interface ContainerHook {
  command: string[];
  /** '' is the container's. */
  user: string;
  workingDir: string;
  environment: string[];
  privileged: boolean;
}

/**
 * Parses a command line, or a JSON array of hooks as in a compose file: `[{"command":["chown","-R","app","/data"],"user":"root"}]`. A command line may
 * begin with a bracket too: `[ -f /ready ]`.
 */
export function parseHooks(text: string): ContainerHook[] {
  if (!/^\s*\[\s*\{/.test(text) && !isJSON(text)) return [hookOf({ command: text })];
  const hooks = parseJSONValue(text);
  if (!Array.isArray(hooks) || hooks.length === 0) throw new Error('must be a JSON array of hooks');
  return hooks.map(hookOf);
}

function isJSON(text: string): boolean {
  return typeof tryParseJSON(text) === 'object';
}

function hookOf(entry: unknown): ContainerHook {
  if (typeof entry !== 'object' || entry === null || Array.isArray(entry)) {
    throw new Error('a hook must be a mapping with a command, such as {"command":"touch /ready"}');
  }
  const { command, user, working_dir, environment, privileged, ...others } = entry as Record<string, unknown>;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) {
    throw new Error(
      `${JSON.stringify(unknown)} is not known; expected command, user, working_dir, environment or privileged`,
    );
  }
  const words = Array.isArray(command) ? command.map(String) : splitWords(String(command ?? ''));
  if (words.length === 0) throw new Error('a hook needs a command');
  if (privileged !== undefined && typeof privileged !== 'boolean') throw new Error('privileged must be true or false');
  return {
    command: words,
    user: String(user ?? ''),
    workingDir: String(working_dir ?? ''),
    environment: Array.isArray(environment)
      ? environment.map(String)
      : Object.entries(environment ?? {}).map(([name, value]) => `${name}=${value ?? ''}`),
    privileged: privileged ?? false,
  };
}
