import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

/** A Compose project on disk. */
export class ProjectDirectory {
  readonly path = mkdtempSync(join(tmpdir(), 'shoal-project-'));
  readonly file = join(this.path, 'compose.yml');

  /** Undefined removes a file. Scripts are executable. */
  write(files: Record<string, string | Buffer | undefined>): this {
    for (const [name, content] of Object.entries(files)) {
      const path = join(this.path, name);
      mkdirSync(dirname(path), { recursive: true });
      if (content === undefined) rmSync(path, { recursive: true });
      else writeFileSync(path, content, { mode: name.endsWith('.sh') ? 0o755 : 0o644 });
    }
    return this;
  }

  /** Makes git track all that it does not ignore. */
  track(): this {
    for (const args of [
      ['init', '-q'],
      ['add', '-A'],
    ])
      execFileSync('git', ['-C', this.path, ...args], { stdio: 'ignore' });
    return this;
  }

  /** Commits the files, and clones them with the default settings of Git for Windows. */
  cloneAsOnWindows(destination: string): void {
    const git = (words: string, ...more: string[]) =>
      execFileSync('git', ['-C', this.path, ...words.split(' '), ...more], { stdio: 'pipe' });
    git('init');
    git('-c core.autocrlf=false add -A');
    git('-c user.name=a -c user.email=a@a.test commit -m files');
    git('clone -c core.autocrlf=true -c core.symlinks=false .', destination);
  }
}

/** Returns what makes a project. All are removed after the tests of the `describe`. */
export function useProjects(): (files: Parameters<ProjectDirectory['write']>[0]) => ProjectDirectory {
  const made: ProjectDirectory[] = [];
  after(() => {
    for (const { path } of made) rmSync(path, { recursive: true, force: true });
  });
  return (files) => {
    made.push(new ProjectDirectory().write(files));
    return made.at(-1)!;
  };
}
