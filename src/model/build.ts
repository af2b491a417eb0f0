import { join } from 'node:path';
import { tryReadFile } from './optional-file.js';
import { packageRoot } from './package-root.js';
import { shoalVersion } from './version.js';

/** What tells one installation of Shoal from another. */
export interface Build {
  /** Of package.json. */
  Version: string;
  /** Differs between builds of one version; '' without a bundle. */
  Build: string;
}

/** The installed build. A daemon calls it at its start: its files may be replaced while it runs. */
export function installedBuild(): Build {
  return { Version: shoalVersion(), Build: bundleID(packageRoot()) };
}

/** Written by scripts/bundle.js. */
export function bundleID(root: string): string {
  return tryReadFile(join(root, 'dist', 'bundle', 'build.txt'))?.trim() ?? '';
}
