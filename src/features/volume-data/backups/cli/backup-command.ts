import { objectPath } from '../../../../cli/base/client/client.js';
import { patiently } from '../../../../cli/base/client/patiently.js';
import { booleanFlag, textFlag } from '../../../../cli/base/command-line/flag.js';
import type { CommandContext } from '../../../../cli/base/context.js';
import { CliError } from '../../../../cli/base/errors.js';
import { interruptible } from '../../../../cli/base/interrupt.js';
import { createProgressLines, type ProgressLines, silentLines } from '../../../../cli/base/output/progress-lines.js';
import { oneLine } from '../../../../cli/base/output/table.js';
import { formatBytes } from '../../../../cli/base/output/units.js';
import { printWarnings } from '../../../../cli/base/output/warnings.js';
import { getNode } from '../../../../cli/node/common.js';
import { withPathOperands } from '../../../../cli/volume/path-operands.js';
import type { Service } from '../../../../model/api-types.js';
import type { ApiType } from '../../../../model/encoding/api-type.js';
import { quotePath, quoteShellWord } from '../../../../model/shell-words.js';
import { joinedNames } from '../../../../model/text.js';
import type { VolumeBackupInfo } from '../../../../model/types.js';
import { directoryVolumeName, isDirectoryName } from '../../../../model/volume/aliases.js';
import { labelledDirectoriesOf } from '../../../../model/volume/directories.js';
import { formatSeconds, shownVolumes } from '../../move-words.js';
import { shortSnapshotID } from '../labels.js';
import { shellWarnings } from '../shell-syntax.js';
import { snapshotTitle } from '../suspect-snapshots.js';
import { repositoryFields, repositoryFlags } from './repository-flags.js';

export type Backup = ApiType<VolumeBackupInfo>;

const acceptFlag = booleanFlag('accept', 'Count this backup as good even if it looks wrong, and resume retention');
const cancelFlag = booleanFlag('cancel', 'Cancel the backup in progress');
const commandFlag = textFlag(
  'command',
  "Run this command in the task's container and back up its output instead of the files",
);
const detachFlag = booleanFlag('detach', 'Exit immediately instead of waiting for the backup to finish', {
  short: 'd',
});
const filesFlag = booleanFlag('files', 'Back up the files even if the service has a backup command');
const keepFlag = textFlag('keep', 'Retention policy to apply after the backup, such as "daily=7,weekly=4"');
const nodeFlag = textFlag('node', 'Node that has the volume, if the name exists on several nodes', { values: 'node' });
const quietFlag = booleanFlag('quiet', "Only display the snapshot's ID", { short: 'q' });

const poll_ms = 200;
const interruptedExitCode = 130;

export const volumeBackup = withPathOperands({
  usage: '[OPTIONS] VOLUME',
  flags: [
    acceptFlag,
    cancelFlag,
    commandFlag,
    detachFlag,
    filesFlag,
    keepFlag,
    nodeFlag,
    quietFlag,
    ...repositoryFlags,
  ],
  async run(context, values, [volume = '']) {
    const lines = values.get(quietFlag) ? silentLines : createProgressLines(context.out);
    const node = values.get(nodeFlag);
    if (values.get(cancelFlag)) return cancelAll(context, volume, node, lines);
    const [Command, Files, Keep] = [values.get(commandFlag), values.get(filesFlag), values.get(keepFlag)];
    const body = { ...repositoryFields(values), Command, Files, Keep, Accept: values.get(acceptFlag) };
    const start = async () => {
      const started = await context.client.post<Backup>(objectPath('shoal/volumes', volume, 'backup'), {
        query: { node },
        body,
      });
      printWarnings(context, { Warnings: [...(started.Warnings ?? []), ...shellWarnings(Command)] });
      return started;
    };
    const { ended, refusals } = await interruptible(context, async (signal) => {
      const first = await start();
      const others = (first.OtherIDs ?? []).map((ID) => context.client.get<Backup>(pathOf({ ID })));
      const all = [first, ...(await Promise.all(others))];
      if (values.get(detachFlag)) context.out.write(all.map(({ ID }) => `${ID}\n`).join(''));
      const followed = await Promise.all(
        (values.get(detachFlag) ? [] : all).map((one) => follow(context, one, lines, signal)),
      );
      return { ended: followed, refusals: first.Refusals ?? [] };
    });
    const backups = await Promise.all(ended.map((one) => (one.Run ? cancel(context, one, lines) : one)));
    const defects = backups.flatMap((backup) => {
      const { State, SnapshotID = '', Error: error, Suspicion } = backup.Last ?? {};
      if (State !== 'done') return backupFailureText(backup);
      printWarnings(context, { Warnings: error ? [oneLine(error)] : [] });
      if (values.get(quietFlag)) context.out.write(`${shortSnapshotID(SnapshotID)}\n`);
      lines.message(backupSuccessText(backup));
      if (backup.IsRepositoryDamaged)
        context.err.write('Warning: the repository is damaged, so retention is stopped; see "shoal status"\n');
      if (!Suspicion) return backup.Defects ?? [];
      const options = [...repositoryFlags, nodeFlag, commandFlag, keepFlag].flatMap((flag) => {
        const value = values.get(flag) ?? (flag === nodeFlag && backups.length > 1 && backup.Node);
        return value ? `--${flag.name} ${quoteShellWord(value)}` : [];
      });
      const operand = shownVolumes({ ...backup, Volumes: [backups.length > 1 ? backup.Volumes![0]! : volume] }).map(
        quotePath,
      );
      const accept = ['shoal volume backup --accept', ...options, ...(Files ? ['--files'] : []), ...operand].join(' ');
      return [
        ...(backup.Defects ?? []),
        `The snapshot looks wrong: ${oneLine(Suspicion)}`,
        `Retention is stopped. If data is lost, restore it. Accept the backup only if the data is correct: ${accept}`,
      ];
    });
    const wasCancelled = backups.some(({ Last }, at) => ended[at]!.Run && Last?.State !== 'done');
    if (defects.length + refusals.length > 0)
      throw new CliError(
        [...new Set([...defects, ...refusals])].join('\n'),
        wasCancelled ? { exitCode: interruptedExitCode } : {},
      );
  },
});

