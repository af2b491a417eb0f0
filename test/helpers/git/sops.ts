import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { useProgram } from '../real-programs/programs.js';

/** Returns a function that runs the real `sops` on a file with this name and content, and returns what it prints. `rules`: its `.sops.yaml`. */
export function useSops() {
  const program = join(useProgram('sops'), 'bin/sops');
  return (args: readonly string[], name: string, content: string | Buffer, identity = '', rules = ''): Buffer => {
    const cwd = mkdtempSync(join(tmpdir(), 'shoal-sops-'));
    try {
      writeFileSync(join(cwd, name), content);
      if (rules !== '') writeFileSync(join(cwd, '.sops.yaml'), rules);
      return execFileSync(program, [...args, name], { cwd, env: { HOME: cwd, SOPS_AGE_KEY: identity }, stdio: 'pipe' });
    } finally {
      rmSync(cwd, { recursive: true });
    }
  };
}
