import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadCommands } from '../../../src/cli/base/command-line/command.js';
import { createContext } from '../../../src/cli/base/context.js';
import { createProgram } from '../../../src/cli/program.js';
import { packageRoot } from '../../../src/model/package-root.js';

const program = join(packageRoot(), 'dist/src/cli/reference/write.js');
/** Not /root, which is part of ssh://root@… in examples. */
const HOME = '/home/packager';

describe('the man pages', () => {
  let folder: string;
  let pages: string[];
  const shown = (page: string) =>
    execFileSync('man', ['-l', join(folder, 'man', page)], {
      encoding: 'utf8',
      env: { ...process.env, MANWIDTH: '100', MANPAGER: 'cat', LC_ALL: 'C.UTF-8' },
    });

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'shoal-man-'));
    const env = { ...process.env, HOME, SOURCE_DATE_EPOCH: '1767225600' };
    execFileSync(process.execPath, [program, folder], { env });
    pages = readdirSync(join(folder, 'man')).sort();
  });
  after(() => rmSync(folder, { recursive: true }));

  it('are one for each command', async () => {
    const commands = await loadCommands(createProgram(createContext));
    assert.ok(commands.length > 60);
    assert.deepEqual(pages, commands.map(({ path }) => `${path.replaceAll(' ', '-')}.1`).sort());
  });

  it('pass man --warnings and mandoc -T lint', () => {
    const files = pages.map((page) => join(folder, 'man', page));
    const lint = spawnSync('mandoc', ['-T', 'lint', ...files], { encoding: 'utf8' });
    assert.equal(lint.stdout + lint.stderr, '');
    // What man --warnings runs, once for all pages.
    const man = spawnSync('groff', ['-man', '-Tutf8', '-ww', '-z', ...files], { encoding: 'utf8' });
    assert.deepEqual([man.stderr, man.status], ['', 0]);
  });

  it('show options by topic with their defaults, the examples of --help, and related pages', () => {
    const page = shown('shoal-service-create.1');
    assert.match(page, /^ {7}shoal-service-create - Create a new service$/m);
    assert.match(page, /^ {7}shoal service create \[OPTIONS\] IMAGE \[COMMAND\] \[ARG\.\.\.\]$/m);
    assert.match(page, /^ {7}-e, --env list\n {14}Set environment variables$/m);
    assert.match(page, /^ {7}--restart-delay duration\n.*\n {14}Default: 5s\.$/m);
    assert.match(page, /^ {11}shoal service create --name web --replicas 3 -p 8080:80 nginx$/m);
    assert.match(page, /^ {3}Placement\n {7}--constraint list$/m);
    assert.match(page, /^ {7}125 {4}The command line is wrong\.$/m);
    assert.match(page, /shoal-service\(1\),\s+shoal-service-diff\(1\)/);
  });

  it('list commands, files and environment variables in shoal(1)', () => {
    const page = shown('shoal.1');
    assert.match(page, /^ {7}shoal-service\(1\)\n {14}Manage Swarm services\.$/m);
    assert.match(page, /^ {7}SHOAL_HOST, else DOCKER_HOST\n {14}The daemon to connect to/m);
    assert.match(page, /^ {7}\/var\/lib\/shoal\/node\.json$/m);
    assert.doesNotMatch(page, /__names/);
  });

  it('are the same for everyone: the home directory is ~', () => {
    assert.match(shown('shoal.1'), /~\/\.docker\/ca\.pem/);
    for (const page of pages) assert.ok(!readFileSync(join(folder, 'man', page), 'utf8').includes(HOME), page);
  });
});
