import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { constants, gzipSync } from 'node:zlib';
import { bundledKoffi, packageRoot } from '../../model/package-root.js';
import type { PackageEntry } from './archives.js';
import { fetchNpmFiles, fetchRuntime, type ServerArchitecture, serverArchitectures } from './runtime.js';
import { type PackageSources, packageSourcesName, readPackageDescription } from './sources.js';

export interface PackageIdentity {
  architecture: ServerArchitecture;
  version: string;
  /** Of all files, in seconds since 1970. */
  time_s: number;
}

const completionPaths = {
  'shoal.bash': 'share/bash-completion/completions/shoal',
  _shoal: 'share/zsh/site-functions/_shoal',
  'shoal.fish': 'share/fish/vendor_completions.d/shoal.fish',
};

export function packageEntry(path: string, content: string | Buffer, isExecutable = false): PackageEntry {
  return { path, content: typeof content === 'string' ? Buffer.from(content) : content, isExecutable };
}

const readOwn = (path: string) => readFileSync(join(packageRoot(), path));

/**
 * All files of the program, relative to the prefix: /usr or /usr/local. lib/shoal is the program's own directory (src/model/package-root.ts), with
 * the runtime in it.
 */
export async function programEntries(
  sources: PackageSources,
  { architecture, version }: PackageIdentity,
): Promise<PackageEntry[]> {
  const { deploy, man, completions } = sources;
  const { node, licence, koffi } = await binariesFor(architecture, sources);
  const { name, ...description } = readPackageDescription();
  const launcher = deploy['package/shoal']!.replaceAll('@LOADER@', serverArchitectures[architecture].loader).replaceAll(
    '@ARCHITECTURE@',
    architecture,
  );
  return [
    ...portableFiles().map((path) => packageEntry(`lib/shoal/${path}`, readOwn(path))),
    packageEntry('lib/shoal/package.json', `${JSON.stringify({ name, version, ...description }, null, 2)}\n`),
    packageEntry(`lib/shoal/${bundledKoffi(serverArchitectures[architecture].processor)}`, koffi),
    packageEntry('lib/shoal/runtime/node', node, true),
    packageEntry('lib/shoal/runtime/LICENSE', licence),
    packageEntry('lib/shoal/bin/shoal', launcher, true),
    // Not a link: a new file inherits the SELinux label of its directory, and systemd starts no service from one with that of lib/.
    packageEntry('bin/shoal', launcher, true),
    packageEntry('lib/shoal/deploy/docker-socket.conf', deploy['docker-socket.conf']!),
    ...['shoal.service', 'shoal.socket'].map((unit) => packageEntry(`lib/systemd/system/${unit}`, deploy[unit]!)),
    packageEntry('lib/systemd/system/docker.service.d/10-shoal.conf', deploy['docker-stop-timeout.conf']!),
    ...Object.entries(man).map(([page, text]) => packageEntry(`share/man/man1/${page}.gz`, gzipReproducibly(text))),
    ...Object.entries(completionPaths).map(([script, path]) => packageEntry(path, completions[script]!)),
  ];
}

/** The files of this installation that are the same on all architectures. */
function portableFiles(): string[] {
  const list = (directory: string) =>
    readdirSync(join(packageRoot(), directory))
      .filter((name) => !name.startsWith('.'))
      .map((name) => `${directory}/${name}`);
  return [
    ...list('dist/bundle').filter((path) => /\.(?:c?js|txt)$/.test(path)),
    `dist/bundle/${packageSourcesName}`,
    ...list('dist/bundle/ui'),
    ...list('proto'),
    'LICENSE',
  ];
}

/** Of all that a package is made from. The binaries are pinned in these files. */
export function installationDigest(): string {
  const hash = createHash('sha256');
  for (const path of [...portableFiles(), 'package.json']) hash.update(`${path}\0`).update(readOwn(path));
  return hash.digest('hex');
}

async function binariesFor(architecture: ServerArchitecture, { locked }: PackageSources) {
  const { processor } = serverArchitectures[architecture];
  // A machine with the Debian package or the tarball may have no npm.
  if (process.arch === processor && existsSync(join(packageRoot(), 'runtime/node')))
    return {
      node: readOwn('runtime/node'),
      licence: readOwn('runtime/LICENSE'),
      koffi: readOwn(bundledKoffi()),
    };
  const name = `@koromix/koffi-linux-${processor}`;
  const [[koffi], runtime] = await Promise.all([
    fetchNpmFiles(name, locked[name]!, [`linux_${processor}/koffi.node`]),
    fetchRuntime(architecture),
  ]);
  return { ...runtime, koffi: koffi! };
}

/** For small files: without zlib's search for repeated strings, whose results depend on the processor. */
export function gzipReproducibly(text: string): Buffer {
  const compressed = gzipSync(text, { level: 9, strategy: constants.Z_HUFFMAN_ONLY });
  compressed[9] = 3; // the header's operating system: Unix
  return compressed;
}
