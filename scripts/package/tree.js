import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { writeContents } from './contents.js';

/**
 * Puts all files of the program below `prefix`, which is /usr or /usr/local where it is installed. lib/shoal is the program's own folder
 * (src/model/package-root.ts), with the runtime in it.
 */
export function layOut(prefix, { architecture, runtime, koffi, version, time_s }) {
  const home = join(prefix, 'lib/shoal');
  for (const file of readdirSync('dist/bundle')) {
    if (/\.(?:c?js|txt)$/.test(file)) addFile(join('dist/bundle', file), join(home, 'dist/bundle', file));
  }
  addFile(koffi, join(home, 'dist/bundle/koffi.node'));
  for (const file of readdirSync('dist/bundle/ui'))
    addFile(join('dist/bundle/ui', file), join(home, 'dist/bundle/ui', file));
  for (const file of readdirSync('proto')) addFile(join('proto', file), join(home, 'proto', file));
  addFile('LICENSE', join(home, 'LICENSE'));
  const { name, description, license, type } = JSON.parse(readFileSync('package.json', 'utf8'));
  writeFileSync(
    join(home, 'package.json'),
    `${JSON.stringify({ name, version, description, license, type }, null, 2)}\n`,
  );
  addFile(runtime.node, join(home, 'runtime/node'), 0o755);
  addFile(runtime.licence, join(home, 'runtime/LICENSE'));

  const launcher = readFileSync('deploy/package/shoal', 'utf8')
    .replaceAll('@LOADER@', architecture.loader)
    .replaceAll('@ARCHITECTURE@', architecture.name);
  mkdirSync(join(home, 'bin'));
  writeFileSync(join(home, 'bin/shoal'), launcher, { mode: 0o755 });
  // Not a link: a new file inherits the SELinux label of its directory, and systemd starts no service from one with that of lib/.
  addFile(join(home, 'bin/shoal'), join(prefix, 'bin/shoal'), 0o755);
  for (const unit of ['shoal.service', 'shoal.socket'])
    addFile(join('deploy', unit), join(prefix, 'lib/systemd/system', unit));
  addFile('deploy/docker-stop-timeout.conf', join(prefix, 'lib/systemd/system/docker.service.d/10-shoal.conf'));
  addFile('deploy/docker-socket.conf', join(home, 'deploy/docker-socket.conf'));
  addReference(prefix, time_s);
}

/** Copies a file, and makes the directories above it. */
export function addFile(from, to, mode = 0o644) {
  mkdirSync(dirname(to), { recursive: true });
  copyFileSync(from, to);
  chmodSync(to, mode);
}

/** Man pages, and completions where the shells look for them. */
function addReference(prefix, time_s) {
  const work = join(prefix, 'reference');
  execFileSync(process.execPath, ['dist/src/cli/reference/write.js', work], {
    env: { ...process.env, SOURCE_DATE_EPOCH: String(time_s) },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const share = join(prefix, 'share');
  mkdirSync(join(share, 'man'), { recursive: true });
  renameSync(join(work, 'man'), join(share, 'man/man1'));
  compress(join(share, 'man/man1'));
  const places = {
    'shoal.bash': 'bash-completion/completions/shoal',
    _shoal: 'zsh/site-functions/_shoal',
    'shoal.fish': 'fish/vendor_completions.d/shoal.fish',
  };
  for (const [file, place] of Object.entries(places)) addFile(join(work, 'completions', file), join(share, place));
  rmSync(work, { recursive: true });
}

/** Compresses all files below `path`. Not by zlib in Node.js, whose output depends on the processor. */
export function compress(path) {
  execFileSync('gzip', ['-9nr', path]);
}

/** Gives everything below `path` the same time, and modes that do not depend on the umask. */
export function normalise(path, time_s) {
  const entry = lstatSync(path);
  if (!entry.isSymbolicLink()) chmodSync(path, entry.isDirectory() || (entry.mode & 0o100) !== 0 ? 0o755 : 0o644);
  if (entry.isDirectory()) for (const name of readdirSync(path)) normalise(join(path, name), time_s);
  lutimesSync(path, time_s, time_s);
}

/** Makes the tarball, which is unpacked in /usr/local. Returns its path. */
export function makeTarball(root, output, { architecture, compression, version, time_s }) {
  const prefix = join(root, 'usr');
  writeContents({ top: prefix, prefix }, 'tar', { architecture, version, time_s });
  normalise(prefix, time_s);
  const file = join(output, `shoal-${version}-linux-${architecture.name}.tar.gz`);
  const options = [
    '--sort=name',
    '--format=gnu',
    '--owner=0',
    '--group=0',
    '--numeric-owner',
    `--use-compress-program=gzip -n${compression === 'none' ? 1 : 6}`,
  ];
  execFileSync('tar', [...options, '-C', prefix, '-cf', file, ...readdirSync(prefix).sort()]);
  return file;
}
