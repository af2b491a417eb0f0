import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Host } from '../../src/lab/hosts/host.js';
import { eventually } from './eventually.js';

// For hosts of a lab with `disks`.

/** Runs a script in the host's directory, where `disk` is its disk. `docker` reaches its engine. */
export async function onHost(host: Host, script: string): Promise<string> {
  const prefix = `cd ${dirname(host.apiSocket)}; export DOCKER_HOST=unix://${host.engineSocket}`;
  const { code, stdout, stderr } = await host.exec(['sh', '-ec', `${prefix}; ${script}`]);
  assert.equal(code, 0, stderr);
  return stdout.trim();
}

/** The worst case: the journal has the names of new files, and their data is lost. */
export async function cutPower(host: Host): Promise<void> {
  await onHost(host, 'dd if=/dev/zero of=disk/journal-commit count=1 conv=fsync');
  await host.crash();
  await host.start();
}

/** Runs `cause`, and cuts the power when the host's daemon is about to flush an image whose repository or tag has `text`. */
export async function cutPowerBeforeFlush(host: Host, text: string, cause: () => Promise<unknown>): Promise<void> {
  const program = join(dirname(host.apiSocket), 'stopping-sync');
  rmSync(`${program}.ran`, { force: true });
  const script = `#!/bin/sh
docker -H unix://${host.engineSocket} images | grep -q ${text} || exec busybox sync "$@"
kill -STOP $PPID; touch ${program}.ran
`;
  writeFileSync(program, script, { mode: 0o755 });
  await onHost(host, `mount --bind ${program} "$(command -v sync)"`); // only this boot of the host sees it
  await cause();
  await eventually(() => existsSync(`${program}.ran`));
  await cutPower(host);
}
