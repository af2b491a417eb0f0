import { ShoalError } from '../../../model/errors.js';
import {
  type LabelMap,
  type LabelRow,
  labelRow,
  labelsFrom,
  reachingNode,
  unknownLabelRefusal,
} from '../../../model/labels/label-row.js';
import { expecting, matching, oneOf, parsePairs, parseTimezone } from '../../../model/labels/label-values.js';
import { volumePlacementLabel, volumePlacementOf } from '../../../model/service/local-volumes.js';
import { secretNamesFor } from '../../../model/service/stack-label.js';
import { splitWords } from '../../../model/shell-words.js';
import type { ServiceSpec } from '../../../model/types.js';
import { cleanPath } from '../../../model/volume/directories.js';
import { durationBetween } from '../labels.js';

const main = 'shoal.volume.backup';

/** In place of a schedule: the labels only say where runs by hand go. */
export const manual = 'manual';

/** In place of a schedule: no backups, whatever the cluster's settings say. */
export const optedOut = 'off';
/** In place of a schedule: the cluster's repository, schedule and retention, with further labels of the service. */
export const inherited = 'cluster';

export const isFolder = (location: string): boolean => location.startsWith('/');

// Neither a user nor a host may begin with "-": ssh would take it for an option.
const host = String.raw`(?:\w[\w.-]*|\[[\da-fA-F:.]+\])`;
const user = String.raw`(?:\w[\w.@-]*@)?`;
const locations = [
  /^(?:\/(?!\.\.?(?:\/|$))[^/]+)+\/?$/,
  new RegExp(`^sftp:${user}${host}:(?![^/]*@).+$`),
  new RegExp(`^sftp://${user}${host}(?::\\d{1,5})?/.+$`),
  new RegExp(`^s3:(?:https?://)?${host}(?::\\d{1,5})?/[^/].*$`),
];
const expectedLocation = 'a /directory, sftp:user@host:/directory or s3:https://host/bucket';

/** A refusal does not repeat the text, which may have a password. */
export function parseRepository(text: string): string {
  if (text.length <= 1024 && !/\p{Cc}/u.test(text) && locations.some((form) => form.test(text))) return text;
  if (/^(?:s3|sftp):(?:https?:)?(?:\/\/)?[^/@:]+:(?!\/\/)[^@]*@/.test(text))
    throw new ShoalError('invalid-argument', 'must not contain a password; put credentials into a secret');
  throw new ShoalError('invalid-argument', `is not a supported repository; expected ${expectedLocation}`);
}
parseRepository.expected = expectedLocation;

