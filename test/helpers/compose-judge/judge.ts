import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { CommandContext } from '../../../src/cli/base/context.js';
import { loadProject } from '../../../src/compose/load.js';
import type { Project } from '../../../src/compose/project.js';
import { requestedProfiles, selectProfiles } from '../../../src/compose/project.js';
import { surroundingsOf } from '../../../src/features/stacks/cli/surroundings.js';
import { ShoalError } from '../../../src/model/errors.js';
import { differencesOf } from './models.js';

/** A command line's worth of compose files. */
export interface Reading {
  directory: string;
  composeFiles: readonly string[];
  env?: Readonly<Record<string, string>>;
  envFiles?: readonly string[];
  profiles?: readonly string[];
}

export type Verdict =
  | { kind: 'alike'; project: Project; context: CommandContext }
  | { kind: 'invalid' | 'refused' | 'different'; text: string };

export const stackName = 's';

/** Has Docker Compose and Shoal read the same files. `invalid`: Compose refuses them; `refused`: only Shoal does. */
export async function judge(compose: string, reading: Reading): Promise<Verdict> {
  const { directory, envFiles = [], profiles = [] } = reading;
  const env = { HOME: homedir(), PWD: directory, ...reading.env };
  const [files, variables] = [reading.composeFiles, envFiles].map((paths) => paths.map((one) => join(directory, one)));
  const flags = Object.entries({ '--file': files!, '--env-file': variables!, '--profile': profiles }).flatMap(
    ([flag, values]) => values.flatMap((value) => [flag, value]),
  );
  const args = [...flags, '--project-name', stackName, '--all-resources', 'config', '--format', 'json'];
  let printed: string;
  try {
    ({ stdout: printed } = await promisify(execFile)(compose, args, { env, cwd: directory, maxBuffer: 2 ** 26 }));
  } catch (thrown) {
    const { stderr, code } = thrown as { stderr: string; code: unknown };
    if (typeof code !== 'number') throw thrown;
    return { kind: 'invalid', text: stderr.trim().split('\n').at(-1)! };
  }
  const context = { env, readFile, err: { write: () => true } } as unknown as CommandContext;
  try {
    const loaded = await loadProject(surroundingsOf(context), files!, {
      envFiles: variables,
      profiles,
      projectName: stackName,
    });
    const { project } = selectProfiles(loaded, requestedProfiles(loaded, profiles));
    // Compose doubles each $ that it prints.
    const found = differencesOf(project, JSON.parse(printed.replaceAll('$$', '$')), stackName);
    return found.length === 0 ? { kind: 'alike', project, context } : { kind: 'different', text: found.join('\n') };
  } catch (thrown) {
    if (thrown instanceof ShoalError) return { kind: 'refused', text: thrown.message };
    throw thrown;
  }
}

/** Writes files, by their relative paths, to a folder that exists while `use` runs. */
export async function withFiles<T>(
  files: Readonly<Record<string, string | Buffer>>,
  use: (directory: string) => Promise<T>,
): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'compose-'));
  try {
    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), content);
    }
    return await use(directory);
  } finally {
    rmSync(directory, { recursive: true });
  }
}
