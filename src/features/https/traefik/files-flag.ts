import { readdir, stat } from 'node:fs/promises';
import { basename, join, posix, resolve } from 'node:path';
import type { ClusterFlags } from '../../../cli/base/command-line/cluster-flags.js';
import { listFlag } from '../../../cli/base/command-line/flag.js';
import { CliError } from '../../../cli/base/errors.js';
import { fileErrorMessage } from '../../../model/text-files.js';
import { httpClusterLabels } from '../labels.js';
import { type GivenFile, traefikFileFlagName } from './migration/given-files.js';

/** In base64 they fit into the body of a request. */
const given_bytes_max = 2.5 * 1024 * 1024;
const entries_max = 1000;

const fileFlag = listFlag(
  traefikFileFlagName,
  'Read a Traefik configuration file or directory from this machine instead of from the Traefik container (format: LOCAL[:PATH_IN_CONTAINER])',
  (text) => {
    const [, local = text, target = ''] = /^(.+):(\/.*)$/.exec(text) ?? [];
    if (local === '') throw new Error('name a file or directory');
    return { local, target };
  },
  { values: 'file', isShoalOnly: true },
);

export const traefikFlags: ClusterFlags = {
  flags: [fileFlag],
  async requestFields(context, values) {
    // An empty list has the files read again, although no setting changes.
    if (!values.has(fileFlag) && !values.names().includes(httpClusterLabels.labels.flag!)) return {};
    const TraefikFiles: GivenFile[] = [];
    let [size_bytes, entries] = [0, 0];
    for (const { local, target } of values.get(fileFlag) ?? []) {
      const Contents: Record<string, string> = {};
      const pending = [''];
      for (const relative of pending) {
        const path = join(local, relative);
        const fail = (thrown: unknown): never => {
          throw new CliError(fileErrorMessage(path, thrown));
        };
        const status = await stat(path).catch(fail);
        if (status.isFile()) size_bytes += status.size;
        if (size_bytes > given_bytes_max || ++entries > entries_max) {
          throw new CliError(
            `${path}: --${fileFlag.name} takes at most ${entries_max} files and 2.5 MiB in all; name only those that Traefik reads`,
          );
        }
        if (status.isDirectory()) {
          const names = await readdir(path).catch(fail);
          pending.push(...names.filter((name) => name !== '.git').map((name) => posix.join(relative, name)));
        } else if (status.isFile() || relative === '') {
          Contents[relative] = (await context.readFile(path).catch(fail)).toString('base64');
        }
      }
      TraefikFiles.push({ Name: basename(resolve(local)), Target: target, Contents });
    }
    return { TraefikFiles };
  },
};
