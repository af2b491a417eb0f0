import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

type Env = Readonly<Record<string, string | undefined>>;

/** Of the systems that always have a desktop. */
const openers: Partial<Record<NodeJS.Platform, string>> = { darwin: 'open', win32: 'explorer.exe' };

/** Whether this session has a screen, and is not one over ssh whose screen is elsewhere. */
export function hasScreen(env: Env): boolean {
  return Boolean(process.platform in openers || env.DISPLAY || env.WAYLAND_DISPLAY) && !env.SSH_CONNECTION;
}

/**
 * Opens the address in the user's browser, if there is one. It is passed in a file that only this user can read: everyone can see arguments.
 * Returns a function that removes the file.
 */
export function openBrowser(url: string): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-dashboard-'));
  const page = join(folder, 'open.html');
  writeFileSync(page, `<!doctype html><meta http-equiv="refresh" content="0;url=${url}"><title>Shoal</title>`, {
    mode: 0o600,
  });
  const opener = spawn(openers[process.platform] ?? 'xdg-open', [page], { detached: true, stdio: 'ignore' });
  opener.on('error', () => {}); // the address is printed as well
  opener.unref();
  return () => rmSync(folder, { recursive: true, force: true });
}
