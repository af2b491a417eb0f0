import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CopierOptions, startCopiers } from './copier.js';

/** Runs bash in a folder. Its output has one character for each byte. */
export function bashIn(cwd: string, script: string): string {
  const env = { ...process.env, LC_ALL: 'C' };
  return execFileSync('bash', ['-eo', 'pipefail', '-c', script], { cwd, env, encoding: 'latin1', maxBuffer: 2 ** 28 });
}

/** All that must arrive, as GNU's tools and getfattr see it. */
export function describeTree(root: string): string[] {
  const script = `
    find . -printf '%p %y %m %U:%G %T@ %l' \\( -type d -printf '\\n' -o -printf ' %n names, %s bytes\\n' \\)
    find . -type f -exec md5sum {} +
    find . \\( -type b -o -type c \\) -exec stat -c '%n %t:%T' {} +
    getfattr -RPhd -m - -e hex . | awk '/^# file/ { file = $0; next } NF && !/^security.selinux/ { print file, $0 }'
    find . ! -type d -links +1 -printf '%p %i\\n' | sort | awk '{ inode = $NF; $NF = ""; if (!(inode in first)) first[inode] = $0; print $0, "is", first[inode] }'`;
  return bashIn(root, script).split('\n').sort();
}

export function assertSameTree(target: string, source: string): void {
  assert.deepEqual(describeTree(target), describeTree(source));
}

/** To this sender no change is recent, so it goes by times as it would after a few seconds. */
export const nodeAnHourAhead = [
  process.execPath,
  '--import',
  'data:text/javascript,const now = Date.now; Date.now = () => now() + 3600000',
];

/** This program is killed after so many steps, counted while the file `marker` exists. A step is a look at the clock, or a change of a file. */
export function nodeThatDies(steps: number, marker: string): string[] {
  const preload = `
    import fs from 'node:fs';
    let left = ${steps};
    for (const [owner, name] of [[performance, 'now'], ...['close', 'write', 'ftruncate', 'fchmod', 'rename', 'rm'].map((call) => [fs, call + 'Sync'])]) {
      const real = owner[name].bind(owner);
      owner[name] = (...args) => {
        if (fs.existsSync(${JSON.stringify(marker)}) && left-- === 0) process.kill(process.pid, 'SIGKILL');
        return real(...args);
      };
    }`;
  return [process.execPath, '--import', `data:text/javascript,${encodeURIComponent(preload)}`];
}

/** Gives a function that makes folders for a transfer. They and their programs are removed after each test. */
export function useCopierFolders() {
  let base = '';
  const running: { close(): Promise<void> }[] = [];
  beforeEach(() => {
    base = mkdtempSync(join(tmpdir(), 'shoal-copier-'));
  });
  afterEach(async () => {
    await Promise.all(running.splice(0).map((copiers) => copiers.close()));
    if (base) execFileSync('rm', ['-rf', base]);
  });
  return () => {
    const parent = mkdtempSync(join(base, 'case-'));
    const make = (name: string) => {
      mkdirSync(join(parent, name));
      return join(parent, name);
    };
    const [source, target, scratch, state] = [make('source'), make('target'), make('scratch'), make('state')];
    const start = (options?: CopierOptions & { state?: string }, sources = [source], targets = [target]) => {
      const copiers = startCopiers({ scratch, state: options?.state ?? state, sources, targets }, options);
      running.push(copiers);
      return copiers;
    };
    return { source, target, scratch, state, make, start };
  };
}
