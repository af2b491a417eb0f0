import type { CommandSpec } from '../../../../cli/base/command-line/command.js';
import { CliError } from '../../../../cli/base/errors.js';
import { createProgressLines, silentLines } from '../../../../cli/base/output/progress-lines.js';
import { printWarnings } from '../../../../cli/base/output/warnings.js';
import { backUpToFile, passphraseFlag } from '../../../../cli/swarm/backup.js';
import { stateName } from '../state-snapshots.js';
import { type Backup, backupFailureText, backupSuccessText, follow } from './backup-command.js';

export const swarmBackup: CommandSpec = {
  usage: '[OPTIONS] [FILE]',
  flags: backUpToFile.flags,
  async run(context, values, operands) {
    if (operands.length > 0) return backUpToFile.run(context, values, operands);
    if (values.has(passphraseFlag)) throw new CliError('--passphrase-file needs FILE');
    // A backup of the state that is under way may lack the latest changes.
    const { Backups } = await context.client.get<{ Backups: Backup[] }>('/shoal/volume-backups');
    for (const one of Backups) if (one.ID === stateName && one.Run?.StartedAt) await follow(context, one, silentLines);
    const started = await context.client.post<{ Backups: Backup[]; Warnings?: string[] }>('/shoal/volume-backups');
    printWarnings(context, started);
    const lines = createProgressLines(context.out);
    const ended = await Promise.all(started.Backups.map((backup) => follow(context, backup, lines)));
    for (const backup of ended)
      lines.message(backup.Last?.State === 'done' ? backupSuccessText(backup) : backupFailureText(backup));
    printWarnings(context, { Warnings: ended.flatMap(({ Last }) => Last?.ImageError || []) });
    const { Defects: defects = [] } = await context.client.get<Pick<Backup, 'Defects'>>('/shoal/volume-backups');
    if (ended.some(({ Last }) => Last?.ImageError || Last?.Error || Last?.Suspicion))
      defects.push('Some backups failed or are suspect: see "shoal status".');
    if (defects.length > 0) throw new CliError(defects.join('\n'));
  },
};
