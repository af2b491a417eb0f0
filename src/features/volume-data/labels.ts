import { labelRow, ownLabel } from '../../model/labels/label-row.js';
import { expecting, integerFrom, oneOf } from '../../model/labels/label-values.js';
import { volumePlacementLabel, volumePlacementOf } from '../../model/service/local-volumes.js';
import { isGlobal, serviceMode } from '../../model/service/service-mode.js';
import type { ServiceSpec } from '../../model/types.js';
import { parseBytes, parseDuration } from '../../model/units.js';
import { copierLabel, copyLabel, generationLabel, protectionLabel } from '../../model/volume/copies.js';
import { volumeDirectoriesLabel } from '../../model/volume/directories.js';

const bytesPerSecond = expecting('a size such as 50M, at least 64K; or 0 for no limit', (text) => {
  const rate = parseBytes(text.replace(/\/s$/, ''));
  return rate === 0 || rate >= 64 * 1024 ? rate : undefined;
});

/** In whole milliseconds. */
export const durationBetween = (least: string, most: string) =>
  expecting(`a duration from ${least} to ${most}`, (text) => {
    const duration_ns = parseDuration(text);
    const isAllowed = duration_ns >= parseDuration(least) && duration_ns <= parseDuration(most);
    return isAllowed ? Math.round(duration_ns / 1e6) : undefined;
  });

/** Copies are kept of the data of replicas, and managers do not know where such a service has any. */
function conflictOfCopies(copies: number, { Mode, Labels }: ServiceSpec): string | undefined {
  if (copies === 0) return undefined;
  if (isGlobal(Mode)) return `needs a service with replicas; this one is ${serviceMode(Mode)}`;
  return volumePlacementOf(Labels) === 'ignore' ? `cannot be combined with ${volumePlacementLabel}=ignore` : undefined;
}

export const volumeDataLabels = {
  rate: labelRow('shoal.volume.rate', bytesPerSecond, {
    on: 'cluster',
    flag: 'volume-rate',
    help: 'Bytes a second at which a volume moves while its task runs; 0 for no limit',
    default: '80M',
    guide: 'data.md',
    level: 4,
  }),
  copies: labelRow('shoal.volume.copies', integerFrom(0, 3), {
    flag: 'volume-copies',
    help: 'How many other nodes keep a recent copy of its local volumes',
    default: '0',
    example: '1',
    guide: 'data.md',
    level: 4,
    conflict: conflictOfCopies,
  }),
  interval: labelRow('shoal.volume.interval', durationBetween('5s', '168h'), {
    flag: 'volume-interval',
    help: 'How often those copies are brought up to date; its tasks are paused for a moment each time',
    default: '5m',
    guide: 'data.md',
    level: 4,
  }),
  maxPause: labelRow('shoal.volume.max-pause', durationBetween('100ms', '1h'), {
    flag: 'volume-max-pause',
    help: 'How long its tasks may be paused for a copy or a backup, which fails if that is not enough',
    default: '30s',
    guide: 'data.md',
    level: 4,
  }),
  directories: volumeDirectoriesLabel,
  anonymous: labelRow('shoal.volume.anonymous', oneOf('keep', 'discard'), {
    on: 'cluster',
    flag: 'volume-anonymous',
    help: 'Whether a service with backups or copies keeps its anonymous volumes when a task is replaced ("keep", "discard")',
    default: 'discard',
    inNewClusters: 'keep',
    guide: 'volumes.md#anonymous-volumes',
    level: 5,
  }),
  copy: ownLabel(copyLabel, 'volume', 'The copy that it is part of: data on its way, or left behind by a move'),
  cache: ownLabel('shoal.cache', 'volume', 'The program whose cache it holds; it is safe to remove'),
  generation: ownLabel(generationLabel, 'volume', 'The generation of another volume, which restored managers read'),
  protection: ownLabel(protectionLabel, 'container', 'The node whose volumes it protects from pruning'),
  copier: ownLabel(
    copierLabel,
    'container',
    'The node for which it copies volumes; its own volumes have the label too',
  ),
};
