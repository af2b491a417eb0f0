import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../../../src/model/package-root.js';

describe('the process of a daemon', () => {
  it('opens no debugger at SIGUSR1, goes on, and leaves its memory out of core dumps', async () => {
    const module = join(packageRoot(), 'dist/src/daemon/process/hardening.js');
    const program = `const { hardenProcess } = await import(${JSON.stringify(module)});
      hardenProcess({ warn: console.error, info: console.log });
      console.log('hardened');
      setInterval(() => {}, 1000);`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', program], { stdio: 'pipe' });
    let errors = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      errors += text;
    });
    child.stdout.setEncoding('utf8');
    assert.deepEqual(await once(child.stdout, 'data'), ['hardened\n']);
    assert.equal(Number(readFileSync(`/proc/${child.pid}/coredump_filter`, 'utf8')), 0);
    child.kill('SIGUSR1');
    assert.deepEqual(await once(child.stdout, 'data'), ['SIGUSR1 ignored\n']);
    child.kill('SIGTERM');
    assert.deepEqual(await once(child, 'close'), [null, 'SIGTERM']);
    assert.doesNotMatch(errors, /Debugger/);
  });
});
