import { updateIfUnchanged } from '../../../../manager/replicated-store/optimistic-updates.js';
import { sha256Hex } from '../../../../model/sha256.js';
import type { Problem } from '../../../../model/status/report.js';
import type { BackupRepository, OperationInit, VolumeBackup } from '../../../../model/types.js';
import type { View } from '../../../../store/view.js';
import { wholeView } from '../../../../store/view.js';
import { removeWork } from '../../changes/progress.js';
import { hasWorkEnded } from '../../work/states.js';
import { clusterBackupLabels } from '../cluster-labels.js';
import { backupLabels } from '../labels.js';
import { usesClusterSettings } from '../settings.js';
import { isInRepositoryOf, repositoryCheckID } from '../verification/checks.js';
import { currentRepositoryOf } from '../verification/wanted-checks.js';

// A node lists a repository as soon as its labels name other secrets than those of the last good backup.

/** The server may only have been down, or may get the new key later. */
const repeat_ms = 15 * 60_000;

/** Undefined if a backup has proved the secrets. Backups that share them share the work. */
function testOf(view: View, record: VolumeBackup) {
  const { Location, LastGood, NodeID } = record;
  const Repository = Location && isInRepositoryOf(record, LastGood) && currentRepositoryOf(view, record);
  if (!Repository) return undefined;
  const secretsOf = (one: BackupRepository) => `${one.PasswordSecretID} ${one.CredentialsSecretID}`;
  if (secretsOf(Repository) === secretsOf(LastGood!.Repository!)) return undefined;
  const ID = sha256Hex(`${repositoryCheckID(Location, NodeID)} ${secretsOf(Repository)}`);
  // The filter matches no snapshot.
  return { ID, Action: 'snapshots', NodeID, Repository, SnapshotFilter: { IDPrefix: '-' } };
}

/** The next step. `isDue` as in the controller of backups, which removes work that never ends. */
export function planSecretsTests(view: View, now: number, isDue: (at_ms: number) => boolean): OperationInit[] {
  const tests = [...view.list('VolumeBackup')].map((record) => ({ record, test: testOf(view, record) }));
  for (const { record, test } of tests) {
    const last = record.SecretsTest;
    if (last && last.WorkID !== test?.ID)
      return [updateIfUnchanged('VolumeBackup', { ...record, SecretsTest: undefined })];
    if (!test || (last && (last.Error === '' || !isDue(Date.parse(last.EndedAt) + repeat_ms)))) continue;
    const work = view.get('VolumeWork', test.ID);
    if (!work && view.get('Node', test.NodeID)?.Status?.State === 'ready')
      return [{ Action: 'create', VolumeWork: test }];
    if (!work || !hasWorkEnded(work.Status)) continue;
    const SecretsTest = { WorkID: work.ID, EndedAt: new Date(now).toISOString(), Error: work.Status!.Err };
    const tested = tests.filter((one) => one.test?.ID === work.ID);
    return [
      removeWork(work),
      ...tested.map((one) => updateIfUnchanged('VolumeBackup', { ...one.record, SecretsTest })),
    ];
  }
  return [];
}

/** For a `SecretsTest` that has failed. */
export function secretsAdvice(view: View, record: VolumeBackup): Pick<Problem, 'Remedy' | 'Command'> {
  const spec = view.byName('Service', record.ServiceName)?.Spec;
  const isOwn = !usesClusterSettings(spec);
  const { password, credentials } = isOwn ? backupLabels : clusterBackupLabels;
  const [before, now] = [record.LastGood?.Repository, currentRepositoryOf(wholeView(view), record)];
  const flags = (
    [
      [password, 'PasswordSecretID'],
      [credentials, 'CredentialsSecretID'],
    ] as const
  )
    .flatMap(([{ flag }, field]) => {
      const name = view.get('Secret', before?.[field] ?? '')?.Spec?.Name;
      return name && before?.[field] !== now?.[field] ? `--${flag} ${name}` : [];
    })
    .join(' ');
  return {
    Remedy:
      'The repository does not open with the changed secrets. Another secret does not change its password: see "shoal volume rotate-password --help". Correct the secrets, or go back to those of the last good backup.',
    Command: flags && (isOwn ? `shoal service update --detach ${flags} ${spec?.Name}` : `shoal swarm update ${flags}`),
  };
}
