import { editDistance } from '../suggestions.js';
import type { ServiceSpec } from '../types.js';
import { quotedValue } from '../validate/check.js';
import type { LabelMap, LabelPlace, LabelRow } from './label-row.js';
import { isNameOf, labelTable, rowsOn } from './label-table.js';

// A label in Shoal's name space that means nothing is a mistake. It is not refused: objects that have one must remain updatable, and it may be
// that of a newer version.

/** Finding the nearest name takes about a millisecond, and a spec may have thousands of labels. */
const warnings_max = 10;
const comparedLength_max = 64;

const places: Partial<Record<LabelPlace, string>> = {
  service: 'the service (--label, or deploy.labels in a compose file)',
  node: 'a node (node update --label-add)',
  cluster: 'the cluster (swarm update)',
};

const settable = labelTable.filter(({ isOwn }) => !isOwn);

/** About the labels `shoal.*` that have no effect on this kind of object. */
export function labelWarnings(place: LabelPlace, labels: LabelMap): string[] {
  const rows = labelTable.filter(({ on }) => on === place);
  const names = Object.keys(labels).filter(
    (name) => /^shoal\./i.test(name) && !rows.some((row) => isNameOf(row, name)),
  );
  const warnings = names.slice(0, warnings_max).map((name) => {
    const label = `the ${place} label ${quotedValue(name)}`;
    const known = settable.find((row) => isNameOf(row, name));
    if (known) return `${label} has no effect: it belongs on ${places[known.on]}`;
    const nearest = nearestRow(name, [...rowsOn(place), ...settable]);
    const elsewhere = nearest.on === place ? '' : `, which belongs on ${places[nearest.on]}`;
    return `${label} is not known and has no effect: the nearest known name is ${nearest}${elsewhere}`;
  });
  const more = names.length - warnings_max;
  return more > 0 ? [...warnings, `further ${place} labels shoal.* without effect: ${more}`] : warnings;
}

/** About those of the service, its containers and its volumes. One that service and containers both have is judged as the service's. */
export function serviceLabelWarnings({ Labels, TaskTemplate }: ServiceSpec): string[] {
  const others = Object.entries(TaskTemplate?.ContainerSpec?.Labels ?? {}).filter(
    ([name, text]) => Labels[name] !== text,
  );
  const ofVolumes = (TaskTemplate?.ContainerSpec?.Mounts ?? []).flatMap(({ VolumeOptions }) =>
    Object.entries(VolumeOptions?.Labels ?? {}),
  );
  return [
    ...labelWarnings('service', Labels),
    ...labelWarnings('container', Object.fromEntries(others)),
    ...labelWarnings('volume', Object.fromEntries(ofVolumes)),
  ];
}

/** The first of the nearest. Writing a label's flag, its beginning or its last part instead counts as one typing mistake. */
function nearestRow(name: string, rows: readonly LabelRow[]): LabelRow {
  const typed = name.slice('shoal.'.length, comparedLength_max).toLowerCase();
  const lastPart = (text: string) => text.slice(text.lastIndexOf('.') + 1);
  const distances = rows.map(({ name: known, flag = known }) =>
    Math.min(
      editDistance(
        typed.replace(/\d+(?:\/\w+)?$/, known.endsWith('PORT') ? 'PORT' : '$&'),
        known.slice('shoal.'.length),
      ),
      editDistance(typed, flag) + 1,
      typed.length > 2 && (known.startsWith(`shoal.${typed}`) || flag.startsWith(typed)) ? 1 : Infinity,
      editDistance(lastPart(typed), lastPart(known)) + (typed.includes('.') ? 3 : 1), // the other parts are wrong too
    ),
  );
  return rows[distances.indexOf(Math.min(...distances))]!;
}
