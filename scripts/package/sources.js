import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const readTexts = (directory, names = readdirSync(directory)) =>
  Object.fromEntries(names.sort().map((name) => [name, readFileSync(join(directory, name), 'utf8')]));

/** Collects `PackageSources` (src/cli/packaging/sources.ts), with which an installed client makes packages for servers. */
export function collectPackageSources() {
  const deploy = readTexts('deploy', [
    ...['docker-socket.conf', 'docker-stop-timeout.conf', 'shoal.service', 'shoal.socket', 'package/shoal'],
    ...readdirSync('deploy/package/debian').map((name) => `package/debian/${name}`),
  ]);
  const time_s = Date.parse(/^ -- .*> {2}(.*)/m.exec(deploy['package/debian/changelog'])[1]) / 1000;
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'));
  const locked = Object.keys(packages[''].optionalDependencies).map((name) => {
    const { version, integrity } = packages[`node_modules/${name}`];
    return [name, { version, integrity }];
  });
  return { time_s, deploy, locked: Object.fromEntries(locked), ...collectReference(time_s) };
}

function collectReference(time_s) {
  const work = mkdtempSync(join(tmpdir(), 'shoal-reference-'));
  try {
    execFileSync(process.execPath, ['dist/src/cli/reference/write.js', work], {
      env: { ...process.env, SOURCE_DATE_EPOCH: String(time_s) },
    });
    return { man: readTexts(join(work, 'man')), completions: readTexts(join(work, 'completions')) };
  } finally {
    rmSync(work, { recursive: true });
  }
}