const periods = ['last', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'];

const parseKeep = expecting(
  `a count of at least 1 for one or more of ${periods.join(', ')}, such as daily=7,weekly=4`,
  (text) => {
    const pairs = Object.entries(parsePairs(text));
    const isValid =
      pairs.length > 0 && pairs.every(([key, count]) => periods.includes(key) && /^[1-9]\d{0,5}$/.test(count));
    return isValid ? Object.fromEntries(pairs.map(([key, count]) => [key, Number(count)])) : undefined;
  },
);

const parseCommand = expecting('a command with its arguments, quoted as for a shell', (text) => {
  const words = splitWords(text);
  return words[0] ? words : undefined;
});

/** Every snapshot has them in its tags. */
const parsePaths = expecting(
  'absolute paths in the container, without wildcards, separated by commas (1000 characters at most)',
  (text) => {
    const paths = text.split(',').map((path) => path.trim());
    const isValid = (path: string) => /^(?:\/+(?!\.\.?(?:\/|$))[^/*\p{Cc}]+)+\/*$/u.test(path);
    return text.length <= 1000 && paths.every(isValid) ? paths.map(cleanPath) : undefined;
  },
);

const secretName = matching(/^[A-Za-z0-9][\w.-]{0,63}$/, 'the name of a secret');

/** The labels by which the volumes of a service are backed up. */
export const backupLabels = {
  // validation.ts checks the expression, as that needs a package.
  times: labelRow(main, String, {
    flag: 'volume-backup',
    help: `Cron schedule for backups of the service's volumes, such as "0 3 * * *"; or "${manual}", "${inherited}" (use the cluster's settings) or "${optedOut}"`,
    example: '0 3 * * *',
    guide: 'backup.md',
    main,
    conflict: (_, spec) => whyNoBackups(spec),
    refusalOfName,
    protection: {
      storesOff: true,
      kept: (_, { Labels }) => (Labels[main] === optedOut ? {} : labelsFrom(Labels, main)),
    },
  }),
  repository: labelRow(`${main}.repository`, parseRepository, {
    flag: 'volume-backup-repository',
    help: "Address of the restic repository for the service's backups",
    example: 's3:https://s3.example.com/backups',
    main,
    ...reachingNode(isFolder),
  }),
  password: labelRow(`${main}.password`, secretName, {
    flag: 'volume-backup-password',
    help: 'Secret with the password of the backup repository',
    example: 'backup-password',
    main,
  }),
  credentials: labelRow(`${main}.credentials`, secretName, {
    flag: 'volume-backup-credentials',
    help: 'Secret with the backup repository credentials: AWS_…=value lines for S3, or a private key and known_hosts lines for SFTP',
    example: 'backup-credentials',
    main,
  }),
  keep: labelRow(`${main}.keep`, parseKeep, {
    flag: 'volume-backup-keep',
    help: 'Retention policy for snapshots that are no longer recent, such as "daily=7,weekly=4"',
    example: 'daily=7,weekly=4',
    main,
  }),
  command: labelRow(`${main}.command`, parseCommand, {
    flag: 'volume-backup-command',
    help: "Run this command in the task's container and back up its output instead of the files, without a pause",
    example: 'pg_dump -U postgres -Fc app',
    main,
    protection: {
      // Excluded and direct paths are settings of a backup of files.
      kept: (name, stored, { Labels }) =>
        Labels[main] === optedOut || `${main}.direct` in Labels || `${main}.exclude` in Labels
          ? {}
          : labelsFrom(stored.Labels, name, `${main}.covers`),
    },
  }),
  covers: labelRow(`${main}.covers`, matching(/^\/[^,]*(?:,\/[^,]*)*$/, 'absolute paths, separated by commas'), {
    help: "Mount paths whose data is in the backup command's output, or needs no backup, separated by commas. Without a command: those whose backup need not be consistent with other files",
    example: '/data,/wal',
    guide: 'backup.md',
  }),
  direct: labelRow(`${main}.direct`, parsePaths, {
    flag: 'volume-backup-direct',
    help: 'Mount paths to back up without a copy or a pause; files that change meanwhile may be inconsistent, which is unsafe for databases',
    example: '/photos',
    guide: 'backup.md#back-up-large-volumes-directly',
    conflict: (_, spec) => whyNoFiles(spec),
    isJoined: true,
  }),
  exclude: labelRow(`${main}.exclude`, parsePaths, {
    flag: 'volume-backup-exclude',
    help: 'Paths in the container to leave out of backups, separated by commas',
    example: '/data/cache',
    guide: 'backup.md#exclude-paths',
    conflict: (_, spec) => whyNoFiles(spec),
    isJoined: true,
  }),
  timezone: labelRow(`${main}.timezone`, parseTimezone, {
    flag: 'volume-backup-timezone',
    help: 'Time zone of the backup schedule, such as "Europe/Berlin"',
    default: 'UTC',
    main,
  }),
  timeout: labelRow(`${main}.timeout`, durationBetween('0s', '720h'), {
    flag: 'volume-backup-timeout',
    help: "Timeout for each backup run, overriding the cluster's timeout; 0s for no limit",
    example: '2h',
    guide: 'backup.md',
  }),
  defaultTimeout: labelRow(`${main}.default-timeout`, durationBetween('0s', '720h'), {
    on: 'cluster',
    flag: 'volume-backup-timeout',
    default: '12h',
    help: 'Default timeout for each backup run; 0s for no limit',
    guide: 'backup.md',
  }),
  keepWithin: labelRow(`${main}.keep-within`, durationBetween('0s', '8760h'), {
    on: 'cluster',
    flag: 'volume-backup-keep-within',
    default: '48h',
    help: 'Keep all snapshots younger than this, and the newest older snapshot, regardless of the retention policy',
    guide: 'backup.md',
  }),
  image: labelRow(`${main}.image`, matching(/^\w[\w.:/@-]*$/, 'the name of an image'), {
    on: 'cluster',
    flag: 'volume-backup-image',
    help: 'Image used to back up and restore volumes; it must contain restic and ssh',
    default: 'restic/restic:0.18.1',
    namesImage: true,
    guide: 'backup.md',
  }),
  network: labelRow(`${main}.network`, oneOf('bridge', 'host'), {
    on: 'cluster',
    flag: 'volume-backup-network',
    help: 'Network of the backup container; with host, anyone who can set a repository can reach local ports of the node',
    default: 'bridge',
    guide: 'backup.md',
  }),
};

/** A misspelt label would keep other snapshots, or save other data, than its owner believes. */
function refusalOfName(name: string): string | undefined {
  if (!name.startsWith(`${main}.`)) return undefined;
  const rows = Object.values<LabelRow>(backupLabels).filter(({ on }) => on === 'service');
  return unknownLabelRefusal(name, rows);
}

function whyNoFiles({ Labels }: ServiceSpec): string | undefined {
  if (!(backupLabels.command.name in Labels)) return undefined;
  return `cannot be combined with the label ${backupLabels.command}, whose output is backed up instead of all files of the service`;
}

function whyNoBackups({ Labels, Mode }: ServiceSpec): string | undefined {
  const { repository, password, credentials, keep, timezone } = backupLabels;
  if (Labels[main] === optedOut) return undefined;
  const own = [repository, password, credentials, keep, timezone].find(({ name }) => name in Labels);
  if (Labels[main] === inherited && own) return `is "${inherited}", which cannot be combined with the label ${own}`;
  const needed: LabelRow[] = [
    repository,
    password,
    ...(repository.read(Labels)?.startsWith('sftp:') ? [credentials] : []),
  ];
  const missing = needed.find(({ name }) => Labels[name] === undefined);
  if (missing !== undefined && Labels[main] !== inherited) return `needs the label ${missing}`;
  if (!Mode?.GlobalJob && volumePlacementOf(Labels) !== 'ignore') return undefined;
  return `is not supported for global jobs or services with ${volumePlacementLabel}=ignore, because Shoal does not track their data`;
}

/** Whether a service's own labels ask for backups. `backupLabelsOf` also knows the cluster's. */
export const hasBackups = (labels: LabelMap | undefined): boolean => (labels?.[main] ?? optedOut) !== optedOut;

/** The secrets that the backups of a service with these labels need, by name. */
export function backupSecretNames(labels: LabelMap, exists: (name: string) => boolean): string[] {
  if (labels[main] === undefined) return [];
  return [backupLabels.password, backupLabels.credentials]
    .flatMap((row) => row.read(labels) ?? [])
    .flatMap((name) => secretNamesFor(labels, name).find(exists) ?? []);
}

/** As restic shows it. */
export const shortSnapshotID = (id: string): string => id.slice(0, 8);
