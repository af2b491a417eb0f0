import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../src/model/package-root.js';

/** All packages are `devDependencies`, since the program is bundled. These must stay out of it. */
export const developmentPackages = [
  'c8',
  'esbuild',
  'fast-check',
  'mocha',
  'playwright-core',
  'standardwebhooks',
  'tsx',
  'typescript',
];

/** The file list of the npm package: no sources, tests or source maps, and no binary of one architecture. */
export function expectedFiles(): string[] {
  return [
    'LICENSE',
    'README.md',
    'package.json',
    'deploy/docker-socket.conf',
    'deploy/shoal.service',
    'deploy/shoal.socket',
    'dist/bundle/build.txt',
    'dist/bundle/third-party-licences.txt',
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
