import { cpSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { run } from '../../src/lab/run.js';
import { bundledKoffi, packageRoot } from '../../src/model/package-root.js';

/** All packages are `devDependencies`, since the program is bundled. These must stay out of it. */
export const developmentPackages = [
  'esbuild',
  'fast-check',
  'mocha',
  'playwright-core',
  'standardwebhooks',
  'tsx',
  'typescript',
];

/** The file list of the npm package: no sources, tests or source maps. */
export function expectedFiles(): string[] {
  return [
    'LICENSE',
    'README.md',
    'package.json',
    'deploy/docker-socket.conf',
    'deploy/docker-stop-timeout.conf',
    'deploy/shoal.service',
    'deploy/shoal.socket',
    'dist/bundle/build.txt',
    'dist/bundle/package-sources.json',
    'dist/bundle/third-party-licences.txt',
    bundledKoffi(),
    ...filesIn('bin', /./),
    ...filesIn('dist/bundle', /\.c?js$/),
    ...filesIn('dist/bundle/ui', /\.(css|html|js|svg)$/),
    ...filesIn('proto', /\.proto$/),
  ];
}

function filesIn(directory: string, pattern: RegExp): string[] {
  return readdirSync(join(packageRoot(), directory))
    .filter((name) => pattern.test(name))
    .map((name) => `${directory}/${name}`);
}

/** Runs `npm pack`, and returns the tarball's path. */
export async function packInto(root: string, checkout = packageRoot()): Promise<string> {
  // In the checkout, npm would rebuild dist/ while other tests use it. A copy without node_modules/ is packed as it is.
  const copy = join(root, 'checkout');
  const filter = (path: string) => !['.git', 'node_modules'].includes(basename(path));
  cpSync(checkout, copy, { recursive: true, filter });
  await run('npm', ['pack', '--pack-destination', root, copy]);
  return join(root, readdirSync(root).find((name) => name.endsWith('.tgz'))!);
}
