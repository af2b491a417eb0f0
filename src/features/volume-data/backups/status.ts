import { type FeatureStatus, newProblem } from '../../../manager/status/judgement.js';
import { messageOf } from '../../../model/errors.js';
import { nodeNameByID, nodeReference } from '../../../model/node/node-names.js';
import { isRehearsal } from '../../../model/recovery.js';
import type { Problem } from '../../../model/status/report.js';
import { joinedNames } from '../../../model/text.js';
import type { VolumeBackup } from '../../../model/types.js';
import { shortTime } from '../../../model/wording.js';
import { type View, wholeView } from '../../../store/view.js';
import { projectHostPaths } from '../mounts/project-directories.js';
import { shownVolumes } from '../move-words.js';
import { endedBackups } from './ended-backups.js';
import { shortSnapshotID } from './labels.js';
import { secretsAdvice } from './passwords/secrets-test.js';
import { isOverdue, retryTime } from './planned-runs.js';
import { obstacleTo } from './runs.js';
import { backupLabelsOf, settingsOf } from './settings.js';
import { isClusterState } from './state-snapshots.js';
import { isInRepositoryOf } from './verification/checks.js';

/** No later run may come that would end the problem of one by hand. */
const failureShown_ms = 3_600_000;

const subjectOf = (view: View, { Volumes, ServiceName }: VolumeBackup) =>
  joinedNames(shownVolumes({ Volumes, HostPaths: projectHostPaths(view, Volumes) }), 'and') || ServiceName;
const labelledOf = (view: View) => [...view.list('VolumeBackup')].filter(({ Location }) => Location !== '');

export const backupsStatus: FeatureStatus = {
  problems: (view, now_ms) =>
    [...view.list('VolumeBackup')].flatMap((record) => [...problemsOf(view, record, now_ms), ...imageProblems(record)]),
  summary(view) {
    const records = labelledOf(view);
    if (records.length === 0) return {};
    const times = records.flatMap(({ LastGood }) => LastGood?.StartedAt ?? []).sort();
    return { VolumeBackups: { Wanted: records.length, Made: times.length, OldestAt: times[0] ?? '' } };
  },
  gauges: {
    shoal_volume_backup_age_seconds: {
      help: "Age of the last good backup of a service's volumes (the oldest across replicas); before the first backup, the time since the schedule was set",
      read({ Spec }, _, { view, now_ms }) {
        const [oldest] = (backupLabelsOf(view, Spec) ? labelledOf(view) : endedBackups(view, now_ms))
          .filter(({ ServiceName }) => ServiceName === Spec?.Name)
          .flatMap(({ LastGood, ScheduledAt }) => LastGood?.StartedAt || ScheduledAt || [])
          .sort();
        return oldest === undefined ? undefined : Math.max(0, now_ms - Date.parse(oldest)) / 1000;
      },
    },
  },
};

/** Its owner should not learn that only from the next planned run. */
function whyUnusable(view: View, { ServiceName, Location }: VolumeBackup): string | undefined {
  const service = wholeView(view).byName('Service', ServiceName); // a viewer's has the name of the password's secret masked
  try {
    if (Location !== '' && backupLabelsOf(view, service?.Spec)) settingsOf(wholeView(view), service!);
    return undefined;
  } catch (thrown) {
    return messageOf(thrown);
  }
}

const nodeArgument = (view: View, { NodeID }: VolumeBackup) => nodeReference(view, view.get('Node', NodeID)!);

/** Restores the last good snapshot, or lists the snapshots if none is known in this repository. */
function recoveryCommand(view: View, record: VolumeBackup): string {
  const [{ LastGood, Volumes, NodeID }, node] = [record, nodeArgument(view, record)];
  // The service may have gained the others since.
  const name =
    Volumes.find((one) => (view.volumeOn(NodeID, one)?.CreatedAt ?? '') < (LastGood?.EndedAt ?? '')) ?? Volumes[0];
  if (!LastGood || !isInRepositoryOf(record, LastGood)) return `shoal volume backups --node ${node} ${name}`;
  const id = shortSnapshotID(LastGood.SnapshotID);
  const mode = LastGood.Command.length > 0 ? `--snapshot ${id} --as ${name}-${id}` : '--force';
  return `shoal volume restore ${mode} --from ${node} ${name}`;
}

function singleFileAdvice(view: View, record: VolumeBackup): string {
  if (!isInRepositoryOf(record, record.LastGood) || record.LastGood!.Command.length > 0) return '';
  return `To get back only a file or directory, name its volume and add --path; otherwise a restore rolls back all of ${subjectOf(view, record)}. `;
}

