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

/** Koffi's binary in the bundle. An installation by npm is for all architectures, and has it in a separate package: then that package's main file. */
export function koffiModulePath(): string {
  const bundled = join(packageRoot(), 'dist/bundle/koffi.node');
  return existsSync(bundled) ? bundled : createRequire(bundled).resolve(`@koromix/koffi-linux-${process.arch}`);
}
