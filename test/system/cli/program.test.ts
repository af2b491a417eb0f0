import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { daemonEnvironment, nodeFlags, shoalCommand } from '../../../src/lab/hosts/daemon-command.js';
import { packageRoot } from '../../../src/model/package-root.js';

const launchers = {
  checkout: readFileSync(join(packageRoot(), 'bin', 'shoal'), 'utf8'),
  package: readFileSync(join(packageRoot(), 'deploy', 'package', 'shoal'), 'utf8'),
};

describe('bin/shoal', () => {
  it('handles --env-file itself, although Node.js has a flag of that name', () => {
    const { stderr, status } = spawnSync(
      join(packageRoot(), 'bin', 'shoal'),
      ['service', 'create', '--env-file', '/nosuch/file', 'image'],
      { encoding: 'utf8' },
    );
    assert.equal(stderr, 'open /nosuch/file: no such file or directory\n');
    assert.equal(status, 1);
  });

  it('starts Node.js with a young generation of fixed size and no baseline compiler, also through the lab', () => {
    assert.deepEqual(shoalCommand(), [
      process.execPath,
      '--max-semi-space-size=16',
      '--no-sparkplug',
      '--disable-warning=ExperimentalWarning',
      join(packageRoot(), 'bin', 'shoal'),
    ]);
  });

  it('tells the lab the flags of a daemon in packages and released versions too', () => {
    const root = mkdtempSync(join(tmpdir(), 'shoal-launchers-'));
    mkdirSync(join(root, 'bin'));
    const released = '#!/usr/bin/env -S node --max-semi-space-size=32 --\n';
    try {
      for (const [text, flags] of [
        [launchers.package, nodeFlags()],
        [released, ['--max-semi-space-size=32']],
      ] as const) {
        writeFileSync(join(root, 'bin', 'shoal'), text);
        assert.deepEqual(nodeFlags(root), flags);
      }
    } finally {
      rmSync(root, { recursive: true });
    }
  });

  it('gives a daemon one arena of malloc unless the user chose a number, also in packages and through the lab', () => {
    const folder = mkdtempSync(join(tmpdir(), 'shoal-launchers-'));
    writeFileSync(join(folder, 'node'), '#!/bin/sh\necho "$MALLOC_ARENA_MAX"\n', { mode: 0o755 });
    const arenas = (command: string, env = {}) =>
      spawnSync(join(packageRoot(), 'bin', 'shoal'), [command], { env: { PATH: folder, ...env }, encoding: 'utf8' })
        .stdout;
    try {
      assert.deepEqual(
        [arenas('daemon'), arenas('daemon', { MALLOC_ARENA_MAX: '4' }), arenas('info')],
        ['1\n', '4\n', '\n'],
      );
    } finally {
      rmSync(folder, { recursive: true });
    }
    const setting = (text: string) => /^.*MALLOC_ARENA_MAX.*$/m.exec(text)?.[0];
    assert.equal(setting(launchers.package), setting(launchers.checkout));
    assert.deepEqual(daemonEnvironment(), { MALLOC_ARENA_MAX: '1' });
  });

  it('starts the bundle, unless there is none or its sources were compiled after it', () => {
    const root = mkdtempSync(join(tmpdir(), 'shoal-program-'));
    const write = (file: string, text: string, time_s = 1_000) => {
      const path = join(root, file);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text);
      utimesSync(path, time_s, time_s);
    };
    const started = () => spawnSync(process.execPath, [join(root, 'bin', 'shoal')], { encoding: 'utf8' }).stdout.trim();
    try {
      write('package.json', '{"type":"module"}');
      write('bin/shoal', launchers.checkout);
      write('dist/bundle/shoal.js', 'console.log("bundle")');
      assert.equal(started(), 'bundle');
      write('dist/src/cli/main.js', 'console.log("sources")');
      write('dist/.tsbuildinfo', '', 999);
      assert.equal(started(), 'bundle');
      write('dist/.tsbuildinfo', '', 1_001);
      assert.equal(started(), 'sources');
      rmSync(join(root, 'dist/bundle'), { recursive: true });
      assert.equal(started(), 'sources');
    } finally {
      rmSync(root, { recursive: true });
    }
  });
});
