import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build } from 'esbuild';

const source = 'src/dashboard';

/** Makes the dashboard's page in `folder` from src/dashboard/. Returns what it was made from, as esbuild's metafile. */
export async function buildDashboard(folder) {
  const { metafile, outputFiles } = await build({
    entryPoints: { dashboard: join(source, 'main.tsx') },
    outdir: folder,
    entryNames: '[name]-[hash]',
    chunkNames: '[name]-[hash]',
    bundle: true,
    splitting: true, // what only some pages need is loaded with them
    minify: true,
    format: 'esm',
    platform: 'browser',
    target: ['chrome117', 'firefox135', 'safari18.4'],
    tsconfig: join(source, 'tsconfig.json'),
    legalComments: 'none', // the bundle has the licences in a file
    metafile: true,
    write: false,
    logLevel: 'warning',
  });
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  for (const { path, contents } of outputFiles) writeFileSync(join(folder, basename(path)), contents);
  const nameOf = (pattern) => outputFiles.map(({ path }) => basename(path)).find((name) => pattern.test(name));
  const page = readFileSync(join(source, 'index.html'), 'utf8')
    .replace('dashboard.css', nameOf(/^dashboard-\w+\.css$/))
    .replace('dashboard.js', nameOf(/^dashboard-\w+\.js$/));
  writeFileSync(join(folder, 'index.html'), page);
  writeFileSync(join(folder, 'icon.svg'), readFileSync(join(source, 'icon.svg')));
  return metafile;
}
