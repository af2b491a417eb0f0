import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { packageRoot } from '../../../src/model/package-root.js';

/** Runs `shoal` with arguments that open a dashboard, logs in as a browser does, and ends it by Ctrl-C after `use`. */
export async function withDashboard(
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  use: (origin: string, headers: { cookie: string }) => Promise<void>,
): Promise<void> {
  const dashboard = spawn(join(packageRoot(), 'bin', 'shoal'), [...args, '--no-open'], {
    env: { ...process.env, ...env },
  });
  const ended = once(dashboard, 'exit');
  try {
    const printed = String(await Promise.race([once(dashboard.stdout, 'data'), once(dashboard.stderr, 'data')]));
    const url = /http:\S+/.exec(printed)?.[0] ?? assert.fail(printed);
    await use(new URL(url).origin, { cookie: (await fetch(url)).headers.get('set-cookie')!.split(';')[0]! });
  } finally {
    dashboard.kill('SIGINT');
  }
  assert.deepEqual(await ended, [0, null]);
}
