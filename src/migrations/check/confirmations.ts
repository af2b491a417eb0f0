// Empty files in the state directory, which the upgrade or the owner creates. Without one, a starting daemon does that check itself.
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { quoteShellWord } from '../../model/shell-words.js';

/** Of the node's own firewall rules, or of the whole cluster. */
type Check = 'firewall' | 'cluster';

const fileOf = (stateDirectory: string, check: Check): string => join(stateDirectory, `${check}-checked`);

export const isConfirmed = (stateDirectory: string, check: Check): boolean => existsSync(fileOf(stateDirectory, check));

/** A full disk must not stop a daemon, or its upgrade. */
export const confirm = (stateDirectory: string, check: Check): Promise<void> =>
  writeFile(fileOf(stateDirectory, check), '', { mode: 0o600 }).catch(() => {});

export const revoke = (stateDirectory: string, check: Check): Promise<void> =>
  rm(fileOf(stateDirectory, check), { force: true });

export const commandToConfirm = (stateDirectory: string, check: Check): string =>
  `$ touch ${quoteShellWord(fileOf(stateDirectory, check))}`;
