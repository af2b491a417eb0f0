import * as featureChecks from '../../features/validation.js';
import { type LabelMap, type LabelPlace, valueProblem } from '../labels/label-row.js';
import { isNameOf, knownLabels, rowsOn } from '../labels/label-table.js';
import { refusedOptions } from '../service/container-options/container-options.js';
import type { ServiceSpec } from '../types.js';
import { checkLabel } from './check.js';

/** Throws `invalid-argument`, with the name of the label, for a wrong value or a refused name. `where` is the path of the spec. */
export function validateLabels(where: string, place: LabelPlace, labels: LabelMap): void {
  const rows = rowsOn(place);
  for (const name of Object.keys(labels)) {
    if (!name.startsWith('shoal.') || rows.some((row) => isNameOf(row, name))) continue;
    for (const row of rows) checkLabel(where, name, row.refusalOfName?.(name));
  }
  for (const { row, name, text } of knownLabels(place, labels)) {
    const hasEffect = (row.main ?? name) in labels || (row.otherMain !== undefined && row.otherMain in labels);
    if (!hasEffect) checkLabel(where, name, `has no effect without the label ${row.main}`);
    checkLabel(where, name, valueProblem(row, text));
  }
}

/** The same, and for a label that contradicts the rest of the spec. */
export function validateServiceLabels(where: string, spec: ServiceSpec): void {
  for (const [name, refusal] of refusedOptions) if (name in spec.Labels) checkLabel(where, name, refusal);
  validateLabels(where, 'service', spec.Labels);
  for (const check of Object.values(featureChecks)) check(where, spec);
  for (const { row, name, text } of knownLabels('service', spec.Labels)) {
    checkLabel(where, name, row.conflict?.(row.parse(text), spec, name));
  }
}
