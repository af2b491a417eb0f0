import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** The last lines that the daemon's systemd unit wrote since the boot. Throws if the journal cannot be read. */
export async function readDaemonJournal({ PATH = '' }: NodeJS.ProcessEnv, lines: number): Promise<string[]> {
  // A process that ends at once is gone before the journal learns its unit, but its identifier is known.
  const args = ['--identifier=shoal', '--boot', `--lines=${lines}`, '--output=cat', '--quiet'];
  const options = { env: { PATH }, timeout: 3_000, maxBuffer: 64 * 1024 ** 2 };
  const { stdout } = await promisify(execFile)('journalctl', args, options);
  return stdout.split('\n').filter((line) => line !== '');
}
