import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The folder of this package, the same whether run from src/ or from dist/. */
export function packageRoot(): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, 'package.json'))) {
    const parent = dirname(folder);
    if (parent === folder) throw new Error('no package.json above the program');
    folder = parent;
  }
  return folder;
}

export const bundledKoffi = (processor: string = process.arch) => `dist/bundle/koffi-${processor}.node`;

/**
 * Koffi's binary in the bundle. An npm package from another kind of machine lacks it: then the main file of an optional dependency. That alone would
 * not do, because `npm install -g git+…` may delete its dependencies (see scripts/prepare.js).
 */
export function koffiModulePath(): string {
  const bundled = join(packageRoot(), bundledKoffi());
  return existsSync(bundled) ? bundled : createRequire(bundled).resolve(`@koromix/koffi-linux-${process.arch}`);
}
