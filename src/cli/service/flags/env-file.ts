import { readEnvFile } from '../../../compose/raw-env-file.js';
import type { CommandContext } from '../../base/context.js';

export function checkEnvVariable(text: string): string {
  if (text === '' || text.startsWith('=')) throw new Error(`invalid environment variable: ${text}`);
  return text;
}

/** Completes variables without a value from the client's environment. */
export function fillFromEnvironment(context: CommandContext, variables: readonly string[]): string[] {
  return variables.map((variable) => {
    if (variable.includes('=')) return variable;
    const own = context.env[variable];
    return own === undefined ? variable : `${variable}=${own}`;
  });
}

/** Reads `--env-file` files in order. */
export async function readEnvFiles(context: CommandContext, paths: readonly string[]): Promise<string[]> {
  const variables: string[] = [];
  for (const path of paths) variables.push(...(await readEnvFile(context, path)));
  return variables;
}