function problemsOf(view: View, record: VolumeBackup, now_ms: number): Problem[] {
  if (isRehearsal(view.cluster())) return [];
  const { ID, Last, LastGood, Run, Volumes, ServiceName: service } = record;
  const isRecent = record.Schedule !== '' || now_ms - Date.parse(Last?.EndedAt ?? '') < failureShown_ms;
  const failure = Last?.Error && isRecent && !(Last.IsCancelled && Last.SnapshotID === '') ? Last : undefined;
  const refusal = record.SecretsTest?.Error || undefined;
  const unusable = refusal ?? (failure ? undefined : whyUnusable(view, record));
  const suspect = record.Location === '' ? null : record.Suspect;
  if (!suspect && failure === undefined && unusable === undefined && !isOverdue(record, now_ms)) return [];
  const [subject, node] = [subjectOf(view, record), record.NodeID && nodeNameByID(view, record.NodeID)];
  const Facts = { volumes: Volumes.join(','), ...(service && { service }), ...(node && { node }) };
  const obstacle = obstacleTo(wholeView(view), record);
  const command = (flags: string) => {
    if (isClusterState(record) && flags === '') return 'shoal swarm backup';
    return obstacle ? '' : `shoal volume backup ${flags}--node ${nodeArgument(view, record)} ${Volumes[0]}`;
  };
  const Command = record.Location === '' ? '' : command('');
  const good = LastGood
    ? `The last good backup is from ${shortTime(LastGood.StartedAt)}.`
    : 'There is no good backup yet.';
  const impossible = obstacle && `No backup is possible now: ${obstacle}.`;
  const problems: Problem[] = [];
  if (unusable !== undefined) {
    const advice = refusal
      ? secretsAdvice(view, record)
      : { Remedy: 'Create the secret, or correct the label that names it.' };
    const Message = `${subject} cannot be backed up`;
    problems.push(
      newProblem('volume-backup-failed', ID, { Severity: 'warning', Message, Details: unusable, ...advice, Facts }),
    );
  }
  if (suspect) {
    const accept = { Remedy: 'Accept the backup only if the data is correct:', Command: command('--accept ') };
    problems.push({
      ...newProblem('volume-backup-suspect', ID, {
        Severity: 'error',
        Message: `The last backup of ${subject} looks wrong, so retention is stopped`,
        Details: suspect.Suspicion,
        Remedy: obstacle
          ? good
          : `${good} Check the data: an intended change needs a backup with --accept. ${singleFileAdvice(view, record)}If data is lost, restore it from an earlier snapshot:`,
        Command: obstacle ? '' : recoveryCommand(view, record),
        Facts,
      }),
      Alternatives: obstacle ? [] : [accept],
    });
  }
  if (failure !== undefined && !refusal) {
    const retry = retryTime(record) && ` It is retried at ${shortTime(retryTime(record))}.`;
    const isMade = failure.SnapshotID !== '';
    problems.push(
      newProblem(isMade ? 'volume-retention-failed' : 'volume-backup-failed', ID, {
        Severity: 'warning',
        Message: isMade ? `Old backups of ${subject} were not removed` : `The last backup of ${subject} has failed`,
        Details: failure.Error,
        Remedy: `${isMade ? 'The new backup is good.' : good} ${impossible ?? `Fix the cause, and back up again.${retry}`}`,
        Command,
        Facts,
      }),
    );
  }
  if (isOverdue(record, now_ms)) {
    const pending = Run?.Awaits
      ? `A run waits for ${Run.Awaits}`
      : `A run has been in progress since ${shortTime(Run?.StartedAt)}`;
    problems.push(
      newProblem('volume-backup-old', ID, {
        Severity: 'error',
        Message: `Two scheduled times have passed without a backup of ${subject}`,
        Details: Run ? pending : '',
        Remedy: `${good} ${Run?.WorkID ? 'If the run hangs, cancel it.' : (impossible ?? 'Back up now.')}`,
        Command: Run?.WorkID ? command('--cancel ') : Command,
        Facts,
      }),
    );
  }
  return problems;
}

function imageProblems({ ID, Location, LastGood }: VolumeBackup): Problem[] {
  if (!LastGood?.ImageError || Location === '') return [];
  return [
    newProblem('backup-lacks-images', ID, {
      Severity: 'warning',
      Message: 'The last backup of the cluster lacks images that no registry has',
      Details: LastGood.ImageError,
      Remedy: 'Fix the cause, and back up again.',
      Command: 'shoal swarm backup',
    }),
  ];
}
