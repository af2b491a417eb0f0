import { labelRow, labelsFrom, ownLabel } from '../../model/labels/label-row.js';
import { expecting, integerFrom } from '../../model/labels/label-values.js';
import { volumePlacementLabel, volumePlacementOf } from '../../model/service/local-volumes.js';
import { isGlobal, serviceMode } from '../../model/service/service-mode.js';
import type { ServiceSpec } from '../../model/types.js';
import { parseBytes, parseDuration } from '../../model/units.js';
import { copierLabel, copyLabel, generationLabel, protectionLabel } from '../../model/volume/copies.js';
import { volumeDirectoriesLabel } from '../../model/volume/directories.js';
import { copiesLabelName } from '../../model/volume/failover.js';
import { savedFilesLabel } from '../../model/volume/saved-files.js';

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

const settingsOfCopies = ['interval', 'max-pause', 'failover', 'max-loss'];

export const volumeDataLabels = {
  rate: labelRow('shoal.volume.rate', bytesPerSecond, {
    on: 'cluster',
    flag: 'volume-rate',
    help: 'Maximum bytes per second for copying a volume while its task runs; 0 for no limit',
    default: '80M',
    guide: 'volumes.md#move-a-volume-to-another-node',
  }),
  copies: labelRow(copiesLabelName, integerFrom(0, 3), {
    flag: 'volume-copies',
    help: "Number of other nodes that keep a standby copy of the service's local volumes",
    default: '0',
    example: '1',
    guide: 'failover.md',
    conflict: conflictOfCopies,
    protection: {
      kept: (name, { Labels }) =>
        Labels[name] === '0' ? {} : labelsFrom(Labels, name, ...settingsOfCopies.map((key) => `shoal.volume.${key}`)),
    },
  }),
  interval: labelRow('shoal.volume.interval', durationBetween('5s', '168h'), {
    flag: 'volume-interval',
    help: 'How often to update standby copies; each update pauses the tasks briefly',
    default: '5m',
    guide: 'failover.md',
  }),
  maxPause: labelRow('shoal.volume.max-pause', durationBetween('100ms', '1h'), {
    flag: 'volume-max-pause',
    help: 'Maximum time to pause tasks for a standby copy or backup; the copy or backup fails if it needs longer',
    default: '30s',
    guide: 'failover.md',
  }),
  directories: volumeDirectoriesLabel,
  copy: ownLabel(
    copyLabel,
    'volume',
    'ID of the copy that the volume belongs to, such as incoming data or data left by a move',
  ),
  cache: ownLabel('shoal.cache', 'volume', 'Program whose cache the volume holds; the volume is safe to remove'),
  savedFiles: ownLabel(
    savedFilesLabel,
    'volume',
    "Marks a replaced container's files in the trash, and describes them",
  ),
  generation: ownLabel(generationLabel, 'volume', 'The generation of another volume, which restored managers read'),
  protection: ownLabel(protectionLabel, 'container', 'Node whose volumes the container protects from pruning'),
  copier: ownLabel(
    copierLabel,
    'container',
    "Node for which the container copies volumes; also set on the container's own volumes",
  ),
};
