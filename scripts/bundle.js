// Makes dist/bundle/ from dist/src/ and the packages that it uses: the program that is installed. One large file is read in half the time of
// a thousand small ones.
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { build, transform } from 'esbuild';
import { buildDashboard } from './dashboard.js';
import { collectPackageSources } from './package/sources.js';
import { withoutUnusedModules } from './unused-modules.js';

process.chdir(join(import.meta.dirname, '..'));
const folder = 'dist/bundle';

const { metafile, outputFiles } = await build({
  entryPoints: {
    shoal: 'dist/src/cli/main.js',
    'http-client': 'dist/src/lab/http-client.js', // a program of its own, in the client's network namespace
    'http-entrance': 'dist/src/features/https/process/entrance-program.js', // serves HTTP routes
    'interim-dns': 'dist/src/network/dns/interim-program.js', // answers names while a daemon restarts
    'lab-delay': 'dist/src/lab/delay-program.js', // delays the frames of a lab's host
    'lease-watchdog': 'dist/src/features/leases/watchdog/watchdog-program.js', // kills tasks whose leases have run out
    'acme-lego': 'dist/src/features/https/acme/lego/lego-program.js', // runs lego in its container
    'port-relay': 'dist/src/features/task-access/port-forward/relay-program.js', // connects to a task's ports
    'project-files': 'dist/src/features/project-files/installer/program.js', // installs uploaded files
    'read-compose': 'dist/src/features/stacks/pasted/reader-program.js', // reads pasted text for a daemon
    'remount-socket': 'dist/src/daemon/sockets/remount-program.js', // mounts a new API socket in a running container
    'volume-copier': 'dist/src/features/volume-data/copier/copier-program.js', // both ends of a move of volumes
    'volume-restic': 'dist/src/features/volume-data/restic/program/restic-program.js', // runs restic in its container
    'volume-pause': 'dist/src/features/volume-data/machine/freeze/pause-program.js', // pauses the users of volumes
    'data-check': 'dist/src/features/releases/data-check/program.js', // finds the writes of a failed release
    'git-runner': 'dist/src/features/git-deploy/program/git-program.js', // fetches a repository, and deploys it
    'host-paths': 'dist/src/features/host-paths/program.js', // inspects the sources of bind mounts
    'volume-swap': 'dist/src/features/volume-data/machine/swap-program.js', // renames the folders of volumes
  },
  outdir: folder,
  outExtension: { '.js': '.cjs' },
  bundle: true,
  splitting: true, // a command loads what it needs
  platform: 'node',
  format: 'esm',
  target: 'node26',
  sourcemap: 'inline',
  metafile: true,
  write: false,
  logLevel: 'warning',
  define: { __dirname: 'import.meta.dirname' },
  // Without winston's messages about itself, and their colours.
  alias: { '@dabh/diagnostics': '@dabh/diagnostics/node/production.js' },
  plugins: [
    withoutUnusedModules,
    {
      name: 'lazy child_process',
      setup({ onResolve }) {
        onResolve({ filter: /^node:child_process$/ }, ({ importer }) =>
          importer.includes(join('node_modules/commander/'))
            ? { path: resolve('scripts/lazy-child-process.cjs') }
            : undefined,
        );
      },
    },
  ],
});

// CommonJS, which esbuild does not divide by itself: Node.js starts it in two thirds of the time. An import of node:http from a module reads
// all that it exports, and so loads fetch and WebSocket. A start-up snapshot cannot contain node:http, and costs more than it saves.
const written = new Set();
const write = (name, text) => {
  writeFileSync(join(folder, name), text);
  written.add(name);
};
mkdirSync(folder, { recursive: true });
for (const { path, text } of outputFiles) {
  const name = basename(path);
  const { code, map } = await transform(text, {
    format: 'cjs',
    platform: 'node',
    target: 'node26',
    supported: { 'dynamic-import': false },
    minifyWhitespace: true,
    minifySyntax: true,
    sourcemap: 'external',
    sourcefile: name,
    define: { 'import.meta.url': 'moduleURL', 'import.meta.dirname': '__dirname' },
  });
  const url = code.includes('moduleURL') ? 'const moduleURL=require("node:url").pathToFileURL(__filename).href;' : '';
  write(name, `${url}${code}//# sourceMappingURL=${name}.map\n`);
  write(`${name}.map`, map);
}
for (const name of ['shoal', 'http-client', 'interim-dns', 'lease-watchdog', 'read-compose', 'volume-copier'])
  write(`${name}.js`, `import './${name}.cjs';\n`);

// For src/model/libc.ts. A new file, since a running program has the old one mapped.
const koffi = `node_modules/@koromix/koffi-linux-${process.arch}/linux_${process.arch}/koffi.node`;
rmSync(join(folder, `koffi-${process.arch}.node`), { force: true });
if (process.platform === 'linux') write(`koffi-${process.arch}.node`, readFileSync(koffi));

// The proxy starts a thread from this text.
const bcrypt = await transform(readFileSync('node_modules/bcryptjs/umd/index.js', 'utf8'), { minify: true });
write('bcrypt.cjs', bcrypt.code);

// One file, which becomes part of a shell script. Any release may be installed when that runs, so it is for the oldest Node.js in their packages.
const preinst = await build({
  entryPoints: ['dist/src/migrations/check/preinst-program.js'],
  bundle: true,
  platform: 'node',
  target: 'node24',
  minify: true,
  write: false,
  logLevel: 'warning',
});
write('preinst.cjs', preinst.outputFiles[0].text);

const licences = 'third-party-licences.txt';
const dashboard = await buildDashboard(join(folder, 'ui'));
written.add('ui');
const bundled = [
  ...new Set([...[metafile, dashboard].flatMap(packagesIn), 'node_modules/koffi', 'node_modules/bcryptjs']),
].sort();
write(licences, thirdPartyLicences(bundled));
write('packages.json', JSON.stringify(bundled)); // for the SBOM
write('package-sources.json', JSON.stringify(collectPackageSources()));

// Tells builds of one version apart (src/model/build.ts).
const hash = createHash('sha256');
for (const name of [...written].sort()) if (name.endsWith('.cjs')) hash.update(readFileSync(join(folder, name)));
write('build.txt', `${hash.digest('hex').slice(0, 12)}\n`);

for (const name of readdirSync(folder)) if (!written.has(name)) rmSync(join(folder, name));

/** The directories of the packages that have code in a build's output. */
function packagesIn({ outputs }) {
  return Object.values(outputs)
    .flatMap(({ inputs }) => Object.keys(inputs))
    .flatMap((file) => file.match(/^.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []);
}

/** The licences of the packages: most ask to come with every copy. Packages with the same text share it. */
function thirdPartyLicences(packages) {
  const titlesByText = new Map();
  for (const { title, text } of packages.map(licenceOf))
    titlesByText.set(text, [...(titlesByText.get(text) ?? []), title]);
  // Like texts are neighbours then, and are compressed together.
  return [...titlesByText]
    .sort(([a], [b]) => a.length - b.length)
    .map(([text, titles]) => `${titles.join('\n')}\n\n${text}`)
    .join(`\n${'-'.repeat(80)}\n\n`);
}

function licenceOf(place) {
  const { name, version, license } = JSON.parse(readFileSync(join(place, 'package.json'), 'utf8'));
  const texts = readdirSync(place)
    .filter((file) => /^(licen[cs]e|copying|notice)/i.test(file))
    .sort();
  const text = texts.map((file) => readFileSync(join(place, file), 'utf8')).join('\n');
  return { title: `${name} ${version} (${license})`, text };
}