const pathOf = ({ ID = '' }: Backup, action?: string) => objectPath('shoal/volume-backups', ID, action);
const volumesOf = ({ Volumes = [], ID = '' }: Backup) => joinedNames(Volumes, 'and') || ID;

/** Returns the backup with the run as `Last` and no `Run`; or still under way, once `signal` is aborted. */
export async function follow(
  context: CommandContext,
  given: Backup,
  lines: ProgressLines,
  signal?: AbortSignal,
): Promise<Backup> {
  const runID = given.Run?.ID;
  const id = volumesOf({ ...given, Volumes: await withHostPaths(context, given) });
  let backup = given;
  while (backup.Run && backup.Run.ID === runID) {
    lines.show({ id, text: backup.Run.Message ?? '' });
    if (signal?.aborted) return backup;
    await context.sleep(poll_ms, signal);
    backup = (await patiently(context, () => context.client.get<Backup>(pathOf(given)), signal)) ?? backup;
  }
  // A later run may have ended meanwhile, which tells as much.
  const Last = backup.LastGood?.ID === runID ? backup.LastGood : backup.Last;
  lines.show({ id, text: Last?.Message ?? '' });
  const { Run: _, ...ended } = backup;
  return { ...ended, Volumes: await withHostPaths(context, ended), ...(Last && { Last }) };
}

async function withHostPaths({ client }: CommandContext, backup: Backup) {
  const [Volumes, name] = [shownVolumes(backup), backup.Services?.[0]];
  if (!name || !Volumes.some(isDirectoryName)) return Volumes;
  const service = await client.get<Service>(objectPath('services', name)).catch(() => undefined);
  const paths = labelledDirectoriesOf(service?.Spec?.Labels);
  return Volumes.map((one) => paths.find((path) => directoryVolumeName(path) === one) ?? one);
}

async function cancel(context: CommandContext, backup: Backup, lines: ProgressLines): Promise<Backup> {
  const cancelled = await patiently(context, () => context.client.post<Backup>(pathOf(backup, 'cancel')));
  return cancelled!.Run ? follow(context, cancelled!, lines) : cancelled!;
}

async function cancelAll(context: CommandContext, volume: string, node: string | undefined, lines: ProgressLines) {
  const { Backups } = await context.client.get<{ Backups: Backup[] }>('/shoal/volume-backups');
  const nodeID = node && (await getNode(context, node)).ID;
  const found = Backups.filter(
    ({ Run, Volumes = [], Services = [], NodeID }) =>
      Run && [...Volumes, ...Services].includes(volume) && (!nodeID || NodeID === nodeID),
  );
  if (found.length === 0) throw new CliError(`no backup of ${volume} is in progress`);
  const nodes = new Set(found.map(({ Node }) => Node));
  if (nodes.size > 1)
    throw new CliError(
      `${volume} is being backed up on several nodes (${[...nodes].join(', ')}): choose one with --node`,
    );
  for (const one of found) {
    const backup = await cancel(context, one, lines);
    lines.message(backup.Last?.State === 'done' ? backupSuccessText(backup) : backupFailureText(backup));
  }
}

export function backupFailureText(backup: Backup): string {
  const { IsCancelled, Error: error = '' } = backup.Last ?? {};
  return `The backup of ${volumesOf(backup)} ${IsCancelled ? 'was cancelled' : `has failed: ${oneLine(error).replace(/\.$/, '')}`}.`;
}

export function backupSuccessText(backup: Backup): string {
  const { SnapshotID = '', Size = 0, PauseMilliseconds, IsDump, Suspicion, Expired = [] } = backup.Last ?? {};
  const [service] = backup.Services ?? [];
  const pause = PauseMilliseconds && service ? `; ${service} paused for ${formatSeconds(PauseMilliseconds)}` : '';
  const direct = shownVolumes({ ...backup, Volumes: backup.Last?.Direct ?? [] });
  const which = direct.length < (backup.Volumes?.length ?? 0) ? `${joinedNames(direct, 'and')} ` : '';
  const mode = direct.length > 0 ? `; ${which}read directly` : '';
  const size = `${IsDump ? 'a dump of ' : ''}${formatBytes(Size)}`;
  const outcome = Size === 0 ? 'Found no data in' : Suspicion ? 'Saved a suspect backup of' : 'Backed up';
  const removals = Expired.map((one) =>
    one.IsRemoved
      ? `\nRemoved snapshot ${snapshotTitle(one)}.`
      : `\nSnapshot ${snapshotTitle(one)} will be removed later.`,
  );
  return `${outcome} ${volumesOf(backup)}: snapshot ${shortSnapshotID(SnapshotID)}, ${size}${mode}${pause}.${removals.join('')}`;
}
