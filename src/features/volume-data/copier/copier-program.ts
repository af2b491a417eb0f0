// `volume-copier.js send SCRATCH ROOT...` and `volume-copier.js receive STATE ROOT... [--base DIRECTORY]`: the two ends of a transfer (protocol.ts).
// `volume-copier.js finish STATE ROOT...` completes a commit that the receiver was at when it died. They end when their standard input does.
import { parseArgs } from 'node:util';
import { messageOf } from '../../../model/errors.js';
import { CopierRefusal, DaemonGone, DaemonLink } from './daemon-link.js';
import { requireCheckedMounts } from './mount-identity.js';
import type { CopierTrouble } from './protocol.js';
import { CopyReceiver } from './receiver.js';
import { CopySender } from './sender.js';
import { errnoCodeOf } from './system-calls.js';

const longestText = 1000;

function troubleOf(error: unknown, { root, path }: ReturnType<CopySender['place']>): CopierTrouble {
  if (error instanceof CopierRefusal) return error.trouble;
  if (errnoCodeOf(error) === 'ENOSPC' || errnoCodeOf(error) === 'EDQUOT') return { is: 'full' };
  const whole = Buffer.from(path.join('/'), 'latin1').toString();
  const shown = whole.length > longestText ? `…${whole.slice(-longestText)}` : whole;
  return { is: 'failed', text: messageOf(error).slice(0, longestText), root, path: shown };
}

async function main(args: string[]): Promise<void> {
  const { values, positionals } = parseArgs({ args, options: { base: { type: 'string' } }, allowPositionals: true });
  const [mode, folder, ...roots] = positionals;
  if ((mode !== 'send' && mode !== 'receive' && mode !== 'finish') || folder === undefined || roots.length === 0) {
    console.error('usage: volume-copier.js send SCRATCH ROOT... | receive STATE ROOT... | finish STATE ROOT...');
    process.exit(2);
  }
  const link = new DaemonLink();
  const side = mode === 'send' ? new CopySender(link) : new CopyReceiver(link);
  try {
    requireCheckedMounts();
    if (mode === 'finish' && side instanceof CopyReceiver) await side.finish(folder, roots);
    else await side.run(folder, roots, values.base);
  } catch (error) {
    if (error instanceof DaemonGone) throw error;
    process.exitCode = 1;
    link.onTick = () => {};
    link.report(troubleOf(error, side.place()));
  }
  // If it ended first, the daemon might see a broken pipe before the last report.
  for (const ignored = Buffer.alloc(64 * 1024); ;) link.read(ignored, 0);
}

main(process.argv.slice(2)).catch((error) => {
  if (!(error instanceof DaemonGone)) throw error;
  process.exit();
});
