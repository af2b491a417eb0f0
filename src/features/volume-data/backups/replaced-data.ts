import type { BackupSnapshot } from '../../../model/types.js';

// A restore in place first saves what it replaces, in a series of its own. Such a snapshot is restored only by its ID.

/** No service can have this name. */
const prefix = '_replaced.';
const kept_ms = 30 * 24 * 3_600_000;

export const isReplacedData = ({ Series }: BackupSnapshot): boolean => Series.startsWith(prefix);

export const replacedSeriesOf = (restored: BackupSnapshot): string =>
  (isReplacedData(restored) ? '' : prefix) + restored.Series;

/** Those that retention removes after the backup `newest`. */
export const expiredReplacedData = (all: readonly BackupSnapshot[], newest: BackupSnapshot): BackupSnapshot[] =>
  all.filter(
    ({ Series, Stack, Time }) =>
      Series === replacedSeriesOf(newest) &&
      Stack === newest.Stack &&
      Date.parse(newest.Time) - Date.parse(Time) > kept_ms,
  );
