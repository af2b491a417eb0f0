import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../model/package-root.js';
import type { PinnedVersion } from './runtime.js';

/** What packages need from a checkout besides the program. Every installation has it in its bundle (scripts/package/sources.js). */
export interface PackageSources {
  /** Of the latest entry in Debian's changelog, in seconds since 1970. */
  time_s: number;
  /** Texts, by their paths in deploy/. */
  deploy: Record<string, string>;
  /** Texts, by their file names. */
  man: Record<string, string>;
  completions: Record<string, string>;
  /** Koffi's binaries as package-lock.json has them, by package name. */
  locked: Record<string, PinnedVersion>;
}

export const packageSourcesName = 'package-sources.json';

export function readPackageSources(): PackageSources {
  return JSON.parse(readFileSync(join(packageRoot(), 'dist/bundle', packageSourcesName), 'utf8'));
}

/** The fields of package.json that packages keep, besides the version. */
export function readPackageDescription(): Record<'name' | 'description' | 'license' | 'type', string> {
  const { name, description, license, type } = JSON.parse(readFileSync(join(packageRoot(), 'package.json'), 'utf8'));
  return { name, description, license, type };
}
