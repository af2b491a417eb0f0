import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import type { CommandContext } from '../../../src/cli/base/context.js';
import { loadProject } from '../../../src/compose/load.js';
import { printProject } from '../../../src/compose/print.js';
import type { Project } from '../../../src/compose/project.js';
import { surroundingsOf } from '../../../src/features/stacks/cli/surroundings.js';
import { tryRun } from '../../../src/lab/run.js';
import type { Reading } from './judge.js';

/** Whether `docker stack config` makes the same project of the files; undefined if it refuses them. */
export async function isReadAlikeByDockerStack(project: Project, reading: Reading): Promise<boolean | undefined> {
  const { directory, composeFiles, env = {} } = reading;
  const files = composeFiles.flatMap((file) => ['-c', join(directory, file)]);
  const variables = Object.entries({ PATH: process.env.PATH, ...env }).map((pair) => pair.join('='));
  const { code, stdout } = await tryRun('env', ['-i', ...variables, 'docker', 'stack', 'config', ...files]);
  if (code !== 0) return undefined;
  // Its output has the variables of env files, and keeps the files' names too.
  const printed = { volumes: {}, ...parse(stdout) } as {
    services: Record<string, Record<string, unknown[] | undefined>>;
    volumes: Record<string, { driver_opts?: { device?: string } }>;
  };
  for (const service of Object.values(printed.services)) delete service.env_file;
  // Reading it again would drop the first of two entries with one target.
  for (const [name, { secrets, configs }] of project.services) {
    const theirs = printed.services[name];
    if (theirs?.secrets?.length !== secrets?.length || theirs?.configs?.length !== configs?.length) return false;
  }
  // It would also make the paths of devices absolute.
  for (const [name, { driver_opts: options }] of project.volumes)
    if (printed.volumes[name]?.driver_opts?.device !== options?.get('device')) return false;
  const input = Readable.from([JSON.stringify(printed)]);
  const context = { env: {}, input, readFile, err: { write: () => true } } as unknown as CommandContext;
  const ofDocker = await loadProject(surroundingsOf(context), ['-'], { skipInterpolation: true });
  return isDeepStrictEqual(comparable({ ...ofDocker, documents: project.documents }), comparable(project));
}

function comparable(project: Project): unknown {
  const services = new Map([...project.services].map(([name, { env_file: _, ...service }]) => [name, service]));
  return parse(printProject({ ...project, services, version: '', extensions: {} }));
}
