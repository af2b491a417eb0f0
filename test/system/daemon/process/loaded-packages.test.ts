import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../../../src/model/package-root.js';

// Each takes memory on every node: docs/decisions/0050-daemon-memory.md.
describe('the packages of a daemon', () => {
  it('include none for YAML, WebSockets or Redis', () => {
    const program = `import { createRequire } from 'node:module';
      import './dist/src/cli/daemon.js';
      import './dist/src/daemon/main.js';
      console.log(Object.keys(createRequire(import.meta.url).cache).join('\\n'));`;
    const files = execFileSync(process.execPath, ['--input-type=module', '-e', program], {
      cwd: packageRoot(),
      encoding: 'utf8',
    });
    const isLoaded = (name: string) => files.includes(`/node_modules/${name}/`);
    assert.ok(isLoaded('winston'));
    assert.deepEqual(['yaml', 'ws', 'ioredis'].filter(isLoaded), []);
  });

  // esbuild escapes all characters except those in regular expressions.
  it('are bundled without a character for which V8 would keep a whole file at twice its size', () => {
    const bundle = join(packageRoot(), 'dist/bundle');
    for (const name of readdirSync(bundle).filter((one) => one.endsWith('.cjs'))) {
      const [found] = /[\u0100-\uffff].{0,40}/.exec(readFileSync(join(bundle, name), 'utf8')) ?? [];
      assert.equal(found, undefined, `use an escape sequence in the source of ${name}: ${found}`);
    }
  });
});
