import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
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
});
