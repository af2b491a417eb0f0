import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Build, bundleID } from '../../../model/build.js';
import { tryReadFile } from '../../../model/optional-file.js';
import { packageRoot } from '../../../model/package-root.js';
import { tryParseJSON } from '../../../model/text.js';
import type { NodeInstallation } from '../../../model/types.js';

/** What a package says of itself, in the program's folder. Written by src/cli/packaging/contents.ts. */
export interface PackageContents {
  Kind: 'deb' | 'tar';
  Architecture: string;
  Version: string;
  /** Of all files, in seconds since 1970. */
  Time: number;
  /** All but the list itself, and the checksums that dpkg keeps. */
  Files: PackagedFile[];
}

export interface PackagedFile {
  /** In the package. */
  Path: string;
  /** Where it is installed, from the prefix (/usr or /usr/local). */
  From: string;
  /** Of a file; a symbolic link has `Target`. */
  SHA256?: string;
  IsExecutable?: boolean;
  Target?: string;
}

export const contentsFileName = 'contents.json';

/** Undefined if the program in this folder is from no package. */
export function readPackageContents(root: string): PackageContents | undefined {
  return tryParseJSON(tryReadFile(join(root, contentsFileName)) ?? '') as PackageContents | undefined;
}

/** Where the package was unpacked: the program's folder is lib/shoal in it. */
export const installationPrefix = (root: string) => join(root, '..', '..');

/** As the files are now. The version is '' for a moment while they are replaced. */
export function buildOnDisk(root: string): Build {
  const { version = '' } = (tryParseJSON(tryReadFile(join(root, 'package.json')) ?? '') ?? {}) as { version?: string };
  return { Version: version, Build: bundleID(root) };
}

/** How the program in `root` was installed. The image is made from the tarball, and says what it is by a variable. */
export function thisInstallation(
  root = packageRoot(),
  env = process.env,
): Pick<NodeInstallation, 'Kind' | 'Architecture'> {
  const contents = readPackageContents(root);
  const Architecture = contents?.Architecture ?? (process.arch === 'x64' ? 'amd64' : process.arch);
  if (env.SHOAL_IN_IMAGE) return { Kind: 'container', Architecture };
  return { Kind: contents?.Kind ?? (existsSync(join(root, 'tsconfig.json')) ? 'checkout' : 'npm'), Architecture };
}
