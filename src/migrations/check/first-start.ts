import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { StateDirectory } from '../../daemon/state/state-directory.js';
import { tryRun } from '../../lab/run.js';
import { ShoalError } from '../../model/errors.js';
import { quoteShellWord } from '../../model/shell-words.js';
import { listTables, ownRulesObstacle } from './own-rules.js';

const checkedFile = (stateDirectory: string): string => join(stateDirectory, 'firewall-checked');

/** Lets the next daemon start without looking at the rules. A full disk must not stop it, or its upgrade. */
export async function markRulesChecked(stateDirectory: string): Promise<void> {
  await writeFile(checkedFile(stateDirectory), '', { mode: 0o600 }).catch(() => {});
}

/**
 * For a daemon that has replaced an earlier one without `shoal upgrade`, as in a new container or at a reboot. Throws `failed-precondition` if its
 * start could open a port that the node's rules protect.
 */
export async function checkRulesOnce(stateDirectory: string): Promise<void> {
  if (existsSync(checkedFile(stateDirectory))) return;
  const isMember = existsSync(new StateDirectory(stateDirectory).nodeFile);
  const found = isMember && (await ownRulesObstacle(tryRun, await listTables(tryRun)));
  if (!found) return markRulesChecked(stateDirectory);
  const lines = [
    'the daemon was upgraded without a check, and has changed nothing. The previous version can still be started.',
    found,
    `To confirm it, run this, and start the daemon again:\n  $ touch ${quoteShellWord(checkedFile(stateDirectory))}`,
  ];
  throw new ShoalError('failed-precondition', lines.join('\n'));
}
